// Defines how a run appears in the list of GET /api/v1/runs, and the order of that list.

import type { RunState } from "../core/events.ts";
import type { SwarmMachine } from "../core/machine.ts";
import type { RunRecord } from "../core/records.ts";
import { neverReady } from "../core/runs/phase-record.ts";
import { isActive } from "../core/runs/run-record.ts";
import type { Queued, Summary } from "../core/summary-type.ts";
import type { Outcome } from "../summary/judging/outcome.ts";

export interface RunView {
  /** The run's id. A stored run is listed as `ID~TIME` if a later run has reused its id. */
  readonly run: string;
  readonly plan: string;
  readonly label?: string;
  readonly state: RunState;
  readonly startsAt: string | null;
  /** The run's current rate is its planned rate multiplied by this factor. */
  readonly factor: number;
  readonly owner?: string;
  readonly queued?: Queued;
  readonly awaitsUpgradeOf?: string[];
  /** The first of the summary's `targets`. A script has one here only once it has ended. */
  readonly target?: string;
  /** Set while the run is active in a swarm that this agent does not belong to. */
  readonly otherSwarm?: true;
  /** The names of the members that have no share of the active run, because they refuse it or are not ready. */
  readonly leftOut?: readonly string[];
  /** The next six fields are set once the final summary is known. `p95` refers to the request duration in milliseconds. */
  readonly verdict?: Summary["verdict"];
  readonly outcome?: Outcome;
  readonly durationSeconds?: number;
  readonly requests?: number;
  readonly failed?: number;
  readonly p95?: number;
  /** This is present if the run is on an agent's disk. */
  readonly stored?: true;
  /** Set if the run exists only in the history on disk. It then has a summary and a plan, but no logs. */
  readonly archived?: true;
}

export function leftOutOf(run: RunRecord, machine: SwarmMachine, nowMs: number): Pick<RunView, "leftOut"> {
  if (!isActive(run, nowMs) || !machine.runs.isOurs(run)) return {};
  const absent = new Set(neverReady(run));
  // A run that has no swarm yet waits for older members instead.
  const { level = 0 } = run.control.lineage === null ? {} : run.spec;
  const leftOut = machine
    .view()
    .members.filter((id) => absent.has(id) || machine.levelOf(id) < level)
    .map((id) => machine.members.nameOf(id));
  return leftOut.length === 0 ? {} : { leftOut };
}

export function targetOf([target]: readonly string[] = []): Pick<RunView, "target"> {
  return target === undefined ? {} : { target };
}

/**
 * Sorts runs by their start, so that all agents agree, in whatever order they have learnt of them. A run that is waiting
 * comes first, and one that never started counts from its publication.
 */
export function latestFirst(runs: readonly (readonly [view: RunView, publishedAtMs: number])[]): RunView[] {
  return runs
    .map(([view, publishedAtMs]) => {
      const unstartedMs = view.state === "scheduled" ? Number.MAX_SAFE_INTEGER : publishedAtMs;
      return { view, publishedAtMs, startMs: Date.parse(view.startsAt ?? "") || unstartedMs };
    })
    .sort((a, b) => b.startMs - a.startMs || b.publishedAtMs - a.publishedAtMs || (a.view.run < b.view.run ? -1 : 1))
    .map(({ view }) => view);
}
