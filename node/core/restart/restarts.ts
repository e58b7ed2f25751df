// Lets a run continue when most of its agents are killed and restart. docs/internals/membership.md has an example.
//
// A restarted agent is a new member with a new id, so the dead agent's results and load are handled as after any crash.
// The new agent inherits only the vote: it votes in place of its *predecessor* until a view removes that member. The
// shell guarantees that the predecessor is dead and that the state on disk is the last one that it wrote.

import type { Agreement } from "../agreement/agreement.ts";
import { RECENT_PREDECESSORS, RESTART_DAMPING } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Outbox } from "../outbox.ts";
import type { RunRecord } from "../records.ts";
import { idOf } from "../runs/decision-record.ts";
import { awaitsTurn } from "../runs/queue-record.ts";
import type { Runs } from "../runs/runs.ts";
import type { KnownRun, StableState } from "../stable-state.ts";

export class Restarts {
  readonly #out: Outbox;
  readonly #membership: Membership;
  readonly #runs: Runs;
  /** The state that is currently on disk. */
  #state: StableState | null;
  /** The `Agreement` that has caught up with the stored state. No other `Agreement` may overwrite the state on disk. */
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

  /** Takes over the dead predecessor's vote once this agent is back in its swarm. Call this before building frames. */
  resume(nowMs: number): void {
    const { agreement, hasRequestedJoin } = this.#membership;
    const state = this.#state;
    if (state === null || !this.#isBehindState() || !hasRequestedJoin) return;
    if (!this.#isCounted) this.#dampCrashLoop(nowMs);
    agreement.take({ commits: state.commits }, nowMs);
    // Catch up before voting. The predecessor's promises in older views were not stored, so we could break them.
    if (agreement.view.number < state.view || !state.runs.every((run) => this.#knows(run))) return;
    const predecessors = state.agents.filter((id) => id !== this.#membership.self);
    agreement.resume(predecessors, agreement.view.number === state.view ? state.promises : null);
    this.#agreement = agreement;
  }

  /** If the state has changed, requests that it be written to disk before any frame is sent. Without a run, it is deleted. */
  store(isIdle: boolean, nowMs: number): void {
    const { agreement } = this.#membership;
    if (isIdle || this.#membership.hasLeft()) return this.#forget();
    if (this.#isBehindState()) return;
    const { lineage, view, promises, chain, predecessors } = agreement;
    const isSame = agreement === this.#agreement && view.number === this.#state?.view;
    if (isSame && promises === this.#state?.promises && this.#runs.digest() === this.#runsDigest) return;
    this.#agreement = agreement;
    this.#runsDigest = this.#runs.digest();
    // Keep the most recent predecessors too, because a view that this agent has not seen may have admitted one of them.
    const kept = predecessors.filter((id, i) => chain.remembers(id) || i >= predecessors.length - RECENT_PREDECESSORS);
    this.#write({
      lineage: lineage.id,
      agents: [...kept, this.#membership.self],
      view: view.number,
      promises,
      commits: chain.data().commits,
      // A run that waits for its turn has sent nothing, so a successor that never learns of it may vote all the same.
      runs: this.#runs
        .active(nowMs)
        .filter((run) => !awaitsTurn(run))
        .map(knownRunOf),
      restartsMs: this.#restartsMs,
    });
  }

  /** Returns true if this agent has yet to take over its dead predecessor's vote. A member has its own vote instead. */
  #isBehindState(): boolean {
    const { agreement } = this.#membership;
    return agreement !== this.#agreement && agreement.lineage.id === this.#state?.lineage && !agreement.isMember();
  }

  /**
   * Returns true if this agent knows the run's start and rate changes that its predecessor knew. Perhaps only dead
   * agents knew them, and the survivors would then repeat iterations. So this agent does not vote until it has learnt
   * them.
   */
  #knows({ id, startAtMs, rateChanges }: KnownRun): boolean {
    const run = this.#runs.get(id);
    if (run === undefined) return this.#runs.isForgotten(id);
    const known = knownRunOf(run);
    const knowsStart = startAtMs === null || (known.startAtMs !== null && known.startAtMs <= startAtMs);
    return knowsStart && rateChanges.every((change) => known.rateChanges.includes(change));
  }

  /** Delays the join of an agent that keeps crashing, because each crash loses its load for seconds. It still votes. */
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

  /** Deletes the stored state. A state of another swarm is kept, because a restarted agent needs it to return there. */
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
  // An agent that has missed the spreading of a run would repeat iterations too.
  const changes = decisions.filter(({ rate, spreads }) => rate !== undefined || spreads);
  return { id: spec.id, startAtMs, rateChanges: changes.map(idOf) };
}
