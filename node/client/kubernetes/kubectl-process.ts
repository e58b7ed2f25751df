// Starts the user's kubectl as a process that cannot outlive the command.

import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { closeSync, openSync, unlinkSync, writeSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isatty } from "node:tty";
import { fileURLToPath } from "node:url";
import type { Io } from "../../common/io.ts";

const TETHER = fileURLToPath(new URL("./tether.ts", import.meta.url));
/** A forward writes to stderr for as long as it lives, and only the end explains why it failed. */
const MAX_STDERR_CHARS = 16_384;

const running = new Set<KubectlProcess>();
process.on("exit", () => running.forEach((each) => each.kill()));

/** kubectl reads this as its `--filename`. */
interface Input {
  readonly text: string;
  /** If a credential plug-in may ask the user, the text must leave stdin to the terminal. */
  readonly mayPrompt: boolean;
}

/** Opens a file that has lost its name before it gets the text. Linux cannot open Node's pipes through /dev/fd. */
function unnamedFile(text: string): number {
  const path = join(tmpdir(), `loadswarm-${randomUUID()}`);
  const descriptor = openSync(path, "wx+", 0o600);
  unlinkSync(path);
  // A write at a position leaves the offset at the start, where kubectl on macOS begins to read.
  writeSync(descriptor, text, 0);
  return descriptor;
}

export class KubectlProcess {
  stderr = "";
  /** Resolves to the exit code, or to null if the process was killed. */
  readonly ended: Promise<number | null>;
  readonly #child: ChildProcess;
  readonly #leadsGroup: boolean;

  /**
   * A credential plug-in can always ask the user through stdin if that is a terminal. Only in the foreground can it
   * also open /dev/tty, and only there does Ctrl-C reach the process.
   */
  constructor(
    args: readonly string[],
    env: Io["env"],
    isForeground: boolean,
    onStdout: (text: string) => void,
    input?: Input,
  ) {
    const { LOADSWARM_TOKEN: _token, ...others } = env;
    this.#leadsGroup = !(isForeground && isatty(0)) && process.platform !== "win32";
    const files = input?.mayPrompt && isatty(0) && process.platform !== "win32" ? [unnamedFile(input.text)] : [];
    const isPiped = input !== undefined && files.length === 0;
    const filename = input === undefined ? [] : [`--filename=${isPiped ? "-" : "/dev/fd/4"}`];
    this.#child = spawn(process.execPath, [TETHER, ...args, ...filename], {
      env: others,
      stdio: [isPiped ? "pipe" : isatty(0) ? "inherit" : "ignore", "pipe", "pipe", "ipc", ...files],
      detached: this.#leadsGroup,
      windowsHide: true,
    });
    for (const file of files) closeSync(file);
    running.add(this);
    // A kubectl that fails early reads nothing, and says why on stderr.
    this.#child.stdin?.on("error", () => {}).end(input?.text);
    this.#child.stdout!.setEncoding("utf8").on("data", onStdout);
    this.#child.stderr!.setEncoding("utf8").on("data", (text: string) => {
      this.stderr = (this.stderr + text).slice(-MAX_STDERR_CHARS);
    });
    this.ended = new Promise<number | null>((resolve) => {
      this.#child.on("close", resolve).on("error", (error) => {
        this.stderr += `cannot start kubectl: ${error.message}\n`;
        resolve(1);
      });
    }).finally(() => running.delete(this));
  }

  /** Lets the command exit while this process still runs. */
  unref(): void {
    const { stdout, stderr, channel } = this.#child;
    for (const handle of [this.#child, channel, stdout as Socket, stderr as Socket]) handle?.unref();
  }

  kill(): void {
    if (!running.delete(this) || this.#child.pid === undefined) return;
    try {
      if (this.#leadsGroup) process.kill(-this.#child.pid, "SIGKILL");
      else this.#child.kill();
    } catch {
      // The process has ended by itself.
    }
    // A plug-in that kubectl started may hold the pipes open.
    this.#child.stdout!.destroy();
    this.#child.stderr!.destroy();
  }
}
