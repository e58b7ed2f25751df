// The entry point for run results. It stores each agent's reports, replicates them to neighbours in case of a crash,
// and gathers them on request.

import { nonEmpty, type Snapshot } from "../../metrics/results.ts";
import { MAX_ALL_EXCHANGES_LENGTH } from "../../metrics/series/example.ts";
import { isFoldable, MAX_UNFOLDED } from "../../metrics/series/folding.ts";
import { requestsOf } from "../../plan/requests.ts";
import { exchangesOf } from "../aggregation/examples.ts";
import type { AddedUp } from "../aggregation/merge-reports.ts";
import { ANY_POINTS } from "../aggregation/series-cursor.ts";
import { summarise } from "../aggregation/summary.ts";
import type { ToolFields } from "../aggregation/tools.ts";
import type { In } from "../events.ts";
import type { Frame, Question } from "../frame.ts";
import {
  ASSUMED_STEP_BYTES,
  MAX_TRANSFER_TIMEOUT_MS,
  QUERY_TIMEOUT_MS,
  TABLES_PER_SERIES_MS,
  TIMEOUT_TRANSFERS,
} from "../limits.ts";
import type { Members } from "../membership/members.ts";
import type { Heard, Outbox } from "../outbox.ts";
import type { MemberId, MemberRecord, RunControl, RunId, RunRecord } from "../records.ts";
import { isActive } from "../runs/run-record.ts";
import type { Summary } from "../summary-type.ts";
import { isWithin } from "../view/bitset.ts";
import { canRun } from "../view/levels.ts";
import { type Gather, Coordinator, type Deps } from "./coordinator.ts";
import { FanOut } from "./fan-out.ts";
import { PendingQueries } from "./pending-queries.ts";
import { Replication } from "./replication.ts";
import { NO_SERIES, Reports } from "./reports.ts";
import { type Answer, Responder } from "./responder.ts";
import { Series } from "./series.ts";
import { listBytes } from "./size.ts";
import { transferMs, Transfers } from "./transfers.ts";

/** A query for the exchanges of a run that is going on is much larger than those before it may have been. */
const EXCHANGES_MS = TIMEOUT_TRANSFERS * transferMs(MAX_ALL_EXCHANGES_LENGTH);

type Wanted = Omit<Extract<In, { kind: "summarise" }>, "kind" | "token" | "run">;

export class Results {
  readonly #self: MemberId;
  readonly #membership: Deps;
  readonly #reports = new Reports();
  readonly #pendingQueries: PendingQueries;
  readonly #coordinator: Coordinator;
  readonly #responder: Responder;
  readonly #series = new Series(this.#reports);
  readonly #replication: Replication;
  readonly #transfers: Transfers;
  readonly #toolFieldsOf: ToolFields | undefined;
  /** For each run, the size of the series that were last collected from the members, and when that collection ended. */
  readonly #gathered = new Map<RunId, { readonly sizeBytes: number; readonly atMs: number }>();
  /** For each run, the size of the last results collected in full detail, and how many of their series could be merged. */
  readonly #whole = new Map<RunId, { readonly sizeBytes: number; readonly foldable: number }>();
  #stall: AddedUp["stall"];

  /**
   * `isKnown` checks whether this agent knows a run; reports on unknown runs are not kept. `roundTripMs` returns the
   * round-trip time to a typical neighbour.
   */
  constructor(
    self: MemberId,
    membership: Deps,
    out: Outbox,
    isKnown: (run: RunId) => boolean,
    roundTripMs: () => number,
    answer: Answer = () => false,
    toolFieldsOf?: ToolFields,
  ) {
    this.#toolFieldsOf = toolFieldsOf;
    this.#self = self;
    this.#membership = membership;
    this.#pendingQueries = new PendingQueries(out);
    const fanOut = new FanOut(self, out, this.#pendingQueries);
    this.#transfers = new Transfers(out);
    this.#coordinator = new Coordinator(self, membership, this.#pendingQueries, fanOut, roundTripMs);
    this.#responder = new Responder(
      self,
      membership,
      out,
      this.#transfers,
      this.#reports,
      this.#pendingQueries,
      fanOut,
      answer,
    );
    this.#replication = new Replication(self, membership, out, this.#transfers, this.#reports, isKnown);
  }

