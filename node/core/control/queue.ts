// Gives queued runs their turns, in the order of runs/queue-record.ts. The director then prepares and starts them.
//
// No single agent can know that a run's turn has come. An earlier run may still be on its way from the agent that it was
// published to, or have iterations in their graceful stop somewhere. So the first member asks all others.

import { DRAIN_MS, PHASE_SLACK_MS } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Outbox } from "../outbox.ts";
import { Poll } from "../phases/poll.ts";
import type { RunId, RunRecord } from "../records.ts";
import type { Results } from "../results/results.ts";
import { awaitsTurn, byTurn } from "../runs/queue-record.ts";
import { amended, closedAtMs, isActive } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";
import type { Assignments } from "./assignments.ts";

export interface Deps {
  readonly out: Outbox;
  readonly runs: Runs;
  readonly membership: Membership;
  readonly results: Results;
  readonly assignments: Assignments;
  isObserver(run: RunRecord): boolean;
}

export class Queue {
  readonly #deps: Deps;
  readonly #poll: Poll;
  /** The runs whose files this agent keeps for them. */
  readonly #kept = new Set<RunId>();

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#poll = new Poll(deps.membership, deps.results);
  }

  /** Returns whether this agent knows of nothing in the way of a run's turn. */
  answer(id: RunId, nowMs: number): boolean {
    const run = this.#deps.runs.get(id);
    return run !== undefined && this.#isClear(run, nowMs);
  }

  /** `Publisher.nextMs` has this called regularly while any run waits. */
  turn(nowMs: number): void {
    const { runs, membership, assignments } = this.#deps;
    const waiting = runs.active(nowMs).filter(awaitsTurn).sort(byTurn);
    this.#keepFiles(waiting, nowMs);
    const [next] = waiting;
    // A run gets its lineage once there are enough agents. From then on, a minority that is cut off cannot start it too.
    const decides =
      next?.control.lineage === runs.lineage && membership.agreement.ableMembers(next)[0]?.id === membership.self;
    if (!decides || !this.#isClear(next, nowMs)) return this.#poll.cancel();
    const drainMs = this.#closingBefore(next, nowMs).length > 0 ? DRAIN_MS : 0;
    if (this.#poll.isUnanimous(next, { kind: "turn" }, nowMs, drainMs))
      assignments.change(amended(next, { turnAtMs: nowMs }, membership.self), nowMs);
  }

  nextMs(): number {
    return this.#poll.nextMs();
  }

  #isClear(run: RunRecord, nowMs: number): boolean {
    const { runs, membership, results, assignments } = this.#deps;
    if (run.control.place === undefined || runs.aheadOf(run, nowMs).length > 0) return false;
    if (membership.agreement.outdated(nowMs).length > 0) return false;
    // The last readings of an earlier run must not show the load of this one.
    if (runs.all().some((other) => !isActive(other, nowMs) && this.#deps.isObserver(other))) return false;
    // An engine that never reports its end must not block the queue for good.
    return this.#closingBefore(run, nowMs - PHASE_SLACK_MS).every(
      ({ spec: { id } }) => !assignments.wasAssigned(id) || results.isDone(id, membership.self),
    );
  }

  /** Returns the earlier runs that have started, and whose graceful stop may not be over at `atMs`. */
  #closingBefore(run: RunRecord, atMs: number): RunRecord[] {
    const { runs } = this.#deps;
    const isClosing = (one: RunRecord): boolean => one.control.startAtMs !== null && atMs < closedAtMs(one);
    return runs.all().filter((other) => runs.isOurs(other) && byTurn(other, run) < 0 && isClosing(other));
  }

  /** Every agent keeps the files of waiting runs, so that they outlive the agents that they were uploaded to. */
  #keepFiles(waiting: readonly RunRecord[], nowMs: number): void {
    const { out, runs } = this.#deps;
    for (const { spec } of waiting) {
      if (spec.plan.files === undefined || spec.refusal !== undefined || this.#kept.has(spec.id)) continue;
      this.#kept.add(spec.id);
      out.push({ kind: "keepFiles", run: spec.id, plan: spec.plan });
    }
    for (const id of this.#kept) {
      const run = runs.get(id);
      if (run !== undefined && isActive(run, nowMs) && run.control.startAtMs === null) continue;
      this.#kept.delete(id);
      out.push({ kind: "dropFiles", run: id });
    }
  }
}
