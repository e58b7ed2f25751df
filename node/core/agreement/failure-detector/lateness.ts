// This file decides from the delays of an agent's own turns whether it is short of CPU. One stall is no shortage,
// however long it is, because a paused process or a large plan causes that too.

import { SHORTAGE, SILENT_MS, WINDOW_MS } from "../../limits.ts";

/** All times are local, because they must outlast a change of lineage. */
export class Lateness {
  /** This is a leaky bucket of the recent delays, as of `#lateAtMs`. */
  #debtMs = 0;
  #lateAtMs = Number.NEGATIVE_INFINITY;
  #shortAtMs = Number.NEGATIVE_INFINITY;
  #factor = 1;

  /** Records a turn that came `lateMs` after it was due. */
  note(lateMs: number, localMs: number): void {
    if (lateMs < SHORTAGE.lateMs) return;
    const leftMs = Math.max(0, this.#debtMs - SHORTAGE.leak * (localMs - lateMs - this.#lateAtMs));
    this.#debtMs = Math.min(2 * SHORTAGE.debtMs, leftMs + Math.min(lateMs, SHORTAGE.maxCountedMs));
    this.#lateAtMs = localMs;
    if (this.#debtMs < SHORTAGE.debtMs) return;
    const isEnough = (factor: number): boolean => factor * SILENT_MS >= WINDOW_MS + SHORTAGE.margin * lateMs;
    this.#factor = SHORTAGE.factors.find(isEnough) ?? Math.max(...SHORTAGE.factors);
    this.#shortAtMs = localMs;
  }

  /** Returns the factor by which the swarm should stretch its timeouts for this agent, or 1 if it keeps up. */
  factorAt(localMs: number): number {
    return localMs < this.#shortAtMs + SHORTAGE.lastsMs ? this.#factor : 1;
  }

  wasShortSince(localMs: number): boolean {
    return this.#shortAtMs >= localMs;
  }
}
