// Agrees on the start of each scenario with `startAfter` (a dependent) in one run.
//
// Three things must hold. The dependent may start only when no agent can send for its predecessors any more. It must get a
// single start, because agents that count its arrivals from different instants would send some of them twice. And the start
// must be known before it has passed, also if the agent that chose it is lost just then. One announcement cannot ensure
// that: its author might be cut off at once, start alone, and the others would decide again. So there are these steps:
//
//   1. The run's director asks every member whether the predecessors have ended. It asks twice, because iterations may have
//      been on their way between two members. It then *proposes* a start in the run's record.
//   2. The members *vote* for the proposal until shortly before that start. A member with the votes of a quorum marks the start
//      as *agreed*, and engines see only that. The author asks for votes at once, and a few others if they do not hear from it.
//   3. If the start passes without a mark, the director asks every member whether an agent that is gone may have its vote. If
//      so, that agent may have started, and the start is marked unchanged. Otherwise the director proposes a later one.

import { earliestEndMs, isWaiting } from "../../plan/schedule/sequence.ts";
import type { Scenario } from "../../plan/types.ts";
import type { StartQuestion } from "../frame.ts";
import { NEVER, SEQUENCE } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { RunRecord, ScenarioStart } from "../records.ts";
import type { Results } from "../results/results.ts";
import { startMsOf } from "../runs/run-record.ts";
import { timedPlanOf } from "../runs/sequence-record.ts";
import { firstInHashOrder } from "../view/rings.ts";
import type { AgreedView } from "../view/view.ts";
import { type Answers, hasAll, Poll } from "./poll.ts";

export interface Deps {
  readonly membership: Membership;
  readonly results: Results;
  /** Returns true if this agent neither runs iterations of the scenario, nor holds any that it will run or pass on. */
  hasEnded(run: RunRecord, scenario: number): boolean;
}

/** What this agent has done about one dependent. */
interface Dependent {
  readonly poll: Poll;
  /** How often all members have said that the predecessors have ended, and how many starts this agent has proposed. */
  endedPolls: number;
  proposals: number;
  vote: { readonly startTimeMs: number; readonly view: AgreedView } | null;
  /** When this agent begins to ask for votes for the proposal with this start. */
  asking: { readonly startTimeMs: number; readonly fromMs: number } | null;
}

