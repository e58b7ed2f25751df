// Limits the rate and the length of a run's log lines, and masks credentials in them.

import { MAX_LOG_BURST_LINES, MAX_LOG_LINE_LENGTH, MAX_LOG_LINES_PER_SECOND } from "../../budget/limits.ts";
import type { Mask } from "../../plan/credentials/mask.ts";
import { k6OptionsOf } from "../../plan/script-settings.ts";
import { maskConnectionStrings } from "../../plan/syntax/secrets.ts";
import type { Plan } from "../../plan/types.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { LogLine } from "../resources.ts";

/** The number of lines that were left out is reported at most once in this time. */
const LEFT_OUT_INTERVAL_MS = 1000;

/**
 * Higher limits apply if a script's console goes to a file, because scripts often export data that way. Still higher
 * limits would make the agent drop lines between two polls by the CLI.
 */
const TO_FILE = { burst: 2000, perSecond: 500 };
const USUAL = { burst: MAX_LOG_BURST_LINES, perSecond: MAX_LOG_LINES_PER_SECOND };

function limitsOf(plan: Plan | undefined): typeof USUAL {
  return k6OptionsOf(plan ?? {})["consoleOutput"] === true ? TO_FILE : USUAL;
}

/** Says which lines may be shown, and reports how many were not. */
export class LogLimiter {
  readonly #onLeftOut: (lines: number) => void;
  readonly #limits: typeof USUAL;
  #allowance: number;
  #refilledAtMs = monotonicMs();
  #leftOut = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(onLeftOut: (lines: number) => void, plan?: Plan) {
    this.#limits = limitsOf(plan);
    this.#allowance = this.#limits.burst;
    this.#onLeftOut = onLeftOut;
  }

  /** Returns true if one more line may be shown, and otherwise counts it as left out. */
  admits(): boolean {
    const nowMs = monotonicMs();
    const earned = ((nowMs - this.#refilledAtMs) / 1000) * this.#limits.perSecond;
    this.#allowance = Math.min(this.#limits.burst, this.#allowance + earned);
    this.#refilledAtMs = nowMs;
    const isAdmitted = this.#allowance >= 1;
    if (isAdmitted) this.#allowance--;
    else this.leaveOut(1);
    return isAdmitted;
  }

  leaveOut(lines: number): void {
    this.#leftOut += lines;
    this.#timer ??= setTimeout(() => this.flush(), LEFT_OUT_INTERVAL_MS).unref();
  }

  flush(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    if (this.#leftOut > 0) this.#onLeftOut(this.#leftOut);
    this.#leftOut = 0;
  }
}

/** Collects the lines of one run from all threads of an agent, and hands them on in batches. */
export class RunLog {
  readonly #onLines: (lines: readonly LogLine[]) => void;
  readonly #limiter: LogLimiter;
  readonly #warned = new Set<string>();
  #batch: LogLine[] = [];

  constructor(onLines: (lines: readonly LogLine[]) => void, plan?: Plan) {
    this.#limiter = new LogLimiter((lines) => this.say(leftOutLine(lines, plan)), plan);
    this.#onLines = onLines;
  }

  add(line: LogLine): void {
    if (this.#limiter.admits()) this.say(line);
  }

  leaveOut(lines: number): void {
    this.#limiter.leaveOut(lines);
  }

  /** Adds a line from the engine itself, which bypasses the rate limit. */
  say(line: LogLine): void {
    if (this.#batch.push(line) === 1) setImmediate(() => this.#deliver());
  }

  warnOnce(text: string): void {
    if (!this.#warned.has(text)) this.say({ level: "warn", text });
    this.#warned.add(text);
  }

  /** Delivers all pending lines now, so that no line arrives after the run's final report. */
  flush(): void {
    this.#limiter.flush();
    this.#deliver();
  }

  #deliver(): void {
    const lines = this.#batch;
    this.#batch = [];
    if (lines.length > 0) this.#onLines(lines);
  }
}

function leftOutLine(lines: number, plan?: Plan): LogLine {
  const count = lines === 1 ? "1 log line was" : `${lines} log lines were`;
  return { level: "warn", text: `${count} left out, because an agent shows ${limitsOf(plan).perSecond} a second` };
}

/** Returns a function that applies `mask`, masks the passwords of connection strings, and then cuts the text short. */
export function cleanerOf(mask: Mask = (text) => text): Mask {
  return (text) => {
    const masked = maskConnectionStrings(mask(text));
    return masked.length > MAX_LOG_LINE_LENGTH ? `${masked.slice(0, MAX_LOG_LINE_LENGTH).toWellFormed()}…` : masked;
  };
}

/** Returns a rate-limited log function for code outside a run. Disposing of it reports how many lines were left out. */
export function limitedLog(mask: Mask, show: (line: LogLine) => void): ((line: LogLine) => void) & Disposable {
  const clean = cleanerOf(mask);
  const limiter = new LogLimiter((lines) => show(leftOutLine(lines)));
  const log = ({ level, text }: LogLine): void => {
    if (limiter.admits()) show({ level, text: clean(text) });
  };
  return Object.assign(log, { [Symbol.dispose]: () => limiter.flush() });
}
