// Moves one run's ranges (iterations or table rows that a VU has left) between this agent's engine and other members.
//
// A range is in one place at a time: in the engine, in a transfer to one member, or in `#loose` between the two. A
// transfer is never redirected, because its first recipient may already be running it.

import { lastStartMs } from "../../plan/schedule/duration.ts";
import {
  keyOf,
  type Order,
  placeOfRange,
  type Pool,
  poolsOf,
  type Range,
  type RangeReport,
} from "../../plan/schedule/pools.ts";
import { owns, type Stripe } from "../../plan/schedule/stripe.ts";
import type { Scenario } from "../../plan/types.ts";
import { assert } from "../assert.ts";
import type { Handover } from "../frame.ts";
import { HANDOVER } from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, RunRecord } from "../records.ts";
import { timedPlanOf } from "../runs/sequence-record.ts";
import { Blocks } from "./blocks.ts";
import type { Owners } from "./owners.ts";
import { firstRemoved, type Pair } from "./removal.ts";
import { overlap, Reservation } from "./reservation.ts";

interface Transfer {
  readonly to: MemberId;
  readonly ranges: readonly Range[];
  sentAtMs: number;
}

interface AgentState {
  /** True if the engine has the run. */
  readonly isReady: boolean;
  /** The stripe that the engine has now. It may gain a VU later than the view does. */
  readonly stripe: Stripe;
  /** False if this agent should not back up its ranges with a peer. */
  readonly keepsBackup: boolean;
}

export class RunHandover {
  /** Instructions to take or give up ranges of iterations, which the engine has not confirmed yet. */
  orders: readonly Order[] = [];
  /** True after the engine's last report. */
  isClosed = false;
  /** True while the engine has run out of iterations, but would continue if it were given more. */
  isIdle = false;
  /** True once the script has read an iteration number here. Until then, gaps in the numbers do not matter. */
  readsNumbers = false;
  readonly #membership: Membership;
  readonly #pools: readonly Pool[];
  readonly #send: (to: MemberId, message: Omit<Handover, "run">) => void;
  readonly #reservation: Reservation;
  readonly #blocks: Blocks;
  /** The engine's ranges in its latest report. This is stale until the engine has applied order number `#awaited`. */
  #held: readonly Range[] = [];
  #usedUp: readonly Range[] = [];
  /** The time of the latest report, and the start of each pool's scenario. */
  #reported: { readonly atMs: number; readonly startsMs: readonly number[] } = { atMs: 0, startsMs: [] };
  #applied = 0;
  #awaited = 0;
  #sequence = 0;
  #hasNewOrders = false;
  #limits: readonly number[];
  /** Ranges of iterations that are neither in the engine nor on their way to a member. */
  #loose: Range[] = [];
  /**
   * Iterations that this agent's backup peer may have taken over. They are removed from any ranges that the engine
   * gives up.
   */
  #forfeited: Range[] = [];
  /** The pools whose ranges `takeRefused` has taken. */
  readonly #refused = new Set<number>();
  readonly #transfers = new Map<number, Transfer>();
  /** The sender and sequence number of each transfer received, so that a repeated transfer is not applied twice. */
  readonly #received = new Set<string>();
  /** The members that this agent backs up, each with the iterations to take over if that member crashes. */
  readonly #backups = new Map<MemberId, Pair & { readonly message: Handover }>();

  constructor(run: RunRecord, membership: Membership, out: Outbox) {
    const { spec } = run;
    this.#membership = membership;
    this.#pools = poolsOf(spec.plan);
    this.#send = (to, message) => out.send(to, { handover: { run: spec.id, ...message } });
    this.#reservation = new Reservation(run, membership, this.#send);
    this.#blocks = new Blocks(this.#pools, this.#send);
    this.#limits = this.#reservation.limits;
  }

  /** Returns true if this agent holds no iterations, and all its transfers to current members have been acknowledged. */
  isEmpty(): boolean {
    const { view } = this.#membership.agreement;
    const isSending = this.#transfers.values().some(({ to }) => view.has(to));
    return !isSending && this.#applied >= this.#awaited && this.#held.length + this.#loose.length === 0;
  }

