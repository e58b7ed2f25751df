// Results of runs: each agent's reports kept, handed to neighbours against a crash, and gathered when somebody asks.

import type { Snapshot } from "../../metrics/results.ts";
import type { Frame } from "../frame.ts";
import { Members } from "../membership/members.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, RunId, RunRecord } from "../records.ts";
import type { Summary } from "../summary-type.ts";
import { summarise } from "../summary/summary.ts";
import { isWithin, listed } from "../view/bitset.ts";
import { type Gathering, Coordinator, type Deps } from "./coordinator.ts";
import { FanOut } from "./fan-out.ts";
import { PendingQueries } from "./pending-queries.ts";
import { Replication } from "./replication.ts";
import { Reports } from "./reports.ts";
import { Responder } from "./responder.ts";
import { NO_SERIES, Series } from "./series.ts";

export class Results {
  readonly #self: MemberId;
  readonly #membership: Deps;
  readonly #reports = new Reports();
  readonly #pendingQueries: PendingQueries;
  readonly #gathers: Coordinator;
  readonly #responder: Responder;
  readonly #series = new Series();
  readonly #replication: Replication;

  /** `isKnown`: whether this agent knows a run; of others nothing is kept. `roundTripMs`: to a middling neighbour and back. */
  constructor(
    self: MemberId,
    membership: Deps,
    out: Outbox,
    isKnown: (run: RunId) => boolean,
    roundTripMs: () => number,
  ) {
    this.#self = self;
    this.#membership = membership;
    this.#pendingQueries = new PendingQueries(out);
    const delegating = new FanOut(self, out, this.#pendingQueries);
    this.#gathers = new Coordinator(self, membership, this.#pendingQueries, delegating, roundTripMs);
    this.#responder = new Responder(self, membership, out, this.#reports, this.#pendingQueries, delegating);
    this.#replication = new Replication(self, membership, out, this.#reports, isKnown);
  }

  /** From the own engine: kept, and handed to a few linked neighbours so that a crash loses a second at most. */
  own(snapshot: Snapshot): void {
    const { run } = snapshot;
    if (!this.#reports.add({ since: this.#reports.sequence(run, this.#self), snapshot })) return;
    this.#replication.hand(run);
  }

  /** My share has changed: perhaps I was away. */
  resplit(): void {
    this.#replication.handUnheld();
  }

  /** Before going: nobody might be left to answer for me, and for others of whom only I hold reports. */
  handOver(): void {
    this.#replication.handAll();
  }

  /** What a frame says of results; its runs have been taken in before. Returns whether there was anything. */
  hear(from: MemberId, { runs, reports, query, queryResponse }: Frame, nowMs: number): boolean {
    for (const { spec } of runs ?? []) this.#replication.learnt(spec.id);
    if (queryResponse !== undefined) this.#pendingQueries.answered(from, queryResponse, reports ?? [], nowMs);
    else if (reports !== undefined) this.#replication.take(reports, from);
    if (query !== undefined) this.#responder.asked(from, query, nowMs);
    return reports !== undefined || query !== undefined || queryResponse !== undefined;
  }

  /** Nobody waits for a peer whose link has closed or that cannot be reached; another one holds my reports in its place. */
  linkDown(peer: MemberId): void {
    this.#pendingQueries.lost(peer);
    this.#replication.linkDown(peer);
  }

  isDone(run: RunId, member: MemberId): boolean {
    return this.#reports.isDone(run, member);
  }

  hasReported(run: RunId, member: MemberId): boolean {
    return this.#reports.sequence(run, member) > 0;
  }

  forget(run: RunId): void {
    this.#reports.forget(run);
    this.#series.forget(run);
    this.#replication.forget(run);
  }

  /** Asks everybody; a gathering of this run already under way serves as well. A judge needs no series. */
  gather(run: RunRecord, withSeries: boolean, nowMs: number): Gathering {
    const id = run.spec.id;
    const underWay = this.#gathers.underWay(id, withSeries);
    if (underWay !== undefined) return underWay;
    const { view } = this.#membership.agreement;
    const gone = this.#reports.members(id).filter((member) => view.positionOf(member) < 0);
    const have = gone.map((member) => ({ member, sequence: this.#reports.sequence(id, member) }));
    const series = withSeries ? this.#series.wanted(id) : { fromPoint: NO_SERIES, sinceMs: nowMs };
    return this.#gathers.open({ run: id, have, ...series }, withSeries, nowMs);
  }

  /** Time passes: what is complete is answered. Returns own gatherings that are over. */
  turn(nowMs: number): Gathering[] {
    this.#pendingQueries.giveUp(nowMs);
    this.#responder.turn(nowMs);
    return this.#gathers.finished(nowMs);
  }

  nextMs(): number {
    return Math.min(this.#pendingQueries.nextMs(), this.#responder.nextMs(), this.#gathers.nextMs());
  }

  /** Whether it may end a run for everybody. */
  isOfMajority(gathering: Gathering): boolean {
    return this.#gathers.isOfMajority(gathering);
  }

  /** What a gathering has brought; null if it has to go on, because what was kept of the series is no longer true. */
  summary(gathering: Gathering, run: RunRecord, nowMs: number): Summary | null {
    const { pendingQuery, wanted, withSeries, askedAtMs } = gathering;
    const { view, collected, question } = pendingQuery;
    for (const report of pendingQuery.held.values())
      if (report.snapshot.member !== this.#self) this.#reports.add(report);
    const idsOf = (set: typeof collected.done) => new Set(listed(set).map((position) => view.members[position]!.id));
    const reported = idsOf(collected.reported);
    const all = withSeries
      ? this.#series.complete(run, question.fromPoint, collected, reported, askedAtMs)
      : collected.intervals;
    if (all === null) {
      this.#gathers.again(gathering, { ...question, fromPoint: 0, sinceMs: 0 }, nowMs);
      return null;
    }
    // Of fewer than all it would not fit the next answer, and everybody would be asked twice.
    if (!isWithin(wanted, collected.heard)) this.#series.forget(run.spec.id);
    const { totals, atMs } = collected;
    const others = { totals, intervals: all, reported, done: idsOf(collected.done), atMs };
    const single = this.#reports.of(run.spec.id).filter(({ member }) => !reported.has(member));
    return summarise(run, this.#membersFor(run), single, nowMs, others, askedAtMs);
  }

  // --- inside ---

  /** Those who may have taken part. Of a lineage that this agent has left only those are known who have reported. */
  #membersFor({ control: { lineage } }: RunRecord): Members {
    const { agreement, members } = this.#membership;
    return lineage === null || lineage === agreement.lineage.id ? members : new Members();
  }
}
