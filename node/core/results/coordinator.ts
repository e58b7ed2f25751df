// Gathering a run's results for oneself: everybody is asked over the links, and who is then missing once more, otherwise.

import type { Agreement } from "../agreement/agreement.ts";
import type { Bitset } from "../frame.ts";
import {
  ASK_AGAIN_TIMEOUT_MS,
  ASK_AGAIN_ROUND_TRIPS,
  DIAL_ROUND_TRIPS,
  FAN_OUT,
  FAN_OUT_PER_MS,
  QUERY_TIMEOUT_MS,
  GATHER_TIMEOUT_MS,
  TIMEOUT_ROUND_TRIPS,
  QUIET_ROUND_TRIPS,
} from "../limits.ts";
import type { Members } from "../membership/members.ts";
import type { LineageId, MemberId, RunId } from "../records.ts";
import {
  copyOf,
  emptyBitset,
  complement,
  insert,
  insertAll,
  isEmpty,
  isWithin,
  EMPTY_BITSET,
  remove,
  removeAll,
} from "../view/bitset.ts";
import type { FanOut } from "./fan-out.ts";
import type { PartialAggregate } from "./partial-aggregate.ts";
import { PendingQuery, type PendingQueries, type Question } from "./pending-queries.ts";

const LONG_AGO = Number.NEGATIVE_INFINITY;

/** Who was asked again, and how. */
interface Tried {
  /** Those that were missing and have been dialled, and dialled once more: the first link may have been closing … */
  readonly dialled: Bitset;
  readonly redialled: Bitset;
  /** … those of whom others were asked what they hold, and these others. */
  readonly observed: Bitset;
  readonly observers: Bitset;
}

export interface Gathering extends Tried {
  readonly run: RunId;
  /** The series is gathered too: a judge needs none. */
  readonly withSeries: boolean;
  readonly lineage: LineageId;
  readonly pendingQuery: PendingQuery;
  readonly wanted: Bitset;
  readonly askedAtMs: number;
  readonly deadlineMs: number;
  /** When those who are missing may be asked otherwise, though some of the questions are still open. */
  askAgainMs: number;
  /** Tokens of the summaries to answer. */
  readonly tokens: number[];
  /** A judge wants it, to see whether a threshold aborts the run. */
  forJudge: boolean;
}

/** What gathering has to know of the swarm. */
export interface Deps {
  readonly agreement: Pick<Agreement, "lineage" | "view" | "chain" | "isExcluded">;
  readonly members: Members;
  readonly neighbours: readonly MemberId[];
}

export class Coordinator {
  readonly #self: MemberId;
  readonly #membership: Deps;
  readonly #pendingQueries: PendingQueries;
  readonly #delegating: FanOut;
  readonly #roundTripMs: () => number;
  readonly #open = new Set<Gathering>();

  constructor(
    self: MemberId,
    membership: Deps,
    pendingQueries: PendingQueries,
    delegating: FanOut,
    roundTripMs: () => number,
  ) {
    this.#self = self;
    this.#membership = membership;
    this.#pendingQueries = pendingQueries;
    this.#delegating = delegating;
    this.#roundTripMs = roundTripMs;
  }

