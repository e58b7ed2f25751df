// Records the requests of one scenario by the instance of the target that served them. An instance is an address, or the
// value of the plan's `backendHeader`. core/aggregation/outliers.ts compares them.

import { BY_INSTANCE, OTHER, type SeriesKey, UNREACHED } from "../../metrics/series/series.ts";
import type { Peer } from "../../net/socket.ts";
import type { Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import type { Recorder } from "../recording/recorder.ts";
import { reservedTags, seriesKey } from "./keys.ts";

/** Further instances are counted together, because each one makes every report larger. */
const MAX_INSTANCES = 250;
/** A longer name of an instance is cut to this many characters. */
const MAX_NAME_LENGTH = 100;
/** The addresses that could not be reached are looked up once in this many requests, because that takes microseconds. */
const REQUESTS_PER_LOOK = 1000;

interface Instance {
  readonly durations: number;
  readonly failed: number;
  readonly intervals: number;
  interval: number;
  requests: number;
}

export class Instances {
  /** If true, a request must keep the headers of its response. */
  readonly needsHeaders: boolean;
  readonly #header: string | undefined;
  readonly #series: Recorder;
  readonly #scenario: string;
  readonly #byKey = new Map<string, Instance>();
  readonly #byPeer = new WeakMap<Peer, Instance>();

  constructor(series: Recorder, scenario: string, header: string | undefined) {
    this.needsHeaders = header !== undefined;
    this.#header = header;
    this.#series = series;
    this.#scenario = scenario;
  }

  /** A request is left out if it reached no instance, met a limit of the generator, or got no such header. */
  record(
    { origin }: PreparedRequest,
    exchange: Exchange,
    isFailed: boolean,
    durationMs: number,
    interval: number,
  ): void {
    const instance =
      this.#header === undefined ? this.#ofPeer(origin, exchange.peer) : this.#ofHeader(origin, exchange);
    if (instance === null || exchange.error === "generator") return;
    const hasDuration = exchange.error === null || exchange.error === "timeout";
    this.#add(instance, isFailed, hasDuration ? durationMs : Number.NaN, interval);
  }

  /** Returns a function that records responses of a child process, whose header had this `value`. */
  recorderOf(url: string, value: string, isFailed: boolean, interval: number): (durationMs: number) => void {
    const instance = this.#ofValue(URL.parse(url)?.origin ?? "", value);
    return (durationMs) => {
      this.#series.warmUp?.requestTook(durationMs);
      this.#add(instance, isFailed, durationMs, interval);
      this.#series.warmUp?.requestTook(0);
    };
  }

  #add(instance: Instance, isFailed: boolean, durationMs: number, interval: number): void {
    const series = this.#series;
    series.hit(instance.failed, isFailed);
    series.observe(instance.durations, durationMs);
    if (interval !== instance.interval) series.set(instance.intervals, (instance.interval = interval), interval);
  }

  #ofPeer(origin: string, peer: Peer | null | undefined): Instance | null {
    if (!peer?.address) return null;
    let instance = this.#byPeer.get(peer);
    const isNew = instance === undefined;
    if (instance === undefined) this.#byPeer.set(peer, (instance = this.#named(origin, nameOf(peer.address, peer))));
    if (instance.requests++ % REQUESTS_PER_LOOK === 0 || isNew)
      for (const address of peer.unreached?.() ?? [])
        this.#series.add(this.#series.intern(this.#keyOf(UNREACHED, origin, nameOf(address, peer)), "counter"), 0);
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
    const instance = {
      durations: this.#series.intern(this.#keyOf(BY_INSTANCE.durations, origin, name), "trend"),
      failed: this.#series.intern(this.#keyOf(BY_INSTANCE.failed, origin, name), "rate"),
      intervals: this.#series.intern(this.#keyOf(BY_INSTANCE.intervals, origin, name), "gauge"),
      interval: -1,
      requests: 0,
    };
    this.#byKey.set(key, instance);
    return instance;
  }
}

function nameOf(address: string, { port }: Peer): string {
  return `${address.includes(":") ? `[${address}]` : address}:${port}`;
}
