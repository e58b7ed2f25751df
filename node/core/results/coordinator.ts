// Gathering a run's results for oneself: everybody is asked over the links, and who is then missing once more, otherwise.

import type { Agreement } from "../agreement/agreement.ts";
import type { Positions } from "../frame.ts";
import {
  ASK_AGAIN_PATIENCE_MS,
  ASK_AGAIN_ROUND_TRIPS,
  DIAL_ROUND_TRIPS,
  FAN_OUT,
  FAN_OUT_PER_MS,
  GATHER_PATIENCE_MS,
  GATHER_TIMEOUT_MS,
  PATIENCE_ROUND_TRIPS,
  QUIET_ROUND_TRIPS,
} from "../limits.ts";
import type { Members } from "../membership/members.ts";
import type { LineageId, MemberId, RunId } from "../records.ts";
import {
  copyOf,
  emptyPositions,
  everybodyBut,
  insert,
  insertAll,
  isEmpty,
  isWithin,
  NOBODY,
  remove,
  removeAll,
} from "../view/bitset.ts";
import type { Delegating } from "./fan-out.ts";
import type { Collected } from "./partial-aggregate.ts";
import { Errand, type Errands, type Question } from "./pending-queries.ts";

const LONG_AGO = Number.NEGATIVE_INFINITY;

/** Who was asked again, and how. */
interface Tried {
  /** Those that were missing and have been dialled, and dialled once more: the first link may have been closing … */
  readonly dialled: Positions;
  readonly redialled: Positions;
  /** … those of whom others were asked what they hold, and these others. */
  readonly observed: Positions;
  readonly observers: Positions;
}

export interface Gathering extends Tried {
  readonly run: RunId;
  /** The series is gathered too: a judge needs none. */
  readonly withSeries: boolean;
  readonly lineage: LineageId;
  readonly errand: Errand;
  readonly wanted: Positions;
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
export interface Surroundings {
  readonly agreement: Pick<Agreement, "lineage" | "view" | "chain" | "isExcluded">;
  readonly members: Members;
  readonly neighbours: readonly MemberId[];
}

export class Gathers {
  readonly #self: MemberId;
  readonly #membership: Surroundings;
  readonly #errands: Errands;
  readonly #delegating: Delegating;
  readonly #roundTripMs: () => number;
  readonly #open = new Set<Gathering>();