export class Sequence {
  readonly #deps: Deps;
  readonly #dependents = new Map<number, Dependent>();
  #nextMs = NEVER;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  answer(run: RunRecord, question: StartQuestion, nowMs: number): boolean {
    const { scenario } = question;
    if (run.control.startAtMs === null || run.spec.plan.scenarios[scenario]?.after === undefined) return false;
    const proposal = proposalOf(run, scenario);
    if (question.kind === "ended") return proposal === undefined && this.#havePredecessorsEnded(run, scenario, nowMs);
    const { startTimeMs } = question;
    if (question.kind === "voted") return this.#mayBeAgreed(run, scenario, startTimeMs);
    if (proposal?.startTimeMs !== startTimeMs || !this.#mayVote(run, proposal, nowMs)) return false;
    const dependent = this.#dependent(scenario);
    if (dependent.vote?.startTimeMs !== startTimeMs)
      dependent.vote = { startTimeMs, view: this.#deps.membership.agreement.view };
    return true;
  }

  /** Carries on this agent's polls for an active run that has a start time. Returns what they add to `control.starts`. */
  turn(run: RunRecord, isDirector: boolean, nowMs: number): ScenarioStart[] {
    this.#nextMs = NEVER;
    return timedPlanOf(run).scenarios.flatMap((one, scenario) => {
      if (!isWaiting(one)) return [];
      const proposal = proposalOf(run, scenario);
      if (proposal === undefined) return (isDirector ? this.#awaitEnd(run, scenario, nowMs) : null) ?? [];
      if (nowMs < startMsOf(run) + proposal.startTimeMs) return this.#askForVotes(run, proposal, nowMs) ?? [];
      return (isDirector ? this.#replace(run, proposal, nowMs) : null) ?? [];
    });
  }

  nextMs(): number {
    return this.#nextMs;
  }

  #awaitEnd(run: RunRecord, scenario: number, nowMs: number): ScenarioStart | null {
    const dependent = this.#dependent(scenario);
    if (!this.#havePredecessorsEnded(run, scenario, nowMs)) {
      dependent.poll.cancel();
      dependent.endedPolls = 0;
      return null;
    }
    while (this.#isUnanimous(run, { kind: "ended", scenario }, nowMs))
      if (++dependent.endedPolls >= 2) return this.#propose(run, scenario, nowMs);
    return null;
  }

  #askForVotes(run: RunRecord, proposal: ScenarioStart, nowMs: number): ScenarioStart | null {
    const { scenario, startTimeMs } = proposal;
    const dependent = this.#dependent(scenario);
    if (dependent.asking?.startTimeMs !== startTimeMs)
      dependent.asking = { startTimeMs, fromMs: nowMs + this.#delayMs(run, proposal) };
    const { fromMs } = dependent.asking;
    this.#nextMs = Math.min(this.#nextMs, startMsOf(run) + startTimeMs, nowMs < fromMs ? fromMs : NEVER);
    if (nowMs < fromMs || !this.#mayVote(run, proposal, nowMs)) return null;
    const isQuorum = ({ view, yes }: Answers): boolean => view.isQuorum(view.setWhere((id) => yes.has(id)));
    const answers = this.#ask(run, { kind: "vote", scenario, startTimeMs }, isQuorum, nowMs);
    return answers && { ...proposal, isAgreed: true };
  }

  #replace(run: RunRecord, proposal: ScenarioStart, nowMs: number): ScenarioStart | null {
    const { scenario, startTimeMs } = proposal;
    if (this.#mayBeAgreed(run, scenario, startTimeMs)) return { ...proposal, isAgreed: true };
    const haveAllResponded = (answers: Answers): boolean => hasAll(answers.heard, answers, run);
    const answers = this.#ask(run, { kind: "voted", scenario, startTimeMs }, haveAllResponded, nowMs);
    if (answers === null) return null;
    const later = this.#propose(run, scenario, nowMs);
    // `yes` always has this agent.
    return answers.yes.size === 1 && later.startTimeMs > startTimeMs ? later : { ...proposal, isAgreed: true };
  }

  #propose(run: RunRecord, scenario: number, nowMs: number): ScenarioStart {
    const { delayMs, latestMs } = timedPlanOf(run).scenarios[scenario]!.after!;
    const dependent = this.#dependent(scenario);
    // The lead grows with each proposal and with a shortage of CPU, so that a swarm whose polls are slow reaches an agreement too.
    dependent.proposals = Math.min(SEQUENCE.maxLeads, dependent.proposals + 1);
    const pauseMs = proposalOf(run, scenario) === undefined ? delayMs : 0;
    const leadMs = this.#deps.membership.agreement.slowdown.scale(dependent.proposals * this.#leadMs(), "capped");
    const atMs = nowMs - startMsOf(run) + Math.max(pauseMs, leadMs);
    return { scenario, startTimeMs: Math.floor(Math.min(latestMs, atMs)), author: this.#deps.membership.self };
  }

  #leadMs(): number {
    return this.#deps.membership.agreement.view.size === 1 ? SEQUENCE.aloneLeadMs : SEQUENCE.leadMs;
  }

  /** Returns how long this agent leaves a proposal to others before it asks for votes itself. */
  #delayMs({ spec }: RunRecord, { author }: ScenarioStart): number {
    const { self, agreement } = this.#deps.membership;
    if (author === self) return 0;
    const others = agreement.view.ids.filter((id) => id !== author);
    const rank = firstInHashOrder(spec.id, others, SEQUENCE.backups).indexOf(self);
    return rank < 0 ? NEVER : (rank + 1) * SEQUENCE.backupDelayMs;
  }

  #mayVote(run: RunRecord, { scenario, startTimeMs }: ScenarioStart, nowMs: number): boolean {
    const elapsedMs = nowMs - startMsOf(run);
    const votedMs = this.#dependent(scenario).vote?.startTimeMs ?? startTimeMs;
    // A vote binds until its start has passed, so that two proposals cannot both get a quorum.
    if (votedMs !== startTimeMs && elapsedMs < votedMs) return false;
    return elapsedMs < startTimeMs - SEQUENCE.minLeadFraction * this.#leadMs();
  }

  /** A member that has marked the start says so itself. Only one that has left the view since the vote cannot. */
  #mayBeAgreed(run: RunRecord, scenario: number, startTimeMs: number): boolean {
    const { vote } = this.#dependent(scenario);
    if (proposalOf(run, scenario)?.isAgreed === true) return true;
    return vote?.startTimeMs === startTimeMs && vote.view !== this.#deps.membership.agreement.view;
  }

  #havePredecessorsEnded(run: RunRecord, scenario: number, nowMs: number): boolean {
    const { scenarios } = timedPlanOf(run);
    const { names } = scenarios[scenario]!.after!;
    const isOver = (one: Scenario, index: number): boolean =>
      !isWaiting(one) && nowMs >= startMsOf(run) + earliestEndMs(one) && this.#deps.hasEnded(run, index);
    return scenarios.every((one, index) => !names.includes(one.name) || isOver(one, index));
  }

  #ask(run: RunRecord, question: StartQuestion, areEnough: (all: Answers) => boolean, nowMs: number): Answers | null {
    const { poll } = this.#dependent(question.scenario);
    const answers = poll.ask(run, question, areEnough, nowMs);
    this.#nextMs = Math.min(this.#nextMs, poll.nextMs());
    return answers;
  }

  #isUnanimous(run: RunRecord, question: StartQuestion, nowMs: number): boolean {
    const { poll } = this.#dependent(question.scenario);
    const isUnanimous = poll.isUnanimous(run, question, nowMs);
    this.#nextMs = Math.min(this.#nextMs, poll.nextMs());
    return isUnanimous;
  }

  #dependent(scenario: number): Dependent {
    const { membership, results } = this.#deps;
    return this.#dependents.getOrInsertComputed(scenario, () => ({
      poll: new Poll(membership, results),
      endedPolls: 0,
      proposals: 0,
      vote: null,
      asking: null,
    }));
  }
}

function proposalOf({ control }: RunRecord, scenario: number): ScenarioStart | undefined {
  return control.starts?.find((one) => one.scenario === scenario);
}
