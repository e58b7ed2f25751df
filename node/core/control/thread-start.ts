// Keeps load away from this agent until it can send it. Load threads start only when a run needs them, which takes a
// fraction of a second on an idle machine and many seconds on a busy one.
//
// Before a plan that needs no preparation is published, the members start their threads (quorum-gate.ts). A newcomer
// asks to join only when it is ready for the swarm's runs, so the members keep their shares of the load until then.

import { MAX_JOIN_WAIT_MS, MAX_URGENT_JOIN_WAIT_MS } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Outbox } from "../outbox.ts";
import type { Admission } from "../phases/admissions.ts";
import type { RunId, RunRecord } from "../records.ts";
import { needsPreparation } from "../runs/phase-record.ts";
import type { Runs } from "../runs/runs.ts";

/** The threads are started before a run exists, so this stands for it in `preload`. */
const NO_RUN: RunId = "threads";

export interface Deps {
  readonly out: Outbox;
  readonly runs: Runs;
  readonly membership: Membership;
  /** True if the load threads need time to start. Otherwise the engine can send load at once. */
  readonly startsCold: boolean;
  /** Returns true if this agent is ready for a run that must be prepared, or has refused it. */
  isPrepared(run: RunId): boolean;
  admissionOf(run: RunRecord): Admission;
}

export class ThreadStart {
  readonly #deps: Deps;
  /** For each run whose code the threads were asked to load, whether they have finished loading it. */
  readonly #isLoaded = new Map<RunId, boolean>();
  /** The local time at which this agent began to postpone its request to join. */
  #waitsSinceMs: number | null = null;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Starts the load threads if necessary, and returns true until they have started. */
  areThreadsStarting(): boolean {
    return !this.#load(NO_RUN, null);
  }

  preloaded(run: RunId): void {
    if (this.#isLoaded.has(run)) this.#isLoaded.set(run, true);
  }

  forget(run: RunId): void {
    this.#isLoaded.delete(run);
  }

  /** Returns false while a newcomer should delay joining until it is ready. Members never wait, since a quorum may need them. */
  mayJoin(nowMs: number, localMs: number): boolean {
    const { membership, runs } = this.#deps;
    const cold = membership.isNewcomer() ? runs.active(nowMs).filter((run) => !this.#isWarmFor(run)) : [];
    this.#waitsSinceMs ??= localMs;
    if (cold.length > 0 && localMs < this.#waitsSinceMs + this.#maxWaitMs()) return false;
    this.#waitsSinceMs = null;
    return true;
  }

  /** Wait less if only one member remains, because the runs end if that member leaves before this agent asks to join. */
  #maxWaitMs(): number {
    const { agreement, members } = this.#deps.membership;
    const staying = agreement.view.ids.filter((id) => members.get(id)?.state === "alive");
    return staying.length > 1 ? MAX_JOIN_WAIT_MS : MAX_URGENT_JOIN_WAIT_MS;
  }

  /** Do not wait for a run that is still being prepared and has no start time, because that run waits for the members. */
  #isWarmFor(run: RunRecord): boolean {
    const { spec, control } = run;
    const { state } = this.#deps.admissionOf(run);
    if (state !== "accepted") return state === "refused";
    // The CLI command can reach only members, so a newcomer could never become ready for such a run.
    if (spec.plan.waitsForCommand === true) return true;
    if (needsPreparation(spec)) return control.startAtMs === null || this.#deps.isPrepared(spec.id);
    return this.#load(spec.id, spec.plan);
  }

  #load(run: RunId, plan: RunRecord["spec"]["plan"] | null): boolean {
    if (!this.#deps.startsCold) return true;
    if (!this.#isLoaded.has(run)) this.#deps.out.push({ kind: "preload", run, plan });
    return this.#isLoaded.getOrInsert(run, false);
  }
}
