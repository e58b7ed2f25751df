// Questions under way: whom this agent has asked for results, for itself or for somebody else, and what has come back.

import type { Query, QueryResponse, Part, Report, Scope } from "../frame.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId } from "../records.ts";
import { copyOf, has, insert, isEmpty, removeAll } from "../view/bitset.ts";
import type { AgreedView } from "../view/view.ts";
import { PartialAggregate } from "./partial-aggregate.ts";

/** What is asked, of whomever. */
export type Question = Required<Pick<Query, "run" | "have" | "fromPoint" | "sinceMs">>;

/** Results to be collected from members of a view. */
export class PendingQuery {
  readonly view: AgreedView;
  readonly question: Question;
  collected: PartialAggregate;
  /** The newest report heard of each member that did not answer itself. */
  readonly held = new Map<MemberId, Report>();
  /** Questions whose answers are still waited for. */
  open = 0;
  /** When somebody's results came in last. */
  heardMs = Number.NEGATIVE_INFINITY;

  constructor(view: AgreedView, question: Question) {
    this.view = view;
    this.question = question;
    this.collected = new PartialAggregate(view.size);
  }

  /** What has come since the last call. */
  takePart(): Part {
    const part = this.collected;
    this.collected = new PartialAggregate(this.view.size);
    return part;
  }

  hold(report: Report): void {
    const { run, member, sequence } = report.snapshot;
    const known = this.held.get(member)?.snapshot.sequence ?? 0;
    if (run === this.question.run && sequence > known) this.held.set(member, report);
  }
}

/** One question to one member. */
interface Task {
  readonly pendingQuery: PendingQuery;
  readonly to: MemberId;
  /** Asked and not heard yet. */
  readonly left: Scope["ask"];
  readonly deadlineMs: number;
  /** False when the answer is not waited for any more; it is still taken. */
  isOpen: boolean;
}

export class PendingQueries {
  readonly #out: Outbox;
  readonly #tasks = new Map<number, Task>();
  #nextId = 1;

  constructor(out: Outbox) {
    this.#out = out;
  }

  ask(pendingQuery: PendingQuery, to: MemberId, scope: Scope, nowMs: number): void {
    const id = this.#nextId++;
    const left = copyOf(scope.ask, pendingQuery.view.size);
    this.#tasks.set(id, { pendingQuery, to, left, deadlineMs: nowMs + scope.timeoutMs, isOpen: true });
    pendingQuery.open++;
    this.#out.send(to, { query: { id, ...pendingQuery.question, scope } });
  }

  answered(from: MemberId, { id, more, part }: QueryResponse, reports: readonly Report[], nowMs: number): void {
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

  /** It will not answer: its link has closed, or it cannot be reached. */
  lost(peer: MemberId): void {
    for (const task of this.#tasks.values()) if (task.to === peer) this.#close(task, false);
  }

  /** Goes on without those that have kept it waiting for too long. */
  giveUp(nowMs: number): void {
    for (const task of this.#tasks.values()) if (nowMs >= task.deadlineMs) this.#close(task, false);
  }

  /** Waits for none of its questions any more; what still comes is taken. */
  close(pendingQuery: PendingQuery): void {
    for (const task of this.#tasks.values()) if (task.pendingQuery === pendingQuery) this.#close(task, false);
  }

  /** Everybody who was asked for it has been heard. */
  isComplete(pendingQuery: PendingQuery): boolean {
    for (const task of this.#tasks.values())
      if (task.pendingQuery === pendingQuery && !isEmpty(task.left)) return false;
    return true;
  }

  /** Nothing more is taken for it. */
  end(pendingQuery: PendingQuery): void {
    for (const [id, task] of this.#tasks) if (task.pendingQuery === pendingQuery) this.#tasks.delete(id);
  }

  nextMs(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const { deadlineMs, isOpen } of this.#tasks.values()) if (isOpen) next = Math.min(next, deadlineMs);
    return next;
  }

  #close(task: Task, hasAnswered: boolean): void {
    if (!task.isOpen) return;
    task.isOpen = false;
    const { pendingQuery, to, left } = task;
    pendingQuery.open--;
    const position = pendingQuery.view.positionOf(to);
    // Nor does it count as an answer if it does not know the view that it was asked about.
    if (position >= 0 && (!hasAnswered || has(left, position))) insert(pendingQuery.collected.failed, position);
  }
}
