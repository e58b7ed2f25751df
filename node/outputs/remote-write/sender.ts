// Sends queued pushes in order, one at a time, and retries them until they expire. A failure never blocks the caller.

import { setTimeout as sleep } from "node:timers/promises";
import { BACKOFF, type BackoffLimits, backoffMs, retryAfterMs } from "../../metrics/backoff.ts";
import { encodeV1 } from "./encode-v1.ts";
import { encodeV2 } from "./encode-v2.ts";
import {
  type PushOutcome,
  classifyResponse,
  hasWrittenHeaders,
  type Protocol,
  type ReceiverResponse,
} from "./receiver-response.ts";
import { QUEUE, type Push, type QueueLimits, SendQueue, splitBacklog } from "./send-queue.ts";
import type { Batch } from "./series-table.ts";
import { compress } from "./snappy.ts";
import { Throttling } from "./throttling.ts";
import { withoutHistograms } from "./without-histograms.ts";

/** Sends one body. The promise rejects if no response arrives or if `signal` aborts the request. */
export type Post = (body: Uint8Array, protocol: Protocol, signal: AbortSignal) => Promise<ReceiverResponse>;

/** The sender reports these events so that the agent can log them. */
export type SenderEvent =
  | { readonly kind: "failing"; readonly reason: string; readonly keepsMs: number }
  | { readonly kind: "recovered"; readonly afterMs: number; readonly queued: number }
  | {
      readonly kind: "rejected";
      readonly status: number;
      readonly body: string;
      readonly samples: number;
      readonly since: number;
    }
  | { readonly kind: "expired"; readonly samples: number; readonly since: number }
  | { readonly kind: "throttled" | "unthrottled" }
  | { readonly kind: "histogramsMissing"; readonly histograms: number }
  | { readonly kind: "histogramsOff"; readonly histograms: number }
  /** Sent at shutdown, with the number of points that were dropped since the last warning about dropped points. */
  | { readonly kind: "unreported"; readonly samples: number }
  | { readonly kind: "protocol"; readonly protocol: Protocol; readonly isFallback: boolean };

export interface SenderOptions {
  readonly post: Post;
  readonly protocol: Protocol | "auto";
  onEvent(event: SenderEvent): void;
  readonly queue?: QueueLimits;
  readonly backoff?: BackoffLimits;
  /** The maximum pause between two pushes while a backlog is being sent. */
  readonly drainPauseMs?: number;
  /** After 429 responses have blocked the queue this long, the sender skips to the newest push. Default: never. */
  readonly throttledAfterMs?: number;
  readonly now?: () => number;
  readonly random?: () => number;
}

/** How long to wait for an aborted request to end, so that a client that ignores the abort cannot block shutdown. */
const ABORTED_MS = 500;
/** The maximum pause between pushes after an outage, so that the agents' backlogs do not flood the receiver. */
const DRAIN_PAUSE_MS = 200;
/**
 * The backlog is skipped once this many responses in a row took longer than the time between pushes, as it could then
 * only grow. With a lower value, one slow response at the end of an outage would leave a gap.
 */
const MAX_SLOW_RESPONSES = 3;
/** A faster response never counts as slow, because pushes may be queued within a moment of each other. */
const MIN_SLOW_MS = 100;
/** At shutdown, a slow receiver gets at most this many pushes without having responded. Each takes a connection. */
const MAX_FINAL_PUSHES = 200;
/** At shutdown, the pushes that have waited for Retry-After get this long to arrive. */
const RETRIED_MS = 2000;
/** A warning of the same kind is reported at most once in this interval. */
const WARNING_INTERVAL_MS = 60_000;

/** Counts points by result and responses by HTTP status since the sender was created. */
export interface SenderCounts {
  readonly sent: number;
  readonly rejected: number;
  readonly expired: number;
  readonly skipped: number;
  readonly requests: ReadonlyMap<string, number>;
  readonly queued: number;
  readonly highestSentMs: number;
}

