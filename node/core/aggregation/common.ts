// Finds what nearly all failures of one cause have in common: an agent, a zone, an instance, a data row or a VU.
//
// Four failures on one of two agents mean nothing, and four with one of fifty rows do. So a value is named only if
// chance is very unlikely to give it that many, given the part of the requests that it has.
//
// Several values can pass that test for one reason. A revoked row may always go to the same agent, and a broken agent
// may always reach the same instance. The true cause is the one with the fewest requests, because the others also have
// requests that went well. Values that cannot be told apart in this way are named together.

import { BY_AGENT, BY_INSTANCE, type Failures, type Series } from "../../metrics/series/series.ts";
import { keptTallies, NEARLY_ALL, type Spread, type Tally } from "../../metrics/series/spread.ts";
import { isOfWarmUp } from "../../metrics/series/warm-up.ts";
import { plannedVus } from "../../plan/schedule/vu-ids.ts";
import { vusAt } from "../../plan/schedule/vu-time.ts";
import type { MemberRecord } from "../records.ts";
import type { Common } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";
import { type Sample, samplesOf } from "./outliers.ts";
import { countOf, Readings } from "./readings.ts";
import { tagOf } from "./series-table.ts";
import { sum } from "./sums.ts";

/** A run has up to 100 causes and five kinds of value, so a higher limit would often name one by chance. */
const MAX_CHANCE = 1e-4;
/** A value is left out if it has this many times the requests of another that is named. */
const MAX_RATIO = 1.5;

/** The swarm time of the run's start, and the length of an interval of its time series. */
export interface Clock {
  readonly startAtMs: number;
  readonly widthMs: number;
}

/** The failures of one step that have the same cause. */
export interface Cause {
  readonly name: string;
  readonly scenarios: ReadonlySet<string>;
  readonly count: number;
  readonly spread: Spread;
}

/** Adds an agent and its zone to its own failures. Only its final report has them, like its other series of its own. */
export function withOwnTallies(all: readonly Series[], { name, zone }: MemberRecord): readonly Series[] {
  if (!all.some(({ value }) => value.type === "failures")) return all;
  const { requests: rows } = new Readings(all.filter((one) => !isOfWarmUp(one)));
  return all.map((series) => {
    const { count, spread } = series.value as Failures;
    if (series.value.type !== "failures" || spread === undefined) return series;
    const step = rows.select({ scenario: tagOf(series, "scenario"), name: tagOf(series, "name") });
    const own = { number: 0, count, share: 0, requests: countOf(step, "count") };
    const tallies = keptTallies([
      ...spread.tallies,
      { ...own, kind: "agent", name },
      ...(zone === "" ? [] : [{ ...own, kind: "zone", name: zone } as const]),
    ]);
    return { ...series, value: { ...series.value, spread: { ...spread, tallies } } };
  });
}

export class CommonFinder {
  readonly #merged: Merged;
  readonly #clock: Clock;
  #agents: Sample[] | undefined;
  #instances: Sample[] | undefined;

  constructor(merged: Merged, clock: Clock) {
    this.#merged = merged;
    this.#clock = clock;
  }

