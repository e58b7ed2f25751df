// Coordinates gathers. In a gather, this agent queries all members for a run's results over existing links, and then
// retries the missing members by other routes.

import { ANY_POINTS } from "../aggregation/series-cursor.ts";
import type { Agreement } from "../agreement/agreement.ts";
import type { Bitset } from "../frame.ts";
import {
  LONG_AGO,
  RETRY_TIMEOUT_MS,
  RETRY_ROUND_TRIPS,
  DIAL_ROUND_TRIPS,
  FAN_OUT,
  FAN_OUT_PER_MS,
  QUERY_TIMEOUT_MS,
  GATHER_TIMEOUT_MS,
  TIMEOUT_ROUND_TRIPS,
  QUIET_ROUND_TRIPS,
} from "../limits.ts";
import type { Members } from "../membership/members.ts";
import type { LineageId, MemberId, RunControl, RunId } from "../records.ts";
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
import { isSameQuestion, PendingQuery, type PendingQueries, type QueryParams } from "./pending-queries.ts";

/** The retries made so far while collecting results. */
interface Retries {
  /**
   * `dialled` holds the missing members that were dialled. `redialled` holds those that were dialled a second time,
   * because the first link may have been closing.
   */
  readonly dialled: Bitset;
  readonly redialled: Bitset;
  /**
   * `observed` holds the missing members whose replicated reports were requested, and `observers` the members that were
   * queried for those reports.
   */
  readonly observed: Bitset;
  readonly observers: Bitset;
}

export interface Gather extends Retries {
  readonly run: RunId;
  /** Whether the time series is collected too. `AbortMonitor` does not need it. */
  readonly withSeries: boolean;
  readonly lineage: LineageId;
  readonly pendingQuery: PendingQuery;
  readonly wanted: Bitset;
  readonly askedAtMs: number;
  readonly deadlineMs: number;
  /** Extra time added to every timeout, for large results that are sent in slices or for members short of CPU. */
  readonly extraMs: number;
  /** Returns whether this agent may open new connections to the members that have not responded. */
  readonly mayDial: (nowMs: number) => boolean;
  /** From this time on, missing members may be retried by other routes, even if some queries are still open. */
  retryFromMs: number;
  /** The tokens of the summary requests that are waiting for these results. */
  readonly tokens: number[];
  /** The cursor that those requests share (`aggregation/series-cursor.ts`). Without one they get the whole time series. */
  seriesAfter: string | undefined;
  /** True if `AbortMonitor` is waiting for these results, to check whether a threshold aborts the run. */
  forAbortMonitor: boolean;
  /** The value of `run.control` when the members were queried. */
  control?: RunControl;
}

/** The membership state that is needed to gather results. */
export interface Deps {
  readonly agreement: Pick<Agreement, "lineage" | "view" | "chain" | "isExcluded" | "slowdown">;
  readonly members: Members;
  readonly neighbours: readonly MemberId[];
}

export class Coordinator {
  readonly #self: MemberId;
  readonly #membership: Deps;
  readonly #pendingQueries: PendingQueries;
  readonly #fanOut: FanOut;
  readonly #roundTripMs: () => number;
  readonly #open = new Set<Gather>();

  constructor(
    self: MemberId,
    membership: Deps,
    pendingQueries: PendingQueries,
    fanOut: FanOut,
    roundTripMs: () => number,
  ) {
    this.#self = self;
    this.#membership = membership;
    this.#pendingQueries = pendingQueries;
    this.#fanOut = fanOut;
    this.#roundTripMs = roundTripMs;
  }

