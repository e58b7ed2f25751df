// Backs up this agent's future iterations ("rounds") with a neighbour, which takes them over if this agent crashes.
//
// The agent reserves the rounds of the next few seconds, and lists all later ones with the backup. It neither starts
// nor gives away a listed round until the backup has acknowledged a newer list without that round.

import { keyOf, type Pool, poolsOf, type Range, type RangeReport } from "../../plan/schedule/pools.ts";
import { assert } from "../assert.ts";
import type { Handover } from "../frame.ts";
import { HANDOVER } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { MemberId, RunRecord } from "../records.ts";
import { cannotRead } from "../runs/unreadable-record.ts";
import { firstInHashOrder } from "../view/rings.ts";
import { isRecipient } from "./owners.ts";
import { firstRemoved, type Pair } from "./removal.ts";

const NO_LIMIT = Number.POSITIVE_INFINITY;

/** A list of future iterations that was sent to the backup peer. */
interface Sent {
  readonly sequence: number;
  readonly ranges: ReadonlyMap<string, Range>;
  readonly limits: readonly number[];
  readonly untilMs: number;
  sentAtMs: number;
}

export class Reservation {
  /** For each of `#pools`, the first round (a VU's own iteration index) that the engine must not start. */
  limits: readonly number[];
  /** The newest record of the run. */
  run: RunRecord;
  readonly #pools: readonly Pool[];
  readonly #membership: Membership;
  readonly #send: (to: MemberId, message: Omit<Handover, "run">) => void;
  #pair: Pair | null = null;
  #acknowledged: Sent | null = null;
  #pending: Sent | null = null;
  #sequence = 0;
  /** For each of `#pools`, how many upcoming iterations per VU this agent reserves for itself. */
  #ahead: readonly number[];
  /** Each VU's next iteration as of an earlier report, for measuring how fast the VUs advance. */
  #before = { atMs: 0, rounds: new Map<string, number>() };
  /** True if the engine has reported since the last list of iterations was sent to the backup peer. */
  #isStale = false;

