// Records the requests of one scenario by the instance of the target that served them. An instance is an address, or the
// value of the plan's `backendHeader`. core/aggregation/outliers.ts compares them.

import {
  BY_INSTANCE,
  FAILED_CHECKS_BY_INSTANCE,
  OTHER,
  type SeriesKey,
  type SeriesType,
  UNREACHED,
} from "../../metrics/series/series.ts";
import type { Peer } from "../../net/socket.ts";
import type { Exchange, PreparedRequest, ServingInstance } from "../../protocols/contract/driver.ts";
import type { Recorder } from "../recording/recorder.ts";
import { reservedTags, seriesKey } from "./keys.ts";

/** Further instances are counted together, because each one makes every report larger. */
const MAX_INSTANCES = 250;
/** A longer name of an instance is cut to this many characters. */
const MAX_NAME_LENGTH = 100;
/** The addresses that could not be reached are looked up once in this many requests, because that takes microseconds. */
const REQUESTS_PER_LOOK = 1000;

type Slots = Readonly<Record<"durations" | "failed" | "intervals" | "failedChecks", number>>;

export class Instance implements ServingInstance {
  readonly name: string;
  readonly index: number;
  readonly isNamedByHeader: boolean;
  hasSiblings = false;
  requests = 0;
  readonly #series: Recorder;
  readonly #slots: Slots;
  #interval = -1;

  constructor(series: Recorder, slots: Slots, name: string, index: number, isNamedByHeader: boolean) {
    this.#series = series;
    this.#slots = slots;
    this.name = name;
    this.index = index;
    this.isNamedByHeader = isNamedByHeader;
  }

  record(exchange: Exchange, isFailed: boolean, durationMs: number, interval: number): void {
    this.add(isFailed, exchange.error === null || exchange.error === "timeout" ? durationMs : Number.NaN, interval);
  }

  /** A response counts once, however many checks it fails. */
  recordFailedCheck(exchange: Exchange): void {
    if (!exchange.isFailed && !exchange.hasFailedCheck) this.#series.add(this.#slots.failedChecks, 1);
    exchange.hasFailedCheck = true;
  }

  /** Records a response to a child process, of which only the duration tells whether it belongs to the warm-up. */
  addOfChild(isFailed: boolean, durationMs: number, interval: number): void {
    this.#series.warmUp?.requestTook(durationMs);
    this.add(isFailed, durationMs, interval);
    this.#series.warmUp?.requestTook(0);
  }

  add(isFailed: boolean, durationMs: number, interval: number): void {
    const series = this.#series;
    series.hit(this.#slots.failed, isFailed);
    series.observe(this.#slots.durations, durationMs);
    if (interval !== this.#interval) series.set(this.#slots.intervals, (this.#interval = interval), interval);
  }
}

export class Instances {
  readonly #header: string | undefined;
  readonly #series: Recorder;
  readonly #scenario: string;
  readonly #byKey = new Map<string, Instance>();
  readonly #byPeer = new WeakMap<Peer, Instance>();
  readonly #firstOfOrigin = new Map<string, Instance>();

  constructor(series: Recorder, scenario: string, header: string | undefined) {
    this.#header = header;
    this.#series = series;
    this.#scenario = scenario;
  }

  /** A request has no instance if it reached none, met a limit of the generator, or got no such header. */
  of({ origin }: PreparedRequest, exchange: Exchange): Instance | undefined {
    const instance =
      this.#header === undefined ? this.#ofPeer(origin, exchange.peer) : this.#ofHeader(origin, exchange);
    return instance === null || exchange.error === "generator" ? undefined : instance;
  }

  /** Returns the instance whose header had this `value` in a response to a child process. */
  ofChild(url: string, value: string): Instance {
    return this.#ofValue(URL.parse(url)?.origin ?? "", value);
  }

  #ofPeer(origin: string, peer: Peer | null | undefined): Instance | null {
    if (!peer?.address) return null;
    let instance = this.#byPeer.get(peer);
    const isNew = instance === undefined;
    if (instance === undefined) this.#byPeer.set(peer, (instance = this.#named(origin, addressOf(peer.address, peer))));
    if (instance.requests++ % REQUESTS_PER_LOOK === 0 || isNew)
      for (const address of peer.unreached?.() ?? [])
        this.#series.add(this.#series.intern(this.#keyOf(UNREACHED, origin, addressOf(address, peer)), "counter"), 0);
    return instance;
  }

  #ofHeader(origin: string, exchange: Exchange): Instance | null {
    const value = exchange.status === 0 ? null : exchange.header(this.#header!);
    return value ? this.#ofValue(origin, value) : null;
  }

  #ofValue(origin: string, value: string): Instance {
    return this.#named(origin, this.#series.mask(value).slice(0, MAX_NAME_LENGTH).toWellFormed());
  }

  #keyOf(metric: string, origin: string, instance: string): SeriesKey {
    const own = Object.entries({ origin, instance }).map(([name, value]) => ({ name, value, isReserved: false }));
    return seriesKey(metric, [...own, ...reservedTags({ scenario: this.#scenario })]);
  }

  #named(origin: string, name: string): Instance {
    const key = `${origin} ${name}`;
    const known = this.#byKey.get(key);
    if (known !== undefined) return known;
    if (this.#byKey.size >= MAX_INSTANCES && origin !== OTHER) return this.#named(OTHER, OTHER);
    const slotOf = (metric: string, type: SeriesType): number =>
      this.#series.intern(this.#keyOf(metric, origin, name), type);
    const slots = {
      durations: slotOf(BY_INSTANCE.durations, "trend"),
      failed: slotOf(BY_INSTANCE.failed, "rate"),
      intervals: slotOf(BY_INSTANCE.intervals, "gauge"),
      failedChecks: slotOf(FAILED_CHECKS_BY_INSTANCE, "counter"),
    };
    const instance = new Instance(this.#series, slots, name, this.#byKey.size, this.#header !== undefined);
    const first = this.#firstOfOrigin.getOrInsert(origin, instance);
    if (first !== instance) first.hasSiblings = instance.hasSiblings = true;
    this.#byKey.set(key, instance);
    return instance;
  }
}

export function addressOf(address: string, { port }: Peer): string {
  return `${address.includes(":") ? `[${address}]` : address}:${port}`;
}
