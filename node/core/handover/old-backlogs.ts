// Counts the late arrivals that an agent of 0.8 hands over as dropped. They are older than any that this agent would start.
//
// That release sends each arrival as a range, and numbers its pools for them after those of `poolsOf`, one for each scenario.

import { DROP_REASONS, type Snapshot } from "../../metrics/results.ts";
import { poolsOf, type Range } from "../../plan/schedule/pools.ts";
import type { Handover } from "../frame.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, RunId, RunRecord } from "../records.ts";

const LATE = DROP_REASONS.indexOf("late");

interface Received {
  /** The sender and sequence number of each transfer, so that a repeated one does not count twice. */
  readonly transfers: Set<string>;
  readonly byScenario: Map<number, number>;
}

export class OldBacklogs {
  readonly #out: Outbox;
  readonly #runs = new Map<RunId, Received>();

  constructor(out: Outbox) {
    this.#out = out;
  }

  /** Takes the late arrivals out of a message. Returns the rest, or acknowledges the message and returns null. */
  hear({ spec }: RunRecord, from: MemberId, message: Handover): Handover | null {
    const { kind, sequence, ranges } = message;
    const firstPool = poolsOf(spec.plan).length;
    const isLate = ({ pool }: Range): boolean => pool >= firstPool && pool < firstPool + spec.plan.scenarios.length;
    const scenarios = ranges.filter(isLate).map(({ pool }) => pool - firstPool);
    if (kind !== "transfer" || scenarios.length === 0) return message;
    const { transfers, byScenario } = this.#runs.getOrInsert(spec.id, { transfers: new Set(), byScenario: new Map() });
    if (!transfers.has(`${from} ${sequence}`))
      for (const scenario of scenarios) byScenario.set(scenario, (byScenario.get(scenario) ?? 0) + 1);
    transfers.add(`${from} ${sequence}`);
    if (scenarios.length < ranges.length) return { ...message, ranges: ranges.filter((range) => !isLate(range)) };
    this.#out.send(from, { handover: { run: spec.id, kind: "received", sequence, view: 0, untilMs: 0, ranges: [] } });
    return null;
  }

  addTo(snapshot: Snapshot): Snapshot {
    const received = this.#runs.get(snapshot.run);
    if (received === undefined) return snapshot;
    const scenarios = snapshot.totals.scenarios.map((totals, scenario) => {
      const count = received.byScenario.get(scenario) ?? 0;
      const dropped = DROP_REASONS.map((_, reason) => (totals.dropped[reason] ?? 0) + (reason === LATE ? count : 0));
      return { ...totals, scheduled: totals.scheduled + count, dropped };
    });
    return { ...snapshot, totals: { ...snapshot.totals, scenarios } };
  }

  keep(isKnown: (run: RunId) => boolean): void {
    for (const run of this.#runs.keys()) if (!isKnown(run)) this.#runs.delete(run);
  }
}
