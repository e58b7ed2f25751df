// Responds to result queries from peers. A response holds this agent's own results, the results of the members to which
// it forwards the query, and its stored copies of the reports of members that do not respond.

import { NO_TOTALS } from "../../metrics/merge.ts";
import type { Series } from "../../metrics/series/series.ts";
import type { Query, Question, Report, Scope } from "../frame.ts";
import { MIN_TIMEOUT_MS, MAX_PENDING_QUERIES, NEVER, PART_AFTER, PART_EVERY_MS, TIMEOUT_PER_HOP } from "../limits.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId, RunId } from "../records.ts";
import { copyOf, emptyBitset, fits, has, insert, insertAll, isEmpty, positionsOf, remove } from "../view/bitset.ts";
import type { AgreedView } from "../view/view.ts";
import type { Deps } from "./coordinator.ts";
import type { FanOut } from "./fan-out.ts";
import { PendingQuery, type PendingQueries } from "./pending-queries.ts";
import type { OwnReport, Reports } from "./reports.ts";
import { listBytes } from "./size.ts";
import { transferMs, type Transfers } from "./transfers.ts";

/** Returns this agent's answer to a poll. Without a question, it says whether the agent is ready for the run. */
export type Answer = (run: RunId, question?: Question) => boolean | readonly Series[];

/** A peer's query that this agent is serving. */
interface ServedQuery {
  readonly pendingQuery: PendingQuery;
  readonly from: MemberId;
  readonly query: Query;
  readonly scope: Scope;
  /** `sentMembers` holds the members whose results were already sent. No further results go out before `nextPartMs`. */
  readonly sentMembers: Uint32Array;
  nextPartMs: number;
  /** The time after which no more results are sent. It is Infinity until the final response has been sent. */
  closesAtMs: number;
}

export class Responder {
  readonly #self: MemberId;
  readonly #membership: Deps;
  readonly #out: Outbox;
  readonly #transfers: Transfers;
  readonly #reports: Reports;
  readonly #pendingQueries: PendingQueries;
  readonly #fanOut: FanOut;
  readonly #answer: Answer;
  readonly #served = new Set<ServedQuery>();

  constructor(
    self: MemberId,
    membership: Deps,
    out: Outbox,
    transfers: Transfers,
    reports: Reports,
    pendingQueries: PendingQueries,
    fanOut: FanOut,
    answer: Answer,
  ) {
    this.#answer = answer;
    this.#self = self;
    this.#membership = membership;
    this.#out = out;
    this.#transfers = transfers;
    this.#reports = reports;
    this.#pendingQueries = pendingQueries;
    this.#fanOut = fanOut;
  }

  /** Sends the final response for each complete query, and the results so far for queries that are taking long. */
  turn(nowMs: number): void {
    for (const served of this.#served) {
      if (served.closesAtMs === NEVER && served.pendingQuery.open === 0) this.#respond(served, nowMs);
      else if (nowMs >= served.nextPartMs && hasPart(served)) this.#sendPart(served, nowMs);
      if (nowMs >= served.closesAtMs) this.#end(served);
    }
  }

  nextMs(): number {
    let next = NEVER;
    for (const served of this.#served)
      next = Math.min(next, served.closesAtMs, hasPart(served) ? served.nextPartMs : NEVER);
    return next;
  }

  /** Handles a peer's query for this agent's results, and forwards it to the other members in its scope. */
  onQuery(from: MemberId, query: Query, nowMs: number): void {
    const { scope } = query;
    if (scope === undefined) return this.#respondAlone(from, query, false);
    const view = this.#viewOf(scope);
    const isTooMany = this.#served.size >= MAX_PENDING_QUERIES;
    if (isTooMany) this.#out.dropped.gathers++;
    if (view === null || isTooMany) return this.#respondAlone(from, query, true);
    const { run, have, fromPoint = 0, sinceMs = 0, fromSecond = 0, isFolded, withExchanges, question } = query;
    const params = {
      run,
      have,
      fromPoint,
      sinceMs,
      fromSecond,
      ...(isFolded && { isFolded }),
      ...(withExchanges && { withExchanges }),
      ...(question && { question }),
    };
    const pendingQuery = new PendingQuery(view, params);
    const nextPartMs = nowMs + PART_AFTER * scope.timeoutMs;
    this.#served.add({
      pendingQuery,
      from,
      query,
      scope,
      sentMembers: emptyBitset(view.size),
      nextPartMs,
      closesAtMs: NEVER,
    });
    const others = copyOf(scope.ask, view.size);
    const position = view.positionOf(this.#self);
    if (position >= 0 && has(others, position)) {
      const answer = this.#answer(run, question);
      const isWanted = question === undefined && (isEmpty(scope.silent) || has(scope.silent, position));
      const own = isWanted ? this.#reports.own(run, this.#self, params) : null;
      pendingQuery.collected.addOwn(position, typeof answer === "boolean" ? own : reportOf(answer));
      if (answer === true) pendingQuery.collected.addReady(positionsOf([position], view.size));
      remove(others, position);
    }
    const timeoutMs = scope.timeoutMs * TIMEOUT_PER_HOP;
    if (timeoutMs < MIN_TIMEOUT_MS || isEmpty(others)) return;
    const avoid = copyOf(scope.avoid, view.size);
    const requester = view.positionOf(from);
    if (requester >= 0) insert(avoid, requester);
    this.#fanOut.overLinks(pendingQuery, scope.lineage, { ...scope, ask: others, avoid, timeoutMs }, nowMs);
  }

