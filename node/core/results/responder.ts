// Answering those who ask for results: my own, those of the members asked through me, and what I hold of those who do not answer.

import type { Query, Report, Scope } from "../frame.ts";
import { MIN_TIMEOUT_MS, MAX_PENDING_QUERIES, PART_AFTER, PART_EVERY_MS, TIMEOUT_PER_HOP } from "../limits.ts";
import type { Outbox } from "../outbox.ts";
import type { MemberId } from "../records.ts";
import { copyOf, emptyBitset, fits, has, insert, insertAll, isEmpty, remove } from "../view/bitset.ts";
import type { AgreedView } from "../view/view.ts";
import type { Deps } from "./coordinator.ts";
import type { FanOut } from "./fan-out.ts";
import { PendingQuery, type PendingQueries } from "./pending-queries.ts";
import type { Reports } from "./reports.ts";

const NEVER = Number.POSITIVE_INFINITY;

/** What somebody else has asked of this agent. */
interface Service {
  readonly pendingQuery: PendingQuery;
  readonly from: MemberId;
  readonly gather: Query;
  readonly scope: Scope;
  /** Members whose results were told already, and when more of them may be. */
  readonly told: Uint32Array;
  nextPartMs: number;
  /** When nothing more is told; Infinity before it was answered. */
  overMs: number;
}

export class Responder {
  readonly #self: MemberId;
  readonly #membership: Deps;
  readonly #out: Outbox;
  readonly #reports: Reports;
  readonly #pendingQueries: PendingQueries;
  readonly #delegating: FanOut;
  readonly #services = new Set<Service>();

  constructor(
    self: MemberId,
    membership: Deps,
    out: Outbox,
    reports: Reports,
    pendingQueries: PendingQueries,
    delegating: FanOut,
  ) {
    this.#self = self;
    this.#membership = membership;
    this.#out = out;
    this.#reports = reports;
    this.#pendingQueries = pendingQueries;
    this.#delegating = delegating;
  }

  /** Time passes: what is complete is answered, and of what takes long the part that has come. */
  turn(nowMs: number): void {
    for (const service of this.#services) {
      if (service.overMs === NEVER && service.pendingQuery.open === 0) this.#answer(service, nowMs);
      else if (nowMs >= service.nextPartMs && hasPart(service)) this.#tellPart(service, nowMs);
      if (nowMs >= service.overMs) this.#end(service);
    }
  }