  /** One that a second reader of the same run can wait for as well. */
  underWay(run: RunId, withSeries: boolean): Gathering | undefined {
    for (const one of this.#open) if (one.run === run && (one.withSeries || !withSeries)) return one;
    return undefined;
  }

  open(question: Question, withSeries: boolean, nowMs: number): Gathering {
    const { view, lineage } = this.#membership.agreement;
    const lost = this.#lost();
    const wanted = complement(lost, view.size);
    remove(wanted, view.positionOf(this.#self));
    return this.#begin(
      {
        run: question.run,
        withSeries,
        lineage: lineage.id,
        pendingQuery: new PendingQuery(view, question),
        wanted,
        askedAtMs: nowMs,
        askAgainMs: LONG_AGO,
        deadlineMs: nowMs + GATHER_TIMEOUT_MS + this.#farMs(TIMEOUT_ROUND_TRIPS + DIAL_ROUND_TRIPS),
        ...nobodyTried(view.size),
        tokens: [],
        forJudge: false,
      },
      lost,
    );
  }

  /** Asks those who have answered something else, in what time is left. */
  again(before: Gathering, question: Question, nowMs: number): void {
    const { heard } = before.pendingQuery.collected;
    const deadlineMs = Math.max(before.deadlineMs, nowMs + ASK_AGAIN_TIMEOUT_MS + this.#farMs(TIMEOUT_ROUND_TRIPS));
    const { view } = before.pendingQuery;
    const pendingQuery = new PendingQuery(view, question);
    const unsure = complement(answeredFully(before.pendingQuery.collected), view.size);
    this.#begin(
      { ...before, ...nobodyTried(view.size), pendingQuery, wanted: heard, askedAtMs: nowMs, deadlineMs },
      unsure,
    );
  }

  /** Takes out what is complete, or as complete as it can be, or out of time. */
  finished(nowMs: number): Gathering[] {
    const finished: Gathering[] = [];
    for (const gathering of this.#open) {
      const isOver = nowMs >= gathering.deadlineMs || isAnswered(gathering);
      if (!isOver && (nowMs < this.#patientUntilMs(gathering) || this.#asksAgain(gathering, nowMs))) continue;
      this.#open.delete(gathering);
      this.#pendingQueries.end(gathering.pendingQuery);
      gathering.pendingQuery.collected.settle();
      finished.push(gathering);
    }
    return finished;
  }

  /** Most members have answered: what a few hear who are cut off from the rest says little about a run. */
  isOfMajority({ pendingQuery: { view, collected } }: Gathering): boolean {
    const present = copyOf(collected.heard, view.size);
    const own = view.positionOf(this.#self);
    if (own >= 0) insert(present, own);
    return view.isQuorum(present);
  }

  nextMs(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const gathering of this.#open) {
      next = Math.min(next, gathering.deadlineMs, isAnswered(gathering) ? LONG_AGO : this.#patientUntilMs(gathering));
    }
    return next;
  }

  /** Whoever is missing is not asked otherwise before this: answers keep coming. */
  #patientUntilMs({ pendingQuery, askAgainMs }: Gathering): number {
    return pendingQuery.open === 0
      ? LONG_AGO
      : Math.max(askAgainMs, pendingQuery.heardMs + this.#farMs(QUIET_ROUND_TRIPS));
  }

  /** What questions take longer where members are far from each other. */
  #farMs(roundTrips: number): number {
    return roundTrips * this.#roundTripMs();
  }

  /** Those who are held to be lost are not asked: others answer for them. */
  #lost(): Bitset {
    const { agreement } = this.#membership;
    const lost = emptyBitset(agreement.view.size);
    agreement.view.ids.forEach((id, position) => {
      if (agreement.isExcluded(id)) insert(lost, position);
    });
    return lost;
  }

  #begin(gathering: Gathering, avoid: Bitset): Gathering {
    const { pendingQuery, lineage, wanted, askedAtMs, deadlineMs } = gathering;
    this.#open.add(gathering);
    gathering.askAgainMs = askedAtMs + QUERY_TIMEOUT_MS + this.#farMs(ASK_AGAIN_ROUND_TRIPS);
    const timeoutMs = Math.min(QUERY_TIMEOUT_MS + this.#farMs(TIMEOUT_ROUND_TRIPS), deadlineMs - askedAtMs);
    this.#delegating.overLinks(
      pendingQuery,
      lineage,
      { ask: wanted, avoid, silent: EMPTY_BITSET, timeoutMs },
      askedAtMs,
    );
    return gathering;
  }

  /**
   * Those who are missing are dialled; of those who gave no answer, and in the end of all who are still missing, everybody
   * else is asked what they hold. Returns whether somebody is asked.
   */
  #asksAgain(gathering: Gathering, nowMs: number): boolean {
    const { pendingQuery, wanted, lineage, dialled, redialled, observed, observers } = gathering;
    this.#pendingQueries.close(pendingQuery);
    const { view, collected } = pendingQuery;
    collected.keepApart();
    const missing = copyOf(wanted, view.size);
    removeAll(missing, collected.heard);
    const silent = copyOf(missing, view.size);
    if (isEmpty(dialled)) removeAll(silent, complement(collected.failed, view.size));
    const timeoutMs = Math.min(ASK_AGAIN_TIMEOUT_MS + this.#farMs(DIAL_ROUND_TRIPS), gathering.deadlineMs - nowMs);
    gathering.askAgainMs = nowMs + timeoutMs;
    const others = copyOf(collected.heard, view.size);
    // Whoever was asked about all of them already has nothing new to tell.
    if (isWithin(silent, observed)) removeAll(others, observers);
    if (!isEmpty(silent) && !isEmpty(others)) {
      // Nobody is asked through those who may not answer: what others hold of them is sure to come.
      const avoid = complement(answeredFully(collected), view.size);
      insertAll(observed, silent);
      insertAll(observers, others);
      this.#delegating.overLinks(pendingQuery, lineage, { ask: others, avoid, silent, timeoutMs }, nowMs);
    }
    const isSecond = isWithin(missing, dialled);
    const already = isSecond ? redialled : dialled;
    const ask = copyOf(missing, view.size);
    removeAll(ask, already);
    const avoid = isSecond ? EMPTY_BITSET : copyOf(collected.failed, view.size);
    // Where few did not do, packets are being lost, and at each hop some more.
    const fanOut = (isEmpty(dialled) ? 1 : 2) * FAN_OUT + Math.floor(this.#farMs(FAN_OUT_PER_MS));
    insertAll(
      already,
      this.#delegating.directly(pendingQuery, lineage, { ask, avoid, silent: EMPTY_BITSET, timeoutMs }, fanOut, nowMs),
    );
    return pendingQuery.open > 0;
  }
}

function nobodyTried(size: number): Tried {
  const nobody = (): Bitset => emptyBitset(size);
  return { dialled: nobody(), redialled: nobody(), observed: nobody(), observers: nobody() };
}

/** Somebody was missing, and all have been heard since: whoever else was asked is not waited for. */
function isAnswered({ wanted, dialled, pendingQuery }: Gathering): boolean {
  return !isEmpty(dialled) && isWithin(wanted, pendingQuery.collected.heard);
}

/** Those who have answered to the end. Whoever told a part and then nothing more may not do better the next time. */
function answeredFully({ heard, failed }: PartialAggregate): Bitset {
  const sure = heard.slice();
  removeAll(sure, failed);
  return sure;
}