  constructor(
    self: MemberId,
    membership: Surroundings,
    errands: Errands,
    delegating: Delegating,
    roundTripMs: () => number,
  ) {
    this.#self = self;
    this.#membership = membership;
    this.#errands = errands;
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
    const wanted = everybodyBut(lost, view.size);
    remove(wanted, view.positionOf(this.#self));
    return this.#begin(
      {
        run: question.run,
        withSeries,
        lineage: lineage.id,
        errand: new Errand(view, question),
        wanted,
        askedAtMs: nowMs,
        askAgainMs: LONG_AGO,
        deadlineMs: nowMs + GATHER_TIMEOUT_MS + this.#farMs(PATIENCE_ROUND_TRIPS + DIAL_ROUND_TRIPS),
        ...nobodyTried(view.size),
        tokens: [],
        forJudge: false,
      },
      lost,
    );
  }

  /** Asks those who have answered something else, in what time is left. */
  again(before: Gathering, question: Question, nowMs: number): void {
    const { heard } = before.errand.collected;
    const deadlineMs = Math.max(before.deadlineMs, nowMs + ASK_AGAIN_PATIENCE_MS + this.#farMs(PATIENCE_ROUND_TRIPS));
    const { view } = before.errand;
    const errand = new Errand(view, question);
    const unsure = everybodyBut(answeredFully(before.errand.collected), view.size);
    this.#begin({ ...before, ...nobodyTried(view.size), errand, wanted: heard, askedAtMs: nowMs, deadlineMs }, unsure);
  }

  /** Takes out what is complete, or as complete as it can be, or out of time. */
  finished(nowMs: number): Gathering[] {
    const finished: Gathering[] = [];
    for (const gathering of this.#open) {
      const isOver = nowMs >= gathering.deadlineMs || isAnswered(gathering);
      if (!isOver && (nowMs < this.#patientUntilMs(gathering) || this.#asksAgain(gathering, nowMs))) continue;
      this.#open.delete(gathering);
      this.#errands.end(gathering.errand);
      gathering.errand.collected.settle();
      finished.push(gathering);
    }
    return finished;
  }

  /** Most members have answered: what a few hear who are cut off from the rest says little about a run. */
  isOfMajority({ errand: { view, collected } }: Gathering): boolean {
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
  #patientUntilMs({ errand, askAgainMs }: Gathering): number {
    return errand.open === 0 ? LONG_AGO : Math.max(askAgainMs, errand.heardMs + this.#farMs(QUIET_ROUND_TRIPS));
  }

  /** What questions take longer where members are far from each other. */
  #farMs(roundTrips: number): number {
    return roundTrips * this.#roundTripMs();
  }

  /** Those who are held to be lost are not asked: others answer for them. */
  #lost(): Positions {
    const { agreement } = this.#membership;
    const lost = emptyPositions(agreement.view.size);
    agreement.view.ids.forEach((id, position) => {
      if (agreement.isExcluded(id)) insert(lost, position);
    });
    return lost;
  }

  #begin(gathering: Gathering, avoid: Positions): Gathering {
    const { errand, lineage, wanted, askedAtMs, deadlineMs } = gathering;
    this.#open.add(gathering);
    gathering.askAgainMs = askedAtMs + GATHER_PATIENCE_MS + this.#farMs(ASK_AGAIN_ROUND_TRIPS);
    const patienceMs = Math.min(GATHER_PATIENCE_MS + this.#farMs(PATIENCE_ROUND_TRIPS), deadlineMs - askedAtMs);
    this.#delegating.overLinks(errand, lineage, { ask: wanted, avoid, silent: NOBODY, patienceMs }, askedAtMs);
    return gathering;
  }

  /**
   * Those who are missing are dialled; of those who gave no answer, and in the end of all who are still missing, everybody
   * else is asked what they hold. Returns whether somebody is asked.
   */
  #asksAgain(gathering: Gathering, nowMs: number): boolean {
    const { errand, wanted, lineage, dialled, redialled, observed, observers } = gathering;
    this.#errands.close(errand);
    const { view, collected } = errand;
    collected.keepApart();
    const missing = copyOf(wanted, view.size);
    removeAll(missing, collected.heard);
    const silent = copyOf(missing, view.size);
    if (isEmpty(dialled)) removeAll(silent, everybodyBut(collected.failed, view.size));
    const patienceMs = Math.min(ASK_AGAIN_PATIENCE_MS + this.#farMs(DIAL_ROUND_TRIPS), gathering.deadlineMs - nowMs);
    gathering.askAgainMs = nowMs + patienceMs;
    const others = copyOf(collected.heard, view.size);
    // Whoever was asked about all of them already has nothing new to tell.
    if (isWithin(silent, observed)) removeAll(others, observers);
    if (!isEmpty(silent) && !isEmpty(others)) {
      // Nobody is asked through those who may not answer: what others hold of them is sure to come.
      const avoid = everybodyBut(answeredFully(collected), view.size);
      insertAll(observed, silent);
      insertAll(observers, others);
      this.#delegating.overLinks(errand, lineage, { ask: others, avoid, silent, patienceMs }, nowMs);
    }
    const isSecond = isWithin(missing, dialled);
    const already = isSecond ? redialled : dialled;
    const ask = copyOf(missing, view.size);
    removeAll(ask, already);
    const avoid = isSecond ? NOBODY : copyOf(collected.failed, view.size);
    // Where few did not do, packets are being lost, and at each hop some more.
    const fanOut = (isEmpty(dialled) ? 1 : 2) * FAN_OUT + Math.floor(this.#farMs(FAN_OUT_PER_MS));
    insertAll(
      already,
      this.#delegating.directly(errand, lineage, { ask, avoid, silent: NOBODY, patienceMs }, fanOut, nowMs),
    );
    return errand.open > 0;
  }
}

function nobodyTried(size: number): Tried {
  const nobody = (): Positions => emptyPositions(size);
  return { dialled: nobody(), redialled: nobody(), observed: nobody(), observers: nobody() };
}

/** Somebody was missing, and all have been heard since: whoever else was asked is not waited for. */
function isAnswered({ wanted, dialled, errand }: Gathering): boolean {
  return !isEmpty(dialled) && isWithin(wanted, errand.collected.heard);
}

/** Those who have answered to the end. Whoever told a part and then nothing more may not do better the next time. */
function answeredFully({ heard, failed }: Collected): Positions {
  const sure = heard.slice();
  removeAll(sure, failed);
  return sure;
}