  of(cause: Cause): Common | null {
    const { count, spread } = cause;
    const unlikely = spread.tallies
      .filter((tally) => tally.count >= NEARLY_ALL * count)
      .map((tally) => ({ ...tally, share: Math.max(tally.share, this.#shareOf(tally, cause)) }))
      .filter((tally) => chanceOf(Math.min(count, spread.iterations), tally.count / count, tally.share) < MAX_CHANCE);
    // A thread reports an instance's share of that thread's requests. The share of an agent or a zone is one of the whole
    // swarm's requests, so an instance is compared with them by that measure too.
    const hasAgentOrZone = unlikely.some(({ kind }) => kind === "agent" || kind === "zone");
    const ranked = unlikely.map((one) =>
      hasAgentOrZone && one.kind === "instance"
        ? { ...one, share: Math.min(one.share, this.#shareOf(one, cause)) }
        : one,
    );
    const least = Math.min(...ranked.map(({ share }) => share));
    const named = ranked.filter(({ share }) => share < MAX_RATIO * least).sort((a, b) => b.share - a.share);
    if (named.length === 0) return null;
    const { agent, zone, instance, row, vu } = Object.fromEntries(named.map((tally) => [tally.kind, tally]));
    return {
      count: Math.min(count, ...named.map((tally) => tally.count)),
      ...(agent && { agent: agent.name }),
      ...(zone && !agent && { zone: zone.name }),
      ...(instance && { instance: instance.name }),
      ...(row && { row: { file: row.name, line: row.number } }),
      ...(vu && !agent && !instance && !row && { vu: vu.number }),
    };
  }

  /** Returns the part of the requests that the swarm's own figures give to a value, or 1 if they cannot tell. */
  #shareOf({ kind, name, share, requests }: Tally, cause: Cause): number {
    const { readings } = this.#merged;
    if (kind === "vu" || kind === "row") {
      const { planned, active } = this.#vusOf(cause);
      if (kind === "vu") return 1 / active;
      // A row that is about as common as a VU may be that VU's own, and is then as common as the VU was at that time.
      const isOfOneVu = cause.spread.tallies.some((one) => one.kind === "vu" && one.count >= NEARLY_ALL * cause.count);
      return isOfOneVu && MAX_RATIO * share >= 1 / planned ? 1 / active : 0;
    }
    if (kind === "instance") {
      const all = (this.#instances ??= samplesOf(readings, BY_INSTANCE, "instance", "origin"));
      const origins = new Set(all.filter((one) => one.name === name).map(({ among }) => among));
      return this.#partOf(
        all.filter(({ among }) => origins.has(among)),
        (one) => one.name === name,
        cause,
      );
    }
    const all = (this.#agents ??= samplesOf(readings, BY_AGENT, "agent", "zone"));
    const ofScenario = this.#partOf(all, (one) => (kind === "agent" ? one.name : one.among) === name, cause);
    // A step can be spread less evenly than its scenario, as one is that only the first VU takes.
    const steps = readings.requests.select({ name: cause.name });
    const ofStep = countOf(
      steps.filter((one) => cause.scenarios.has(tagOf(one, "scenario"))),
      "count",
    );
    return Math.max(ofScenario, ofStep === 0 ? 0 : Math.min(1, requests / ofStep));
  }

  /**
   * Returns the most VUs of the cause's scenario, and their mean number while the failures happened. Both are 1 for an
   * arrival rate, with which a few VUs may run nearly all iterations.
   */
  #vusOf({ scenarios, spread }: Cause): { planned: number; active: number } {
    const own = this.#merged.scenarios.filter(({ scenario }) => scenarios.has(scenario.name));
    if (own.length !== 1 || "curve" in own[0]!.scenario.executor) return { planned: 1, active: 1 };
    const { executor, startTimeMs } = own[0]!.scenario;
    const planned = Math.max(1, plannedVus(executor));
    const [from, to] = [this.#intervalOf(spread.firstMs), this.#intervalOf(spread.lastMs)];
    const vuMs = sum(this.#merged.intervals.map(({ index, vuMs = 0 }) => (index >= from && index <= to ? vuMs : 0)));
    // Only VUs that run for a time have their time counted, and the others are all there from the start.
    const mean = vuMs === 0 ? planned : vuMs / ((to - from + 1) * this.#clock.widthMs);
    // That time is the sum of all scenarios, so the scenario's own ramp limits it.
    const times = [spread.firstMs, (spread.firstMs + spread.lastMs) / 2, spread.lastMs];
    const elapsed = times.map((atMs) => Math.max(0, atMs - this.#clock.startAtMs - startTimeMs));
    const most = executor.kind === "ramping-vus" ? Math.max(...elapsed.map((ms) => vusAt(executor, ms))) : planned;
    return { planned, active: Math.max(1, Math.min(most, Math.round(mean))) };
  }

  #intervalOf(atMs: number): number {
    return Math.floor((atMs - this.#clock.startAtMs) / this.#clock.widthMs);
  }

  /** Compares the rates of requests while the failures happened, because nothing fails where nothing is sent. */
  #partOf(all: readonly Sample[], isOwn: (sample: Sample) => boolean, { scenarios, spread }: Cause): number {
    const [from, to] = [this.#intervalOf(spread.firstMs), this.#intervalOf(spread.lastMs)];
    const meanwhile = ({ requests, first, last }: Sample): number =>
      (requests * Math.max(0, Math.min(last, to) - Math.max(first, from) + 1)) / (last - first + 1);
    const like = all.filter(({ scenario }) => scenarios.has(scenario));
    const own = sum(like.filter(isOwn).map(meanwhile));
    return own === 0 ? 1 : own / sum(like.map(meanwhile));
  }
}

/**
 * Returns an upper bound on the chance that some value gets `part` of the trials, if each value gets one with the
 * probability `share`. It is Chernoff's bound for one value, times the number of such values.
 */
export function chanceOf(trials: number, part: number, share: number): number {
  if (part <= share || share <= 0) return 1;
  const rest = part >= 1 ? 0 : (1 - part) * Math.log((1 - part) / (1 - share));
  return Math.exp(-trials * (Math.min(1, part) * Math.log(Math.min(1, part) / share) + rest)) / share;
}
