// Stops runs, and finds out which members the stop may not have reached.

import { isAfterLoad } from "../core/aggregation/phases.ts";
import type { Reply } from "../core/events.ts";
import type { MemberId, RunRecord } from "../core/records.ts";
import { awaitsTurn } from "../core/runs/queue-record.ts";
import { hasEnded, isEnding } from "../core/runs/run-record.ts";
import { lostSenders } from "../core/runs/unstopped.ts";
import type { Shell } from "./runtime/shell.ts";

export interface StopOptions {
  readonly by?: string | undefined;
  /** If true, running iterations may finish within their `gracefulStop`. */
  readonly isGraceful?: boolean;
}

export interface Stopped {
  /** The runs that this request has stopped. */
  readonly stopped: readonly string[];
  /** The names of the members that may still be sending load. */
  readonly unreached: readonly string[];
}

/** Stops the run `which`, or all runs. Resolves to null if the run is unknown. */
export async function stopRuns(
  shell: Shell,
  which: string,
  options: StopOptions,
  nowMs: number,
): Promise<Stopped | null> {
  const { machine } = shell;
  // These are read first, because a stop may let an agent without a quorum form a new swarm and forget its members.
  const members = machine.memberShares();
  const names = new Map(members.map(({ member }) => [member.id, member.name]));
  // The members beyond a partition may have runs that this agent has never heard of.
  const cutOff = machine.hasQuorum() ? [] : members.filter(({ state }) => state === "unreachable");
  const unreached = new Set(cutOff.map(({ member }) => member.id));
  const reply = await shell.request({ kind: "stop", run: which, ...options });
  if (reply.kind !== "stopped") return null;
  const stopped = [...reply.runs];
  // Runs that were stopped before are checked too, so that a repeated stop does not look like a success.
  const named = machine.runs.all().filter((run) => which === "all" || which === run.spec.id);
  const ending = named.filter((run) => stopped.includes(run.spec.id) || isEnding(run, nowMs));
  // Runs in the queue have no load to look for, so the query for one of them confirms the stop of all.
  const queued = ending.filter(awaitsTurn);
  const confirming = queued.find((run) => stopped.includes(run.spec.id)) ?? queued[0];
  const checked = ending.filter((run) => !awaitsTurn(run) || run === confirming);
  const check = async (record: RunRecord): Promise<void> => {
    const run = record.spec.id;
    const gather = (): Promise<Reply> => shell.request({ kind: "summarise", run, tablesAtMs: Infinity });
    const gathered = await gather();
    if (gathered.kind !== "summary") return;
    // A slow query returns after the interruption, and the summary has then found the stop by itself.
    const wasUnderWay =
      hasLoad(gathered) || (record.control.stopReason === null && gathered.summary.state === "stopped");
    if (!stopped.includes(run) && !wasUnderWay) {
      const mayHold = record.spec.plan.onMinority === "hold" && record.control.stopAtMs !== null;
      if (mayHold) for (const id of gathered.silent) unreached.add(id);
      return;
    }
    if (reply.draining?.includes(run)) {
      await shell.request({ kind: "stop", run, ...options, hadIterations: true });
      stopped.push(run);
    }
    // A query follows the stop over the same links, so a member that responds has the stop, unless the query is older.
    const confirmed = gathered.askedAtMs < nowMs ? await gather() : gathered;
    for (const id of confirmed.kind === "summary" ? confirmed.silent : []) unreached.add(id);
    // A member that the swarm has given up meanwhile was not asked again.
    for (const id of gathered.silent) if (machine.members.get(id)?.state !== "alive") unreached.add(id);
  };
  await Promise.all(checked.map(check));
  // A run that has long ended here may go on at an agent that is cut off.
  for (const record of named) for (const id of lostSenders(record, machine, nowMs)) unreached.add(id);
  const nameOf = (id: MemberId): string => names.get(id) || machine.members.get(id)?.name || id;
  return { stopped, unreached: [...unreached].map(nameOf) };
}

function hasLoad({ summary }: Extract<Reply, { kind: "summary" }>): boolean {
  return !hasEnded(summary.state) && !isAfterLoad(summary);
}
