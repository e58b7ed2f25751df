// Converts the batches of results from a JMeter process to the same metrics that any other run records.

import { ChildEvidence } from "../../../engine/child/child-evidence.ts";
import type { ChildBatch } from "../../../engine/child/contract.ts";
import type { Sighting } from "../../../engine/child/sightings.ts";
import type { Arena } from "../../../engine/recording/arena.ts";
import { TargetWatch } from "../../../engine/recording/target-watch.ts";
import type { Phase } from "../../../engine/resources.ts";
import { Instances } from "../../../engine/session/instances.ts";
import { reservedTags, seriesKey } from "../../../engine/session/keys.ts";
import { maskCredentials } from "../../../engine/session/masking.ts";
import { isConnectionError } from "../../../metrics/results.ts";
import { CHECKS, FAILURES, GROUP_DURATION, REFUSED_HOSTS, REQUESTS } from "../../../metrics/series/series.ts";
import { type SeriesType, UNTIMED } from "../../../metrics/series/series.ts";
import type { Plan } from "../../../plan/types.ts";
import { GROUP_START, STOPPED_THREADS, TEST_STOPS } from "../plan/metrics.ts";
import type { GroupStarts } from "./group-starts.ts";

/** `error` is JMeter's message for a failed sample. `failure` is the message of the sample's first failed assertion. */
type SampleKey = readonly [
  kind: "sample",
  scenario: number,
  label: string,
  method: string,
  code: string,
  error: string | null,
  failure: string | null,
];

/** Aggregated results for one key, as sent by java/loadswarm/Results.java. The scenario is -1 in setup and teardown. */
interface Tally {
  readonly key:
    | SampleKey
    | readonly [kind: "started" | "completed" | "interrupted" | "ended" | "stoppedTest", scenario: number]
    | readonly [kind: "died", scenario: number, reason: string]
    | readonly [kind: "instance", scenario: number, origin: string, name: string, isFailed: boolean, label: string]
    | readonly [kind: "assertion", scenario: number, label: string, name: string]
    | readonly [kind: "transaction", scenario: number, label: string, failure: string | null];
  /** How often each value occurred. A value is a time in ms, or 1 for a passed assertion. */
  readonly values: Readonly<Record<string, number>>;
  readonly sent: number;
  readonly received: number;
  /** A key that stands for failures has one for each. */
  readonly sightings: readonly Sighting[];
}

/** For a failed request, JMeter's response code names the exception. The first matching pattern gives the error kind. */
const KINDS = [
  ["status", /^\d+$/],
  ["blocked", /Guard\$Refused/],
  ["timeout", /Timeout/],
  ["refused", /ConnectException/],
  ["reset", /NoHttpResponse|SocketException|ConnectionClosed/],
  ["dns", /UnknownHost/],
  ["tls", /SSL/],
] as const;

type Tags = Record<string, string>;

export class BatchRecorder {
  readonly #arena: Arena;
  readonly #plan: Plan;
  readonly #part: Phase | GroupStarts;
  readonly #shown: (text: string) => string;
  /** The `tag=value` pairs that thresholds refer to. Their series are kept even if the plan has too many labels. */
  readonly #selected: ReadonlySet<string>;
  /** The target's instances, for each scenario. */
  readonly #instances: readonly Instances[];
  readonly #evidence: ChildEvidence;
  readonly #announced = new Set<number>();

  constructor(arena: Arena, plan: Plan, part: Phase | GroupStarts, shown: (text: string) => string) {
    this.#arena = arena;
    this.#plan = plan;
    this.#part = part;
    this.#shown = shown;
    this.#instances = plan.scenarios.map(({ name }) => new Instances(arena.series, name, plan.backendHeader));
    this.#evidence = new ChildEvidence(arena.series);
    this.#selected = new Set(plan.thresholds.flatMap(({ tags }) => Object.entries(tags).map((tag) => tag.join("="))));
  }

