// Finds out whether most members' wall clocks agree on another time than the swarm's.
//
// Swarm time begins as the founder's clock, and time-sync.ts keeps it whatever the wall clocks say. A member whose wall
// clock is seconds off gossips by how much. A swarm with right clocks therefore sends nothing.

import type { ClockReading } from "../frame.ts";
import { LONG_AGO } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { LineageId, MemberId } from "../records.ts";
import { MAX_CLOCK_OFFSET_MS } from "./time-sync.ts";

/** Clocks within this range agree. It is below `MAX_CLOCK_OFFSET_MS`, so that none of them is off after the correction. */
const AGREE_WITHIN_MS = 1000;
/**
 * A clock has no say for this long after it was set, because it may be set back. It also has none after its swarm has
 * formed anew, because the first members to arrive may be the ones with wrong clocks.
 */
const SETTLE_MS = 30_000;
/** A reading is repeated at this interval, and expires after three. A lower value would add gossip. */
const REPEAT_MS = 20_000;
/** New members need the readings, so a new view repeats them, but at most this often. */
const MIN_REPEAT_MS = 2000;

export class WallClocks {
  readonly #membership: Membership;
  readonly #readings = new Map<MemberId, ClockReading>();
  /** The members whose readings have not been gossiped yet. */
  readonly #updates = new Set<MemberId>();
  #aheadOfLocalMs = 0;
  /** This agent's clock has no say until this local time. */
  #settledMs = LONG_AGO;
  #lineage: LineageId | null = null;
  #hadPeers = false;
  /** The number of the view in which this agent last gossiped its reading. */
  #view = 0;

  constructor(membership: Membership) {
    this.#membership = membership;
  }

  /** Notes that the wall clock has been set, and is now `aheadOfLocalMs` ahead of the monotonic clock. */
  set(aheadOfLocalMs: number, localMs: number): void {
    this.#aheadOfLocalMs = aheadOfLocalMs;
    this.#settledMs = localMs + SETTLE_MS;
  }

  /** Takes this agent's own reading, and forgets those that have expired. */
  turn(localMs: number, nowMs: number): void {
    const { self, agreement, hasRequestedJoin } = this.#membership;
    if (agreement.lineage.id !== this.#lineage) {
      if (this.#hadPeers) this.#settledMs = localMs + SETTLE_MS;
      this.#lineage = agreement.lineage.id;
      this.#hadPeers = false;
      this.#readings.clear();
    }
    for (const [id, reading] of this.#readings) if (hasExpired(reading, nowMs)) this.#readings.delete(id);
    if (!hasRequestedJoin || !agreement.isMember()) return;
    this.#hadPeers ||= agreement.view.size > 1;
    const measuredMs = localMs + this.#aheadOfLocalMs - nowMs;
    const offsetMs = localMs >= this.#settledMs && Math.abs(measuredMs) > MAX_CLOCK_OFFSET_MS ? measuredMs : 0;
    const last = this.#readings.get(self) ?? { offsetMs: 0, atMs: LONG_AGO };
    const isDue = nowMs >= last.atMs + (agreement.view.number === this.#view ? REPEAT_MS : MIN_REPEAT_MS);
    if (Math.abs(offsetMs - last.offsetMs) <= AGREE_WITHIN_MS && !(isDue && offsetMs !== 0)) return;
    this.#view = agreement.view.number;
    this.#take({ member: self, offsetMs, atMs: nowMs });
  }

  /** Takes the readings that a peer of this swarm has gossiped. */
  hear(readings: readonly ClockReading[], from: MemberId, nowMs: number): void {
    const { self, members } = this.#membership;
    if (!this.#membership.hasVote(from)) return;
    for (const reading of readings) {
      const { member, atMs } = reading;
      const isNew = atMs > (this.#readings.get(member)?.atMs ?? LONG_AGO) && !hasExpired(reading, nowMs);
      if (isNew && member !== self && members.get(member) !== undefined) this.#take(reading);
    }
  }

  takeUpdates(): ClockReading[] {
    if (this.#updates.size === 0) return [];
    const readings = [...this.#updates].flatMap((id) => this.#readings.get(id) ?? []);
    this.#updates.clear();
    return readings;
  }

  /** If more than half of the members agree on another time, returns the reading of the one with the lowest id. */
  ofMajority(): ClockReading | null {
    const { view, lineage } = this.#membership.agreement;
    if (2 * this.#readings.size <= view.size || lineage.id !== this.#lineage) return null;
    const off = [...this.#readings.values()].filter(({ member, offsetMs }) => offsetMs !== 0 && view.has(member));
    off.sort((a, b) => a.offsetMs - b.offsetMs || (a.member < b.member ? -1 : 1));
    const count = (view.size >> 1) + 1;
    const first = off.findIndex(
      (one, i) => (off[i + count - 1]?.offsetMs ?? Infinity) - one.offsetMs <= AGREE_WITHIN_MS,
    );
    if (first < 0) return null;
    const agreeing = off.slice(first).filter(({ offsetMs }) => offsetMs - off[first]!.offsetMs <= AGREE_WITHIN_MS);
    return agreeing.reduce((a, b) => (a.member < b.member ? a : b));
  }

  #take(reading: ClockReading): void {
    this.#readings.set(reading.member, reading);
    this.#updates.add(reading.member);
  }
}

function hasExpired({ atMs }: ClockReading, nowMs: number): boolean {
  return Math.abs(nowMs - atMs) > 3 * REPEAT_MS;
}
