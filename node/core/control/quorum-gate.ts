// Holds back a new run until a quorum has responded to a query. An agent notices the loss of most members only after
// about two seconds. A run that it accepted in that time would send nothing, and would keep the agent in its lineage.

import type { In } from "../events.ts";
import { CONFIRM_AGAIN_MS, CONFIRM_TIMEOUT_MS } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { MemberId, RunRecord } from "../records.ts";
import type { Gather } from "../results/coordinator.ts";
import type { Results } from "../results/results.ts";

type Publish = Extract<In, { kind: "publish" }>;

/** The times of a request are local, because swarm time jumps if the agent follows another lineage meanwhile. */
interface Request {
  readonly input: Publish;
  readonly draft: RunRecord;
  readonly deadlineMs: number;
  queryAtMs: number;
  gather: Gather | null;
}

export class QuorumGate {
  readonly #self: MemberId;
  readonly #membership: Membership;
  readonly #results: Results;
  readonly #requests = new Set<Request>();

  constructor(self: MemberId, membership: Membership, results: Results) {
    this.#self = self;
    this.#membership = membership;
    this.#results = results;
  }

  /** Holds a request until `turn` decides it. `draft` is the run that the request would create now. */
  hold(input: Publish, draft: RunRecord, localMs: number): void {
    this.#requests.add({ input, draft, deadlineMs: localMs + CONFIRM_TIMEOUT_MS, queryAtMs: localMs, gather: null });
  }

  /** Sends the queries that are due, and returns the requests that have been decided. */
  turn(nowMs: number, localMs: number): { readonly input: Publish; readonly isAccepted: boolean }[] {
    return [...this.#requests].flatMap((request) => {
      const isAccepted = this.#decide(request, nowMs, localMs);
      if (isAccepted === null) return [];
      this.#requests.delete(request);
      return [{ input: request.input, isAccepted }];
    });
  }

  /** Returns the local time at which the next turn is due. */
  nextLocalMs(): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { queryAtMs, deadlineMs } of this.#requests) nextMs = Math.min(nextMs, queryAtMs, deadlineMs);
    return nextMs;
  }

  /** Returns whether the request is accepted, or null if that is not known yet. */
  #decide(request: Request, nowMs: number, localMs: number): boolean | null {
    const { agreement } = this.#membership;
    const isAlone = agreement.isMember() && agreement.view.size === 1;
    // An agent that was never admitted gives the run no start time, so the run starts in whichever lineage it ends up.
    if (isAlone || !agreement.chain.remembers(this.#self)) return true;
    if (!agreement.hasQuorum(nowMs)) return false;
    if (this.#isConfirmed(request)) return true;
    // A large swarm on a slow network may need longer to respond. A lease from before a loss has ended by now.
    if (localMs >= request.deadlineMs) return agreement.hasLease(nowMs);
    if (localMs < request.queryAtMs) return null;
    // In idle mode the lease says nothing, because heartbeats are rare.
    agreement.markActive(nowMs);
    request.gather = this.#results.gather(request.draft, false, nowMs);
    request.queryAtMs = localMs + CONFIRM_AGAIN_MS;
    return this.#isConfirmed(request) ? true : null;
  }

  #isConfirmed({ gather }: Request): boolean {
    return gather?.lineage === this.#membership.agreement.lineage.id && this.#results.hasQuorum(gather);
  }
}
