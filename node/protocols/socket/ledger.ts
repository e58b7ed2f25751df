// Tracks message delivery for one VU. It stamps each published message with a sequence number and the time, and times
// and counts received messages. core/aggregation/delivery.ts computes the figures that need data from all agents.

import { LEDGER_SERIES, STAMP_BYTES, STAMP_MARKER } from "../../plan/syntax/ledger.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { receivedMs } from "../../timing/receive-times.ts";
import type { DriverSeries, PreparedRequest, Sink } from "../contract/driver.ts";
import { Backoff } from "./backoff.ts";
import { fillerOf } from "./filler.ts";
import { Sequence } from "./sequence.ts";
import { STREAM_IDS, type Stamp, readStamp, runTagOf, writeStamp } from "./stamp.ts";

/** A subscriber tracks this many publisher-topic pairs. Beyond that it forgets the oldest pair, and may miss a loss. */
const MAX_STREAMS = 200_000;
/**
 * The most gaps in sequence numbers that a subscriber tracks (about 8 MB). Beyond that it forgets old gaps, and can no
 * longer tell whether a message that old is late or a duplicate.
 */
const MAX_GAPS = 100_000;
/**
 * If messages can arrive out of order, a gap in sequence numbers counts as missing only after a wait. The wait is twice
 * the longest latency, and at least this long. Kafka subscribers find a new partition in less time than this.
 */
const MIN_GAP_AGE_MS = 5000;

const BLANK = " ".repeat(STAMP_BYTES);

/** Returns the clock for message timestamps. `loadswarm debug` is a single process, so it can use the local clock. */
function clockOf({ timing }: Sink): () => number {
  return timing === undefined ? monotonicMs : () => timing.clock.nowMs() - timing.startAtMs;
}

function runOf({ scenarioKey = "" }: Sink): number {
  return runTagOf(scenarioKey.slice(0, scenarioKey.lastIndexOf("/")));
}

function newStreamId(): number {
  return Math.floor(Math.random() * STREAM_IDS);
}

/**
 * The messages that one VU publishes to one topic. After a failed send, the next message reuses the sequence number, so
 * that subscribers see no gap.
 */
export class Stream implements Stamp {
  readonly run: number;
  stream = newStreamId();
  sequence = 0;
  atMs = 0;
  readonly #nowMs: () => number;
  readonly #isOrdered: boolean;
  #series: DriverSeries | undefined;
  #isConfirmed = true;

  constructor(sink: Sink, isOrdered = true) {
    this.#isOrdered = isOrdered;
    this.run = runOf(sink);
    this.#nowMs = clockOf(sink);
  }

  /** Sets where the metrics of the next published message are recorded, which depends on the step that publishes it. */
  use(series: DriverSeries | undefined): this {
    this.#series = series;
    return this;
  }

  /** Returns the request's payload, stamped with the current time. */
  stamped({ body, message }: PreparedRequest): Buffer {
    // After a failed send, start a new sequence if messages can be reordered. The failed message may still arrive, and
    // a reused sequence number would then look like a duplicate.
    if (!this.#isConfirmed && !this.#isOrdered) {
      this.stream = newStreamId();
      this.sequence = 0;
    }
    this.#isConfirmed = false;
    this.atMs = this.#nowMs();
    if (message!.stamp === "start") {
      const copy = Buffer.from(fillerOf(message!.sizeBytes!));
      writeStamp(copy, 0, this);
      return copy;
    }
    const text = body as string;
    const bytes = Buffer.from(text.replace(STAMP_MARKER, BLANK));
    writeStamp(bytes, Buffer.byteLength(text.slice(0, text.indexOf(STAMP_MARKER))), this);
    return bytes;
  }

  confirm(): void {
    this.#isConfirmed = true;
    this.sequence++;
    this.#series?.observe(LEDGER_SERIES.published, this.atMs);
  }
}

