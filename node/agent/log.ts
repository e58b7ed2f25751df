// Creates the agent's logger, which writes JSON lines to stderr, or sentences if the agent is a part of a command.

import { createRequire } from "node:module";
import type { DestinationStream, LogFn } from "pino";
import { invalidConfig } from "../common/errors.ts";
import { printable, printableLines } from "../common/printable.ts";
import type { Logger } from "../mesh/logger.ts";

export type { Logger };

export type LogFormat = "json" | "text";

const LEVELS = ["trace", "debug", "info", "warn", "error", "silent"];

const PINO_ERROR = 50;

/** The logger buffers this many bytes while stderr is blocked by a full disk or a stalled reader. It drops the rest. */
const MAX_BUFFERED_BYTES = 256 * 1024;
/**
 * Buffered log lines are retried at this interval, which matters when no new line triggers a write or the buffer is
 * full.
 */
const RETRY_MS = 5000;

/**
 * Creates a logger that writes to stderr, leaving stdout free for data. Logging must never stop or delay the load, so a
 * closed or stalled reader or a full disk only loses log lines. Throws CONFIG_INVALID for an unknown level.
 */
export function createLog(level: string, agent: string, node = "", format: LogFormat = "json"): Logger {
  if (!LEVELS.includes(level)) {
    const hint = `choose one of ${LEVELS.join(", ")}`;
    throw invalidConfig(`unknown log level "${level}"`, hint);
  }
  const base = node === "" ? { agent } : { agent, node };
  let logger: Logger | null = null;
  // Load pino only for the first log line, because that takes 25 ms. A run without warnings never loads pino.
  const open = (): Logger => {
    const { pino } = createRequire(import.meta.url)("pino") as typeof import("pino");
    // JSON does not escape C1 and bidirectional control characters, which are unsafe when a log is read on a terminal.
    const streamWrite = format === "json" ? printableLines : sentenceOf;
    return (logger = pino({ level, base, hooks: { streamWrite } }, destination(pino)));
  };
  const at = (name: keyof Logger): LogFn => {
    if (LEVELS.indexOf(name) < LEVELS.indexOf(level)) return () => {};
    return (...line: Parameters<LogFn>) => (logger ?? open())[name](...line);
  };
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}

/** Words a JSON line like the command's own warnings, with its fields in brackets. */
function sentenceOf(line: string): string {
  const { level, msg, err, time: _time, agent: _agent, ...fields } = JSON.parse(line);
  const details = Object.entries({ ...fields, ...(err !== undefined && { error: err?.message ?? err }) }).map(
    ([name, value]) => `${name}: ${typeof value === "string" ? value : JSON.stringify(value)}`,
  );
  const text = details.length === 0 ? msg : `${msg} (${details.join(", ")})`;
  return `${level < PINO_ERROR ? "warning" : "error"}: ${printable(text)}\n`;
}

function destination(pino: typeof import("pino").pino): DestinationStream {
  const stderr = pino.destination({
    dest: 2,
    sync: true,
    // With a minLength of 0, pino's periodic flush does nothing. Every line exceeds 1 byte and is still written
    // immediately.
    minLength: 1,
    maxLength: MAX_BUFFERED_BYTES,
    periodicFlush: RETRY_MS,
    // Retrying on EAGAIN would block the main thread until stderr has room.
    retryEAGAIN: () => false,
  });
  // A failure to write the log cannot be reported anywhere.
  stderr.on("error", () => {});
  return stderr;
}
