// Adds what the summary needs about zones to this agent's reports on one run.

import type { Snapshot } from "../../metrics/results.ts";
import { Folding } from "../../metrics/series/folding.ts";
import { sortSeries, union } from "../../metrics/series/merge.ts";
import type { Membership } from "../membership/membership.ts";
import { groupsIn, knowsZones, zoningOf } from "../membership/run-stripes.ts";
import type { RunRecord } from "../records.ts";
import { isActive } from "../runs/run-record.ts";
import { emptyZoneSeries, zoneSeries } from "../summary/zones.ts";

export class ZoneReport {
  readonly #membership: Membership;
  /** Zones that had no agent at some time. They are stored because member records no longer show that after a rejoin. */
  readonly #emptyZones = new Set<string>();
  readonly #folding = new Folding();

  constructor(membership: Membership) {
    this.#membership = membership;
  }

  noteEmptyZones(run: RunRecord, nowMs: number): void {
    const { agreement, members } = this.#membership;
    const zoning = zoningOf(run.spec, members);
    if (zoning === undefined || !isActive(run, nowMs) || nowMs < run.control.startAtMs!) return;
    const view = agreement.followed(nowMs);
    if (view === null || !knowsZones(view, zoning)) return;
    groupsIn(view, new Set(), zoning).forEach(({ positions }, i) => {
      if (positions.length === 0) this.#emptyZones.add(zoning.zones[i]!.name);
    });
  }

  /** Adds the per-zone series to the snapshot. Returns it unchanged if no agent in the swarm has a zone. */
  addTo(snapshot: Snapshot, run: RunRecord): Snapshot {
    if (!this.#membership.members.hasZones) return snapshot;
    const { totals } = snapshot;
    const folded = { ...snapshot, totals: { ...totals, series: this.#folding.of(totals.series ?? []) } };
    const own = zoneSeries(run, folded, this.#membership.own().zone);
    const series = union(totals.series ?? [], sortSeries([...own, ...Array.from(this.#emptyZones, emptyZoneSeries)]));
    return { ...snapshot, totals: { ...totals, series } };
  }
}
