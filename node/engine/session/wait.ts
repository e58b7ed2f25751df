// Follows one request from its sending to its end, and tells its endpoint's watch for how long the target owes it an answer.

import type { Bag } from "../../common/bag.ts";
import type { Call, Exchange } from "../../protocols/contract/driver.ts";
import type { OpenCall, WatchedEndpoint } from "../recording/target-watch.ts";

/** What a call says about the target while it is in flight. */
type Signs = Pick<Call, "waitingSinceMs" | "hasHeaders" | "progress">;

/** The object is used again for its VU's next request. */
export class Wait implements OpenCall {
  bagIndex = -1;
  readonly #openCalls: Bag<OpenCall>;
  readonly #scenario: number;
  #watched: WatchedEndpoint | null = null;
  #call: Signs | null = null;
  #isStream = false;
  #sentMs = 0;
  /** It is null once the target has given a call that stays open on purpose all that it owes. */
  #owedSinceMs: number | null = null;
  /** The call's `progress`, when that last changed, and the longest time for which it has not. */
  #progress = 0;
  #movedMs = 0;
  #longestMs = 0;

  /** `scenario` is its index in the plan. */
  constructor(openCalls: Bag<OpenCall>, scenario = 0) {
    this.#scenario = scenario;
    this.#openCalls = openCalls;
  }

  /** Call this before the request is sent, because it may end at once. */
  begin(watched: WatchedEndpoint, sentMs: number): void {
    this.#watched = watched;
    this.#sentMs = this.#owedSinceMs = this.#movedMs = sentMs;
    this.#progress = this.#longestMs = 0;
  }

  /** From now until `close`, the watch looks at the call several times a second. */
  open(call: Signs, isStream: boolean): void {
    this.#call = call;
    this.#isStream = isStream;
    this.#openCalls.add(this);
  }

  close(): void {
    this.#openCalls.delete(this);
    this.#call = null;
  }

  look(nowMs: number): void {
    const watched = this.#watched!;
    const { waitingSinceMs, hasHeaders = true, progress = 0 } = this.#call!;
    if (progress !== this.#progress) this.#moved(progress, nowMs);
    const ownSinceMs = this.#isStream && hasHeaders ? null : this.#sentMs;
    const sinceMs = waitingSinceMs === undefined ? ownSinceMs : waitingSinceMs;
    const owedMs = this.#owedSinceMs;
    // A stream that waits for a later message than at the previous look has had its reply in between.
    const hasMovedOn = sinceMs === null || (owedMs !== this.#sentMs && sinceMs !== owedMs);
    if (owedMs !== null && hasMovedOn) watched.answered(owedMs, nowMs);
    if (sinceMs !== null) watched.waits(Math.max(sinceMs, this.#movedMs), nowMs);
    this.#owedSinceMs = sinceMs;
  }

  end({ status, error, endMs }: Pick<Exchange, "status" | "error" | "endMs">, isFailed: boolean): void {
    const watched = this.#watched!;
    const owedMs = this.#owedSinceMs;
    // The end of an open call says nothing about the target, if that had given all that it owed.
    const sinceMs = owedMs === null ? null : Math.max(owedMs, this.#movedMs);
    if (isFailed || error !== null)
      return watched.failed(error ?? (status || "other"), error, this.#sentMs, sinceMs, endMs);
    // A transfer has waited only for as long as it stood still. A busy thread may have looked after its end.
    const stillMs = Math.min(this.#longestMs, endMs - this.#sentMs);
    const waitedMs = sinceMs === null ? null : Math.max(stillMs, endMs - sinceMs);
    watched.succeeded(waitedMs, this.#sentMs, endMs, this.#scenario);
  }

  #moved(progress: number, nowMs: number): void {
    this.#longestMs = Math.max(this.#longestMs, nowMs - this.#movedMs);
    this.#progress = progress;
    this.#movedMs = nowMs;
    this.#watched!.progressed(nowMs);
  }
}
