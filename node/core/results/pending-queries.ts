// Tracks the result queries that this agent has sent, for itself or on behalf of a peer, and the responses so far.

import { assert } from "../assert.ts";
import type { Query, QueryResponse, Part, Question, Report, Scope } from "../frame.ts";
import { MEMBERS_KEPT } from "../limits.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId } from "../records.ts";
import { copyOf, has, insert, isEmpty, removeAll } from "../view/bitset.ts";
import type { AgreedView } from "../view/view.ts";
import { PartialAggregate } from "./partial-aggregate.ts";
import { hasAllSeries } from "./reports.ts";

/** The parameters of a query that are the same for every recipient. */
export type QueryParams = Required<Pick<Query, "run" | "have" | "fromPoint" | "sinceMs">> &
  Pick<Query, "fromSecond" | "isFolded" | "withExchanges" | "question">;

export function isSameQuestion(a: Question | undefined, b: Question | undefined): boolean {
  const keyOf = (question?: Question): string => JSON.stringify(question, ["kind", "scenario", "startTimeMs", "atMs"]);
  return a === b || keyOf(a) === keyOf(b);
}

/** The state of one query whose results are being collected from the members of a view. */
export class PendingQuery {
  readonly view: AgreedView;
  readonly params: QueryParams;
  collected: PartialAggregate;
  /** The newest replicated report of each member that did not respond itself. */
  readonly held = new Map<MemberId, Report>();
  /** The number of requests whose responses are still awaited. */
  open = 0;
  /** The time at which a member's results last arrived. */
  heardMs = Number.NEGATIVE_INFINITY;

  constructor(view: AgreedView, params: QueryParams) {
    this.view = view;
    this.params = params;
    this.collected = new PartialAggregate(view.size);
  }

  /** Returns the results that have arrived since the previous call. */
  takePart(): Part {
    const part = this.collected;
    this.collected = new PartialAggregate(this.view.size);
    return part;
  }

  hold(report: Report): void {
    const { run, member, sequence } = report.snapshot;
    const held = this.held.get(member);
    if (run !== this.params.run || sequence <= (held?.snapshot.sequence ?? 0)) return;
    if (held === undefined || report.since <= held.since) return void this.held.set(member, report);
    // The new report is a delta from a retry, so merge its points with those of the stored report.
    const points = new Map([...held.snapshot.points, ...report.snapshot.points].map((point) => [point.index, point]));
    this.held.set(member, { since: held.since, snapshot: { ...report.snapshot, points: [...points.values()] } });
  }

  /** Lists the reports that peers need not send, because they were stored earlier or have already arrived with all series. */
  have(): Query["have"] {
    const arrived = [...this.held.values()].filter(hasAllSeries).map(({ snapshot }) => snapshot);
    if (arrived.length === 0) return this.params.have;
    const sequences = new Map([...this.params.have, ...arrived].map(({ member, sequence }) => [member, sequence]));
    return [...sequences].slice(0, MEMBERS_KEPT).map(([member, sequence]) => ({ member, sequence }));
  }
}

/** One request that was sent to one member. */
interface SentRequest {
  readonly pendingQuery: PendingQuery;
  readonly to: MemberId;
  /** The members in the request's scope whose results have not arrived yet. */
  readonly left: Scope["ask"];
  readonly deadlineMs: number;
  /** False once the response is no longer awaited. A late response is still accepted. */
  isOpen: boolean;
}

export class PendingQueries {
  readonly #out: Outbox;
  readonly #tasks = new Map<number, SentRequest>();
  #nextId = 1;

  constructor(out: Outbox) {
    this.#out = out;
  }

  ask(pendingQuery: PendingQuery, to: MemberId, scope: Scope, nowMs: number): void {
    const id = this.#nextId++;
    const left = copyOf(scope.ask, pendingQuery.view.size);
    this.#tasks.set(id, { pendingQuery, to, left, deadlineMs: nowMs + scope.timeoutMs, isOpen: true });
    pendingQuery.open++;
    this.#out.send(to, { query: { id, ...pendingQuery.params, have: pendingQuery.have(), scope } });
  }

  onResponse(from: MemberId, { id, more, part }: QueryResponse, reports: readonly Report[], nowMs: number): void {
    const task = this.#tasks.get(id);
    if (task === undefined || task.to !== from) return;
    const { pendingQuery, left } = task;
    for (const report of reports) pendingQuery.hold(report);
    if (part !== undefined && pendingQuery.collected.add(part, left)) {
      removeAll(left, part.heard);
      if (!isEmpty(part.heard)) pendingQuery.heardMs = nowMs;
    }
    if (more !== true) this.#close(task, part !== undefined);
  }

  /** Stops waiting for a peer whose link has closed or that cannot be reached. */
  lost(peer: MemberId): void {
    for (const task of this.#tasks.values()) if (task.to === peer) this.#close(task, false);
  }

  /** Stops waiting for the requests whose deadline has passed. */
  expire(nowMs: number): void {
    for (const task of this.#tasks.values()) if (nowMs >= task.deadlineMs) this.#close(task, false);
  }

  /** Stops waiting for all requests of a query. Late responses are still accepted. */
  close(pendingQuery: PendingQuery): void {
    for (const task of this.#tasks.values()) if (task.pendingQuery === pendingQuery) this.#close(task, false);
  }

  /** Returns true if results have arrived from every member that the query covers. */
  isComplete(pendingQuery: PendingQuery): boolean {
    for (const task of this.#tasks.values())
      if (task.pendingQuery === pendingQuery && !isEmpty(task.left)) return false;
    return true;
  }

  /** Forgets all requests of a query, so that late responses are ignored. */
  end(pendingQuery: PendingQuery): void {
    for (const [id, task] of this.#tasks) if (task.pendingQuery === pendingQuery) this.#tasks.delete(id);
  }

  nextMs(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const { deadlineMs, isOpen } of this.#tasks.values()) if (isOpen) next = Math.min(next, deadlineMs);
    return next;
  }

  #close(task: SentRequest, hasResponded: boolean): void {
    if (!task.isOpen) return;
    task.isOpen = false;
    const { pendingQuery, to, left } = task;
    assert(pendingQuery.open > 0, "each request of a query is closed once");
    pendingQuery.open--;
    const position = pendingQuery.view.positionOf(to);
    // The recipient also counts as failed if it responded without its own results, as when it does not know the view.
    if (position >= 0 && (!hasResponded || has(left, position))) insert(pendingQuery.collected.failed, position);
  }
}