/** One VU's subscription. It survives reconnects, so that messages missed in between are counted. */
export class Subscriber {
  /** True while the VU's connection has the subscription. */
  isActive = false;
  /** The message callback. It stays the same across reconnects, so transports can use it as a key for their state. */
  receiver: ((payload: Uint8Array) => void) | null = null;
  /** Delays further attempts to subscribe after the broker has refused one. */
  readonly backoff = new Backoff();
  readonly #series: DriverSeries | undefined;
  readonly #run: number;
  readonly #nowMs: () => number;
  /** True if other subscribers take some of the messages. Gaps in the sequence numbers then do not count as missing. */
  readonly #isShared: boolean;
  readonly #isOrdered: boolean;
  readonly #streams = new Map<number, Sequence>();
  #gaps = 0;
  #maxLatencyMs = 0;
  #joinedAtMs = Infinity;
  #lostAtMs: number | null = null;

  constructor(sink: Sink, isShared: boolean, isOrdered = true) {
    this.#isOrdered = isOrdered;
    this.#series = sink.series;
    this.#run = runOf(sink);
    this.#nowMs = clockOf(sink);
    this.#isShared = isShared;
  }

  /** The broker has confirmed the subscription. */
  confirm(): void {
    if (this.#lostAtMs === null) this.#series?.observe(LEDGER_SERIES.joined, (this.#joinedAtMs = this.#nowMs()));
    this.backoff.succeed();
    this.isActive = true;
  }

  /** The connection has ended. */
  lose(): void {
    if (this.isActive) this.#lostAtMs = this.#nowMs();
    this.isActive = false;
  }

  /** The VU will not subscribe again. */
  leave(): void {
    this.lose();
    if (this.#lostAtMs === null) return;
    this.#series?.observe(LEDGER_SERIES.left, this.#lostAtMs);
    if (!this.#isOrdered) for (const seen of this.#streams.values()) this.#judge(seen, seen.missing, this.#lostAtMs);
  }

  /** Counts bytes that arrived while no step was in flight. */
  countBytes(sizeBytes: number): void {
    this.#series?.traffic(0, sizeBytes);
  }

  receive(payload: Uint8Array): void {
    const series = this.#series;
    if (series === undefined) return;
    series.add("messages_received", 1);
    const stamp = readStamp(payload);
    if (stamp === null) return;
    if (stamp.run !== this.#run) return series.add(LEDGER_SERIES.foreign, 1);
    const nowMs = this.#nowMs();
    if (!this.#isNew(stamp, nowMs)) return series.add("messages_duplicated", 1);
    series.add(LEDGER_SERIES.distinct, 1);
    // The clocks of two agents differ a little, so a quick message may seem to arrive before it was sent.
    series.observe("message_e2e_latency", Math.max(0, nowMs - (monotonicMs() - receivedMs()) - stamp.atMs));
  }

  #isNew({ stream, sequence, atMs }: Stamp, nowMs: number): boolean {
    this.#maxLatencyMs = Math.max(this.#maxLatencyMs, nowMs - atMs);
    const seen = this.#streams.get(stream);
    if (seen === undefined) {
      if (this.#streams.size >= MAX_STREAMS) {
        const [id, oldest] = this.#streams.entries().next().value!;
        this.#streams.delete(id);
        this.#gaps -= oldest.gaps;
      }
      this.#streams.set(stream, new Sequence(sequence, atMs));
      return true;
    }
    const { gaps, missing } = seen;
    // A subscriber starts to read each Kafka partition at a slightly different time. If messages are unordered, ignore
    // gaps that began before the broker confirmed the subscription.
    const isNew = seen.add(sequence, atMs, this.#isOrdered ? -Infinity : this.#joinedAtMs);
    this.#judge(seen, missing, nowMs);
    if (this.#gaps + seen.gaps - gaps > MAX_GAPS) seen.forgetOlderHalf();
    this.#gaps += seen.gaps - gaps;
    return isNew;
  }

  /** Marks old gaps as missing, and updates the `messages_missing` metric. `before` is the previous `seen.missing`. */
  #judge(seen: Sequence, before: number, nowMs: number): void {
    seen.giveUp(this.#isOrdered ? Infinity : nowMs - Math.max(MIN_GAP_AGE_MS, 2 * this.#maxLatencyMs));
    if (seen.missing !== before && !this.#isShared) this.#series!.add("messages_missing", seen.missing - before);
  }
}
