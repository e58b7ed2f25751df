// Lets a run go on when most of its agents are killed and start again. docs/internals/membership.md has an example.
//
// A restarted agent is a new member with a new id, so the dead one's results, ranges and stripe are treated as after any
// crash. It inherits only the vote: until a view has removed its *predecessor*, it votes in that member's place. The shell
// vouches that the predecessor is dead and that the stable state is the last one that it wrote.

import type { Agreement } from "../agreement/agreement.ts";
import { RECENT_PREDECESSORS, RESTART_DAMPING } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Outbox } from "../outbox.ts";
import type { RunRecord } from "../records.ts";
import { idOf } from "../runs/decision-record.ts";
import type { Runs } from "../runs/runs.ts";
import type { KnownRun, StableState } from "../stable-state.ts";

export class Restarts {
  readonly #out: Outbox;
  readonly #membership: Membership;
  readonly #runs: Runs;
  /** This is what the disk holds. */
  #state: StableState | null;
  /** This agreement has everything that the state has, so the state may be overwritten from it. */
  #agreement: Agreement | null = null;
  #runsDigest = 0;
  #restartsMs: readonly number[];
  #isCounted: boolean;
  #isJoinPostponed = false;

  constructor(out: Outbox, membership: Membership, runs: Runs, inherited: StableState | null) {
    this.#out = out;
    this.#membership = membership;
    this.#runs = runs;
    this.#state = inherited;
    this.#restartsMs = inherited?.restartsMs ?? [];
    this.#isCounted = inherited === null;
  }

  /** Takes up the predecessor's vote once this agent follows its lineage. Call this before the turn's frames are made. */
  resume(nowMs: number): void {
    const { agreement, hasRequestedJoin } = this.#membership;
    const state = this.#state;
    if (state === null || !this.#isBehindState() || !hasRequestedJoin) return;
    if (!this.#isCounted) this.#dampCrashLoop(nowMs);
    agreement.take({ commits: state.commits }, nowMs);
    // A vote in an older view would ignore the promises made there, which were not kept.
    if (agreement.view.number < state.view || !state.runs.every((run) => this.#knows(run))) return;
    const predecessors = state.agents.filter((id) => id !== this.#membership.own().id);
    agreement.resume(predecessors, agreement.view.number === state.view ? state.promises : null);
    this.#agreement = agreement;
  }

  /** Has the state written if it has changed, before any frame of this turn is sent. A swarm without a run needs none. */
  store(isIdle: boolean, nowMs: number): void {
    const { agreement } = this.#membership;
    if (isIdle || this.#membership.hasLeft()) return this.#forget();
    if (this.#isBehindState()) return;
    const { lineage, view, promises, chain, predecessors } = agreement;
    const isSame = agreement === this.#agreement && view.number === this.#state?.view;
    if (isSame && promises === this.#state?.promises && this.#runs.digest() === this.#runsDigest) return;
    this.#agreement = agreement;
    this.#runsDigest = this.#runs.digest();
    // A view that this agent has not seen yet may have admitted one of the recent ones.
    const kept = predecessors.filter((id, i) => chain.remembers(id) || i >= predecessors.length - RECENT_PREDECESSORS);
    this.#write({
      lineage: lineage.id,
      agents: [...kept, this.#membership.own().id],
      view: view.number,
      promises,
      commits: chain.data().commits,
      runs: this.#runs.active(nowMs).map(knownRunOf),
      restartsMs: this.#restartsMs,
    });
  }

  /** A member has a vote of its own, and needs nothing that a predecessor has promised. */
  #isBehindState(): boolean {
    const { agreement } = this.#membership;
    return agreement !== this.#agreement && agreement.lineage.id === this.#state?.lineage && !agreement.isMember();
  }

  /**
   * A start or a higher rate applies once a quorum has it, and only dead agents may have made up that quorum. The others
   * would then repeat the numbers that those have sent, so this agent does not vote until it has learnt the same.
   */
  #knows({ id, startAtMs, rateChanges }: KnownRun): boolean {
    const run = this.#runs.get(id);
    if (run === undefined) return this.#runs.isForgotten(id);
    const known = knownRunOf(run);
    const knowsStart = startAtMs === null || (known.startAtMs !== null && known.startAtMs <= startAtMs);
    return knowsStart && rateChanges.every((change) => known.rateChanges.includes(change));
  }

  /** Each crash of a member costs its share for seconds, so an agent that keeps crashing votes but waits to join. */
  #dampCrashLoop(nowMs: number): void {
    const { memoryMs, free, firstMs, maxMs } = RESTART_DAMPING;
    this.#isCounted = true;
    this.#restartsMs = [...this.#restartsMs.filter((atMs) => atMs > nowMs - memoryMs), nowMs];
    const surplus = this.#restartsMs.length - free;
    if (surplus <= 0 || this.#membership.own().state !== "alive") return;
    const untilMs = nowMs + Math.min(maxMs, firstMs * 2 ** (surplus - 1));
    this.#isJoinPostponed = true;
    this.#membership.postponeJoin(untilMs);
    this.#out.push({ kind: "joinPostponed", restarts: this.#restartsMs.length, forMs: untilMs - nowMs });
  }

  /** The state of another lineage stays, because a restarted agent begins in one of its own. */
  #forget(): void {
    if (this.#isJoinPostponed) this.#membership.hastenJoin();
    this.#isJoinPostponed = false;
    if (this.#state?.lineage !== this.#membership.agreement.lineage.id) return;
    this.#restartsMs = [];
    this.#write(null);
  }

  #write(state: StableState | null): void {
    this.#state = state;
    this.#out.pushFirst({ kind: "store", state });
  }
}

function knownRunOf({ spec, control: { startAtMs, decisions = [] } }: RunRecord): KnownRun {
  return { id: spec.id, startAtMs, rateChanges: decisions.filter(({ rate }) => rate !== undefined).map(idOf) };
}
