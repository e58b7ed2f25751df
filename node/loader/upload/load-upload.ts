// Turns an upload into a plan in a child process, which sees none of the agent's files, variables or network.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, realpath, rm } from "node:fs/promises";
import { constants, setPriority, tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import type { LoadedUpload, UploadJob } from "../../common/console-api.ts";
import { LoadswarmError, usageError } from "../../common/errors.ts";
import { fileReason } from "../../common/file-errors.ts";
import { ignoresHangups } from "../../common/hangup.ts";
import { keepText } from "../../engine/child/output.ts";
import { restrictionsOf } from "../../engine/sandbox/restrictions.ts";

const PROGRAM = fileURLToPath(new URL("./main.ts", import.meta.url));

/** The most uploads that are loaded at once. Each child process takes a core and about 150 MB, so the rest wait. */
const MAX_RUNNING = 2;
const MAX_WAITING = 16;
/** The time limit for one upload. It covers the transfer and a script's init code, which alone may take a minute. */
const TIMEOUT_MS = 120_000;
/** Limits the output of the child process. A valid result holds one plan, and is far shorter. */
const MAX_RESULT_LENGTH = 2 ** 27;

export interface Upload extends Omit<UploadJob, "results"> {
  readonly body: Readable;
  /** The signal is aborted when the client has gone away. */
  readonly signal: AbortSignal;
}

export class UploadLoader {
  #running = 0;
  readonly #waiting: (() => void)[] = [];

  /**
   * Loads an upload. If it is valid, `keep` is called while its files still exist in the folder `results`. Throws
   * UNREACHABLE if too many uploads wait, and USAGE after the timeout.
   */
  async load(upload: Upload, keep?: (loaded: LoadedUpload, results: string) => Promise<void>): Promise<LoadedUpload> {
    await this.#turn();
    let root: string | undefined;
    try {
      root = await temporaryFolder();
      const results = join(root, "results");
      await Promise.all([mkdir(results), mkdir(join(root, "upload"))]);
      const loaded = await runProgram(upload, root, keep === undefined ? null : results);
      if (loaded.ok) await keep?.(loaded, results);
      return loaded;
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next();
      if (root !== undefined) await rm(root, { recursive: true, force: true, maxRetries: 3 });
    }
  }

  async #turn(): Promise<void> {
    if (this.#running < MAX_RUNNING) this.#running++;
    else if (this.#waiting.length < MAX_WAITING) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    else throw new LoadswarmError("UNREACHABLE", "the agent is busy with other uploads", "try again in a moment");
  }
}

async function temporaryFolder(): Promise<string> {
  try {
    return await realpath(await mkdtemp(join(tmpdir(), "loadswarm-upload-")));
  } catch (cause) {
    const message = `the agent cannot use its temporary folder: ${fileReason(cause, "write")}`;
    throw new LoadswarmError("INTERNAL", message, "set TMPDIR for the agent, or use `loadswarm run --to`", cause);
  }
}

async function runProgram(upload: Upload, root: string, results: string | null): Promise<LoadedUpload> {
  const { body, signal, ...settings } = upload;
  signal.throwIfAborted();
  const { execArgv, env } = restrictionsOf(false);
  const flags = [
    ...execArgv,
    // The child needs to start processes: the compiler, and the sandbox that runs a script's init code.
    "--allow-child-process",
    `--allow-fs-read=${root}`,
    `--allow-fs-write=${root}`,
  ];
  const job: UploadJob = { ...settings, results };
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const child = spawn(process.execPath, [...flags, PROGRAM, JSON.stringify(job)], {
    cwd: join(root, "upload"),
    env,
    signal: AbortSignal.any([signal, timeout]),
    detached: ignoresHangups(),
    killSignal: "SIGKILL",
  });
  yieldToAgent(child.pid);
  // The child closes its stdin if it rejects the upload early. Discard the rest of the body then.
  body.pipe(child.stdin).on("error", () => body.resume());
  const [output, errors] = [keepText(child.stdout, "first", MAX_RESULT_LENGTH), keepText(child.stderr, "first", 500)];
  try {
    const [code] = await once(child, "close");
    if (code === 0 && output.text.length < MAX_RESULT_LENGTH) return JSON.parse(output.text);
    const why = code === 0 ? "its result is too large" : errors.text.trim() || child.signalCode;
    const message = `the process that read the upload died: ${why}`;
    throw new LoadswarmError("INTERNAL", message, "use `loadswarm run --to`, which reads the files on your machine");
  } catch (cause) {
    if (!timeout.aborted) throw cause;
    const message = `the upload was not read within ${TIMEOUT_MS / 1000} s`;
    throw usageError(message, "use `loadswarm run --to`, which has no such limit", cause);
  }
}

function yieldToAgent(pid: number | undefined): void {
  try {
    if (pid !== undefined) setPriority(pid, constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // Ignore the error. Either the agent already runs at a lower priority, or the child has exited.
  }
}