export class RemoteWriteSender {
  readonly #options: SenderOptions;
  readonly #queue: SendQueue;
  readonly #now: () => number;
  readonly #random: () => number;
  readonly #points = { sent: 0, rejected: 0, expired: 0, skipped: 0 };
  readonly #throttling: Throttling;
  readonly #requests = new Map<string, number>();
  readonly #lastWarnings = new Map<SenderEvent["kind"], { atMs: number; suppressed: number }>();
  readonly #abort = new AbortController();
  #highestSentMs = 0;
  /** The receiver's protocol version. While it is null (unknown), the sender tries `#candidate`. */
  #protocol: Protocol | null;
  #candidate: Protocol = "2.0";
  /**
   * The version that was last reported. It prevents repeated log lines when a receiver refuses both versions and the
   * sender keeps alternating.
   */
  #reportedProtocol: Protocol | null = null;
  #attempt = 0;
  /** The monotonic time that the receiver's Retry-After has named, if its latest response had one. */
  #notBeforeMs: number | null = null;
  #slowResponses = 0;
  #failingSinceMs: number | null = null;
  /** Resolves when the send loop has emptied the queue. */
  #running = Promise.resolve();
  #isRunning = false;
  #isInFlight = false;
  #isDraining = false;
  #areHistogramsOff = false;
  /** Ends the current pause early. It is null while the sender is not pausing. */
  #wake: (() => void) | null = null;
  /** If true, the sender skips its next pause. */
  #skipsNextPause = false;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.#queue = new SendQueue(options.queue ?? QUEUE);
    this.#throttling = new Throttling(options.throttledAfterMs ?? Number.POSITIVE_INFINITY);
    this.#now = options.now ?? Date.now;
    this.#random = options.random ?? Math.random;
    this.#protocol = options.protocol === "auto" ? null : options.protocol;
  }

  counts(): SenderCounts {
    return {
      ...this.#points,
      requests: this.#requests,
      queued: this.#queue.points,
      highestSentMs: this.#highestSentMs,
    };
  }

  /** True while the receiver is over its quota. */
  get isThrottled(): boolean {
    return this.#throttling.isOn;
  }

  /** Protects the newest push from being skipped. Call this if no later push will contain its counts. */
  keepNewest(): void {
    this.#queue.keepNewest();
  }

  /** Encodes a batch and queues it for sending. */
  enqueue(batch: Batch, isSkippable = false, part = 0): void {
    if (batch.entries.length === 0) return;
    const bodies: Partial<Record<Protocol, Uint8Array>> = {};
    if (this.#protocol !== "2.0") bodies["1.0"] = compress(encodeV1(batch));
    if (this.#protocol !== "1.0") bodies["2.0"] = compress(encodeV2(batch));
    const { atMs, samples, histograms } = batch;
    this.#expired(this.#queue.add({ atMs, bodies, samples, histograms, isSkippable, part }, this.#isInFlight));
    if (!this.#isRunning) this.#running = this.#run();
  }

  /** Takes over the unsent pushes of another agent that has shut down. */
  adopt(pushes: readonly Push[]): void {
    for (const push of pushes) this.#expired(this.#queue.add(push, this.#isInFlight));
    if (!this.#isRunning) this.#running = this.#run();
  }

  /**
   * Resolves when the queue is empty or `withinMs` has passed. Pushes that are still queued go to `handOver`. If it
   * returns some and the receiver was still working on a request, the final counts get another `withinMs`. The rest
   * counts as expired. `enqueueLast` is called once the queue is empty, so that the last pushes can depend on the
   * responses so far. A receiver's Retry-After is honoured if the push can then still arrive within `graceMs`.
   */
  async drain(
    withinMs: number,
    enqueueLast: () => void = () => {},
    handOver = async (pushes: readonly Push[]): Promise<readonly Push[]> => pushes,
    graceMs = 0,
  ): Promise<void> {
    const exitsAtMs = performance.now() + graceMs;
    const mayWait = (): boolean => this.#notBeforeMs !== null && this.#notBeforeMs + RETRIED_MS <= exitsAtMs;
    const over = Promise.withResolvers<void>();
    let isSlow = false;
    let timer = setTimeout(() => {
      isSlow = this.#isInFlight && withinMs > 0;
      this.#abort.abort();
      this.#wake?.();
      timer = setTimeout(over.resolve, ABORTED_MS);
    }, withinMs);
    // The agent is about to exit, so a push that is waiting is sent immediately and its backoff starts again.
    this.#isDraining = true;
    this.#attempt = 0;
    if (this.#wake === null) this.#skipsNextPause = true;
    else if (!mayWait() || this.#notBeforeMs! <= performance.now()) this.#wake();
    await Promise.race([this.#running, over.promise]);
    enqueueLast();
    await Promise.race([this.#running, over.promise]);
    clearTimeout(timer);
    this.#isDraining = false;
    let left = await handOver(this.#queue.expire(Number.POSITIVE_INFINITY));
    if (isSlow) left = await this.#sendFinal(left, withinMs);
    while (left.length > 0 && mayWait()) {
      await sleep(Math.max(MIN_SLOW_MS, this.#notBeforeMs! - performance.now()));
      this.#notBeforeMs = null;
      left = await this.#sendFinal(left, RETRIED_MS);
      if (performance.now() + RETRIED_MS > exitsAtMs) break;
    }
    this.#expired(left);
  }

  /**
   * Sends the pushes that hold the final counts, and resolves to all pushes that the receiver has not confirmed. There is
   * no time to wait for each response, but the requests start apart, because receivers refuse samples out of order.
   */
  async #sendFinal(pushes: readonly Push[], withinMs: number): Promise<Push[]> {
    const unconfirmed = new Set(pushes);
    const abort = new AbortController();
    const send = async (whole: Push): Promise<void> => {
      const push = this.#areHistogramsOff ? withoutHistograms(whole) : whole;
      // A push has both bodies while the receiver's version is unknown, and nearly every receiver accepts 1.0.
      const protocol = push.bodies["1.0"] === undefined ? "2.0" : "1.0";
      const response = await this.#post(push.bodies[protocol]!, protocol, abort.signal);
      if (response instanceof Error || abort.signal.aborted) return;
      const outcome = classifyResponse(response, protocol, push.samples, push.histograms, this.#now());
      if (outcome.kind === "retry") return;
      unconfirmed.delete(whole);
      this.#points.rejected += whole.histograms - push.histograms;
      this.#recordOutcome(push, outcome, protocol, response);
    };
    const finals = splitBacklog(pushes).kept.slice(-MAX_FINAL_PUSHES);
    const requests: Promise<void>[] = [];
    for (const push of finals) {
      requests.push(send(push));
      await waitAtMost(withinMs / finals.length, Promise.all(requests));
    }
    abort.abort();
    return [...unconfirmed];
  }

  /** At shutdown, reports the dropped points whose warnings were suppressed by the rate limit. */
  reportSuppressed(): void {
    const samples = [...this.#lastWarnings.values()].reduce((sum, { suppressed }) => sum + suppressed, 0);
    this.#lastWarnings.clear();
    if (samples > 0) this.#options.onEvent({ kind: "unreported", samples });
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    try {
      for (;;) {
        this.#expired(this.#queue.expire(this.#now()));
        if (this.#throttling.isBehind || this.#slowResponses >= MAX_SLOW_RESPONSES)
          for (const { samples, histograms } of this.#queue.skipBacklog()) this.#points.skipped += samples + histograms;
        const push = this.#queue.head;
        if (push === null && this.#throttling.caughtUp(this.#now())) this.#options.onEvent({ kind: "unthrottled" });
        if (push === null || this.#abort.signal.aborted) return;
        if (this.#areHistogramsOff && push.histograms > 0) {
          this.#dropHistograms(push);
          continue;
        }
        const waitMs = await this.#send(push);
        if (waitMs > 0 && this.#queue.length > 0) await this.#sleep(waitMs);
      }
    } finally {
      this.#isRunning = false;
    }
  }

  /** Removes the native histograms from the oldest push. Its counters, gauges and stale markers are still sent. */
  #dropHistograms(push: Push): void {
    this.#points.rejected += push.histograms;
    if (push.samples === 0) this.#queue.shift();
    else this.#queue.replaceHead(withoutHistograms(push));
  }

  /** Makes one attempt to send a push and returns the delay in milliseconds before the next attempt. */
  async #send(push: Push): Promise<number> {
    const wanted = this.#protocol ?? this.#candidate;
    // A push that was queued before the version changed has a body only for the old version, so send that body.
    const protocol = push.bodies[wanted] === undefined ? otherThan(wanted) : wanted;
    const startMs = this.#now();
    const response = await this.#post(push.bodies[protocol]!, protocol, this.#abort.signal);
    // If `drain` gave up on this request, the push has already been counted as expired.
    if (this.#queue.head !== push) return 0;
    if (response instanceof Error) return this.#failed(response.message, null);
    const outcome = classifyResponse(response, protocol, push.samples, push.histograms, this.#now());
    const isOverQuota = response.status === 429;
    if (isOverQuota && this.#throttling.refused(this.#now())) this.#options.onEvent({ kind: "throttled" });
    if (outcome.kind === "retry")
      return this.#failed(`${response.status} ${response.body}`.trim(), outcome.afterMs, isOverQuota);
    if (outcome.kind === "histogramsOff") {
      this.#areHistogramsOff = true;
      this.#options.onEvent({ kind: "histogramsOff", histograms: push.histograms });
      return 0;
    }
    if (this.#protocol === null && protocol === "2.0" && push.bodies["1.0"] !== undefined) {
      if (outcome.kind === "fallback") {
        this.#settle("1.0", true);
        return 0;
      }
      // Some 1.0 receivers answer a 2.0 push with 400. Try 1.0 next, but settle on it only once a push is accepted.
      if (outcome.kind === "rejected" && !hasWrittenHeaders(response)) {
        this.#candidate = "1.0";
        return 0;
      }
    }
    this.#recovered();
    const isSlow = this.#now() - startMs > Math.max(MIN_SLOW_MS, this.#queue.spacingMs);
    this.#slowResponses = isSlow ? this.#slowResponses + 1 : 0;
    this.#queue.shift();
    this.#recordOutcome(push, outcome, protocol, response);
    // Do not pause during shutdown, or the newest pushes, which hold the final counts, could be lost.
    return this.#isDraining ? 0 : this.#random() * (this.#options.drainPauseMs ?? DRAIN_PAUSE_MS);
  }

  /** Sends a body and returns the response, or the reason why there was none. */
  async #post(body: Uint8Array, protocol: Protocol, signal: AbortSignal): Promise<ReceiverResponse | Error> {
    this.#isInFlight = true;
    try {
      const response = await this.#options.post(body, protocol, signal);
      this.#count(String(response.status));
      const afterMs = response.status < 400 ? null : retryAfterMs(response.header("retry-after"), this.#now());
      this.#notBeforeMs = afterMs === null ? null : performance.now() + afterMs;
      return response;
    } catch (error) {
      this.#count("none");
      return error instanceof Error ? error : new Error(String(error));
    } finally {
      this.#isInFlight = false;
    }
  }

  #recordOutcome(push: Push, outcome: PushOutcome, protocol: Protocol, response: ReceiverResponse): void {
    const points = push.samples + push.histograms;
    if (outcome.kind !== "accepted") {
      const rejected = outcome.kind === "rejected" ? outcome.rejected : points;
      this.#points.rejected += rejected;
      this.#points.sent += points - rejected;
      // The receiver may not support this version, or may have been replaced, so the next push uses the other version.
      const isOfVersion = outcome.kind === "fallback" || response.status === 415;
      if (this.#protocol === null || (this.#options.protocol === "auto" && isOfVersion)) {
        this.#protocol = null;
        this.#candidate = otherThan(protocol);
      }
      const body = outcome.kind === "fallback" ? "the receiver does not support remote write 2.0" : response.body;
      this.#warn({ kind: "rejected", status: response.status, body, samples: rejected, since: 0 }, rejected);
      return;
    }
    // Some receivers (Mimir 2.17) store histograms but miscount them, so the points count as sent and a warning is
    // reported.
    if (outcome.missingHistograms > 0)
      this.#warn({ kind: "histogramsMissing", histograms: outcome.missingHistograms }, 0);
    const rejected = outcome.missing - outcome.missingHistograms;
    if (rejected > 0) {
      const body = `the receiver confirmed only ${push.samples - rejected} of ${push.samples} samples`;
      this.#warn({ kind: "rejected", status: response.status, body, samples: rejected, since: 0 }, rejected);
    }
    this.#points.rejected += rejected;
    this.#points.sent += points - rejected;
    this.#highestSentMs = Math.max(this.#highestSentMs, push.atMs);
    if (this.#protocol === null) this.#settle(protocol, protocol === "1.0");
  }

  #settle(protocol: Protocol, isFallback: boolean): void {
    this.#protocol = protocol;
    this.#queue.settle(protocol);
    if (this.#reportedProtocol === protocol) return;
    this.#reportedProtocol = protocol;
    this.#options.onEvent({ kind: "protocol", protocol, isFallback });
  }

  #failed(reason: string, afterMs: number | null, isOverQuota = false): number {
    // The backlog of an outage is kept, even if the receiver was slow before it.
    this.#slowResponses = 0;
    // Do not report a 429 while throttled: failures and successes alternate, and the log already says why.
    if (this.#failingSinceMs === null && !(isOverQuota && this.isThrottled)) {
      this.#failingSinceMs = this.#now();
      this.#options.onEvent({ kind: "failing", reason, keepsMs: (this.#options.queue ?? QUEUE).maxAgeMs });
    }
    return backoffMs(this.#attempt++, this.#random(), afterMs, this.#options.backoff ?? BACKOFF);
  }

  #recovered(): void {
    this.#attempt = 0;
    if (this.#failingSinceMs === null) return;
    const afterMs = this.#now() - this.#failingSinceMs;
    this.#failingSinceMs = null;
    this.#options.onEvent({ kind: "recovered", afterMs, queued: this.#queue.length });
  }

  #expired(pushes: readonly Push[]): void {
    const samples = pushes.reduce((sum, push) => sum + push.samples + push.histograms, 0);
    if (samples === 0) return;
    this.#points.expired += samples;
    this.#warn({ kind: "expired", samples, since: 0 }, samples);
  }

  /**
   * Reports an event unless one of its kind was reported recently. `since` carries the number of points in the events
   * that were suppressed.
   */
  #warn(event: SenderEvent, points: number): void {
    const last = this.#lastWarnings.get(event.kind);
    if (last !== undefined && this.#now() - last.atMs < WARNING_INTERVAL_MS) {
      last.suppressed += points;
      return;
    }
    this.#lastWarnings.set(event.kind, { atMs: this.#now(), suppressed: 0 });
    this.#options.onEvent("since" in event ? { ...event, since: last?.suppressed ?? 0 } : event);
  }

  #count(code: string): void {
    this.#requests.set(code, (this.#requests.get(code) ?? 0) + 1);
  }

  /** Pauses without keeping the process alive. `drain` can end the pause early. */
  #sleep(waitMs: number): Promise<void> {
    const isSkipped = this.#skipsNextPause && this.#notBeforeMs === null;
    this.#skipsNextPause = false;
    if (this.#abort.signal.aborted || isSkipped) return Promise.resolve();
    return new Promise((resolve) => {
      const end = () => {
        clearTimeout(timer);
        this.#wake = null;
        resolve();
      };
      const timer = setTimeout(end, waitMs).unref();
      this.#wake = end;
    });
  }
}

async function waitAtMost(limitMs: number, pending: Promise<unknown>): Promise<void> {
  const over = Promise.withResolvers<void>();
  const timer = setTimeout(over.resolve, limitMs);
  await Promise.race([pending, over.promise]).finally(() => clearTimeout(timer));
}

function otherThan(protocol: Protocol): Protocol {
  return protocol === "2.0" ? "1.0" : "2.0";
}
