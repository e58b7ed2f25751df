// Gossips the console lines of runs, so that every agent can show those of the whole swarm. Lines are rate-limited:
// each agent may write its share of the swarm's rate, and forwards other agents' lines up to the whole rate.

import type { Frame } from "../frame.ts";
import { LOGS } from "../limits.ts";
import type { Outbox } from "../outbox.ts";
import type { LogLine, MemberId, RunId } from "../records.ts";

type Text = Pick<LogLine, "level" | "text">;

/** The timestamps of one member's lines differ by at least this much, so that each timestamp identifies a line. */
const STEP_MS = 0.001;

/** A token bucket that a long line may overdraw. It also counts the lines that it has refused. */
class Budget {
  refused = 0;
  #units = Number.POSITIVE_INFINITY;
  #atMs = 0;

  take(line: Text, perSecond: number, nowMs: number): boolean {
    const burst = Math.max(LOGS.minBurst, LOGS.burstSeconds * perSecond);
    this.#units = Math.min(burst, this.#units + (Math.abs(nowMs - this.#atMs) * perSecond) / 1000);
    this.#atMs = nowMs;
    const isTaken = this.#units >= 1;
    if (isTaken) this.#units -= unitsOf(line);
    else this.refused++;
    return isTaken;
  }
}

/** Holds the lines of one run. */
export class Logs {
  readonly #self: MemberId;
  readonly #run: RunId;
  readonly #out: Outbox;
  readonly #own = new Budget();
  readonly #others = new Budget();
  /** The time of each member's newest line. Lines arrive in order, so any line that is not newer is a duplicate. */
  readonly #newestMs = new Map<MemberId, number>();
  #lines: LogLine[] = [];
  #units = 0;

  constructor(self: MemberId, run: RunId, out: Outbox) {
    this.#self = self;
    this.#run = run;
    this.#out = out;
  }

  all(): LogLine[] {
    return this.#lines.toSorted((a, b) => a.atMs - b.atMs);
  }

  /** Rate-limits and gossips this agent's lines. The swarm has `size` members, and `writers` of them share its rate. */
  write(lines: readonly Text[], writers: number, size: number, nowMs: number): void {
    const taken: Text[] = [];
    for (const { level, text } of lines) {
      const line = { level, text: text.length > LOGS.maxLength ? `${text.slice(0, LOGS.maxLength - 1)}…` : text };
      if (this.#own.take(line, swarmRate(size) / writers, nowMs)) taken.push(...notice(this.#own, "its"), line);
    }
    this.#spread(this.#stamped(taken, nowMs), null);
  }

  /** Reports the number of dropped lines now. That normally happens with the next line, but there may be none. */
  flush(nowMs: number): void {
    this.#spread(this.#stamped(notice(this.#own, "its"), nowMs), null);
    this.#keep(this.#stamped(notice(this.#others, "other agents'"), nowMs));
  }

  hear({ lines }: NonNullable<Frame["logs"]>, from: MemberId, size: number, nowMs: number): void {
    const fresh = lines.filter((line) => {
      if (line.member === this.#self || line.atMs <= (this.#newestMs.get(line.member) ?? 0)) return false;
      this.#newestMs.set(line.member, line.atMs);
      // Allow twice the rate, because the members also send bursts and notices about dropped lines.
      return this.#others.take(line, 2 * swarmRate(size), nowMs);
    });
    this.#spread(fresh, from);
  }

  #stamped(lines: readonly Text[], nowMs: number): LogLine[] {
    return lines.map((line) => {
      const atMs = Math.max(nowMs, (this.#newestMs.get(this.#self) ?? 0) + STEP_MS);
      this.#newestMs.set(this.#self, atMs);
      return { member: this.#self, atMs, ...line };
    });
  }

  #spread(lines: readonly LogLine[], from: MemberId | null): void {
    this.#keep(lines);
    for (let i = 0; i < lines.length; i += LOGS.perFrame)
      this.#out.spread({ logs: { run: this.#run, lines: lines.slice(i, i + LOGS.perFrame) } }, from);
  }

  #keep(lines: readonly LogLine[]): void {
    for (const line of lines) {
      this.#lines.push(line);
      this.#units += unitsOf(line);
    }
    let oldest = 0;
    while (this.#units > LOGS.kept) this.#units -= unitsOf(this.#lines[oldest++]!);
    if (oldest > 0) this.#lines = this.#lines.slice(oldest);
  }
}

function swarmRate(size: number): number {
  return Math.max(LOGS.minPerSecond, LOGS.perSecond / size);
}

function unitsOf({ text }: Text): number {
  return Math.max(1, Math.ceil(text.length / LOGS.unitLength));
}

/** Returns a line that says how many lines a budget has refused, if it has refused any since the last such line. */
function notice(budget: Budget, whose: string): Text[] {
  const { refused } = budget;
  budget.refused = 0;
  const text = `this agent left out ${refused} of ${whose} console lines, because the swarm wrote too many`;
  return refused === 0 ? [] : [{ level: "warn", text }];
}
