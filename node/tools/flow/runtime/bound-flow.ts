// Connects a scenario's compiled steps to one thread's protocol drivers and metrics, and records iterations and groups.

import type { Actor } from "../../../common/actor.ts";
import type { Phase } from "../../../engine/resources.ts";
import type { SessionContext } from "../../../engine/session/context.ts";
import { NO_EVALUATION } from "../../../engine/session/evaluation.ts";
import type { Occurrence } from "../../../engine/session/example.ts";
import { StepFailures } from "../../../engine/session/failures.ts";
import { reservedTags, seriesKey } from "../../../engine/session/keys.ts";
import { occurrenceOf } from "../../../engine/session/occurrence.ts";
import { MAX_EXAMPLES } from "../../../metrics/series/example.ts";
import {
  GROUP_DURATION,
  type IterationFailure,
  MAX_REASONS_PER_STEP,
  MAX_SERIES,
} from "../../../metrics/series/series.ts";
import { ITERATION_FAILED } from "../../../plan/syntax/thresholds.ts";
import type { Exchange, PreparedRequest, ServingInstance } from "../../../protocols/contract/driver.ts";
import { BoundRequest } from "./bound-request.ts";
import type { Flow } from "./flow.ts";
import type { Instruction } from "./instructions.ts";
import { SharedAttempts } from "./setup-backoff.ts";

export interface FlowOptions {
  /** If true, think steps take no time. */
  readonly skipsThinking?: boolean;
  /** Set if the steps are those of setup or teardown instead of a scenario. */
  readonly phase?: Phase;
}

export interface Failure {
  readonly kind: IterationFailure;
  /** The name of the step that failed, or of the data table that ran out of rows. */
  readonly step: string;
  readonly reason: string;
  readonly instance?: ServingInstance | undefined;
  readonly occurrence?: Occurrence;
}

export interface FailedRequest {
  readonly request: PreparedRequest;
  readonly exchange: Exchange;
}

/** This many of a step's failures keep their request, which is enough for the examples of all its reasons. */
const MAX_KEPT_REQUESTS = MAX_EXAMPLES * MAX_REASONS_PER_STEP;

export class BoundFlow {
  readonly instructions: readonly Instruction<BoundRequest>[];
  readonly start: number;
  readonly lastingCount: number;
  readonly options: FlowOptions;
  readonly trustsLoopback: boolean;
  /** It is null unless the scenario has an arrival rate. */
  readonly setupAttempts: SharedAttempts | null;
  readonly #scenario: string;
  readonly #context: SessionContext;
  readonly #failures = new Map<string, StepFailures>();
  readonly #keptRequests = new Map<string, number>();
  readonly #groupSlots = new Map<string, number>();
  /** Where the metric `iteration_failed` is stored, or -1 if it is not recorded. */
  readonly #rateSlot: number;

  /** Loads the protocol drivers that the steps need, so that the first iteration does not have to wait for them. */
  constructor(flow: Flow, context: SessionContext, options: FlowOptions) {
    // Cache at most MAX_SERIES tag combinations, because any further ones are merged into one overflow series anyway.
    const budget = { left: MAX_SERIES };
    this.instructions = flow.instructions.map((each) =>
      each.kind === "request" ? new BoundRequest(each, flow, context, budget) : each,
    );
    this.start = flow.start;
    this.lastingCount = flow.lastingCount;
    this.options = options;
    this.trustsLoopback = flow.scenario.http?.secureLoopback ?? true;
    this.setupAttempts = "curve" in flow.scenario.executor ? new SharedAttempts() : null;
    this.#scenario = flow.scenario.name;
    this.#context = context;
    const key = seriesKey(ITERATION_FAILED, reservedTags({ scenario: this.#scenario }));
    this.#rateSlot =
      flow.ratesIterations && options.phase === undefined ? context.arena.series.intern(key, "rate") : -1;
  }

  recordEnd(hasEndedEarly: boolean): void {
    if (this.#rateSlot >= 0) this.#context.arena.series.hit(this.#rateSlot, hasEndedEarly);
  }

  /** Copies a request that has failed its iteration, since the driver may reuse the body before the iteration ends. */
  kept(step: string, { request, exchange }: FailedRequest): Pick<Failure, "instance" | "occurrence"> {
    const count = this.#keptRequests.get(step) ?? 0;
    if (count === MAX_KEPT_REQUESTS) return { instance: exchange.instance };
    this.#keptRequests.set(step, count + 1);
    return { instance: exchange.instance, occurrence: occurrenceOf(request, exchange) };
  }

  /** Records why an iteration failed. Setup and teardown are skipped, as they report failures in their result. */
  recordFailure({ kind, step, reason, instance, occurrence }: Failure, actor: Actor): void {
    if (this.options.phase !== undefined) return;
    const create = (): StepFailures =>
      new StepFailures(this.#context.arena.series, this.#scenario, step, NO_EVALUATION);
    this.#failures.getOrInsertComputed(step, create).ofIteration(kind, reason, actor, instance, occurrence);
    this.#context.observer?.onFailed?.(step, reason);
  }

  recordGroup(group: string, durationMs: number): void {
    const { series } = this.#context.arena;
    let slot = this.#groupSlots.get(group);
    if (slot === undefined) {
      slot = series.intern(seriesKey(GROUP_DURATION, reservedTags({ scenario: this.#scenario, group })), "trend");
      this.#groupSlots.set(group, slot);
    }
    series.observe(slot, durationMs);
  }
}
