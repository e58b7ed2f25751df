// Converts the batches of results from one Python process to the same metrics that any other run records.

import { ChildEvidence } from "../../../engine/child/child-evidence.ts";
import type { Arena } from "../../../engine/recording/arena.ts";
import { TargetWatch } from "../../../engine/recording/target-watch.ts";
import { UrlNames } from "../../../engine/recording/url-names.ts";
import { Instances } from "../../../engine/session/instances.ts";
import { reservedTags, seriesKey } from "../../../engine/session/keys.ts";
import { maskCredentials } from "../../../engine/session/masking.ts";
import { isConnectionError } from "../../../metrics/results.ts";
import { ENDPOINT, endpointOf, MAX_URL_SERIES, selectedTags } from "../../../metrics/series/endpoints.ts";
import {
  FAILURES,
  FLOW_ITERATIONS,
  INTERNAL_PREFIX,
  REFUSED_HOSTS,
  REQUESTS,
  type SeriesType,
  UNTIMED,
} from "../../../metrics/series/series.ts";
import type { Plan } from "../../../plan/types.ts";
import { LOCUST_SCENARIO } from "../plan/ramp.ts";
import { settingsOf } from "../plan/types.ts";
import type { Batch, Floats } from "./messages.ts";
import { lastRampOf } from "./user-schedule.ts";

/** Reports keep only the start of an error message and the end of a traceback, to stay small. */
const MAX_MESSAGE_LENGTH = 1024;
const MAX_TRACEBACK_LENGTH = 2048;