  /**
   * Stores a report from this agent's engine and replicates it, so that a crash usually loses at most a second of
   * results.
   */
  own(snapshot: Snapshot): void {
    const { run } = snapshot;
    if (!this.#reports.add({ since: this.#reports.sequence(run, this.#self), snapshot })) return;
    this.#replication.replicate(run);
  }

  noteStall(fromMs: number, untilMs: number): void {
    this.#stall = { fromMs, untilMs };
  }

  /** Called when the load has been redivided. This agent may have been partitioned, so its reports may need replicating. */
  resplit(): void {
    this.#replication.replicateMissing();
  }

  /** Called before this agent leaves, so that its own reports and those that only it holds are not lost. */
  flushReplicas(): void {
    this.#replication.replicateAll();
  }

  /** Processes a frame's reports, query and query response. The caller must have applied `frame.runs` first. */
  hear(from: MemberId, frame: Frame, nowMs: number): Heard {
    // Ignore chunks of series from unknown senders, because chunks stay in memory until the last one arrives.
    if (frame.seriesSlice !== undefined && this.#membership.members.get(from) === undefined) return "needsWork";
    const whole = this.#transfers.join(from, frame);
    if (whole === null) return "needsWork";
    const { runs, reports, query, queryResponse } = whole;
    for (const { spec } of runs ?? []) this.#replication.onRunKnown(spec.id);
    if (queryResponse !== undefined) this.#pendingQueries.onResponse(from, queryResponse, reports ?? [], nowMs);
    else if (reports !== undefined) this.#replication.take(reports, from);
    if (query !== undefined) this.#responder.onQuery(from, query, nowMs);
    return (reports ?? query ?? queryResponse) === undefined ? "routine" : "needsWork";
  }

  /** Stops waiting for a peer that is disconnected or unreachable, and picks another replica in its place. */
  linkDown(peer: MemberId): void {
    this.#transfers.linkDown(peer);
    this.#pendingQueries.lost(peer);
    this.#replication.linkDown(peer);
  }

  /** Returns this agent's newest report without its time series, or null. */
  latestOwn(run: RunId): Snapshot | null {
    const own = this.#reports.own(run, this.#self, { fromPoint: NO_SERIES, sinceMs: 0, isFolded: true });
    const sequence = this.#reports.sequence(run, this.#self);
    return (
      own && { run, member: this.#self, sequence, atMs: own.atMs, done: own.isDone, totals: own.totals, points: [] }
    );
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
    this.#gathered.delete(run);
    this.#whole.delete(run);
  }

  /** Returns true while a periodic query for results should be skipped, because large results would keep the links busy. */
  shouldSkipGather(run: RunId, nowMs: number): boolean {
    const last = this.#gathered.get(run);
    return last !== undefined && Math.abs(nowMs - last.atMs) < TIMEOUT_TRANSFERS * transferMs(last.sizeBytes);
  }

  /**
   * Queries all members for a run's results, or returns such a query that is already in progress. Similar series are
   * merged (`isFolded`) if `withSeries` is false, or if the client's detailed tables from `tablesAtMs` are still
   * recent. `seriesAfter` is the client's cursor in the time series.
   */
  gather(run: RunRecord, withSeries: boolean, nowMs: number, wanted: Wanted = {}): Gather {
    const { seriesAfter } = wanted;
    const gather = this.#gatherFor(run, withSeries, nowMs, wanted);
    // Clients that share a summary get the whole series if their cursors differ, and have the same one from then on.
    if (withSeries && seriesAfter !== ANY_POINTS && seriesAfter !== gather.seriesAfter)
      gather.seriesAfter = gather.seriesAfter === ANY_POINTS ? seriesAfter : undefined;
    return gather;
  }

  /** Asks all members a question, or returns such a query that is already in progress. */
  poll(run: RunId, question: Question, nowMs: number): Gather {
    const params = { run, question, have: [], fromPoint: NO_SERIES, sinceMs: nowMs, isFolded: true };
    const settings = { withSeries: false, extraMs: this.#slowerMs(), mayDial: () => true };
    return this.#coordinator.inProgress(false, params) ?? this.#coordinator.open(params, settings, nowMs);
  }

  /** Returns the extra time that a query gets while members are short of CPU. */
  #slowerMs(): number {
    return this.#membership.agreement.slowdown.scale(QUERY_TIMEOUT_MS, "capped") - QUERY_TIMEOUT_MS;
  }

  #gatherFor(run: RunRecord, withSeries: boolean, nowMs: number, { tablesAtMs, withExchanges }: Wanted): Gather {
    const id = run.spec.id;
    const isFolded = !withSeries || (tablesAtMs !== undefined && this.#areFresh(run, tablesAtMs, nowMs));
    const detail = { run: id, ...(isFolded && { isFolded }), ...(withExchanges && { withExchanges }) };
    const inProgress = this.#coordinator.inProgress(withSeries, detail);
    if (inProgress !== undefined) return inProgress;
    const { view, slowdown } = this.#membership.agreement;
    const gone = this.#reports.members(id).filter((member) => !view.has(member));
    const have = gone.map((member) => ({ member, sequence: this.#reports.sequence(id, member) }));
    const series = withSeries ? this.#series.wanted(id) : { fromPoint: NO_SERIES, sinceMs: nowMs };
    const extraMs = Math.max(this.#slowerMs(), this.#extraMs(run, isFolded, nowMs), withExchanges ? EXCHANGES_MS : 0);
    // To query members that did not respond, a gather opens dozens of new connections. An agent that is short of CPU
    // cannot afford those handshakes, so its live summaries do without such members.
    const mayDial = (atMs: number): boolean => !withSeries || !slowdown.isActive || !isActive(run, atMs);
    const params = { ...detail, have, ...series };
    const gather = this.#coordinator.open(params, { withSeries, extraMs, mayDial }, nowMs);
    gather.control = run.control;
    return gather;
  }

  #areFresh({ spec: { id }, control }: RunRecord, tablesAtMs: number, nowMs: number): boolean {
    const count = Math.max(this.#reports.foldableCount(id, this.#self), this.#whole.get(id)?.foldable ?? 0);
    return count > MAX_UNFOLDED && nowMs < (control.startAtMs ?? nowMs) + tablesAtMs + count * TABLES_PER_SERIES_MS;
  }

  /** Returns the extra time that a query gets for transferring the results, based on their estimated size. */
  #extraMs({ spec: { id, plan }, control }: RunRecord, isFolded: boolean, nowMs: number): number {
    if (control.startAtMs === null || nowMs < control.startAtMs) return 0;
    const sizeBytes = Math.max(
      (isFolded ? this.#gathered : this.#whole).get(id)?.sizeBytes ?? ASSUMED_STEP_BYTES * requestsOf(plan).length,
      listBytes(this.#reports.own(id, this.#self, { fromPoint: NO_SERIES, sinceMs: 0, isFolded })?.totals.series ?? []),
    );
    return Math.min(MAX_TRANSFER_TIMEOUT_MS, TIMEOUT_TRANSFERS * transferMs(sizeBytes));
  }

  /** Handles timeouts and sends the responses that are due. Returns this agent's gathers of results that have finished. */
  turn(nowMs: number): Gather[] {
    this.#pendingQueries.expire(nowMs);
    this.#responder.turn(nowMs);
    this.#transfers.turn(nowMs);
    return this.#coordinator.finished(nowMs).filter(({ pendingQuery }) => pendingQuery.params.question === undefined);
  }

  nextMs(): number {
    return Math.min(
      this.#pendingQueries.nextMs(),
      this.#responder.nextMs(),
      this.#coordinator.nextMs(),
      this.#transfers.nextMs(),
    );
  }

  /** Returns true if a quorum responded to the query, which is required before its result may end a run for all members. */
  hasQuorum(gather: Gather): boolean {
    return this.#coordinator.hasQuorum(gather);
  }

  /** Returns the members that have not responded, even if others have supplied their last reports. */
  silentIn({ pendingQuery: { view, collected } }: Gather): MemberId[] {
    const heard = new Set(view.idsOf(collected.heard)).add(this.#self);
    return view.ids.filter((id) => !heard.has(id));
  }

  /**
   * Builds the summary from the collected results. Returns null, and queries the members again, if the cached time
   * series is out of date, or if setup or teardown ended in the meantime, so that the responses may lack its results.
   */
  summary(gather: Gather, run: RunRecord, nowMs: number): Summary | null {
    const { pendingQuery, wanted, withSeries, askedAtMs } = gather;
    const { view, collected, params } = pendingQuery;
    if (endedPhases(run.control) > endedPhases(gather.control ?? run.control)) {
      this.#coordinator.again({ ...gather, control: run.control }, params, nowMs);
      return null;
    }
    for (const report of pendingQuery.held.values())
      if (report.snapshot.member !== this.#self) this.#reports.add(report);
    const reported = new Set(view.idsOf(collected.reported));
    const all = withSeries
      ? this.#series.complete(run, params.fromPoint, collected, reported, askedAtMs)
      : { intervals: collected.intervals, recent: [] };
    if (all === null) {
      this.#coordinator.again(gather, { ...params, fromPoint: 0, sinceMs: 0, fromSecond: 0 }, nowMs);
      return null;
    }
    // Do not cache a time series that lacks some members. The next query would not match it and would have to be
    // repeated.
    if (!isWithin(wanted, collected.heard)) this.#series.forget(run.spec.id);
    const { atMs } = collected;
    const totals = { ...collected.totals, ...nonEmpty({ recent: all.recent }) };
    if (reported.size > 0) {
      const [sizeBytes, foldable] = [listBytes(totals.series ?? []), totals.series?.filter(isFoldable).length ?? 0];
      this.#gathered.set(run.spec.id, { sizeBytes, atMs: nowMs });
      if (!params.isFolded) this.#whole.set(run.spec.id, { sizeBytes, foldable });
    }
    // A quorum would remove dead members from the view. So with a quorum, a member that did not respond is only slow.
    const living = this.hasQuorum(gather) ? new Set(view.ids) : new Set(view.idsOf(collected.heard)).add(this.#self);
    const others = {
      totals,
      intervals: all.intervals,
      reported,
      done: new Set(view.idsOf(collected.done)),
      atMs,
      living,
      stall: this.#stall,
      seriesAfter: gather.seriesAfter,
    };
    const single = this.#reports.totalsOf(run.spec.id, reported, params.isFolded);
    return summarise(run, this.#membersFor(run), single, nowMs, others, askedAtMs, this.#toolFieldsOf);
  }

  /** Returns the headers and bodies of the examples in the summary that a gather has given. */
  exchanges({ run, pendingQuery }: Gather, summary: Summary): Record<string, string> {
    const held = this.#reports.totalsOf(run, new Set()).map(({ totals }) => totals.series ?? []);
    return exchangesOf(summary, [pendingQuery.collected.totals.series ?? [], ...held]);
  }

  /**
   * Returns the members that may have taken part in a run. For a run of a swarm that this agent has left, the set is
   * empty and only the reports show who took part. A member that is too old for the plan will never report, so it is
   * marked as lost.
   */
  #membersFor({ spec, control: { lineage } }: RunRecord): Members {
    const { agreement, members } = this.#membership;
    if (lineage !== null && lineage !== agreement.lineage.id) return members.withoutRecords();
    if (spec.level === undefined) return members;
    const isTooOld = (record: MemberRecord): boolean => !canRun(agreement.view.memberOf(record.id) ?? record, spec);
    const all = members.all();
    if (!all.some(isTooOld)) return members;
    const forRun = members.withoutRecords();
    for (const record of all) forRun.replace(isTooOld(record) ? { ...record, state: "lost" } : record);
    return forRun;
  }
}

function endedPhases({ setup, teardown }: RunControl): number {
  return Number(setup?.result !== undefined) + Number(teardown?.result !== undefined);
}
