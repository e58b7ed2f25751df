// This file decides from the delays of an agent's own turns whether it is short of CPU. One stall is no shortage,
// however long it is, because a paused process or a large plan causes that too.

import { SLOWDOWN, SILENT_MS, WINDOW_MS } from "../../limits.ts";

/** All times are local, because they must outlast a change of lineage. */
export class Lateness {
  /** This is a leaky bucket of the recent delays, as of `#lateAtMs`. */
  #debtMs = 0;
  #lateAtMs = Number.NEGATIVE_INFINITY;
  #shortAtMs = Number.NEGATIVE_INFINITY;
  #factor = 1;

  /** Records a turn that came `lateMs` after it was due. */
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

  /** Returns the factor by which the swarm should stretch its timeouts for this agent, or 1 if it keeps up. */
  factorAt(localMs: number): number {
    return localMs < this.#shortAtMs + SLOWDOWN.lastsMs ? this.#factor : 1;
  }

  wasShortSince(localMs: number): boolean {
    return this.#shortAtMs >= localMs;
  }
}
