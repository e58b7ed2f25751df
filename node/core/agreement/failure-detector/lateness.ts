// Detects that an agent is short of CPU, from how late its timers fire. A single stall does not count, however long it
// is, because a paused process or a large plan also causes one.

import { SLOWDOWN, SILENT_MS, WINDOW_MS } from "../../limits.ts";

/** All times use the local clock, because swarm time jumps when the agent joins another swarm. */
export class Lateness {
  /** The sum of recent timer delays, which drains over time (a leaky bucket). It was last updated at `#lateAtMs`. */
  #debtMs = 0;
  #lateAtMs = Number.NEGATIVE_INFINITY;
  #shortAtMs = Number.NEGATIVE_INFINITY;
  #factor = 1;

  /** Records that a timer fired `lateMs` after it was due. */
  note(lateMs: number, localMs: number): void {
    if (lateMs < SLOWDOWN.lateMs) return;
    const leftMs = Math.max(0, this.#debtMs - SLOWDOWN.leak * (localMs - lateMs - this.#lateAtMs));
    this.#debtMs = Math.min(2 * SLOWDOWN.debtMs, leftMs + Math.min(lateMs, SLOWDOWN.maxCountedMs));
    this.#lateAtMs = localMs;
    if (this.#debtMs < SLOWDOWN.debtMs) return;
    const isEnough = (factor: number): boolean => factor * SILENT_MS >= WINDOW_MS + SLOWDOWN.margin * lateMs;
    this.#factor = SLOWDOWN.factors.find(isEnough) ?? Math.max(...SLOWDOWN.factors);
    this.#shortAtMs = localMs;
  }

  /** Returns the factor by which the swarm should stretch its timeouts for this agent, or 1 if the agent has enough CPU. */
  factorAt(localMs: number): number {
    return localMs < this.#shortAtMs + SLOWDOWN.lastsMs ? this.#factor : 1;
  }

  wasShortSince(localMs: number): boolean {
    return this.#shortAtMs >= localMs;
  }
}
