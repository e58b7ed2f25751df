// Adds to this agent's reports on a run which other runs were active during it. A summary could not look that up later,
// because the swarm forgets short runs long before a soak test ends, and only a script's reports show its targets.

import type { Snapshot } from "../../metrics/results.ts";
import { mergeSeries, positionOf, sortSeries, union } from "../../metrics/series/merge.ts";
import { hostAndPortOf, OVERLAPS } from "../../metrics/series/other-runs.ts";
import { MAX_ORIGINS, ORIGINS, OTHER, type Series } from "../../metrics/series/series.ts";
import { NEVER } from "../limits.ts";
import type { PhaseRecord, RunId, RunRecord } from "../records.ts";
import { ownerOf } from "../runs/actions.ts";
import { closedAtMs, endAtMs, teardownUntilMs } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";

/** A report names this many other runs, and then adds up the rest under one name. More would make every report larger. */
const MAX_NAMED = 20;

interface Tracked {
  /** The engine's latest snapshot, as far as other runs need it. */
  latest: { readonly atMs: number; readonly done: boolean; readonly origins: readonly string[] };
  readonly named: Set<RunId>;
  series: readonly Series[];
}

type Span = readonly [fromMs: number, untilMs: number];

export class Overlaps {
  readonly #runs: Runs;
  readonly #tracked = new Map<RunId, Tracked>();

  constructor(runs: Runs) {
    this.#runs = runs;
  }

  addTo(snapshot: Snapshot, run: RunRecord, nowMs: number): Snapshot {
    const { atMs, done, totals } = snapshot;
    const latest = { atMs, done, origins: originsIn(totals.series ?? []) };
    const own = this.#tracked.getOrInsert(run.spec.id, { latest, named: new Set(), series: [] });
    own.latest = latest;
    const { startAtMs } = run.control;
    if (startAtMs === null) return snapshot;
    const span: Span = [startAtMs, Math.min(nowMs, endAtMs(run))];
    const others = this.#runs.all().filter((other) => other.spec.id !== run.spec.id && this.#runs.isOurs(other));
    const found = others.flatMap((other) => this.#seriesOf(other, own, span));
    if (found.length > 0) own.series = mergeSeries(own.series, sortSeries(found));
    if (own.series.length === 0) return snapshot;
    return { ...snapshot, totals: { ...totals, series: union(totals.series ?? [], own.series) } };
  }

  forget(run: RunId): void {
    this.#tracked.delete(run);
  }

  #seriesOf(other: RunRecord, { named }: Tracked, [startAtMs, untilMs]: Span): Series[] {
    const { id, plan } = other.spec;
    const parts = this.#spansOf(other)
      .map(([fromMs, toMs]): Span => [Math.max(fromMs, startAtMs), Math.min(toMs, untilMs)])
      .filter(([fromMs, toMs]) => fromMs < toMs);
    if (parts.length === 0) return [];
    if (named.size < MAX_NAMED) named.add(id);
    const [min, max] = [parts[0]![0] - startAtMs, parts.at(-1)![1] - startAtMs];
    const origins = [...plan.targets, ...(this.#tracked.get(id)?.latest.origins ?? [])];
    const targets = [...new Set(origins.map(hostAndPortOf))].slice(0, MAX_ORIGINS);
    const about = named.has(id) ? [ownerOf(other.control).owner ?? "", id] : ["", OTHER];
    return (targets.length > 0 ? targets : [""]).map((target) => ({
      metric: OVERLAPS,
      tags: ["owner", "run", "target"].map((name, i) => ({ name, value: about[i] ?? target, isReserved: true })),
      value: { type: "gauge", value: max, atMs: max, min, max },
    }));
  }

  /** Returns when a run's setup, load and teardown could send requests. Iterations may outlast the end of the load. */
  #spansOf(run: RunRecord): Span[] {
    const { startAtMs, setup, teardown } = run.control;
    const latest = this.#tracked.get(run.spec.id)?.latest;
    const drainedMs = latest === undefined ? 0 : Math.min(closedAtMs(run), latest.done ? latest.atMs : NEVER);
    const ofPhase = (phase: PhaseRecord | undefined, latestMs: number): Span[] =>
      phase === undefined ? [] : [[phase.beganAtMs, phase.result?.endedAtMs ?? latestMs]];
    const hasLoad = startAtMs !== null && startAtMs < endAtMs(run);
    return [
      ...ofPhase(setup, endAtMs(run)),
      ...(hasLoad ? [[startAtMs, Math.max(endAtMs(run), drainedMs)] as const] : []),
      ...ofPhase(teardown, teardownUntilMs(run)),
    ];
  }
}

function originsIn(series: readonly Series[]): string[] {
  const from = (metric: string): number => positionOf(series, { metric, tags: [], value: { type: "counter", sum: 0 } });
  return series
    .slice(from(ORIGINS), from(`${ORIGINS}\0`))
    .flatMap(({ tags }) => tags.filter(({ name }) => name === "origin").map(({ value }) => value));
}
