// Holds the state that one VU keeps for one target across reconnects.

import { hash } from "node:crypto";
import type { ErrorDetail } from "../../metrics/errors/error-details.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Sink } from "../contract/driver.ts";
import { Backoff } from "./backoff.ts";
import { Stream, Subscriber } from "./ledger.ts";

/**
 * A VU tracks at most this many topics, and then forgets them all. A forgotten topic starts new sequence numbers, so a
 * message that is lost at that moment is not detected.
 */
const MAX_STREAMS = 1_000;

export class Device {
  readonly backoff = new Backoff();
  /** The target reported this error between two messages, so the next message fails with it. */
  unreported: ErrorDetail | null = null;
  readonly #poolKey: string;
  readonly #vu: number;
  #streams: Map<string, Stream> | null = null;
  #subscribers: Map<string, Subscriber> | null = null;

  /** `poolKey` identifies the run, the scenario and the target. */
  constructor(poolKey: string, vu: number) {
    this.#poolKey = poolKey;
    this.#vu = vu;
  }

  /** The VU's client id, which is the same on every agent. Its 23 characters are the most that all brokers accept. */
  get id(): string {
    return `loadswarm-${hash("sha256", `${this.#poolKey} ${this.#vu}`, "base64url").slice(0, 13)}`;
  }

  get isSubscribed(): boolean {
    return this.#subscribers !== null;
  }

  streamOf(topic: string, sink: Sink, isOrdered: boolean): Stream {
    const streams = (this.#streams ??= new Map());
    let stream = streams.get(topic);
    if (stream === undefined) {
      if (streams.size >= MAX_STREAMS) streams.clear();
      streams.set(topic, (stream = new Stream(sink, isOrdered)));
    }
    return stream.use(sink.series);
  }

  subscriberOf(topic: string, sink: Sink, isShared: boolean, isOrdered: boolean): Subscriber {
    const subscribers = (this.#subscribers ??= new Map());
    return subscribers.getOrInsertComputed(topic, () => new Subscriber(sink, isShared, isOrdered));
  }

  /** `error` is null if the VU closed the connection. A timeout causes no backoff, as the VU has already waited. */
  onClosed(error: ErrorDetail | null, isReported: boolean): void {
    for (const subscriber of this.#subscribers?.values() ?? []) subscriber.lose();
    if (error === null || error.kind === "timeout") return;
    this.backoff.fail(error, monotonicMs());
    // Save the error for the next message. That is how a closed UDP port or an MQTT DISCONNECT gets reported.
    if (!isReported && error.kind === "refused") this.unreported = error;
  }

  /** Ends the VU's subscriptions permanently. */
  leave(): void {
    for (const subscriber of this.#subscribers?.values() ?? []) subscriber.leave();
    this.#subscribers = null;
  }
}
