// Asks a question that every member must answer with yes, such as whether it has stopped sending for a scenario.
//
// A poll is a query for results that has its question in place of a run's id. A member says yes by being ready. A silent
// member holds up a poll until a view has removed it and its lease has ended.

import { DRAIN_MS, NEVER, SEQUENCE } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { MemberId, RunRecord } from "../records.ts";
import type { Gather } from "../results/coordinator.ts";
import type { Results } from "../results/results.ts";
import { EMPTY_BITSET } from "../view/bitset.ts";
import { canRun } from "../view/levels.ts";
import type { AgreedView } from "../view/view.ts";

interface Round {
  readonly question: string;
  readonly view: AgreedView;
  readonly sinceMs: number;
  /** The members that have said yes, in any of the queries of this round. */
  readonly yes: Set<MemberId>;
  gather: Gather | null;
  queryAtMs: number;
}

export class UnanimousPoll {
  readonly #membership: Membership;
  readonly #results: Results;
  #round: Round | null = null;

  constructor(membership: Membership, results: Results) {
    this.#membership = membership;
    this.#results = results;
  }

  /**
   * Returns true once every other member that can run the plan has said yes. The caller's own answer must be yes. A new
   * question or a new view begins the poll again. Agents that have just left cannot be asked, so they get `drainMs` to
   * finish their iterations.
   */
  ask(run: RunRecord, question: string, nowMs: number, drainMs = DRAIN_MS): boolean {
    const isSettled = this.#isSettled(nowMs, drainMs);
    const isAgreed = isSettled && this.#continue(run, question, nowMs);
    if (isAgreed || !isSettled) this.cancel();
    return isAgreed;
  }

  cancel(): void {
    this.#round = null;
  }

  nextMs(): number {
    return this.#round?.queryAtMs ?? NEVER;
  }

  /** Returns true if this agent has a lease, and no agent outside the view can send load. */
  #isSettled(nowMs: number, drainMs: number): boolean {
    const { agreement, members } = this.#membership;
    const step = agreement.steps().findLast(({ fromMs }) => fromMs <= nowMs);
    if (!agreement.hasLease(nowMs) || step?.view !== agreement.view || step.holders.length > 0) return false;
    return members.all().every(({ id, state, untilMs }) => {
      const mayDrain = state === "left" && !agreement.view.has(id) && untilMs !== NEVER;
      return !mayDrain || nowMs >= untilMs + drainMs;
    });
  }

  #continue(run: RunRecord, question: string, nowMs: number): boolean {
    const { self, agreement } = this.#membership;
    const { view } = agreement;
    if (this.#round?.question !== question || this.#round.view !== view)
      this.#round = { question, view, sinceMs: nowMs, yes: new Set([self]), gather: null, queryAtMs: nowMs };
    const round = this.#round;
    const { yes, gather } = round;
    // A query that is still under way is shared, and may be from before this round.
    if (gather?.pendingQuery.view === view && gather.askedAtMs >= round.sinceMs)
      for (const id of view.idsOf(gather.pendingQuery.collected.ready ?? EMPTY_BITSET)) yes.add(id);
    if (view.members.every((member) => yes.has(member.id) || !canRun(member, run.spec))) return true;
    if (nowMs < round.queryAtMs) return false;
    const queried = { spec: { ...run.spec, id: question }, control: { ...run.control, startAtMs: null } };
    round.gather = this.#results.gather(queried, false, nowMs);
    const { minPollMs, maxPollMs } = SEQUENCE;
    round.queryAtMs = nowMs + Math.min(maxPollMs, Math.max(minPollMs, (nowMs - round.sinceMs) / 8));
    return false;
  }
}
