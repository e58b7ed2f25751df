// Adds what the summary needs about zones and single agents to this agent's reports on one run.

import type { Snapshot } from "../../metrics/results.ts";
import { Folding } from "../../metrics/series/folding.ts";
import { sortSeries, union } from "../../metrics/series/merge.ts";
import { withOwnTallies } from "../aggregation/common.ts";
import { agentSeries } from "../aggregation/outliers.ts";
import { emptyZoneSeries, zoneSeries } from "../aggregation/zones.ts";
import type { Membership } from "../membership/membership.ts";
import { groupsIn, knowsZones, zoningOf } from "../membership/run-stripes.ts";
import type { RunRecord } from "../records.ts";
import { isActive } from "../runs/run-record.ts";

/** In a larger swarm, the agents' own histograms would make the final summary too slow to gather. */
const MAX_COMPARED_AGENTS = 1000;

export class ZoneReport {
  readonly #membership: Membership;
  /** Zones that had no agent at some time. They are stored because member records no longer show that after a rejoin. */
  readonly #emptyZones = new Set<string>();
  readonly #folding = new Folding();
  readonly #node: string;
  /** The first and the last interval in which this agent had requests. */
  readonly #active = { first: Number.POSITIVE_INFINITY, last: 0 };

  constructor(membership: Membership, node: string) {
    this.#node = node;
    this.#membership = membership;
  }

  noteEmptyZones(run: RunRecord, nowMs: number): void {
    const { agreement, members } = this.#membership;
    const { zones } = run.spec.plan;
    const zoning = zoningOf(run.spec, members);
    if (zones === undefined || !isActive(run, nowMs) || nowMs < run.control.startAtMs!) return;
    const view = agreement.followed(nowMs);
    if (view === null || !knowsZones(view, zoning)) return;
    groupsIn(view, new Set(), zoning).forEach(({ positions }, i) => {
      if (positions.length === 0) this.#emptyZones.add(zones[i]!.name);
    });
  }

  addTo(snapshot: Snapshot, run: RunRecord): Snapshot {
    return this.#withAgent(this.#withZone(snapshot, run));
  }

  /** Only a final report has the agent's own series, because they make a gather grow with the number of agents. */
  #withAgent(snapshot: Snapshot): Snapshot {
    const active = this.#active;
    for (const { index } of snapshot.points.filter(({ requests }) => requests > 0)) {
      active.first = Math.min(active.first, index);
      active.last = Math.max(active.last, index);
    }
    if (!snapshot.done) return snapshot;
    const agents = this.#membership.agreement.chain.current.size;
    if (agents < 2 || agents > MAX_COMPARED_AGENTS) return snapshot;
    const { series = [] } = snapshot.totals;
    const own = agentSeries(series, this.#membership.own(), this.#node, active);
    return own.length === 0
      ? snapshot
      : {
          ...snapshot,
          totals: {
            ...snapshot.totals,
            series: union(withOwnTallies(series, this.#membership.own()), sortSeries(own)),
          },
        };
  }

  #withZone(snapshot: Snapshot, run: RunRecord): Snapshot {
    if (!this.#membership.members.hasZones) return snapshot;
    const { totals } = snapshot;
    const folded = { ...snapshot, totals: { ...totals, series: this.#folding.of(totals.series ?? []) } };
    const own = zoneSeries(run, folded, this.#membership.own().zone);
    const series = union(totals.series ?? [], sortSeries([...own, ...Array.from(this.#emptyZones, emptyZoneSeries)]));
    return { ...snapshot, totals: { ...totals, series } };
  }
}
