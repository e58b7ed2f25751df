// Holds back a new run until a quorum has responded to a query. An agent notices the loss of most members only after
// about two seconds. A run accepted in that time would send nothing, and would keep the agent from joining a new swarm.
//
// If the plan needs no preparation, the same query starts the members' load threads, and the run waits for those too.

import type { In } from "../events.ts";
import { CONFIRM_AGAIN_MS, CONFIRM_TIMEOUT_MS, MAX_THREAD_START_WAIT_MS, THREAD_START_POLL_MS } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { MemberId, RunRecord } from "../records.ts";
import type { Gather } from "../results/coordinator.ts";
import type { Results } from "../results/results.ts";
import { needsPreparation } from "../runs/phase-record.ts";
import { EMPTY_BITSET, isWithin } from "../view/bitset.ts";

type Publish = Extract<In, { kind: "publish" }>;

export interface Decided {
  readonly input: Publish;
  readonly isAccepted: boolean;
  /** How long the request waited for load threads to start, after a quorum had responded. */
  readonly waitedMs: number;
}

/** All times use the local clock, because swarm time jumps if the agent joins another swarm in the meantime. */
interface Request {
  readonly input: Publish;
  readonly draft: RunRecord;
  readonly startsThreads: boolean;
  readonly deadlineMs: number;
  queryAtMs: number;
  gather: Gather | null;
  confirmedAtMs: number | null;
  /** These members were still starting their load threads when they last responded. */
  readonly cold: Set<MemberId>;
}

export class QuorumGate {
  readonly #membership: Membership;
  readonly #results: Results;
  readonly #startsCold: boolean;
  readonly #requests = new Set<Request>();

  constructor(membership: Membership, results: Results, startsCold: boolean) {
    this.#membership = membership;
    this.#results = results;
    this.#startsCold = startsCold;
  }

  /** Holds a request until `turn` decides it. `draft` is the run that the request would create now. */
  hold(input: Publish, draft: RunRecord, localMs: number): void {
    const startsThreads = this.#startsCold && !needsPreparation(draft.spec);
    this.#requests.add({
      input,
      draft,
      startsThreads,
      deadlineMs: localMs + CONFIRM_TIMEOUT_MS,
      queryAtMs: localMs,
      gather: null,
      confirmedAtMs: null,
      cold: new Set(),
    });
  }

  /** Sends the queries that are due, and returns the requests that have been decided. */
  turn(nowMs: number, localMs: number): Decided[] {
    return [...this.#requests].flatMap((request) => {
      const isAccepted = this.#decide(request, nowMs, localMs);
      if (isAccepted === null) return [];
      this.#requests.delete(request);
      return [{ input: request.input, isAccepted, waitedMs: localMs - (request.confirmedAtMs ?? localMs) }];
    });
  }

  /** Returns the local time at which the next turn is due. */
  nextLocalMs(): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { queryAtMs, deadlineMs, confirmedAtMs } of this.#requests)
      nextMs = Math.min(
        nextMs,
        queryAtMs,
        confirmedAtMs === null ? deadlineMs : confirmedAtMs + MAX_THREAD_START_WAIT_MS,
      );
    return nextMs;
  }

  /** Returns whether the request is accepted, or null if that is not known yet. */
  #decide(request: Request, nowMs: number, localMs: number): boolean | null {
    const { agreement } = this.#membership;
    // An agent that was never admitted needs no quorum. It sets no start time, so the run starts in the swarm it joins.
    if (agreement.isAlone() || !agreement.chain.remembers(this.#membership.self)) return true;
    if (request.confirmedAtMs !== null) return this.#decideWhenStarted(request, request.confirmedAtMs, nowMs, localMs);
    if (!agreement.hasQuorum(nowMs)) return false;
    if (!this.#isConfirmed(request)) {
      // A large, slow swarm may not respond in time, so a lease also proves a quorum. A lease from before a failure has
      // expired by now.
      if (localMs >= request.deadlineMs && !agreement.hasLease(nowMs)) return false;
      if (localMs < request.deadlineMs) {
        if (localMs >= request.queryAtMs) this.#query(request, CONFIRM_AGAIN_MS, nowMs, localMs);
        if (!this.#isConfirmed(request)) return null;
      }
    }
    if (!request.startsThreads) return true;
    request.confirmedAtMs = localMs;
    request.queryAtMs = localMs + THREAD_START_POLL_MS;
    return this.#decideWhenStarted(request, localMs, nowMs, localMs);
  }

  /** Heartbeats may be late while threads start, so the quorum is checked again only when the wait is over. */
  #decideWhenStarted(request: Request, sinceMs: number, nowMs: number, localMs: number): boolean | null {
    const { agreement } = this.#membership;
    const { cold, gather } = request;
    this.#noteCold(request);
    for (const id of cold) if (!agreement.view.has(id) || agreement.isExcluded(id)) cold.delete(id);
    const waitedMs = localMs - sinceMs;
    const haveAllResponded = gather === null || isWithin(gather.wanted, gather.pendingQuery.collected.heard);
    const haveAllStarted = cold.size === 0 && (haveAllResponded || waitedMs >= THREAD_START_POLL_MS);
    if (waitedMs >= MAX_THREAD_START_WAIT_MS) return agreement.hasQuorum(nowMs);
    if (haveAllStarted && agreement.hasQuorum(nowMs)) return true;
    if (haveAllStarted && waitedMs >= CONFIRM_TIMEOUT_MS) return false;
    if (localMs >= request.queryAtMs)
      this.#query(request, Math.max(THREAD_START_POLL_MS, waitedMs / 8), nowMs, localMs);
    return null;
  }

  #noteCold({ gather, cold }: Request): void {
    if (gather === null) return;
    const { view, collected } = gather.pendingQuery;
    for (const id of view.idsOf(collected.heard)) cold.delete(id);
    for (const id of view.idsOf(collected.ready ?? EMPTY_BITSET)) cold.add(id);
  }

  #query(request: Request, againMs: number, nowMs: number, localMs: number): void {
    // Leave idle mode, in which heartbeats are too rare for the lease to show whether there is a quorum.
    this.#membership.agreement.markActive(nowMs);
    const { draft, startsThreads } = request;
    request.gather = startsThreads
      ? this.#results.poll(draft.spec.id, { kind: "threads" }, nowMs)
      : this.#results.gather(draft, false, nowMs);
    request.queryAtMs = localMs + againMs;
  }

  #isConfirmed({ gather }: Request): boolean {
    return gather?.lineage === this.#membership.agreement.lineage.id && this.#results.hasQuorum(gather);
  }
}