  nextMs(): number {
    let next = NEVER;
    for (const service of this.#services)
      next = Math.min(next, service.overMs, hasPart(service) ? service.nextPartMs : NEVER);
    return next;
  }

  /** Somebody asks for my results, and perhaps for those of others. */
  asked(from: MemberId, gather: Query, nowMs: number): void {
    const { scope } = gather;
    if (scope === undefined) return this.#answerAlone(from, gather, false);
    const view = this.#viewOf(scope);
    const isTooMany = this.#services.size >= MAX_PENDING_QUERIES;
    if (isTooMany) this.#out.dropped.gathers++;
    if (view === null || isTooMany) return this.#answerAlone(from, gather, true);
    const { run, have, fromPoint = 0, sinceMs = 0 } = gather;
    const pendingQuery = new PendingQuery(view, { run, have, fromPoint, sinceMs });
    const nextPartMs = nowMs + PART_AFTER * scope.timeoutMs;
    this.#services.add({ pendingQuery, from, gather, scope, told: emptyBitset(view.size), nextPartMs, overMs: NEVER });
    const others = copyOf(scope.ask, view.size);
    const position = view.positionOf(this.#self);
    if (position >= 0 && has(others, position)) {
      const isWanted = isEmpty(scope.silent) || has(scope.silent, position);
      pendingQuery.collected.addOwn(position, isWanted ? this.#reports.own(run, this.#self, fromPoint, sinceMs) : null);
      remove(others, position);
    }
    const timeoutMs = scope.timeoutMs * TIMEOUT_PER_HOP;
    if (timeoutMs < MIN_TIMEOUT_MS || isEmpty(others)) return;
    const avoid = copyOf(scope.avoid, view.size);
    const asker = view.positionOf(from);
    if (asker >= 0) insert(avoid, asker);
    this.#delegating.overLinks(pendingQuery, scope.lineage, { ...scope, ask: others, avoid, timeoutMs }, nowMs);
  }

  // --- inside ---

  /** Everything asked for has come, or is late: what was lost on the way is sent again, and told when it comes after all. */
  #answer(service: Service, nowMs: number): void {
    const { pendingQuery, from, gather, scope } = service;
    service.overMs = this.#pendingQueries.isComplete(pendingQuery) ? nowMs : nowMs + scope.timeoutMs;
    for (const report of this.#reportsFor(service)) pendingQuery.hold(report);
    // One frame each: together those of many dead members might be too much for one.
    for (const report of pendingQuery.held.values())
      this.#out.send(from, { reports: [report], queryResponse: { id: gather.id, more: true } });
    this.#out.send(from, { queryResponse: { id: gather.id, part: pendingQuery.takePart() } });
  }

  /**
   * Of far members many answers are late, here and there: nobody is to wait for the last of each before the first are heard of.
   * Reports held for those who do not answer come with the end: until then they may.
   */
  #tellPart(service: Service, nowMs: number): void {
    const { pendingQuery, from, gather, told } = service;
    const part = pendingQuery.takePart();
    insertAll(told, part.heard);
    service.nextPartMs = nowMs + PART_EVERY_MS;
    this.#out.send(from, { queryResponse: { id: gather.id, more: true, part } });
  }

  #end(service: Service): void {
    this.#services.delete(service);
    this.#pendingQueries.end(service.pendingQuery);
  }

  /** What I hold of members that do not answer themselves. */
  #reportsFor({ pendingQuery, gather, scope, told }: Service): Report[] {
    const { view, collected } = pendingQuery;
    const { agreement } = this.#membership;
    const own = view.positionOf(this.#self);
    const neighbours = own < 0 ? [] : view.neighboursOf(own);
    return this.#heldFor(gather, (member) => {
      const position = view.positionOf(member);
      if (position < 0 || has(scope.silent, position) || agreement.isExcluded(member)) return true;
      if (has(scope.ask, position) && !has(collected.heard, position) && !has(told, position)) return true;
      return neighbours.includes(position) && !this.#out.links.has(member);
    });
  }

  #heldFor(gather: Query, isWanted: (member: MemberId) => boolean): Report[] {
    const known = new Map(gather.have.map(({ member, sequence }) => [member, sequence]));
    const members = this.#reports.members(gather.run).filter((member) => member !== this.#self && isWanted(member));
    return members.flatMap((member) => this.#reports.after(gather.run, member, known.get(member) ?? 0) ?? []);
  }

  /** A gather without a scope, or one that I cannot pass on, gets my own report and what I hold of members that are gone. */
  #answerAlone(from: MemberId, gather: Query, isTagged: boolean): void {
    const { members } = this.#membership;
    const known = gather.have.find(({ member }) => member === this.#self)?.sequence ?? 0;
    const own = this.#reports.after(gather.run, this.#self, known);
    const held = this.#heldFor(gather, (member) => members.get(member)?.state !== "alive");
    const tag = isTagged ? { queryResponse: { id: gather.id, more: true } } : {};
    for (const report of own === null ? held : [own, ...held]) this.#out.send(from, { reports: [report], ...tag });
    this.#out.send(from, { queryResponse: { id: gather.id } });
  }

  /** The view that is asked about; null if this agent does not know it. */
  #viewOf({ lineage, view: number, ask, avoid, silent }: Scope): AgreedView | null {
    const { agreement } = this.#membership;
    const view = lineage === agreement.lineage.id ? agreement.chain.at(number) : undefined;
    return view !== undefined && [ask, avoid, silent].every((set) => fits(set, view.size)) ? view : null;
  }
}

/** Something that was not told yet. */
function hasPart({ pendingQuery }: Service): boolean {
  return !isEmpty(pendingQuery.collected.heard);
}
