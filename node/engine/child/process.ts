// Starts a program that exchanges lines of JSON with this process, and makes sure that nothing of it is left behind.

import { spawn } from "node:child_process";
import { hash } from "node:crypto";
import { accessSync, constants, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import type { Readable, Writable } from "node:stream";
import { orElse } from "../../common/or-else.ts";
import type { Plan } from "../../plan/types.ts";
import { readLines } from "./output.ts";
import { SupervisedProcess } from "./supervision.ts";

/** A process is killed if it sends a message larger than this, or leaves this much unread. Normal messages are far smaller. */
const MAX_MESSAGE_MIB = 128;
/** A printed line that is longer than this is passed on in pieces. */
const MAX_OUTPUT_LENGTH = 2 ** 20;
/** So many lines on stderr are kept to find the place of a crash. Python prints up to 100 frames. */
const CRASH_LINES = 120;
/** How long to wait for remaining output after a process has ended. Its children may keep the pipes open. */
const DRAIN_MS = 500;

/**
 * Runs a shell command when this process ends, even by SIGKILL. Calling the returned function cancels the command. The
 * shell notices the exit because a pipe that only this process holds is closed.
 */
function afterOwnExit(command: string, argument: string): () => void {
  const shell = spawn("/bin/sh", ["-c", `read line; ${command}`, "loadswarm-cleanup", argument], {
    stdio: ["pipe", "ignore", "ignore"],
    env: { PATH: "/usr/bin:/bin" },
    cwd: "/",
    detached: true,
  });
  // Ignore a missing shell. A child process that is not hung still exits when its input pipe closes.
  shell.on("error", () => {}).unref();
  (shell.stdin as Writable & { unref?(): void }).unref?.();
  return () => void shell.kill("SIGKILL");
}

/** Creates a temporary folder that does not outlive this process. */
export function temporaryFolder(prefix: string, parent = tmpdir()): { path: string; remove(): void } {
  const path = realpathSync(mkdtempSync(join(parent, prefix)));
  const cancel = afterOwnExit('rm -rf "$1"', path);
  const remove = (): void => {
    try {
      rmSync(path, { recursive: true, force: true });
      cancel();
    } catch {
      // If the removal fails, the cleanup shell tries again when the agent exits.
    }
  };
  return { path, remove };
}

/** Linux keeps /var/tmp on a disk, whereas /tmp often lies in memory. */
const ON_DISK = "/var/tmp";
let hasFolderOnDisk = false;

/** Creates a temporary folder for large files. */
export function folderOnDisk(): ReturnType<typeof temporaryFolder> {
  const isUsable = !process.env["TMPDIR"] && orElse(() => accessSync(ON_DISK, constants.W_OK), null) !== null;
  const [parent, prefix] = [isUsable ? ON_DISK : tmpdir(), `loadswarm-packages-${hostname()}-${process.pid}-`];
  // A container that is killed cannot clean up, and starts again with the same volume, name and process id.
  if (!hasFolderOnDisk && process.pid === 1)
    for (const name of readdirSync(parent))
      if (name.startsWith(prefix)) rmSync(join(parent, name), { recursive: true, force: true });
  hasFolderOnDisk = true;
  return temporaryFolder(prefix, parent);
}

/** Returns the local folder that has the originals of the plan's files `names`, or null if none has, as for an upload. */
export function rootOfOriginals({ files }: Plan, cwd: string, names: readonly string[]): string | null {
  const root = resolve(relative(join("/", cwd), "/"));
  const isOriginal = (name: string): boolean => hash("sha256", readFileSync(join(root, name))) === files![name]!.sha256;
  try {
    return join(root, cwd) === process.cwd() && names.every(isOriginal) ? root : null;
  } catch {
    return null;
  }
}

export interface Command {
  readonly program: string;
  readonly args: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** This many of the last lines on stderr explain why the program has ended. The default is 1. */
  readonly errorLines?: number;
  /** Returns where the program has crashed, such as "in numpy 2.1", if its last lines on stderr say so. */
  placeOfCrash?(lines: readonly string[]): string | null;
}

/** Receives each line that a process prints. `end` is empty if the line goes on. */
export type OnOutput = (line: string, stream: "stdout" | "stderr", end: "\n" | "") => void;

/** A child process that is killed, with its children, when we exit. It reads messages on fd 3 and writes on fd 4. */
export class MessageProcess<From = unknown> extends SupervisedProcess {
  readonly #input: Writable | undefined;
  /** These lines wait for room in the pipe. */
  readonly #waiting = new Map<string | symbol, string>();
  #waitingLength = 0;
  #errors: string[] = [];
  readonly #lastLines: string[] = [];
  readonly #placeOfCrash: Command["placeOfCrash"];

  constructor(
    { program, args, cwd, env, errorLines = 1, placeOfCrash }: Command,
    onOutput: OnOutput | undefined,
    onMessage: (message: From) => void,
  ) {
    // `detached` gives the program its own process group, so Ctrl-C does not reach it and the agent stops it cleanly.
    const child = spawn(program, args, { cwd, env, stdio: ["ignore", "pipe", "pipe", "pipe", "pipe"], detached: true });
    super(child);
    this.#placeOfCrash = placeOfCrash;
    const cancel = child.pid === undefined ? () => {} : afterOwnExit('kill -s KILL -- "-$1"', String(child.pid));
    const lines = (fd: number, maxLength: number, take: Parameters<typeof readLines>[2]): void => {
      if (child.stdio?.[fd]) readLines(child.stdio[fd] as Readable, maxLength, take);
    };
    lines(1, MAX_OUTPUT_LENGTH, (line, end) => onOutput?.(line, "stdout", end));
    lines(2, MAX_OUTPUT_LENGTH, (line, end) => {
      if (/^\S/.test(line)) this.#errors = [...this.#errors, line.slice(0, 500)].slice(-errorLines);
      if (this.#lastLines.push(line.slice(0, 500)) > CRASH_LINES) this.#lastLines.shift();
      onOutput?.(line, "stderr", end);
    });
    lines(4, MAX_MESSAGE_MIB * 2 ** 20, (line, end) => {
      if (end === "") return void this.kill(`it sent a message of more than ${MAX_MESSAGE_MIB} MiB`);
      this.silentSeconds = 0;
      try {
        onMessage(JSON.parse(line) as From);
      } catch (error) {
        void this.kill(`it sent a message that could not be read: ${(error as Error).message.slice(0, 200)}`);
      }
    });
    this.#input = child.stdio?.[3] as Writable | undefined;
    this.#input?.on("error", () => {}).on("drain", () => this.#write());
    child.on("exit", () => {
      this.sendKill();
      setTimeout(() => child.stdio.forEach((stream) => stream?.destroy()), DRAIN_MS).unref();
    });
    void this.ended.then(cancel);
  }

  /** Sends a message unless the process has ended. It replaces any queued message with the same `topic`. */
  send(message: unknown, topic: string | symbol = Symbol()): void {
    if (!this.#input?.writable) return;
    const line = `${JSON.stringify(message)}\n`;
    this.#waitingLength += line.length - (this.#waiting.get(topic)?.length ?? 0);
    this.#waiting.set(topic, line);
    this.#write();
    if (this.#waitingLength > MAX_MESSAGE_MIB * 2 ** 20) void this.kill("it did not read its messages");
  }

  #write(): void {
    // Cork the pipe, so that messages sent in the same tick wake the process only once.
    this.#input!.cork();
    process.nextTick(() => this.#input!.uncork());
    for (const [topic, line] of this.#waiting) {
      if (this.#input!.writableNeedDrain) return;
      this.#waiting.delete(topic);
      this.#waitingLength -= line.length;
      this.#input!.write(line);
    }
  }

  protected explainEnd(): string {
    const place = this.child.signalCode === null ? null : this.#placeOfCrash?.(this.#lastLines);
    if (place) {
      this.cause += ` ${place}`;
      return `it ended with ${this.cause}`;
    }
    const printed = this.#errors.length === 0 ? "" : ` after printing: ${this.#errors.join("; ")}`;
    return `it ended with ${this.cause}${printed}`;
  }

  protected sendKill(): void {
    try {
      if (this.child.pid !== undefined) process.kill(-this.child.pid, "SIGKILL");
    } catch {
      // The group has no process left.
    }
  }
}
