// Explains who owns a VU, and defines what a load thread may do with its own.
//
// One k6 keeps its VUs in one pool, and gives each arrival to a free one. A swarm cannot share a pool, because that would
// cost a round trip for each iteration, and a VU's variables and connections live in one thread.
//
// The simple answer is to divide the arrivals and the VUs separately. It fails when VUs are few: one thread has an arrival
// and no VU, while its neighbour has a VU and no arrival. So only the VUs are divided, and the arrivals follow them. Take a
// script with `preAllocatedVUs: 2` and `maxVUs: 6`, on the agents A, B and C.
//
//   1. A VU has a *place*, a number with a position on the circle, and its *owner* is the thread whose stripe has that
//      position. Arrival k goes to the owner of VU k mod 6, who starts it on any free VU of its own (vu-turns.ts).
//
//   2. At first the VUs form one *group* for each preallocated VU, and share its place. A has the VUs 0, 2 and 4, B has 1, 3
//      and 5, and C has none. While iterations are short, only 0 and 1 run, as in k6.
//
//   3. If the iterations compute so much that A's thread is overloaded, the run *spreads*. From an agreed instant on each
//      VU has a place of its own, so A has 0, 2 and 5, B has 1 and 4, and C has 3. That uses more VUs than k6 would, but
//      it uses all cores (core/handover/spreading.ts). A second scenario beside this one would get the places from 6 on.
//
//   4. If the target slows down, arrival 6 may find A's VUs busy. Dropping it would leave B's free VU idle until its own
//      turn. Keeping it for a VU of A would be worse: a target that recovers from a stall would get the kept arrivals of
//      all agents at once. So A *passes* it to B, and B to C. It starts on the first free VU that it finds, and
//      is dropped if it has seen all VUs busy (vu-passing.ts).
//
//   5. When the run spreads or the stripes change, VU 4 may get the owner B while A still runs it. A *holds* it until the
//      iteration ends, and says so in a *claim*. B starts no VU that it has gained until A has answered, and none that is
//      claimed (moving-vus.ts within an agent, and core/handover/vu-claims.ts between agents).
//
// So a VU runs in one place at a time, an arrival is in one place at a time, and a run that keeps up sends no message about
// either. The VUs of the other executors have a place each (vu-placement.ts), and need only step 5.

import type { Stripe } from "./stripe.ts";
import type { Turns } from "./vu-turns.ts";

/** Of the VUs that would do for an arrival, one is "free", all are "busy" here, or one may still be running "elsewhere". */
export type Availability = "free" | "busy" | "elsewhere";

/** The VUs that one load thread owns in a scenario with an arrival rate. `k` is the number of an arrival. */
export interface ThreadVus {
  /**
   * True if each arrival needs one particular VU, and false if any will do. A thread must then call `follow`
   * promptly after a change of its stripe, because it holds its idle VUs too.
   */
  readonly bindsArrivals: boolean;
  /** The number of VUs that the thread owns, or Infinity if it is not known here. */
  readonly size: number;
  /** Takes the thread's new stripe, and the turns of the present stage. `inUse` returns the VUs that are running. */
  follow(stripe: Stripe, inUse: () => readonly number[], turns?: Turns | null): void;
  /** Tries the VUs again that may have been running elsewhere, if any were set aside. */
  recheck?(): void;
  stateFor(k: number): Availability;
  /** Marks a free VU as running and returns it. `isBehind` is true if the thread has yet to follow a change of its stripe. */
  take(k: number, isBehind?: boolean): number;
  /** Marks a VU as idle. */
  release(vu: number): void;
  /** Returns true if the one VU that can run an arrival now belongs to another thread. */
  hasMoved?(k: number): boolean;
  /** Returns the VUs that are not in `stripe`, but may not start anywhere else yet. `running` lists those in flight. */
  heldOutside(stripe: Stripe, running: readonly number[]): number[];
}

export interface ThreadVusOptions {
  /** Receives the VUs that have moved to another thread, once they are idle in this one. */
  onGone?(vus: readonly number[]): void;
  /** Returns false while a VU may still be running in another thread or agent. */
  mayStart?(vu: number): boolean;
}
