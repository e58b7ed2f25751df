// Finds the member that should hold a VU's ranges now.

import { poolsOf } from "../../plan/schedule/pools.ts";
import { cut, position } from "../../plan/schedule/stripe.ts";
import { HANDOVER, startOf } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { MemberId, RunRecord } from "../records.ts";
import { levelOf } from "../view/levels.ts";

/** From this protocol level on, an agent lends iteration numbers and takes over VUs that have a row. */
export const LENDING_LEVEL = 3;

/** Returns the protocol level that an agent needs to take the ranges of a run. */
export function takerLevelOf({ spec }: RunRecord): number {
  return poolsOf(spec.plan).some(({ hasVuRows }) => hasVuRows) ? LENDING_LEVEL : HANDOVER.level;
}

/** Returns true if another agent is a member that stays and that has this protocol level. */
export function takesHandovers({ agreement, members }: Membership, id: MemberId, level: number): boolean {
  const member = agreement.view.memberOf(id);
  if (member === undefined || levelOf(member) < level || agreement.isExcluded(id)) return false;
  return members.get(id)?.state === "alive";
}

export class Owners {
  /** These are the other members that can run the ranges. */
  readonly takers: readonly MemberId[];
  readonly #self: MemberId;
  readonly #ids: readonly MemberId[];
  readonly #isTaker: readonly boolean[];
  /** The position at which each member's stripe ends. */
  readonly #ends: readonly number[];
  /** True if this agent can run ranges itself. */
  readonly staysHere: boolean;

  /** `isClosed` is true if this agent will run no more of the run. */
  constructor(membership: Membership, run: RunRecord, isClosed: boolean, nowMs: number) {
    const [{ control }, level] = [run, takerLevelOf(run)];
    const { chain, view: newest } = membership.agreement;
    const view = chain.all().findLast(({ fromWindow }) => startOf(fromWindow) <= nowMs) ?? newest;
    const absences = (control.absences ?? []).filter(({ fromMs, untilMs }) => fromMs <= nowMs && nowMs < untilMs);
    const absent = new Set(absences.map(({ member }) => member));
    this.#self = membership.own().id;
    this.#ids = view.ids;
    this.#isTaker = view.ids.map((id) => id !== this.#self && !absent.has(id) && takesHandovers(membership, id, level));
    this.takers = view.ids.filter((_, i) => this.#isTaker[i]);
    this.#ends = cut(view.members.map(({ id, weight }) => (absent.has(id) ? 0 : weight))).map(
      ({ low, width }) => low + width,
    );
    // A newcomer's clock may be a little behind that of the sender, so the newest view counts too.
    const isMember = view.positionOf(this.#self) >= 0 || newest.positionOf(this.#self) >= 0;
    this.staysHere = !isClosed && isMember && !absent.has(this.#self);
  }

  /**
   * Returns the member to which a VU's ranges go, or null if they stay. That is the owner of the VU's position. If that
   * owner cannot take them, they stay with an agent that can run them, and any other agent passes them on.
   */
  destinationOf(vu: number): MemberId | null {
    const at = position(vu);
    let [low, high] = [0, this.#ends.length - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#ends[middle]! > at) high = middle;
      else low = middle + 1;
    }
    if (this.#isTaker[low]) return this.#ids[low]!;
    return this.staysHere ? null : (this.takers[vu % this.takers.length] ?? null);
  }
}
