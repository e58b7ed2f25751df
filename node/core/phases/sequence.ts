// Agrees on the start of each scenario with `startAfter` (a follower) in one run.
//
// Two things must hold. The follower may start only when no agent can send for its predecessors any more. And it must get
// a single start, because agents that count its arrivals from different instants would send some of them twice. One
// announcement cannot ensure the second: its author might be cut off at once, start alone, and the others would decide again.
//
// So there are two polls, each of which every member must answer with yes:
//
//   1. The run's director asks whether the predecessors have ended. It then *proposes* a start in the run's record.
//   2. The proposal's author asks whether every member has that proposal, and whether the predecessors are still over, since
//      iterations may have been on their way between two members. It then marks the start as *agreed*. Engines see only that.
//
// If the second poll takes so long that the start is too near, the author proposes a later one. If the author is lost, the
// director completes its proposal unchanged, because the author may have marked it just before.

import { earliestEndMs, isWaiting } from "../../plan/schedule/sequence.ts";
import type { Scenario } from "../../plan/types.ts";
import { NEVER, SEQUENCE } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { RunId, RunRecord, ScenarioStart } from "../records.ts";
import type { Results } from "../results/results.ts";
import { startMsOf } from "../runs/run-record.ts";
import { timedPlanOf } from "../runs/sequence-record.ts";
import { UnanimousPoll } from "./unanimous-poll.ts";

export interface Deps {
  readonly membership: Membership;
  readonly results: Results;
  /** Returns true if this agent neither runs iterations of the scenario, nor holds any that it will run or pass on. */
  hasEnded(run: RunRecord, scenario: number): boolean;
}

/** `proposedMs` is null in the first poll. */
export interface Question {
  readonly run: RunId;
  readonly scenario: number;
  readonly proposedMs: number | null;
}

function textOf({ run, scenario, proposedMs }: Question): string {
  return `${run} ${scenario} ${proposedMs ?? "-"}`;
}

export function questionOf(text: string): Question | null {
  const [, run, scenario, proposed] = /^(\S+) (\d+) (\d+|-)$/.exec(text) ?? [];
  if (run === undefined) return null;
  return { run, scenario: Number(scenario), proposedMs: proposed === "-" ? null : Number(proposed) };
}

/** What this agent has proposed for a follower. `memberFromMs` tells whether it has been out of the swarm since. */
interface Authorship {
  readonly proposals: number;
  readonly memberFromMs: number;
}

export class Sequence {
  readonly #deps: Deps;
  /** Both are keyed by the follower's index. */
  readonly #polls = new Map<number, UnanimousPoll>();
  readonly #authored = new Map<number, Authorship>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  answer(run: RunRecord, { scenario, proposedMs }: Question, nowMs: number): boolean {
    const { scenarios } = timedPlanOf(run);
    const after = scenarios[scenario]?.after;
    const { startAtMs } = run.control;
    if (startAtMs === null || after === undefined) return false;
    if ((proposalOf(run, scenario)?.startTimeMs ?? null) !== proposedMs) return false;
    const isOver = (one: Scenario, index: number): boolean =>
      !isWaiting(one) && nowMs >= startAtMs + earliestEndMs(one) && this.#deps.hasEnded(run, index);
    return scenarios.every((one, index) => !after.names.includes(one.name) || isOver(one, index));
  }

  /** Carries on this agent's polls for an active run that has a start time. Returns what they add to `control.starts`. */
  turn(run: RunRecord, isDirector: boolean, nowMs: number): ScenarioStart[] {
    const { membership, results } = this.#deps;
    const { self, agreement } = membership;
    return timedPlanOf(run).scenarios.flatMap((follower, scenario) => {
      const proposal = proposalOf(run, scenario);
      const question = { run: run.spec.id, scenario, proposedMs: proposal?.startTimeMs ?? null };
      const hasAuthor = proposal !== undefined && agreement.view.has(proposal.author);
      const asks = isWaiting(follower) && (hasAuthor ? proposal.author === self : isDirector);
      if (!asks || !this.answer(run, question, nowMs)) {
        this.#polls.delete(scenario);
        return [];
      }
      const poll = this.#polls.getOrInsertComputed(scenario, () => new UnanimousPoll(membership, results));
      return poll.ask(run, textOf(question), nowMs) ? [this.#decide(run, scenario, nowMs)] : [];
    });
  }

  nextMs(): number {
    return Math.min(NEVER, ...this.#polls.values().map((poll) => poll.nextMs()));
  }

  #decide(run: RunRecord, scenario: number, nowMs: number): ScenarioStart {
    const { membership } = this.#deps;
    const { delayMs, latestMs } = timedPlanOf(run).scenarios[scenario]!.after!;
    const elapsedMs = nowMs - startMsOf(run);
    const usualMs = membership.agreement.view.size === 1 ? SEQUENCE.aloneLeadMs : SEQUENCE.leadMs;
    const authored = this.#authored.get(scenario);
    // The lead grows with each proposal, so that a swarm whose polls are slow reaches an agreement too.
    const proposals = Math.min(SEQUENCE.maxLeads, (authored?.proposals ?? 0) + 1);
    const startTimeMs = Math.floor(Math.min(latestMs, elapsedMs + Math.max(delayMs, proposals * usualMs)));
    const proposal = proposalOf(run, scenario);
    const memberFromMs = membership.own().fromMs;
    if (proposal !== undefined) {
      const mayPostpone = proposal.author === membership.self && authored?.memberFromMs === memberFromMs;
      const isTooNear = proposal.startTimeMs < elapsedMs + SEQUENCE.minLeadFraction * usualMs;
      if (!mayPostpone || !isTooNear || startTimeMs <= proposal.startTimeMs) return { ...proposal, isAgreed: true };
    }
    this.#authored.set(scenario, { proposals, memberFromMs });
    return { scenario, startTimeMs, author: membership.self };
  }
}

function proposalOf({ control }: RunRecord, scenario: number): ScenarioStart | undefined {
  return control.starts?.find((one) => one.scenario === scenario);
}
