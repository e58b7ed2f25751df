// Starts the user's kubectl as a process that cannot outlive the command.

import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { closeSync, openSync, unlinkSync, writeSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isatty } from "node:tty";
import { fileURLToPath } from "node:url";
import { ignoresHangups } from "../../common/hangup.ts";
import type { Io } from "../../common/io.ts";

const TETHER = fileURLToPath(new URL("./tether.ts", import.meta.url));
/** Only the end of stderr is kept: `kubectl port-forward` writes to it continually, and its error comes last. */
const MAX_STDERR_CHARS = 16_384;

const running = new Set<KubectlProcess>();
process.on("exit", () => running.forEach((each) => each.kill()));

/** The text that is passed to kubectl through `--filename`. */
interface Input {
  readonly text: string;
  /** True if a credential plug-in may prompt the user. The plug-in then needs stdin, so the text is passed as a file. */
  readonly mayPrompt: boolean;
}

/** Writes the text to an unlinked temporary file. A Node pipe would not work, as Linux cannot open it via /dev/fd. */
function unnamedFile(text: string): number {
  const path = join(tmpdir(), `loadswarm-${randomUUID()}`);
  const descriptor = openSync(path, "wx+", 0o600);
  unlinkSync(path);
  // An explicit position leaves the file offset at 0, which matters because kubectl on macOS reads from that offset.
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
   * Starts kubectl. A credential plug-in can always prompt through stdin if stdin is a terminal. With `isForeground`,
   * the plug-in can also open /dev/tty, and Ctrl-C reaches kubectl.
   */
  constructor(
    args: readonly string[],
    env: Io["env"],
    isForeground: boolean,
    onStdout: (text: string) => void,
    input?: Input,
  ) {
    const { LOADSWARM_TOKEN: _token, ...others } = env;
    this.#leadsGroup = !(isForeground && isatty(0) && !ignoresHangups()) && process.platform !== "win32";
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
    // Ignore write errors: if kubectl fails before reading its input, it explains why on stderr.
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
    // Destroy the pipes, because a credential plug-in that kubectl started may still hold them open.
    this.#child.stdout!.destroy();
    this.#child.stderr!.destroy();
  }
}