  constructor(run: RunRecord, membership: Membership, send: (to: MemberId, message: Omit<Handover, "run">) => void) {
    const pools = (this.#pools = poolsOf(run.spec.plan));
    this.run = run;
    this.#membership = membership;
    this.#send = send;
    this.limits = pools.map(() => NO_LIMIT);
    this.#ahead = pools.map(() => 0);
  }

  /** Returns true if some iterations of `range` may be listed with the backup peer. */
  covers(range: Range): boolean {
    return this.#sent().some(({ ranges }) => overlap(range, ranges.get(keyOf(range))));
  }

  /**
   * Estimates how many iterations each VU will start in the next seconds. `startsMs` has a start time per entry of
   * `#pools`.
   */
  measure({ held, isLimited }: RangeReport, atMs: number, startsMs: readonly number[]): void {
    const { rounds, atMs: beforeMs } = this.#before;
    const isSampled = atMs - beforeMs >= HANDOVER.minSampleMs;
    const perMs = this.#pools.map(() => 0);
    for (const range of held) {
      const mean = range.from / Math.max(HANDOVER.minSampleMs, atMs - startsMs[range.pool]!);
      const before = rounds.get(keyOf(range));
      const recent = before === undefined ? mean : isSampled ? (range.from - before) / (atMs - beforeMs) : 0;
      perMs[range.pool] = Math.max(perMs[range.pool]!, recent);
    }
    this.#ahead = this.#pools.map(({ kind }, pool) => {
      const { aheadMs, minRounds } = kind === "numbers" ? HANDOVER.numbers : HANDOVER.iterations;
      const factor = isLimited[pool] && this.#pending === null ? HANDOVER.growth : isSampled ? HANDOVER.decay : 1;
      return Math.min(HANDOVER.maxRounds, Math.max(minRounds, perMs[pool]! * aheadMs, this.#ahead[pool]! * factor));
    });
    if (isSampled) this.#before = { atMs, rounds: new Map(held.map((range) => [keyOf(range), range.from])) };
    this.#isStale = true;
  }

  /**
   * Gives up the backup peer if a view has removed it or this agent, or if the last list sent to it expired long ago.
   * Returns the ranges of iterations that the backup may have taken over, which this agent must not run.
   */
  follow(nowMs: number): Range[] {
    if (this.#pair === null) return [];
    const { agreement } = this.#membership;
    // The backup may have dropped its list already. If this agent gave up those rounds too, nobody would run them.
    const awaitsAck = this.#pending !== null && this.#membership.own().state === "left";
    const removed = firstRemoved(this.#pair, agreement, nowMs - (awaitsAck ? HANDOVER.lastAckMs : 0));
    const sent = this.#sent();
    const hasExpired = sent.length > 0 && nowMs > sent.at(-1)!.untilMs + HANDOVER.voidAfterMs;
    // A backup that cannot read the run has stored nothing.
    const isUseless = cannotRead(this.run.control, this.#pair.backup);
    if (removed === "neither" && !isUseless && !(hasExpired && agreement.isMember() && agreement.hasLease(nowMs)))
      return [];
    this.#pair = null;
    this.#acknowledged = null;
    this.#pending = null;
    this.limits = this.#pools.map(() => NO_LIMIT);
    return removed === "primary" || removed === "unknown" ? sent.flatMap(({ ranges }) => [...ranges.values()]) : [];
  }

  /** Resends the list of iterations until the backup peer acknowledges it. The peer does so only once it knows `view`. */
  repeat(nowMs: number): void {
    const pending = this.#pending;
    if (pending === null || nowMs < pending.sentAtMs + HANDOVER.retryMs) return;
    pending.sentAtMs = nowMs;
    const { sequence, untilMs, ranges } = pending;
    assert(this.#pair !== null, "a list is pending only while there is a backup");
    const { backup, view } = this.#pair;
    this.#send(backup, { kind: "backup", sequence, view, untilMs, ranges: [...ranges.values()] });
  }

  /**
   * Sends the backup peer a new list of future iterations if one is due. `kept` holds the ranges that stay on this
   * agent, as the engine reported them under the current limits. `isUrgent` is true if other ranges cannot move to
   * another member until the backup has released them.
   */
  renew(kept: readonly Range[], isUrgent: boolean, nowMs: number): void {
    if (this.#pending !== null || !(this.#isStale || isUrgent)) return;
    // Table rows are not backed up, because a VU that had to wait for the backup to release a row would send less load.
    const saved = kept.filter(({ pool }) => this.#pools[pool]!.kind !== "rows").slice(0, HANDOVER.maxRanges);
    if (saved.length === 0 && (this.#acknowledged?.ranges.size ?? 0) === 0) return;
    if ((this.#pair ??= this.#choosePair()) === null) return;
    const limits = this.#pools.map(() => NO_LIMIT);
    const reached = this.#pools.map(() => 0);
    for (const { pool, from } of saved) reached[pool] = Math.max(reached[pool]!, from);
    for (const { pool } of saved) {
      const current = this.limits[pool]!;
      limits[pool] = Math.max(current === NO_LIMIT ? 0 : current, reached[pool]! + Math.ceil(this.#ahead[pool]!));
    }
    // Lower the engine's limits first. Iterations may be listed with the backup only once the engine cannot start them.
    if (limits.some((limit, pool) => limit < this.limits[pool]!)) {
      this.limits = this.limits.map((current, pool) => Math.min(current, limits[pool]!));
      return;
    }
    const later = saved.map((one) => ({ ...one, from: limits[one.pool]! })).filter(({ from, to }) => from < to);
    const ranges = new Map(later.map((range) => [keyOf(range), range]));
    const untilMs = nowMs + HANDOVER.validMs;
    this.#pending = { sequence: ++this.#sequence, ranges, limits, untilMs, sentAtMs: Number.NEGATIVE_INFINITY };
    this.#isStale = false;
    this.#assertLimits();
    this.repeat(nowMs);
  }

  acknowledged(from: MemberId, sequence: number): void {
    if (from !== this.#pair?.backup || sequence !== this.#pending?.sequence) return;
    this.#acknowledged = this.#pending;
    this.#pending = null;
    this.limits = this.#acknowledged.limits;
    this.#assertLimits();
  }

  #assertLimits(): void {
    for (const { ranges } of this.#sent())
      for (const { pool, from } of ranges.values())
        assert(this.limits[pool]! <= from, "the engine may begin no round that the backup may hold");
  }

  #sent(): Sent[] {
    return [this.#acknowledged, this.#pending].filter((sent) => sent !== null);
  }

  #choosePair(): Pair | null {
    const membership = this.#membership;
    const { agreement, neighbours } = membership;
    const primary = membership.self;
    const able = neighbours.filter((id) => isRecipient(membership, id, this.run));
    // The sequence number is hashed too, so that a retry can pick another backup.
    const [backup] = agreement.isMember() ? firstInHashOrder(`${primary} ${this.#sequence}`, able, 1) : [];
    return backup === undefined
      ? null
      : { primary, backup, lineage: agreement.lineage.id, view: agreement.view.number };
  }
}

export function overlap(a: Range, b: Range | undefined): boolean {
  return b !== undefined && a.from < b.to && b.from < a.to;
}
