// Makes a stop hold for the plan of `agent --publish`, both before it is published and in a later swarm.

import { LoadswarmError } from "../common/errors.ts";
import { keyedId } from "../core/runs/runs.ts";
import { durationMs } from "../plan/schedule/duration.ts";
import { isForever } from "../plan/syntax/forever.ts";
import type { Plan } from "../plan/types.ts";
import { keyAtStart, keyHash } from "./permission.ts";
import type { RunView } from "./run-view.ts";
import type { StopOptions, Stopped } from "./stop.ts";

export interface PlanAtStart {
  readonly plan: Plan;
  /** This is the plan as canonical JSON. */
  readonly document: string;
}

export interface Stopper {
  readonly results: {
    runs(): RunView[];
    storedStates(run: string): Promise<RunView["state"][]>;
  };
  readonly commands: {
    publish(document: string, key: string): Promise<{ readonly ok: boolean }>;
    stop(run: string, options?: StopOptions): Promise<Stopped>;
  };
}

export function idAtStart({ plan, document }: PlanAtStart): string {
  return keyedId(plan.name, keyHash(keyAtStart(document)));
}

export async function wasStopped(agent: Stopper, own: PlanAtStart): Promise<boolean> {
  const states = await agent.results.storedStates(idAtStart(own));
  // A stop is the normal end of a run without a duration.
  return states.includes("stopped") || (isForever(durationMs(own.plan)) && states.includes("finished"));
}

/** A second stop of a run would query the whole swarm again, and could interrupt what a graceful one lets finish. */
export async function stopIfActive(agent: Stopper, id: string, options?: StopOptions): Promise<readonly string[]> {
  const state = agent.results.runs().find(({ run }) => run === id)?.state;
  return state === "scheduled" || state === "running" ? (await agent.commands.stop(id, options)).stopped : [];
}

/**
 * Publishes and stops a plan that still waits for its agents, because only a run can tell later members of the stop.
 * Resolves to the runs that it has stopped, or to null if the swarm takes no run now, so that the stop is not recorded.
 */
export async function stopBeforeStart(
  agent: Stopper,
  own: PlanAtStart,
  options: StopOptions,
): Promise<readonly string[] | null> {
  const id = idAtStart(own);
  if (agent.results.runs().some(({ run }) => run === id)) return stopIfActive(agent, id, options);
  if (await wasStopped(agent, own)) return [];
  try {
    const published = await agent.commands.publish(own.document, keyAtStart(own.document));
    if (published.ok) return (await agent.commands.stop(id, options)).stopped;
    return "needsZones" in published ? null : [];
  } catch (error) {
    if (!(error instanceof LoadswarmError)) throw error;
    return error.code === "UNREACHABLE" ? null : [];
  }
}
