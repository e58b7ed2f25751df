// Holds what one VU keeps about one target from one connection to the next.

import { randomBytes } from "node:crypto";
import { monotonicMs } from "../../base/clock.ts";
import type { Sink } from "../../base/driver.ts";
import type { ErrorDetail } from "../../base/error-details.ts";
import { Backoff } from "./backoff.ts";
import { Stream, Subscriber } from "./ledger.ts";

/** A VU that publishes to more topics begins a new stream when it returns to one, which hides a gap just there. */
const MAX_STREAMS = 1_000;

export class Device {
  readonly backoff = new Backoff();
  /** The target reported this error between two messages, so the next message fails with it. */
  unreported: ErrorDetail | null = null;
  #id: string | null = null;
  #streams: Map<string, Stream> | null = null;
  #subscribers: Map<string, Subscriber> | null = null;

  /** This client id has 23 characters, which every MQTT broker must accept. */
  get id(): string {
    return (this.#id ??= `loadswarm-${randomBytes(10).toString("base64url").slice(0, 13)}`);
  }

  get isSubscribed(): boolean {
    return this.#subscribers !== null;
  }

  streamOf(topic: string, sink: Sink): Stream {
    const streams = (this.#streams ??= new Map());
    let stream = streams.get(topic);
    if (stream === undefined) {
      if (streams.size >= MAX_STREAMS) streams.clear();
      streams.set(topic, (stream = new Stream(sink)));
    }
    return stream.use(sink.series);
  }

  subscriberOf(topic: string, sink: Sink, isShared: boolean): Subscriber {
    const subscribers = (this.#subscribers ??= new Map());
    if (!subscribers.has(topic)) subscribers.set(topic, new Subscriber(sink, isShared));
    return subscribers.get(topic)!;
  }

  /** The error is null if the VU closed the connection itself. A timeout has already taken time, so it adds no delay. */
  onClosed(error: ErrorDetail | null, isReported: boolean): void {
    for (const subscriber of this.#subscribers?.values() ?? []) subscriber.lose();
    if (error === null || error.kind === "timeout") return;
    this.backoff.fail(error, monotonicMs());
    // Only in this way does a UDP sender learn that nothing listens, or an MQTT client why it was disconnected.
    if (!isReported && error.kind === "refused") this.unreported = error;
  }

  /** Ends the subscriptions for good. */
  leave(): void {
    for (const subscriber of this.#subscribers?.values() ?? []) subscriber.leave();
    this.#subscribers = null;
  }
}
