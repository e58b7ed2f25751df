// Makes sure that no iteration starts twice when members learn late of a "decision": a change of a run's rate, of
// which members take part, or of its VUs' places. Each is tracked until every member with load has it or has lost its lease.
//
// Decisions are stored in the run's record. Members gossip receipts, which say by when each of them knew a decision.
// They skip every part of the load that another member may have sent before it knew (misses.ts).

import type { Segment } from "../../plan/schedule/schedule.ts";
import type { Step } from "../agreement/lease/timeline.ts";
import { type Frame, MAX_RECEIPTS } from "../frame.ts";
import { NEVER, WINDOW_MS } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import { zoningOf } from "../membership/run-stripes.ts";
import type { Heard, Outbox } from "../outbox.ts";
import type { Decision, MemberId, Miss, RunId, RunRecord } from "../records.ts";
import { inBatches } from "../runs/batches.ts";
import { idOf, isOpen } from "../runs/decision-record.ts";
import { amended } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";
import { canRead } from "../view/levels.ts";
import { bounded, divergenceOf, isOverruled, missesOf, untilCaughtUp, wholeCircle, withoutMisses } from "./misses.ts";
import { Receipts } from "./receipts.ts";

/** New receipts are batched for this long. They should reach all members in the second before a decision applies. */
const BATCH_MS = 40;

export interface Deps {
  readonly out: Outbox;
  readonly runs: Runs;
  readonly membership: Membership;
  /** Sends the load engine a new assignment for the run. */
  reassign(run: RunRecord): void;
  /** Merges and announces a change of a run. */
  change(run: RunRecord, nowMs: number): void;
}

interface Tracked {
  readonly receipts: Receipts;
  /** This agent's load shares since the decision arrived. They are copied because `Agreement` soon forgets old steps. */
  steps: readonly Step[];
  hasQuorum: boolean;
  /** True if no other member can read the run, so that none passes this agent's own receipt back to it. */
  isAlone: boolean;
}

