// This file provides a test swarm whose members belong to one lineage and receive each other's frames without delay.

import { Agreement } from "../../../node/core/agreement/agreement.ts";
import type { ViewRequests } from "../../../node/core/agreement/consensus/candidate.ts";
import { startOf } from "../../../node/core/limits.ts";
import { Chain } from "../../../node/core/view/chain.ts";
import type { AgreedView } from "../../../node/core/view/view.ts";
import { CIRCLE } from "../../../node/plan/schedule/stripe.ts";
import { viewMember, viewOf } from "./support.ts";

/** The tests start in this window. */
export const W = 1_000_000;
export const LINEAGE = { id: "lineage", bornMs: startOf(W) - 60_000 };

/** Lists the single-letter ids of the agents that ask to join and to leave. */
export interface Requests {
  joining: string;
  leaving: string;
}

export function viewRequestsOf(requests: Requests): ViewRequests {
  return {
    areNone: () => requests.joining === "" && requests.leaving === "",
    wantsIn: ({ id, incarnation }) => requests.joining.includes(id) && incarnation === 1,
    joiners: (view) => [...requests.joining].filter((id) => view.positionOf(id) < 0).map((id) => viewMember(id)),
    isLeaving: (id) => requests.leaving.includes(id),
    hasReplaced: () => false,
    weightOf: (member) => member.weight,
  };
}

export function agreementOf(
  self: string,
  view: AgreedView,
  atMs: number,
  requests: Requests = { joining: "", leaving: "" },
): Agreement {
  const agreement = new Agreement(self, LINEAGE, new Chain(view), viewRequestsOf(requests), atMs);
  agreement.turn(atMs, atMs);
  return agreement;
}

/** Connects every member to every other one. Members in `silent` neither send nor receive. */
export class LocalSwarm {
  readonly requests: Requests = { joining: "", leaving: "" };
  readonly all = new Map<string, Agreement>();
  readonly silent = new Set<string>();
  nowMs = startOf(W) + 1;

  constructor(ids: string, view = viewOf(ids, { fromWindow: W - 100 })) {
    for (const id of ids) this.all.set(id, agreementOf(id, view, this.nowMs, this.requests));
    this.exchange();
  }

  /** Exchanges updates between all members until none are left. */
  exchange(): void {
    const connected = [...this.all].filter(([id]) => !this.silent.has(id));
    for (const [from] of connected)
      for (const [id, to] of connected) if (id !== from) to.heard(from, this.nowMs, Infinity);
    for (let isQuiet = false; !isQuiet;) {
      isQuiet = true;
      for (const [from, one] of connected) {
        one.turn(this.nowMs, this.nowMs);
        if (!one.hasUpdates()) continue;
        isQuiet = false;
        const frame = one.takeUpdates();
        for (const [id, to] of connected) if (id !== from) to.take(frame, this.nowMs);
      }
    }
  }

  pass(ms: number, stepMs = 50): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs += stepMs;
      this.exchange();
    }
  }

  request(requests: Partial<Requests>): void {
    Object.assign(this.requests, requests);
    for (const one of this.all.values()) one.requestsChanged();
    this.exchange();
  }

  of(id: string): Agreement {
    return this.all.get(id)!;
  }

  /** Returns the fraction of the total load that the member would offer now, which is 0 without a lease. */
  share(id: string): number {
    const one = this.of(id);
    return one.hasLease(this.nowMs) ? (one.followed(this.nowMs)?.stripeOf(id).width ?? 0) / CIRCLE : 0;
  }

  total(): number {
    return [...this.all.keys()].reduce((sum, id) => sum + this.share(id), 0);
  }

  views(): string[] {
    return [...this.all]
      .filter(([id]) => !this.silent.has(id))
      .map(([, one]) => `${one.view.number}:${one.view.ids.join("")}`);
  }
}
