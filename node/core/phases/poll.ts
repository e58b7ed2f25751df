// Asks all members a question, such as whether they have stopped sending for a scenario, until the caller has the answers
// that it needs. The queries take the routes of those for results.

import type { Question } from "../frame.ts";
import { DRAIN_MS, NEVER, POLL } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { MemberId, RunRecord } from "../records.ts";
import type { Gather } from "../results/coordinator.ts";
import { isSameQuestion } from "../results/pending-queries.ts";
import type { Results } from "../results/results.ts";
import { EMPTY_BITSET } from "../view/bitset.ts";
import { canRead } from "../view/levels.ts";
import type { AgreedView } from "../view/view.ts";

/** The members that have responded and those that have said yes, in any query. Both include the agent that asks. */
export interface Answers {
  readonly view: AgreedView;
  readonly heard: Set<MemberId>;
  readonly yes: Set<MemberId>;
}

interface Round extends Answers {
  readonly question: Question;
  readonly sinceMs: number;
  gather: Gather | null;
  queryAtMs: number;
}

export class Poll {
  readonly #membership: Membership;
  readonly #results: Results;
  #round: Round | null = null;

  constructor(membership: Membership, results: Results) {
    this.#membership = membership;
    this.#results = results;
  }

  /**
   * Returns the answers once they are enough, which ends the poll, and null until then. A new question or a new view begins
   * the poll again.
   */
  ask(run: RunRecord, question: Question, areEnough: (answers: Answers) => boolean, nowMs: number): Answers | null {
    const { self, agreement } = this.#membership;
    const { view } = agreement;
    if (this.#round?.view !== view || !isSameQuestion(this.#round.question, question)) {
      const answers = { view, heard: new Set([self]), yes: new Set([self]) };
      this.#round = { ...answers, question, sinceMs: nowMs, gather: null, queryAtMs: nowMs };
    }
    const round = this.#round;
    const { heard, yes, gather } = round;
    // A query that is still under way is shared, and may be from before this round.
    if (gather?.pendingQuery.view === view && gather.askedAtMs >= round.sinceMs) {
      const { collected } = gather.pendingQuery;
      for (const id of view.idsOf(collected.heard)) heard.add(id);
      for (const id of view.idsOf(collected.ready ?? EMPTY_BITSET)) yes.add(id);
    }
    if (areEnough(round)) {
      this.cancel();
      return round;
    }
    if (nowMs < round.queryAtMs) return null;
    round.gather = this.#results.poll(run.spec.id, question, nowMs);
    round.queryAtMs = nowMs + Math.min(POLL.maxPauseMs, Math.max(POLL.minPauseMs, (nowMs - round.sinceMs) / 8));
    return null;
  }

  /**
   * Returns true once every other member that can run the plan has said yes. The caller's own answer must be yes. A silent
   * member holds up the poll until a view has removed it and its lease has ended. Agents that have just left cannot be asked,
   * so they get `drainMs` to finish their iterations.
   */
  isUnanimous(run: RunRecord, question: Question, nowMs: number, drainMs = DRAIN_MS): boolean {
    if (this.#isSettled(nowMs, drainMs))
      return this.ask(run, question, (all) => hasAll(all.yes, all, run), nowMs) !== null;
    this.cancel();
    return false;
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
      // The view is in effect, so a time that is still ahead comes from the clock of an earlier swarm.
      const mayDrain = state === "left" && !agreement.view.has(id) && untilMs <= nowMs;
      return !mayDrain || nowMs >= untilMs + drainMs;
    });
  }
}

/** Returns true if `ids` has every member that can read the run. */
export function hasAll(ids: ReadonlySet<MemberId>, { view }: Answers, run: RunRecord): boolean {
  return view.members.every((member) => ids.has(member.id) || !canRead(member, run));
}
