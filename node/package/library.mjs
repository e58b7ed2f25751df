// Implements `import … from "loadswarm"`. Each call runs the command line in a child process, so that the caller's
// event loop cannot disturb the measurements.
// @ts-check

import { spawn } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { nodeRefusal } from "./node-version.mjs";
import { program } from "./program.mjs";

/** @import { PublishOptions, RunOptions, Source, Summary, Validation } from "./library.d.mts" */
/** @typedef {RunOptions & PublishOptions} Options */

/** These exit codes mean that the command line has no final summary to return. */
const WITHOUT_RESULT = [1, 104, 112];
const INVALID = 104;

/** @type {WeakMap<Summary, number>} */
const exitCodes = new WeakMap();

export class LoadswarmError extends Error {
  /**
   * @param {string} message
   * @param {number} code
   */
  constructor(message, code) {
    super(message);
    this.name = "LoadswarmError";
    this.exitCode = code;
  }
}

/** @type {(source: Source, options?: RunOptions) => Promise<Summary>} */
export const run = (source, options = {}) => follow("run", source, options);

/** @type {(source: Source, options?: PublishOptions) => Promise<Summary>} */
export const publish = (source, options = {}) => follow("publish", source, options);

/** @type {(source: Source, options?: Options) => Promise<Validation>} */
export async function validate(source, options = {}) {
  const { stdout, error } = await execute(["validate", "--json"], source, options);
  if (stdout !== "") return JSON.parse(stdout);
  throw error;
}

/** @param {Summary} summary */
export function exitCode(summary) {
  const code = exitCodes.get(summary);
  if (code === undefined) throw new TypeError("exitCode() takes the very object that run() or publish() resolved to");
  return code;
}

/** @type {(command: string, source: Source, options: Options) => Promise<Summary>} */
async function follow(command, source, options) {
  const folder = await mkdtemp(join(tmpdir(), "loadswarm-"));
  try {
    const file = join(folder, "summary.json");
    const { error } = await execute([command, `--json=${file}`], source, options);
    const text = WITHOUT_RESULT.includes(error.exitCode) ? null : await readFile(file, "utf8").catch(() => null);
    if (text === null) throw options.signal?.aborted ? options.signal.reason : error;
    const summary = JSON.parse(text);
    exitCodes.set(summary, error.exitCode);
    return summary;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/**
 * Runs a command to its end. Always returns an error with the exit code; the caller decides whether to throw it.
 * @type {(command: string[], source: Source, options: Options) => Promise<{ stdout: string, error: LoadswarmError }>}
 */
async function execute(command, source, options) {
  const { signal, cwd, token, onMessage = (line) => void process.stderr.write(`${line}\n`), ...rest } = options;
  const argv = [...command, ...flagsOf(rest), "--", argumentOf(source)];
  if (nodeRefusal !== null) throw new LoadswarmError(nodeRefusal, 1);
  const { main, env } = await program();
  signal?.throwIfAborted();
  const variables = {
    ...process.env,
    ...env,
    LOADSWARM_LIBRARY: "1",
    ...(token === undefined ? {} : { LOADSWARM_TOKEN: token }),
  };
  // Closing the IPC channel stops the run on every platform. The channel also closes if this process dies.
  const child = spawn(process.execPath, [main, ...argv], {
    cwd,
    env: variables,
    stdio: ["pipe", "pipe", "pipe", "ipc"],
  });
  const stop = () => child.connected && child.disconnect();
  signal?.addEventListener("abort", stop);
  const [stdin, output, messages] = /** @type {NodeJS.ReadWriteStream[]} */ (/** @type {unknown} */ (child.stdio));
  stdin?.on("error", () => {}).end(argv.at(-1) === "-" ? JSON.stringify(source) : "");
  let stdout = "";
  output?.setEncoding("utf8").on("data", (chunk) => command[0] === "validate" && (stdout += chunk));
  let failure = "";
  child.on("message", (message) => (failure = /** @type {{ error: string }} */ (message).error));
  const lines = createInterface({ input: /** @type {NodeJS.ReadableStream} */ (messages) }).on("line", onMessage);
  /** @type {(emitter: NodeJS.EventEmitter | undefined, event: string) => Promise<number | null>} */
  const when = (emitter, event) => new Promise((resolve, reject) => emitter?.on(event, resolve).on("error", reject));
  // Wait for each event separately, because a child never emits "close" after the parent has closed the IPC channel.
  const ends = [when(child, "exit"), when(child, "disconnect"), when(lines, "close"), when(output, "end")];
  const [code] = await Promise.all(ends).finally(() => signal?.removeEventListener("abort", stop));
  const message = failure || `loadswarm ended with ${code ?? child.signalCode}`;
  return { stdout, error: new LoadswarmError(message, code ?? 1) };
}

/** @param {Source} source */
function argumentOf(source) {
  if (source instanceof URL) return source.protocol === "file:" ? fileURLToPath(source) : source.href;
  if (typeof source === "object" && source !== null) return "-";
  if (typeof source === "string" && source !== "-") return source;
  throw new LoadswarmError("the source must be a plan, a path or a URL", INVALID);
}

/**
 * Converts options to flags. Unknown options are left for the command line to reject, which suggests the nearest flag.
 * @param {Options} options
 */
function flagsOf({ args = [], env = {}, tags = {}, zones, baseline = [], ...named }) {
  const weights = zones && Object.entries(zones).map((entry) => entry.join("="));
  const flags = Object.entries({ ...named, zones: weights }).flatMap(([name, value]) => {
    const flag = name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    const text = name === "duration" && typeof value === "number" ? `${value}ms` : value;
    return value === undefined ? [] : [`--${flag}=${text}`];
  });
  /** @type {(flag: string, entries: object) => string[]} */
  const pairs = (flag, entries) => Object.entries(entries).map(([name, value]) => `--${flag}=${name}=${value}`);
  const baselines = [baseline].flat().map((each) => `--baseline=${each}`);
  return [...flags, ...baselines, ...pairs("env", env), ...pairs("tag", tags), ...args];
}
