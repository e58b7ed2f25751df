// What this agent, as an observer, thinks of the members it watches: heard, silent, or closed.

import type { Suspicion } from "../../frame.ts";
import {
  DEAF_BELOW,
  HEARD_LATELY_MS,
  LAG_FACTOR,
  SILENT_ALONE_MS,
  SILENT_MS,
  SILENT_ROUND_TRIPS,
  STALL_MS,
  UNEASY_ALONE_MS,
  UNEASY_MS,
  WINDOW_MS,
} from "../../limits.ts";
import type { MemberId } from "../../records.ts";
import type { Chain } from "../../view/chain.ts";

interface Watched {
  /** From when on its silence counts. */
  heardMs: number;
  said: Suspicion["kind"];
}

export class FailureDetector {
  readonly #watched = new Map<MemberId, Watched>();
  #lastTurnMs: number;
  /** How late this agent's own turns come, recently: a slow one must not blame others (Lifeguard, arXiv 1707.00788). */
  #lagMs = 0;
  /** When this agent last heard hardly anybody. */
  #deafMs = Number.NEGATIVE_INFINITY;
  /** When it last heard a majority. */
  #majorityMs = Number.NEGATIVE_INFINITY;
  /** To the neighbours and back: what is lost on the way comes so much later. */
  #roundTripMs = 0;

  constructor(nowMs: number) {
    this.#lastTurnMs = nowMs;
  }