  /**
   * Sends the final response once all forwarded requests have completed or timed out. If some timed out, the query
   * stays open for another timeout, so that results delayed by retransmission are still forwarded.
   */
  #respond(served: ServedQuery, nowMs: number): void {
    const { pendingQuery, from, query, scope } = served;
    served.closesAtMs = this.#pendingQueries.isComplete(pendingQuery) ? nowMs : nowMs + scope.timeoutMs;
    for (const report of this.#reportsFor(served)) pendingQuery.hold(report);
    // Each report gets its own frame, because the reports of many dead members might not fit into one.
    for (const report of pendingQuery.held.values())
      this.#transfers.send(from, { reports: [report], queryResponse: { id: query.id, more: true } });
    this.#transfers.send(from, { queryResponse: { id: query.id, part: pendingQuery.takePart() } });
  }

  /**
   * Sends the results so far. On a high-latency network some responses are late at every hop, and they must not hold up
   * the rest. Replicated reports are sent only with the final response, because their members may still respond.
   */
  #sendPart(served: ServedQuery, nowMs: number): void {
    const { pendingQuery, from, query, sentMembers } = served;
    const part = pendingQuery.takePart();
    insertAll(sentMembers, part.heard);
    served.nextPartMs = nowMs + PART_EVERY_MS + transferMs(listBytes(part.totals.series ?? []));
    this.#transfers.send(from, { queryResponse: { id: query.id, more: true, part } });
  }

  #end(served: ServedQuery): void {
    this.#served.delete(served);
    this.#pendingQueries.end(served.pendingQuery);
  }

  /** Returns the replicated reports that this agent holds for members that do not respond themselves. */
  #reportsFor({ pendingQuery, query, scope, sentMembers }: ServedQuery): Report[] {
    const { view, collected } = pendingQuery;
    const { agreement } = this.#membership;
    const own = view.positionOf(this.#self);
    const neighbours = own < 0 ? [] : view.neighboursOf(own);
    return this.#heldFor(query, (member) => {
      const position = view.positionOf(member);
      if (position < 0 || has(scope.silent, position) || agreement.isExcluded(member)) return true;
      if (has(scope.ask, position) && !has(collected.heard, position) && !has(sentMembers, position)) return true;
      return neighbours.includes(position) && !this.#out.links.has(member);
    });
  }

  #heldFor(query: Query, isWanted: (member: MemberId) => boolean): Report[] {
    if (query.question !== undefined) return [];
    const known = new Map(query.have.map(({ member, sequence }) => [member, sequence]));
    const members = this.#reports.members(query.run).filter((member) => member !== this.#self && isWanted(member));
    return members.flatMap((member) => this.#reports.after(query.run, member, known.get(member) ?? 0) ?? []);
  }

  /**
   * Responds to a query that has no scope or cannot be forwarded, with this agent's own report and its replicas of
   * departed members.
   */
  #respondAlone(from: MemberId, query: Query, isTagged: boolean): void {
    const { members } = this.#membership;
    const known = query.have.find(({ member }) => member === this.#self)?.sequence ?? 0;
    const own = query.question === undefined ? this.#reports.after(query.run, this.#self, known) : null;
    const held = this.#heldFor(query, (member) => members.get(member)?.state !== "alive");
    const tag = isTagged ? { queryResponse: { id: query.id, more: true } } : {};
    for (const report of own === null ? held : [own, ...held])
      this.#transfers.send(from, { reports: [report], ...tag });
    this.#transfers.send(from, { queryResponse: { id: query.id } });
  }

  /** Returns the view that a scope refers to, or null if this agent does not know that view. */
  #viewOf({ lineage, view: number, ask, avoid, silent }: Scope): AgreedView | null {
    const { agreement } = this.#membership;
    const view = lineage === agreement.lineage.id ? agreement.chain.at(number) : undefined;
    return view !== undefined && [ask, avoid, silent].every((set) => fits(set, view.size)) ? view : null;
  }
}

/** Returns true if results have arrived that were not yet sent to the requester. */
function hasPart({ pendingQuery }: ServedQuery): boolean {
  return !isEmpty(pendingQuery.collected.heard);
}

/** Series that answer a poll are added up on their way like any results. */
function reportOf(series: readonly Series[]): OwnReport {
  return { totals: { ...NO_TOTALS, series }, points: [], isStale: false, isDone: false, atMs: 0 };
}