  record(batch: ChildBatch & { readonly tallies: readonly Tally[] }, interval: number, atMs: number): number {
    const { series } = this.#arena;
    let shortestMs = Number.POSITIVE_INFINITY;
    this.#evidence.begin(batch, atMs);
    // The failures refer to the instances, so those come first.
    const isLater = ({ key }: Tally): number => Number(key[0] !== "instance");
    for (const tally of batch.tallies.toSorted((a, b) => isLater(a) - isLater(b))) {
      const recordOne = this.#recorderOf(tally, interval, atMs);
      for (const [value, count] of Object.entries(tally.values)) for (let i = 0; i < count; i++) recordOne(+value);
      if (tally.key[0] === "sample") for (const ms of Object.keys(tally.values)) shortestMs = Math.min(shortestMs, +ms);
    }
    this.#evidence.slow(batch);
    for (const [name, waitedMs] of batch.waiting ?? []) TargetWatch.of(series).endpoint(name).inFlight(waitedMs, atMs);
    for (const host of batch.refused) series.add(this.#slot(REFUSED_HOSTS, "counter", -1, {}, { host }), 1);
    for (const [scenario, startMs] of typeof this.#part === "string" ? [] : this.#part.startsMs.entries()) {
      if (startMs === null || this.#announced.has(scenario)) continue;
      this.#announced.add(scenario);
      series.set(this.#slot(GROUP_START, "gauge", scenario), startMs, atMs);
    }
    return shortestMs;
  }

  #recorderOf(tally: Tally, interval: number, atMs: number): (value: number) => void {
    const { key } = tally;
    const scenario = key[1];
    const arena = this.#arena;
    const { series } = arena;
    const part = this.#part;
    if (key[0] === "sample") return this.#samples(key, tally, interval, atMs);
    if (key[0] === "assertion") {
      const slot = this.#slot(CHECKS, "rate", scenario, {}, { name: key[2], check: key[3] });
      return (value) => series.hit(slot, value === 1);
    }
    if (key[0] === "transaction") {
      const slot = this.#slot(GROUP_DURATION, "trend", scenario, {}, { group: `::${key[2]}` });
      const failure = key[3] === null ? null : this.#failure(tally, "check", key[3], "0", { name: key[2] });
      return (ms) => {
        series.observe(slot, ms);
        if (failure !== null) series.failure(failure);
      };
    }
    if (key[0] === "stoppedTest") return () => series.add(this.#slot(TEST_STOPS, "counter", -1), 1);
    // Loops in setup and teardown do not count as iterations of the run.
    if (typeof part === "string" || scenario < 0) return () => {};
    switch (key[0]) {
      case "instance": {
        const instance = this.#instances[scenario]!.ofChild(key[2], key[3]);
        this.#evidence.served(
          { scenario, name: key[5] },
          key[3],
          instance,
          Object.values(tally.values).reduce((a, b) => a + b),
        );
        return (ms) => instance.addOfChild(key[4], ms, interval);
      }
      case "started":
        return () => arena.started(scenario, interval, null);
      case "completed":
        return (ms) => arena.completed(scenario, ms);
      case "interrupted":
        return () => arena.interrupted(scenario);
      case "died": {
        const slot = this.#failure(tally, "test_fail", key[2], "0", {});
        return () => series.failure(slot);
      }
      case "ended":
        return () => {
          part.stoppedHere[scenario]!++;
          series.add(this.#slot(STOPPED_THREADS, "counter", scenario), 1);
        };
    }
  }

  #samples(key: SampleKey, tally: Tally, interval: number, atMs: number): (ms: number) => void {
    const [, scenario, name, method, code, error, failure] = key;
    const { sent, received } = tally;
    const { series } = this.#arena;
    const status = /^\d{1,3}$/.test(code) ? code : "0";
    // Non-HTTP samplers report their own errors with code 500, which must not count as a status from the target.
    const isOwnCode = method === "" && sent + received <= 0 && /^\d+$/.test(code);
    const ownKind = isOwnCode ? "other" : (KINDS.find(([, pattern]) => pattern.test(code))?.[0] ?? "other");
    const isTimed = error === null || !isConnectionError(ownKind);
    const fixed = {
      protocol: "http",
      status,
      expected_response: String(error === null),
      ...(!isTimed && { [UNTIMED.name]: UNTIMED.value }),
    };
    const slot = this.#slot(REQUESTS, "requests", scenario, fixed, { name, method });
    series.traffic(slot, Math.max(0, sent), Math.max(0, received));
    // Assertions also fail when there was no response. In that case, report the connection error instead.
    const isOfCheck = failure !== null && (ownKind === "status" || ownKind === "other");
    const [kind, reason] = isOfCheck ? ["check", failure] : [ownKind, error];
    const failed = error === null ? null : this.#failure(tally, kind, reason!, status, { name, method });
    const watched = TargetWatch.of(series).endpoint(name);
    return (ms) => {
      watched.finished(ms, atMs, isOwnCode ? 0 : Number(status), error === null ? null : kind);
      this.#arena.requestEnded(interval, failed !== null);
      series.warmUp?.requestTook(ms);
      series.request(slot, 0, 0);
      series.timings(slot, ms, ms, -1, isTimed);
      if (failed !== null) series.failure(failed);
      series.warmUp?.requestTook(0);
    };
  }

  /** Records the evidence of a tally's failures, and returns the slot in which the caller counts them. */
  #failure({ key: [, scenario], sightings }: Tally, kind: string, text: string, status: string, texts: Tags): number {
    const reason = maskCredentials(this.#shown(text), null);
    const slot = this.#slot(FAILURES, "failures", scenario, { status, kind }, { ...texts, reason });
    this.#evidence.failed(slot, { scenario, name: texts["name"] ?? "", status: Number(status) }, sightings);
    return slot;
  }

  #slot(metric: string, type: SeriesType, scenario: number, fixed: Tags = {}, texts: Tags = {}): number {
    const name = this.#plan.scenarios[scenario]?.name;
    const isInPhase = typeof this.#part === "string" && !("group" in texts);
    const place = name !== undefined ? { scenario: name } : isInPhase ? { group: `::${this.#part as Phase}` } : {};
    const own = Object.entries(texts).map(([tag, value]) => ({
      name: tag,
      value,
      isReserved: this.#selected.has(`${tag}=${value}`),
    }));
    return this.#arena.series.intern(
      seriesKey(metric, [...reservedTags({ ...(place as Tags), ...fixed }), ...own]),
      type,
    );
  }
}
