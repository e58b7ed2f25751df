// Checks that an agent which refuses a run costs no load, and that a confirmed stop holds, whichever agent was asked.

import type { Summary } from "../../node/core/summary-type.ts";
import { durationMs } from "../../node/plan/schedule/duration.ts";
import { hasFixedIterations } from "../../node/plan/schedule/iteration-shares.ts";
import type { Agent } from "../agent/agent.ts";
import { EPOCH_MS } from "../agent/clock.ts";
import type { Execution, Run } from "./run.ts";

/** The effects of a fault may last this long after it has ended. */
const AFTERMATH_MS = 20_000;
/** Swarm time may differ from the simulation's time by this much. */
const CLOCKS_MS = 1000;
/** A request that was under way at a confirmation arrives within this time. */
const IN_FLIGHT_MS = 100;

export const REFUSAL_CHECKS = {
  "a refusing agent costs no load": costsNoLoad,
  "a refusing agent gets no load": ({ id }: Run, _: Summary, { refusers }: Execution): string | null => {
    const found = refusers.misassigned.find(({ run }) => run === id);
    return found === undefined ? null : `${found.agent} got an assignment`;
  },
  "a refusing agent is named": isNamed,
  "no request follows a confirmed stop": staysStopped,
};

export function refusersOf({ drawn }: Run, { world, refusers }: Execution): Agent[] {
  return world.agents.filter(({ id }) => refusers.reasonOf(id, drawn.plan) !== null);
}

/** Returns true if every agent that accepts the run has gone, or none but latecomers do. */
export function lacksAgents(run: Run, execution: Execution): boolean {
  const refusing = refusersOf(run, execution);
  const stays = (agent: Agent): boolean => agent.isRunning && agent.startedAtMs === 0 && !refusing.includes(agent);
  return refusing.length > 0 && execution.world.agents.filter(stays).length < run.drawn.plan.start.minAgents;
}

/** Returns the period of a run that has run to its end without a fault, and otherwise null. */
function calmPeriodOf(run: Run, { state }: Summary, execution: Execution): readonly [number, number] | null {
  const [fromMs] = execution.shells.startsMs.get(run.id)?.values() ?? [];
  if (state !== "finished" || fromMs === undefined || lacksAgents(run, execution)) return null;
  const untilMs = fromMs + durationMs(run.drawn.plan);
  const isCalm = execution.disturbances.every(
    (one) => one.fromMs > untilMs + CLOCKS_MS || one.untilMs + AFTERMATH_MS < fromMs,
  );
  return isCalm && run.lineages.size === 1 ? [fromMs, untilMs] : null;
}

function costsNoLoad(run: Run, summary: Summary, execution: Execution): string | null {
  const [refusing, period] = [refusersOf(run, execution), calmPeriodOf(run, summary, execution)];
  if (refusing.length === 0 || period === null) return null;
  const { plan, planned } = run.drawn;
  const came = execution.arrivals.distinct(run.id);
  // A leaving agent may drop fixed iterations that it has not started.
  const left = hasFixedIterations(plan.scenarios[0]!.executor) ? (summary.iterations.dropped["stopped"] ?? 0) : 0;
  return Math.abs(came + left - planned) < 1 ? null : `${came} of ${planned} came`;
}

function isNamed(run: Run, summary: Summary, execution: Execution): string | null {
  if (calmPeriodOf(run, summary, execution) === null) return null;
  const unnamed = refusersOf(run, execution).find(({ id, isRunning, startedAtMs }) => {
    const reason = summary.unready?.find(({ agent }) => agent === id)?.reason;
    return isRunning && startedAtMs === 0 && reason !== execution.refusers.reasonOf(id, run.drawn.plan);
  });
  return unnamed === undefined ? null : `${unnamed.id} is not in ${JSON.stringify(summary.unready)}`;
}

/** A stop covers the runs that had been published to a member of its swarm. */
function staysStopped(run: Run, _: unknown, { arrivals, stops, disturbances }: Execution): string | null {
  if (!run.wasOnMember || run.lineages.size > 1) return null;
  const { publishedMs, record } = run;
  const lastMs = arrivals.lastMs(run.id) - EPOCH_MS;
  const wasCut = disturbances.some((one) => one.fromMs <= publishedMs && publishedMs <= one.untilMs);
  const broken = stops.find(({ orderedMs, confirmedMs, lineage, members }) => {
    // Histories publish without asking for a quorum. A real agent that is cut off would have refused the plan.
    if (wasCut && !members.includes(record.spec.author)) return false;
    return publishedMs + IN_FLIGHT_MS < orderedMs && run.lineages.has(lineage) && lastMs > confirmedMs + IN_FLIGHT_MS;
  });
  return broken === undefined ? null : `confirmed at ${broken.confirmedMs} ms, but a request came at ${lastMs} ms`;
}