  /** Those to watch from now on. Whoever is new among them has its time to be heard first. */
  watch(ids: readonly MemberId[], nowMs: number): void {
    const wanted = new Set(ids);
    for (const id of this.#watched.keys()) if (!wanted.has(id)) this.#watched.delete(id);
    for (const id of ids) if (!this.#watched.has(id)) this.#watched.set(id, { heardMs: nowMs, said: "none" });
  }

  /** A frame came from it; the next one may come so much later than usual. */
  heard(id: MemberId, nowMs: number, slackMs = 0): void {
    const watched = this.#watched.get(id);
    if (watched === undefined) return;
    watched.heardMs = nowMs + slackMs;
    watched.said = "none";
  }

  /** Everybody is being told to speak as usual. */
  wake(nowMs: number): void {
    for (const watched of this.#watched.values()) watched.heardMs = Math.min(watched.heardMs, nowMs);
  }

  /** There is no link to it, and dialling it was refused. Returns whether it is to be accused. */
  refused(id: MemberId): boolean {
    const watched = this.#watched.get(id);
    if (watched === undefined || watched.said === "closed") return false;
    watched.said = "closed";
    return true;
  }

  /** After a view in which a member has come back: what was said before of it is void. */
  absolve(id: MemberId, nowMs: number): void {
    const watched = this.#watched.get(id);
    if (watched !== undefined) Object.assign(watched, { said: "none", heardMs: nowMs });
  }

  /**
   * Time passes. `dueMs` is when this turn was to come. Returns how long the agent stood still if that was long enough
   * to matter, else 0; nobody is blamed for what was not heard meanwhile.
   */
  turn(dueMs: number, nowMs: number, roundTripMs = 0): number {
    this.#roundTripMs = roundTripMs;
    const lateMs = Math.max(0, Math.min(nowMs - dueMs, nowMs - this.#lastTurnMs));
    this.#lastTurnMs = nowMs;
    this.#lagMs = Math.max(lateMs, this.#lagMs * 0.9);
    if (lateMs < STALL_MS) return 0;
    for (const watched of this.#watched.values()) watched.heardMs = nowMs;
    return lateMs;
  }

  /**
   * Those to be accused of silence now; none while hardly anybody is heard, and for as long after that as it takes to hear them. But who
   * hears a majority, by way of whom it does hear, hears well: the others are gone.
   */
  silent(nowMs: number, hearsMajority = false): MemberId[] {
    const found: MemberId[] = [];
    const sinceMs = nowMs - this.#timeoutMs();
    if (hearsMajority) {
      // A bare majority is complete only late in each window: that was no deafness. After a longer one links need their time.
      if (this.#majorityMs > sinceMs && this.#majorityMs <= this.#deafMs) this.#deafMs = Number.NEGATIVE_INFINITY;
      this.#majorityMs = nowMs;
    } else if (this.#isDeaf(nowMs)) this.#deafMs = nowMs;
    if (this.#deafMs > sinceMs) return found;
    for (const [id, watched] of this.#watched) {
      if (watched.said !== "none" || watched.heardMs > sinceMs) continue;
      watched.said = "silent";
      found.push(id);
    }
    return found;
  }

  /** Those who are silent, whoever is to blame for it. */
  unheard(nowMs: number): MemberId[] {
    const found: MemberId[] = [];
    const sinceMs = nowMs - this.#timeoutMs();
    for (const [id, { heardMs }] of this.#watched) if (heardMs <= sinceMs) found.push(id);
    return found;
  }

  /** From when on somebody will not have been heard for a while, if nothing more is: perhaps the links are cut. */
  uneasyFromMs(): number {
    let heardMs = Number.POSITIVE_INFINITY;
    for (const watched of this.#watched.values()) heardMs = Math.min(heardMs, watched.heardMs);
    return heardMs + this.#uneasyMs();
  }

  /** When somebody next becomes silent, or worrying, if nothing is heard. */
  nextMs(nowMs: number): number {
    let next = Number.POSITIVE_INFINITY;
    const uneasyMs = this.#uneasyMs();
    for (const { heardMs, said } of this.#watched.values()) {
      if (nowMs < heardMs + uneasyMs) next = Math.min(next, heardMs + uneasyMs);
      else if (said === "none") next = Math.min(next, Math.max(heardMs, this.#deafMs) + this.#timeoutMs());
    }
    return next;
  }

  /**
   * If nearly all are silent at once it is this agent that is cut off, or the whole network that is slow: they are not gone. Where frames
   * suddenly take seconds everybody would accuse everybody, and every agent would be told ten thousands of accusations. Of two members
   * each has only the other to hear.
   */
  #isDeaf(nowMs: number): boolean {
    const { size } = this.#watched;
    if (size < 2) return false;
    let heard = 0;
    for (const { heardMs } of this.#watched.values()) if (heardMs > nowMs - HEARD_LATELY_MS) heard++;
    return heard < DEAF_BELOW * size;
  }

  /** What a slow agent takes in may have come before, and the others go by that. After a standstill nothing is taken in that did. */
  #uneasyMs(): number {
    const isAlone = this.#watched.size === 1;
    // Of two the other one waits no longer than it has to.
    const lateMs = Math.max(0, Math.min(this.#lagMs, STALL_MS) - (isAlone ? 0 : WINDOW_MS));
    return (isAlone ? UNEASY_ALONE_MS : UNEASY_MS) - lateMs;
  }

  /** Of two members one alone decides on the other: there is nobody whose links it could be compared with. */
  #timeoutMs(): number {
    return (
      (this.#watched.size === 1 ? SILENT_ALONE_MS : SILENT_MS) +
      LAG_FACTOR * this.#lagMs +
      SILENT_ROUND_TRIPS * this.#roundTripMs
    );
  }
}

export class LocalSuspicions {
  readonly #self: MemberId;
  readonly #chain: Chain;
  /** Of the last one; by the clock, so that they rise also for an agent that began anew. */
  #version: number;
  /** Members that stand accused, whether or not they are watched still. */
  readonly #suspected = new Set<MemberId>();

  constructor(self: MemberId, chain: Chain, nowMs: number) {
    this.#self = self;
    this.#chain = chain;
    this.#version = Math.floor(nowMs);
  }

  /** Null if there is no view in which this agent watches it. */
  suspect(target: MemberId, kind: "silent" | "closed"): Suspicion | null {
    this.#suspected.add(target);
    return this.#say(target, kind);
  }

  /** It was heard. Null if it does not stand accused. */
  withdraw(target: MemberId): Suspicion | null {
    return this.#suspected.size > 0 && this.#suspected.delete(target) ? this.#say(target, "none") : null;
  }

  #say(target: MemberId, kind: Suspicion["kind"]): Suspicion | null {
    const view = this.#chain.all().findLast((one) => one.watches(this.#self, target));
    if (view === undefined) return null;
    const positions = { target: view.positionOf(target), observer: view.positionOf(this.#self) };
    return { view: view.number, ...positions, version: ++this.#version, kind };
  }
}