  /** Returns a collection of the run's results that is already in progress and that a second request can share. */
  inProgress(
    withSeries: boolean,
    wanted: Pick<QueryParams, "run" | "isFolded" | "withExchanges" | "question">,
  ): Gather | undefined {
    const { run, isFolded, withExchanges, question } = wanted;
    return [...this.#open].find((one) => {
      const { params } = one.pendingQuery;
      const isSame = one.run === run && isSameQuestion(params.question, question);
      return (
        isSame &&
        (one.withSeries || !withSeries) &&
        (isFolded || !params.isFolded) &&
        (params.withExchanges || !withExchanges)
      );
    });
  }

  open(params: QueryParams, settings: Pick<Gather, "withSeries" | "extraMs" | "mayDial">, nowMs: number): Gather {
    const { view, lineage } = this.#membership.agreement;
    // Members that are considered lost are not queried. Peers that hold their reports respond for them.
    const lost = view.setWhere((id) => this.#membership.agreement.isExcluded(id));
    const wanted = complement(lost, view.size);
    remove(wanted, view.positionOf(this.#self));
    return this.#begin(
      {
        ...settings,
        run: params.run,
        lineage: lineage.id,
        pendingQuery: new PendingQuery(view, params),
        wanted,
        askedAtMs: nowMs,
        retryFromMs: LONG_AGO,
        deadlineMs:
          nowMs + GATHER_TIMEOUT_MS + 2 * settings.extraMs + this.#roundTripsMs(TIMEOUT_ROUND_TRIPS + DIAL_ROUND_TRIPS),
        ...noRetries(view.size),
        tokens: [],
        seriesAfter: ANY_POINTS,
        forAbortMonitor: false,
      },
      lost,
    );
  }

  /** Starts a second query to the members that responded to the query `before`. Extends the deadline if necessary. */
  again(before: Gather, params: QueryParams, nowMs: number): void {
    const { heard } = before.pendingQuery.collected;
    const timeoutMs = RETRY_TIMEOUT_MS + before.extraMs + this.#roundTripsMs(TIMEOUT_ROUND_TRIPS);
    const deadlineMs = Math.max(before.deadlineMs, nowMs + timeoutMs);
    const { view } = before.pendingQuery;
    const pendingQuery = new PendingQuery(view, params);
    const unsure = complement(fullyResponded(before.pendingQuery.collected), view.size);
    this.#begin(
      { ...before, ...noRetries(view.size), pendingQuery, wanted: heard, askedAtMs: nowMs, deadlineMs },
      unsure,
    );
  }

  /** Removes and returns the result collections that are complete, cannot make further progress, or have timed out. */
  finished(nowMs: number): Gather[] {
    const finished: Gather[] = [];
    for (const gather of this.#open) {
      const isOver = nowMs >= gather.deadlineMs || isCompleteAfterRetry(gather);
      if (!isOver && (nowMs < this.#retryAtMs(gather) || this.#retryMissing(gather, nowMs))) continue;
      this.#open.delete(gather);
      this.#pendingQueries.end(gather.pendingQuery);
      gather.pendingQuery.collected.settle();
      finished.push(gather);
    }
    return finished;
  }

  /** Returns true if a quorum has responded. The results of a partitioned minority say little about the whole run. */
  hasQuorum({ pendingQuery: { view, collected } }: Gather): boolean {
    const present = copyOf(collected.heard, view.size);
    const own = view.positionOf(this.#self);
    if (own >= 0) insert(present, own);
    return view.isQuorum(present);
  }

  nextMs(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const gather of this.#open) {
      next = Math.min(next, gather.deadlineMs, isCompleteAfterRetry(gather) ? LONG_AGO : this.#retryAtMs(gather));
    }
    return next;
  }

  /** Returns the earliest time at which missing members are retried. Each response that arrives postpones it. */
  #retryAtMs({ pendingQuery, retryFromMs }: Gather): number {
    return pendingQuery.open === 0
      ? LONG_AGO
      : Math.max(retryFromMs, pendingQuery.heardMs + this.#roundTripsMs(QUIET_ROUND_TRIPS));
  }

  /** Returns the duration of the given number of round trips, which is added to timeouts on high-latency networks. */
  #roundTripsMs(roundTrips: number): number {
    return roundTrips * this.#roundTripMs();
  }

  #begin(gather: Gather, avoid: Bitset): Gather {
    const { pendingQuery, lineage, wanted, askedAtMs, deadlineMs, extraMs } = gather;
    const firstMs = QUERY_TIMEOUT_MS + extraMs;
    this.#open.add(gather);
    gather.retryFromMs = askedAtMs + firstMs + this.#roundTripsMs(RETRY_ROUND_TRIPS);
    const timeoutMs = Math.min(firstMs + this.#roundTripsMs(TIMEOUT_ROUND_TRIPS), deadlineMs - askedAtMs);
    this.#fanOut.overLinks(pendingQuery, lineage, { ask: wanted, avoid, silent: EMPTY_BITSET, timeoutMs }, askedAtMs);
    return gather;
  }

  /**
   * Retries the missing members by dialling them. The responsive members are also queried for replicated reports: first
   * for those of the failed members, and in later retries for those of all missing members. Returns true if any query
   * was sent.
   */
  #retryMissing(gather: Gather, nowMs: number): boolean {
    const { pendingQuery, wanted, lineage, dialled, redialled, observed, observers } = gather;
    this.#pendingQueries.close(pendingQuery);
    const { view, collected } = pendingQuery;
    collected.keepApart();
    const missing = copyOf(wanted, view.size);
    removeAll(missing, collected.heard);
    const silent = copyOf(missing, view.size);
    if (isEmpty(dialled)) removeAll(silent, complement(collected.failed, view.size));
    const timeoutMs = Math.min(
      RETRY_TIMEOUT_MS + gather.extraMs + this.#roundTripsMs(DIAL_ROUND_TRIPS),
      gather.deadlineMs - nowMs,
    );
    gather.retryFromMs = nowMs + timeoutMs;
    const others = copyOf(collected.heard, view.size);
    // A member that was already queried about all the silent members has nothing new to report.
    if (isWithin(silent, observed)) removeAll(others, observers);
    if (!isEmpty(silent) && !isEmpty(others)) {
      // Queries are routed around members that may not respond, so that the replicated reports are sure to arrive.
      const avoid = complement(fullyResponded(collected), view.size);
      insertAll(observed, silent);
      insertAll(observers, others);
      this.#fanOut.overLinks(pendingQuery, lineage, { ask: others, avoid, silent, timeoutMs }, nowMs);
    }
    if (!gather.mayDial(nowMs)) return pendingQuery.open > 0;
    const isSecond = isWithin(missing, dialled);
    const already = isSecond ? redialled : dialled;
    const ask = copyOf(missing, view.size);
    removeAll(ask, already);
    const avoid = isSecond ? EMPTY_BITSET : copyOf(collected.failed, view.size);
    // If the first few dials were not enough, packets are being lost at every hop, so later retries dial twice as many
    // members.
    const maxDials = (isEmpty(dialled) ? 1 : 2) * FAN_OUT + Math.floor(this.#roundTripsMs(FAN_OUT_PER_MS));
    insertAll(
      already,
      this.#fanOut.directly(pendingQuery, lineage, { ask, avoid, silent: EMPTY_BITSET, timeoutMs }, maxDials, nowMs),
    );
    return pendingQuery.open > 0;
  }
}

function noRetries(size: number): Retries {
  const empty = (): Bitset => emptyBitset(size);
  return { dialled: empty(), redialled: empty(), observed: empty(), observers: empty() };
}

/**
 * Returns true if a retry was needed and all wanted members have now responded. Other open queries are then not
 * awaited.
 */
function isCompleteAfterRetry({ wanted, dialled, pendingQuery }: Gather): boolean {
  return !isEmpty(dialled) && isWithin(wanted, pendingQuery.collected.heard);
}

/** Returns the members whose response was complete. A member that sent only a partial response may fail again. */
function fullyResponded({ heard, failed }: PartialAggregate): Bitset {
  const sure = heard.slice();
  removeAll(sure, failed);
  return sure;
}