/** Locust reports an error only as text. The first pattern that matches the text gives the error's kind. */
const KINDS = [
  ["blocked", /\bTARGET_REFUSED:/],
  ["status", /^(HTTPError|BadStatusCode|LocustBadStatusCode)\(/],
  ["check", /^CatchResponseError\(/],
  ["refused", /ConnectionRefused|Connection refused/],
  ["timeout", /^\w*[tT]imeout\w*\(|timed out/],
  ["reset", /ConnectionReset|RemoteDisconnected|BrokenPipe|HTTPConnectionClosed/],
  ["dns", /gaierror|NameResolution/],
  ["tls", /SSL\w*Error/],
] as const;

const kindOf = (error: string): string => KINDS.find(([, pattern]) => pattern.test(error))?.[0] ?? "other";

function floatsOf(text: Floats): Float64Array {
  return new Float64Array(new Uint8Array(Buffer.from(text, "base64")).buffer);
}

/** Returns the name under which the requests of a step are compared. Every name that looks like a path is grouped. */
const stepOf = (name: string): string => (/^(?:\/|https?:\/\/)/.test(name) ? endpointOf(name) : name);

export class BatchRecorder {
  readonly #arena: Arena;
  readonly #instances: Instances;
  readonly #evidence: ChildEvidence;
  readonly #urls = new UrlNames(MAX_URL_SERIES);
  /** The `tag=value` pairs that thresholds refer to. Their series are kept even if there are too many request names. */
  readonly #selected: ReadonlySet<string>;
  readonly #shown: (text: string) => string;
  /**
   * With `resetStats`, this is the start time of the last ramp of users. Until that ramp ends, requests appear only in
   * the time series and not in the totals.
   */
  #resetAfter: number | null;

  constructor(arena: Arena, plan: Plan, shown: (text: string) => string) {
    const { thresholds } = plan;
    this.#shown = shown;
    this.#resetAfter = settingsOf(plan).resetStats ? (lastRampOf(plan)?.atMs ?? null) : null;
    this.#arena = arena;
    this.#instances = new Instances(arena.series, LOCUST_SCENARIO, plan.backendHeader);
    this.#evidence = new ChildEvidence(arena.series);
    this.#selected = new Set(thresholds.flatMap(({ tags }) => selectedTags(tags).map((tag) => tag.join("="))));
  }

  record(batch: Batch, interval: number, atMs: number): number {
    const arena = this.#arena;
    const { series } = arena;
    for (let i = 0; i < batch.started; i++) arena.started(0, interval, null);
    for (let i = 0; i < batch.interrupted; i++) arena.interrupted(0);
    for (const ms of floatsOf(batch.completedMs)) arena.completed(0, ms);
    this.#evidence.begin(batch, atMs);
    if (this.#resetAfter === null) this.#served(batch, interval);
    let shortestMs = Number.POSITIVE_INFINITY;
    for (const entry of batch.requests)
      shortestMs = Math.min(shortestMs, this.#requests(entry, interval, this.#resetAfter === null));
    this.#watch(batch, atMs);
    if (this.#resetAfter === null) this.#evidence.slow(batch);
    if (batch.spawned !== null && batch.spawned >= this.#resetAfter!) this.#resetAfter = null;
    for (const [name, text, place, traceback, sightings] of batch.exceptions) {
      const reason = this.#messageOf(text) + (place === "" ? "" : ` (${place})`);
      const end = this.#shown(traceback).slice(-MAX_TRACEBACK_LENGTH);
      const texts = { name, reason, traceback: maskCredentials(end, null) };
      const slot = this.#slot(FAILURES, "failures", { status: "0", kind: "exception" }, texts);
      for (let i = 0; i < sightings.length; i++) series.failure(slot);
      this.#evidence.failed(slot, { scenario: 0, name, status: 0 }, sightings);
    }
    for (const [flow, hasThrown, count] of batch.classes)
      series.add(this.#slot(FLOW_ITERATIONS, "counter", { flow, thrown: String(hasThrown) }, {}), count);
    for (const host of batch.refused) series.add(this.#slot(REFUSED_HOSTS, "counter", {}, { host }), 1);
    const set = (name: string, value: number): void =>
      series.set(series.intern(seriesKey(INTERNAL_PREFIX + name, []), "gauge"), value, atMs);
    if (batch.exitCode !== null) set("locust_exit_code", batch.exitCode);
    // The gauge above has only the latest value of all processes, which may be another's 0.
    if (batch.exitCode && batch.isLast) set("locust_failing_code", batch.exitCode);
    if (batch.hasUnhandled) set("locust_unhandled", 1);
    return shortestMs;
  }

  #served({ instances }: Batch, interval: number): void {
    for (const [origin, value, isFailed, name, timesMs] of instances) {
      const [instance, times] = [this.#instances.ofChild(origin, value), floatsOf(timesMs)];
      for (const ms of times) instance.addOfChild(isFailed, ms, interval);
      this.#evidence.served({ scenario: 0, name: stepOf(name) }, value, instance, times.length);
    }
  }

  /** Returns the shortest duration of those that are counted. */
  #requests(entry: Batch["requests"][number], interval: number, isCounted: boolean): number {
    const [method, name, code, error, bytes, timesMs, isUnnamed, sightings] = entry;
    const arena = this.#arena;
    const times = floatsOf(timesMs);
    for (let i = 0; i < times.length; i++) arena.requestEnded(interval, error !== null);
    let shortestMs = Number.POSITIVE_INFINITY;
    if (!isCounted) return shortestMs;
    const status = String(code);
    const texts: Record<string, string> = { method, ...(isUnnamed ? this.#tagsOfUrl(name, times.length) : { name }) };
    const isTimed = error === null || code > 0 || !isConnectionError(kindOf(error));
    const fixed = {
      protocol: "http",
      status,
      expected_response: String(error === null),
      ...(!isTimed && { [UNTIMED.name]: UNTIMED.value }),
    };
    const slot = this.#slot(REQUESTS, "requests", fixed, texts);
    arena.series.traffic(slot, 0, Number.isFinite(bytes) ? Math.max(0, Math.round(bytes)) : 0);
    const failure = error === null ? null : this.#failureSlot(error, status, method, texts["name"]!);
    for (const ms of times) {
      arena.series.warmUp?.requestTook(Number.isFinite(ms) ? ms : 0);
      arena.series.request(slot, 0, 0);
      if (Number.isFinite(ms)) arena.series.timings(slot, ms, ms, -1, isTimed);
      shortestMs = Math.min(shortestMs, ms || 0);
      if (failure !== null) arena.series.failure(failure);
    }
    arena.series.warmUp?.requestTook(0);
    if (failure !== null) this.#evidence.failed(failure, { scenario: 0, name: stepOf(name), status: code }, sightings);
    return shortestMs;
  }

  #watch({ requests, waiting = [] }: Batch, atMs: number): void {
    const target = TargetWatch.of(this.#arena.series);
    // A request in flight does not show whether it has a name, so every name that looks like a path is grouped.
    const watched = (name: string) => target.endpoint(/^(?:\/|https?:\/\/)/.test(name) ? endpointOf(name) : name);
    for (const [, name, status, error, , timesMs] of requests) {
      const kind = error === null ? null : kindOf(error);
      const endpoint = watched(name);
      for (const ms of floatsOf(timesMs)) endpoint.finished(ms || 0, atMs, status, kind);
    }
    for (const [name, waitedMs] of waiting) watched(name).inFlight(waitedMs, atMs);
  }

  #messageOf(text: string): string {
    return maskCredentials(text, null, this.#arena.series.mask).slice(0, MAX_MESSAGE_LENGTH);
  }

  #failureSlot(error: string, status: string, method: string, name: string): number {
    const kind = kindOf(error);
    const reason = this.#messageOf(error);
    // Locust's own report of errors is made from these series, and it names the URL.
    return this.#slot(FAILURES, "failures", { status, kind }, { method, name, reason });
  }

  #tagsOfUrl(url: string, requests: number): { name: string; [ENDPOINT]?: string } {
    const shown = this.#arena.series.mask(url);
    const endpoint = this.#urls.endpointOf(shown, requests);
    if (endpoint === shown) return { name: url };
    return { name: this.#selected.has(`name=${url}`) ? url : this.#urls.nameOf(shown, endpoint), [ENDPOINT]: endpoint };
  }

  #slot(metric: string, type: SeriesType, fixed: Record<string, string>, texts: Record<string, string>): number {
    const own = Object.entries(texts).map(([name, value]) => ({
      name,
      value,
      isReserved: this.#selected.has(`${name}=${value}`),
    }));
    const tags = [...reservedTags({ scenario: LOCUST_SCENARIO, ...fixed }), ...own];
    return this.#arena.series.intern(seriesKey(metric, tags), type);
  }
}
