// Keeps the delivery ledger of one VU: it stamps what the VU publishes, and times and counts what the VU receives.
// core/summary/delivery.ts adds what only the whole swarm can know.

import { LEDGER_SERIES, STAMP_BYTES, STAMP_MARKER } from "../../../plan/syntax/ledger.ts";
import { monotonicMs } from "../../base/clock.ts";
import type { DriverSeries, PreparedRequest, Sink } from "../../base/driver.ts";
import { fillerOf } from "./filler.ts";
import { STREAM_IDS, type Stamp, readStamp, runTagOf, writeStamp } from "./stamp.ts";

/** A subscriber forgets its oldest stream beyond this number, and then cannot see that stream's next gap. */
const MAX_STREAMS = 200_000;
/** A message that arrives after this many later gaps of its stream is taken for new, though it may be a duplicate. */
const MAX_GAPS = 32;

const BLANK = " ".repeat(STAMP_BYTES);

/** `debug` has no swarm time, but it also has only one process. */
function clockOf({ timing }: Sink): () => number {
  return timing === undefined ? monotonicMs : () => timing.clock.nowMs() - timing.startAtMs;
}

function runOf({ scenarioKey = "" }: Sink): number {
  return runTagOf(scenarioKey.slice(0, scenarioKey.lastIndexOf("/")));
}

/**
 * The messages of one VU to one topic. A message that failed gives its sequence number to the next one, so that the
 * subscribers do not miss it.
 */
export class Stream implements Stamp {
  readonly run: number;
  readonly stream = Math.floor(Math.random() * STREAM_IDS);
  sequence = 0;
  atMs = 0;
  readonly #nowMs: () => number;
  #series: DriverSeries | undefined;

  constructor(sink: Sink) {
    this.run = runOf(sink);
    this.#nowMs = clockOf(sink);
  }

  /** Notes the step whose message is next. */
  use(series: DriverSeries | undefined): this {
    this.#series = series;
    return this;
  }

  /** Returns the payload of a request with a stamp of the present time. */
  stamped({ body, message }: PreparedRequest): Buffer {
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
    this.sequence++;
    this.#series?.observe(LEDGER_SERIES.published, this.atMs);
  }
}

/** What a subscriber has seen of one stream. */
interface Seen {
  highest: number;
  highestAtMs: number;
  /** Nothing is known of the numbers below this one. */
  floor: number;
  /** Each gap has its first and its last number. The oldest comes first. */
  gaps: [number, number][] | null;
}

/** One VU's subscription. It outlasts the connection, so that what the VU missed while it reconnected is counted. */
export class Subscriber {
  /** True while the VU's connection has the subscription. */
  isActive = false;
  /** Every connection gets the same function for the messages, so a transport may key its position by it. */
  receiver: ((payload: Uint8Array) => void) | null = null;
  readonly #series: DriverSeries | undefined;
  readonly #run: number;
  readonly #nowMs: () => number;
  /** Gaps mean nothing if other subscribers take some of the messages. */
  readonly #isShared: boolean;
  readonly #streams = new Map<number, Seen>();
  #lostAtMs: number | null = null;

  constructor(sink: Sink, isShared: boolean) {
    this.#series = sink.series;
    this.#run = runOf(sink);
    this.#nowMs = clockOf(sink);
    this.#isShared = isShared;
  }

  /** The broker has confirmed the subscription. */
  confirm(): void {
    if (this.#lostAtMs === null) this.#series?.observe(LEDGER_SERIES.joined, this.#nowMs());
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
    if (this.#lostAtMs !== null) this.#series?.observe(LEDGER_SERIES.left, this.#lostAtMs);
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
    if (stamp?.run !== this.#run) return;
    if (!this.#isNew(stamp)) return series.add("messages_duplicated", 1);
    series.add(LEDGER_SERIES.distinct, 1);
    // The clocks of two agents differ a little, so a quick message may seem to arrive before it was sent.
    series.observe("message_e2e_latency", Math.max(0, this.#nowMs() - stamp.atMs));
  }

  #isNew({ stream, sequence, atMs }: Stamp): boolean {
    const seen = this.#streams.get(stream);
    if (seen === undefined) {
      if (this.#streams.size >= MAX_STREAMS) this.#streams.delete(this.#streams.keys().next().value!);
      this.#streams.set(stream, { highest: sequence, highestAtMs: atMs, floor: sequence, gaps: null });
      return true;
    }
    if (sequence < seen.highest) return this.#fillsGap(seen, sequence);
    // The same number with a later time follows a message that failed for its publisher and arrived all the same.
    if (sequence === seen.highest && atMs <= seen.highestAtMs) return false;
    if (sequence > seen.highest + 1) {
      (seen.gaps ??= []).push([seen.highest + 1, sequence - 1]);
      this.#miss(sequence - seen.highest - 1);
      trim(seen);
    }
    seen.highest = sequence;
    seen.highestAtMs = atMs;
    return true;
  }

  #fillsGap(seen: Seen, sequence: number): boolean {
    if (sequence < seen.floor) return true;
    const at = seen.gaps?.findIndex(([first, last]) => first <= sequence && sequence <= last) ?? -1;
    if (at < 0) return false;
    const [first, last] = seen.gaps![at]!;
    const rest: [number, number][] = [
      [first, sequence - 1],
      [sequence + 1, last],
    ];
    seen.gaps!.splice(at, 1, ...rest.filter(([from, to]) => from <= to));
    this.#miss(-1);
    trim(seen);
    return true;
  }

  #miss(count: number): void {
    if (!this.#isShared) this.#series!.add("messages_missing", count);
  }
}

function trim(seen: Seen): void {
  if (seen.gaps!.length > MAX_GAPS) seen.floor = seen.gaps!.shift()![1] + 1;
}