  /** Returns true if this agent has fixed iterations of a scenario that are not known to be in its engine. */
  isMoving(scenario: number): boolean {
    const pool = this.#pools.findIndex((one) => one.scenario === scenario && one.kind === "iterations");
    if (pool < 0) return false;
    const { view } = this.#membership.agreement;
    const sent = [...this.#transfers.values()].flatMap(({ to, ranges }) => (view.has(to) ? ranges : []));
    const inherited = [...this.#backups].flatMap(([primary, { message }]) => (view.has(primary) ? [] : message.ranges));
    const ordered = this.orders.flatMap(({ add, release }) => [...add, ...release]);
    return [...this.#loose, ...sent, ...inherited, ...ordered].some((range) => range.pool === pool);
  }

  /** Returns true if `orders` has grown since the last call. */
  takeNewOrders(): boolean {
    const hasNewOrders = this.#hasNewOrders;
    this.#hasNewOrders = false;
    return hasNewOrders;
  }

  /** Processes the engine's report on its iteration ranges. `report` is undefined if the engine died and lost them. */
  report(run: RunRecord, report: RangeReport | undefined, isLast: boolean, atMs: number): void {
    this.#held = report?.held ?? [];
    this.#usedUp = report?.usedUp ?? [];
    this.#reported = { atMs, startsMs: this.#timesMs(run, ({ startTimeMs }) => startTimeMs) };
    if (report !== undefined) {
      this.#applied = Math.max(this.#applied, report.applied);
      this.orders = this.orders.filter(({ sequence }) => sequence > report.applied);
      this.#keep(report.released);
      this.#blocks.report(report);
      this.#reservation.measure(report, atMs, this.#reported.startsMs);
      if (isLast) this.#loose = this.#loose.concat(this.orders.flatMap(({ add }) => add));
    }
    if (isLast) {
      this.isClosed = true;
      this.orders = [];
      this.#applied = this.#sequence;
    }
    if (this.#applied >= this.#awaited) this.#forfeited = [];
  }

  /** Takes, once for each pool, the ranges that fell to this agent although it refuses the run. */
  takeRefused(byPool: ReadonlyMap<number, readonly Range[]>): void {
    this.isClosed = true;
    for (const [pool, ranges] of byPool) {
      if (!this.#refused.has(pool)) this.#loose = this.#loose.concat(ranges);
      this.#refused.add(pool);
    }
  }

  hear(from: MemberId, message: Handover, nowMs: number): void {
    const { kind, sequence, ranges } = message;
    if (kind === "received")
      return void (this.#transfers.get(sequence)?.to === from && this.#transfers.delete(sequence));
    if (kind === "stored") return this.#reservation.acknowledged(from, sequence);
    if (!ranges.every((range) => this.#isValid(range))) return;
    if (kind === "request") return this.#order([], [], this.#lendTo(from, ranges, nowMs));
    this.#followViews(nowMs);
    const reply = { sequence, view: 0, untilMs: 0, ranges: [] };
    if (kind === "transfer") {
      const id = `${from} ${sequence}`;
      if (!this.#received.has(id)) this.#loose = this.#loose.concat(ranges);
      this.#received.add(id);
      this.#blocks.received(ranges);
      return this.#send(from, { kind: "received", ...reply });
    }
    const { agreement, self } = this.#membership;
    const view = agreement.chain.at(message.view);
    const pair = { primary: from, backup: self, lineage: agreement.lineage.id, view: message.view };
    // The view that removes a leaving agent may overtake its last list, so a list counts until that view is in effect.
    if (!view?.has(from) || !view.has(self) || firstRemoved(pair, agreement, nowMs) !== "neither") return;
    if (sequence < (this.#backups.get(from)?.message.sequence ?? 0)) return;
    this.#backups.set(from, { ...pair, message });
    this.#send(from, { kind: "stored", ...reply });
  }

  /** A request that begins at round 0 is for any numbers, and another is for those that are behind its round. */
  #lendTo(requester: MemberId, wanted: readonly Range[], nowMs: number): Range[] {
    const [first] = wanted;
    if (first === undefined || first.from === 0) return this.#blocks.cutFor(requester, wanted, this.#held);
    return this.#applied < this.#awaited ? [] : this.#blocks.cutBehind(requester, first, this.#numbersAt(nowMs));
  }

  /** Estimates a script's ranges at `nowMs`. Agents report at different moments, so their reports cannot be compared. */
  #numbersAt(nowMs: number): Range[] {
    const { atMs, startsMs } = this.#reported;
    return this.#held.flatMap((range) => {
      const elapsedMs = atMs - startsMs[range.pool]!;
      if (this.#pools[range.pool]!.kind !== "numbers" || this.#blocks.isBlock(range)) return [];
      if (elapsedMs < HANDOVER.minSampleMs) return [];
      return [{ ...range, from: Math.round(range.from * (1 + (nowMs - atMs) / elapsedMs)) }];
    });
  }

  #requestBehind({ recipients }: Owners, nowMs: number): void {
    const partners = this.#membership.neighbours.filter((id) => recipients.includes(id));
    this.#blocks.requestBehind(() => this.#numbersAt(nowMs), partners, nowMs);
  }

  /** Moves each range of iterations one step towards the member that should run it. */
  turn(run: RunRecord, ownersAt: (atMs: number) => Owners, agent: AgentState, nowMs: number): void {
    const { isReady, stripe, keepsBackup } = agent;
    this.#reservation.run = run;
    assert(!this.isClosed || this.orders.length === 0, "an engine that has finished has no open orders");
    this.#followViews(nowMs);
    const reservation = this.#reservation;
    const endsMs = this.#timesMs(run, lastStartMs);
    const now = ownersAt(nowMs);
    const isNeeded = (range: Range): boolean => {
      // When leaving, drop the unused rest of a requested block of iteration numbers. That only leaves a gap.
      const isLeftOver = !now.staysHere && this.#blocks.isBlock(range) && this.#blocks.requesterOf(range) === null;
      return nowMs < endsMs[range.pool]! && !isLeftOver;
    };
    this.#held = this.#held.filter(isNeeded);
    this.#loose = this.#loose.filter(isNeeded);
    const isCurrent = this.#applied >= this.#awaited;
    const destinationOf = this.#destinations(now, ownersAt(nowMs + HANDOVER.earlyMs));
    const moves = (range: Range): boolean => destinationOf(range) !== null;
    const moving = isCurrent ? this.#held.filter(moves) : [];
    if (isCurrent) {
      const kept = keepsBackup ? this.#held.filter((range) => !moves(range) && !this.#blocks.isBlock(range)) : [];
      const waiting = [...(keepsBackup ? moving : this.#held), ...this.#loose.filter(moves)];
      reservation.renew(
        kept,
        waiting.some((range) => reservation.covers(range)),
        nowMs,
      );
      this.#blocks.request([...this.#held, ...this.#loose], now, nowMs);
      if (this.readsNumbers && now.staysHere) this.#requestBehind(now, nowMs);
    }
    reservation.repeat(nowMs);
    const takesRanges = isCurrent && isReady && !this.isClosed;
    const mayAdd = (range: Range): boolean => takesRanges && this.#mayRun(range, run, now, stripe);
    const add = this.#route(destinationOf, mayAdd);
    // Drop iterations that no member can take, or the last agent of a zone would wait in vain before it exits.
    if (run.spec.plan.zones !== undefined && !keepsBackup && this.isClosed) this.#loose = this.#loose.filter(moves);
    // A VU that has used up its shared iterations takes those of other VUs here, including the ones in `add`. If it has
    // moved, it must be released first, because its new owner may be running it.
    const open = new Set([...this.#held, ...add].map(({ pool }) => pool));
    const usedUp = isCurrent ? this.#usedUp.filter((range) => open.has(range.pool) && moves(range)) : [];
    this.#order([...moving.filter((range) => !reservation.covers(range)), ...usedUp], add);
    for (const [sequence, transfer] of this.#transfers) {
      const { to, ranges, sentAtMs } = transfer;
      // Keep a transfer to a removed member without resending it, because that member may rejoin.
      if (nowMs < sentAtMs + HANDOVER.retryMs || !this.#membership.agreement.view.has(to)) continue;
      transfer.sentAtMs = nowMs;
      this.#send(to, { kind: "transfer", sequence, view: 0, untilMs: 0, ranges });
    }
  }

  /**
   * Returns true if the engine may be given a range. After a removal, one VU's iterations can be split between two agents,
   * and an agent asks whether a VU still runs elsewhere only when its `stripe` gains that VU. So it keeps the iterations
   * until then, or for the owner of the next view, except with `hold`, where that view may never come.
   */
  #mayRun(range: Range, { spec }: RunRecord, owners: Owners, stripe: Stripe): boolean {
    if (this.#blocks.isBlock(range)) return true;
    const place = placeOfRange(this.#pools, range);
    const needsOwner = this.#pools[range.pool]!.kind === "iterations" && spec.plan.onMinority !== "hold";
    if (!needsOwner) return owners.isInOwnZone(place);
    return owners.ownerOf(place) === this.#membership.self && owns(stripe, place);
  }

  /**
   * Returns a function that gives the member to which a range should move, or null if it stays. Fixed iterations move
   * together with their VU. Iteration numbers and table rows can be used by any VU, so they move earlier, and a
   * newcomer's VUs need not wait for them. They move early only if this agent keeps some for its own VUs.
   */
  #destinations(now: Owners, soon: Owners): (range: Range) => MemberId | null {
    const early = new Set<number>();
    for (const { pool, vu } of [...this.#held, ...this.#loose].filter((range) => !this.#blocks.isBlock(range))) {
      const { kind } = this.#pools[pool]!;
      if (
        (kind === "numbers" || kind === "rows") &&
        soon.destinationOf(placeOfRange(this.#pools, { pool, vu })) === null
      )
        early.add(pool);
    }
    const loose = new Set(this.#loose);
    return (range) => {
      const { pool } = range;
      const place = placeOfRange(this.#pools, range);
      if (this.#blocks.isBlock(range)) return this.#blocks.requesterOf(range);
      // A running VU that has its own table row moves only if it must, because it would log in again on another agent.
      const isLoggedIn = this.#pools[pool]!.hasVuRows === true && !loose.has(range);
      if (isLoggedIn && now.staysHere && now.isInOwnZone(place)) return null;
      return (early.has(pool) ? soon : now).destinationOf(place);
    };
  }

  /**
   * Starts transfers for the `#loose` ranges that belong to other members. Returns the ranges to give to this agent's
   * engine, which holds at most one range per VU.
   */
  #route(destinationOf: (range: Range) => MemberId | null, mayAdd: (range: Range) => boolean): Range[] {
    const [add, loose] = [[] as Range[], this.#loose.splice(0).sort((a, b) => a.from - b.from)];
    if (loose.length === 0) return add;
    const inEngine = new Set(this.#held.map(keyOf));
    const batches = new Map<MemberId, Range[]>();
    const sentBefore = this.#sequence;
    for (const range of loose) {
      const to = destinationOf(range);
      if (to === null && mayAdd(range) && !inEngine.has(keyOf(range))) {
        inEngine.add(keyOf(range));
        add.push(range);
      } else if (to === null || this.#reservation.covers(range)) this.#loose.push(range);
      else {
        if ((batches.get(to)?.length ?? HANDOVER.maxRanges) >= HANDOVER.maxRanges) {
          batches.set(to, []);
          this.#transfers.set(++this.#sequence, { to, ranges: batches.get(to)!, sentAtMs: Number.NEGATIVE_INFINITY });
        }
        batches.get(to)!.push(range);
        this.#blocks.sent(range);
      }
    }
    const sent = [...this.#transfers].flatMap(([sequence, { ranges }]) => (sequence > sentBefore ? ranges : []));
    assert(add.length + this.#loose.length + sent.length === loose.length, "each range goes to exactly one place");
    assert(!sent.some((range) => this.#reservation.covers(range)), "no transfer overlaps what the backup may hold");
    return add;
  }

  #order(release: readonly Range[], add: readonly Range[], lend: readonly Range[] = []): void {
    const [before, { limits }] = [this.#limits, this.#reservation];
    const changesRanges = release.length + add.length + lend.length > 0;
    if (this.isClosed || (!changesRanges && limits.every((limit, pool) => limit === before[pool]))) return;
    this.#limits = limits;
    this.#hasNewOrders = true;
    this.orders = [...this.orders, { sequence: ++this.#sequence, release, lend, limits, add }];
    if (changesRanges || limits.some((limit, pool) => limit < before[pool]!)) this.#awaited = this.#sequence;
  }

  /**
   * Applies view changes. If a member that this agent backs up was removed, this agent takes over its iterations. If
   * this agent was removed, it drops the iterations that its own backup may have taken over.
   */
  #followViews(nowMs: number): void {
    const forfeited = this.#reservation.follow(nowMs);
    if (forfeited.length > 0) {
      this.#forfeited = this.#forfeited.concat(forfeited);
      this.#keep(this.#loose.splice(0));
      this.#order(forfeited, []);
      if (this.isClosed) this.#forfeited = [];
    }
    for (const [primary, pair] of this.#backups) {
      const { agreement } = this.#membership;
      const removed = firstRemoved(pair, agreement, nowMs);
      // Wait until the removed member's lease has certainly ended, because it may still be running its iterations.
      const mayRun = (agreement.followed(nowMs)?.number ?? 0) <= pair.view || agreement.isHolder(primary, nowMs);
      if (removed === "neither" || (removed === "primary" && mayRun)) continue;
      this.#backups.delete(primary);
      if (removed === "primary" && nowMs <= pair.message.untilMs) this.#loose = this.#loose.concat(pair.message.ranges);
    }
  }

  /** Adds ranges to `#loose`, without the iterations that this agent's backup peer may have taken over. */
  #keep(ranges: readonly Range[]): void {
    const forfeited = Map.groupBy(this.#forfeited, keyOf);
    for (const range of ranges) {
      const cuts = (forfeited.get(keyOf(range)) ?? []).filter((other) => overlap(range, other));
      const to = Math.min(range.to, ...cuts.map(({ from }) => from));
      if (range.from < to) this.#loose.push({ ...range, to });
    }
  }

  /** Returns a time of each pool's scenario, in swarm time. */
  #timesMs(run: RunRecord, timeOf: (scenario: Scenario) => number): number[] {
    const { scenarios } = timedPlanOf(run);
    return this.#pools.map(({ scenario }) => run.control.startAtMs! + timeOf(scenarios[scenario]!));
  }

  #isValid({ pool, vu, from, to }: Range): boolean {
    const known = this.#pools[pool];
    return known?.isMovable === true && vu < known.vus && from < to && vu + known.vus * (to - 1) < known.total;
  }
}