export class Decisions {
  readonly #deps: Deps;
  #tracked = new Map<string, Tracked>();
  readonly #restarted = new Set<RunId>();
  #sentMs = Number.NEGATIVE_INFINITY;
  #hasNews = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Returns `segments` without the arrivals that a member may have sent because it missed a decision. */
  narrowed(run: RunRecord, segments: Segment[]): Segment[] {
    const misses = (run.control.decisions ?? []).flatMap((one) => untilCaughtUp(run, one, this.#missesOf(run, one)));
    return withoutMisses(segments, misses, this.#restarted.has(run.spec.id) ? null : this.#deps.membership.self);
  }

  /** Records that the engine's process has died. Its replacement does not know which arrivals were already sent. */
  engineDied(run: RunRecord): void {
    if (!run.spec.plan.scenarios.some(({ executor }) => "curve" in executor)) return;
    this.#restarted.add(run.spec.id);
    if (run.control.decisions !== undefined) this.#deps.reassign(run);
  }

  forget(run: RunId): void {
    this.#restarted.delete(run);
  }

  /** Merges the receipts in a frame. Returns "needsWork" if any are new, because those must be forwarded. */
  hear({ receipts }: Frame, from: MemberId, nowMs: number): Heard {
    const { chain } = this.#deps.membership.agreement;
    if (receipts === undefined || !chain.remembers(from)) return "routine";
    for (const receipt of receipts)
      if (this.#tracked.get(keyOf(receipt.run, receipt.decision))?.receipts.take(receipt, chain, nowMs))
        this.#hasNews = true;
    return this.#hasNews ? "needsWork" : "routine";
  }

  /**
   * Sends a newly linked peer the runs whose decisions (such as rate changes) it may lack. Later decisions are
   * forwarded at once. A peer therefore always has a member's decisions before it gets the heartbeat that lets it take
   * over that member's load.
   */
  linkUp(peer: MemberId, nowMs: number): void {
    const { out, runs, membership } = this.#deps;
    const isMember = membership.agreement.view.has(peer);
    const mayLack = (one: Decision): boolean => !isMember || isOpen(one);
    const changed = runs.active(nowMs).filter(({ control }) => control.decisions?.some(mayLack));
    for (const batch of inBatches(changed)) out.send(peer, { runs: batch });
  }

  nextMs(): number {
    return this.#tracked.size === 0 ? NEVER : this.#sentMs + (this.#hasNews ? BATCH_MS : WINDOW_MS);
  }

  turn(nowMs: number): void {
    const { runs, reassign } = this.#deps;
    // Swarm time can jump back when the agent joins another swarm.
    this.#sentMs = Math.min(this.#sentMs, nowMs);
    if (nowMs < this.nextMs()) return;
    const open = runs
      .active(nowMs)
      .filter(({ control }) => control.startAtMs !== null && control.decisions?.some(isOpen));
    const entries = open.flatMap((run) =>
      run.control
        .decisions!.filter(isOpen)
        .map((one) => [keyOf(run.spec.id, idOf(one)), this.#track(run, one)] as const),
    );
    this.#tracked = new Map(entries);
    const hasNews = this.#hasNews;
    this.#send(nowMs);
    for (const run of open) if (!this.#close(run, nowMs) && hasNews) reassign(run);
  }

  /** Starts tracking a run's unsettled decisions. An agent acknowledges them even if it is not ready for the run. */
  follow(run: RunRecord): void {
    for (const decision of run.control.decisions?.filter(isOpen) ?? []) this.#track(run, decision);
  }

  #track(run: RunRecord, decision: Decision): Tracked {
    const { agreement, self } = this.#deps.membership;
    const tracked = this.#tracked.getOrInsertComputed(keyOf(run.spec.id, idOf(decision)), () => {
      this.#hasNews = true;
      return { receipts: new Receipts(run.spec.id, decision), steps: [], hasQuorum: false, isAlone: false };
    });
    const steps = agreement.steps();
    tracked.steps = [...tracked.steps.filter(({ fromMs }) => fromMs < steps[0]!.fromMs), ...steps];
    // A member that cannot read the run sends none of its load, which is as good as knowing the decision from the start.
    for (const { member } of run.control.unreadable ?? []) tracked.receipts.knownByMs.set(member, 1);
    tracked.isAlone =
      agreement.isMember() && agreement.view.members.every((one) => one.id === self || !canRead(one, run));
    tracked.hasQuorum ||= tracked.receipts.hasQuorum(self, agreement.view);
    return tracked;
  }

  #missesOf(run: RunRecord, decision: Decision): readonly Miss[] {
    if (decision.misses !== undefined) return decision.misses;
    if (isOverruled(run, decision)) return [];
    const { receipts, steps, hasQuorum } = this.#track(run, decision);
    const zoning = zoningOf(run.spec, this.#deps.membership.members);
    if (hasQuorum) return missesOf(run, decision, steps, receipts.knownByMs, zoning);
    // Do not raise the load until a quorum knows of the change, or a member that later takes over might not know of it.
    const { fromMs, mayRaise } = divergenceOf(run, decision);
    return mayRaise ? [wholeCircle(fromMs, NEVER)] : missesOf(run, decision, steps, new Map(), zoning);
  }

  #send(nowMs: number): void {
    const { out, membership } = this.#deps;
    const { agreement, self } = membership;
    const all = [...this.#tracked.values()].flatMap(({ receipts, isAlone }) => {
      const known = receipts.all(self, agreement.chain);
      if (isAlone) for (const receipt of known) receipts.take(receipt, agreement.chain, nowMs);
      return known;
    });
    this.#sentMs = nowMs;
    this.#hasNews = false;
    while (all.length > 0) {
      const frame = { receipts: all.splice(0, MAX_RECEIPTS) };
      // Send no receipts to excluded members: a member that does not know the decision yet may take over their load.
      for (const peer of out.links) if (!agreement.isExcluded(peer)) out.send(peer, frame);
    }
  }

  /**
   * Stores in the run's record which parts of the load were skipped, for agents that join later. Only the oldest member
   * does so, because it has seen the most views. Returns true if the run has changed.
   */
  #close(run: RunRecord, nowMs: number): boolean {
    const { membership, change } = this.#deps;
    const { agreement, self } = membership;
    const [oldest] = agreement.ableMembers(run).sort((a, b) => a.fromWindow - b.fromWindow);
    if (oldest?.id !== self || !agreement.hasLease(nowMs)) return false;
    const decisions = run.control.decisions!.filter(isOpen).flatMap((decision) => {
      const misses = this.#missesOf(run, decision);
      return misses.every(({ untilMs }) => untilMs <= nowMs) ? [{ ...decision, misses: bounded(misses) }] : [];
    });
    if (decisions.length === 0) return false;
    change(amended(run, { decisions }, self), nowMs);
    return true;
  }
}

function keyOf(run: RunId, decision: number): string {
  return `${run} ${decision}`;
}
