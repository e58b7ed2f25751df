// An operation stands for all requests that share a driver, checks and tags. It records them, and caches the handles
// (slots) of its metric series so that the hot path looks up nothing by name.

import type { Actor } from "../../common/actor.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import { endpointIn } from "../../metrics/series/endpoints.ts";
import { CHECKS, REQUESTS, type Tag } from "../../metrics/series/series.ts";
import type { Protocol } from "../../plan/types.ts";
import type { Driver, Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import { receivingMsOf } from "../../timing/receive-times.ts";
import { TargetWatch, type WatchedEndpoint } from "../recording/target-watch.ts";
import type { SessionContext } from "./context.ts";
import type { Evaluation } from "./evaluation.ts";
import type { StepFailures } from "./failures.ts";
import { reservedTags, seriesKey } from "./keys.ts";
import { NamedSeries } from "./named-series.ts";
import type { ObservedStep } from "./observer.ts";

/** These are the parts of an operation that do not depend on the values of its tags. */
export interface OperationBase extends ObservedStep {
  readonly context: SessionContext;
  readonly driver: Driver;
  readonly evaluation: Evaluation;
  readonly failures: StepFailures;
}

export class Operation implements ObservedStep {
  readonly name: string;
  readonly scenario: string;
  readonly protocol: Protocol;
  /** If true, the requests carry a `traceparent` in a run with `trace`. */
  readonly isTraced: boolean;
  readonly driver: Driver;
  readonly evaluation: Evaluation;
  /** This is false if there is no check and no capture. */
  readonly isEvaluated: boolean;
  /**
   * What to do if the target closes an idle connection without reading the request: interrupt the iteration, send the
   * request once more, or count it as an ordinary failure.
   */
  readonly ifUnread: "interrupt" | "resend" | "fail" = "interrupt";
  protected readonly context: SessionContext;
  protected readonly failures: StepFailures;
  protected readonly tags: readonly Tag[];
  /** A flat list of pairs: an outcome (see `#slotOf`) and the handle of its series. A step sees only a few outcomes. */
  readonly #slots: number[] = [];
  readonly #checkSlots: number[] = [];
  #series: NamedSeries | null = null;
  #watched: WatchedEndpoint | null = null;

  /** `tags` are all tags of the requests except `status` and `expected_response`. */
  constructor({ name, protocol, driver, evaluation, context, failures }: OperationBase, tags: readonly Tag[]) {
    this.name = name;
    this.scenario = tags.find((tag) => tag.name === "scenario")?.value ?? "";
    this.protocol = protocol;
    this.isTraced = protocol === "http" || protocol === "grpc";
    this.driver = driver;
    this.evaluation = evaluation;
    this.isEvaluated = evaluation.checks.length + evaluation.captures.length > 0 || evaluation.watchesOutcome === true;
    this.context = context;
    this.failures = failures;
    failures.timing ??= this;
    this.tags = tags;
  }

  /** Records additional metrics with the tags of this operation. */
  get series(): NamedSeries {
    return (this.#series ??= new NamedSeries(this.context.arena.series, this.tags));
  }

  /** Only the origin of the first request is noted, so that later ones cost nothing. */
  watchedAt(origin: string): WatchedEndpoint {
    return (this.#watched ??= TargetWatch.of(this.context.arena.series).endpoint(
      endpointIn({ metric: REQUESTS, tags: this.tags }) || this.name,
      origin,
    ));
  }

  /** Counts who has sent and who has served a request, which its step's failures are compared with. */
  noteParties({ instance, actor }: Exchange): void {
    if (instance !== undefined) this.failures.served.add(instance);
    if (actor !== undefined && actor.rows.length > 0) this.failures.served.addRows(actor.rows);
  }

  /** Returns the value that a request adds to `http_req_duration`. */
  durationOf({ startMs, endMs }: Exchange): number {
    return endMs - startMs;
  }

  /** Records a request that has ended, and returns true if it failed. `intendedMs` is NaN if it had no scheduled time. */
  record(request: PreparedRequest, exchange: Exchange, intendedMs: number): boolean {
    const { arena, scenario, intervalOf } = this.context;
    const { status, error, startMs, writtenMs, firstByteMs, endMs, setup } = exchange;
    if (error === "generator") {
      this.recordUnread(request, exchange);
      return true;
    }
    const isFailed = error !== null || !this.evaluation.isExpected(exchange);
    const slot = this.#slotOf(status, isFailed);
    arena.series.request(slot, exchange.bytesSent, exchange.bytesReceived);
    arena.series.sampleRequest(slot, exchange, isFailed);
    arena.requestEnded(intervalOf(endMs), isFailed);
    if (isFailed) this.failures.request(request, exchange);
    // Record timings for timeouts, but not for connection errors, which say nothing about response times.
    if (error !== null && error !== "timeout") return true;
    // Phases are recorded only if the driver reports the connection setup, because the sending time is derived from it.
    if (writtenMs > 0 && setup !== undefined) {
      const setupMs = setup === null ? 0 : setup.blockedMs + setup.connectingMs + setup.tlsMs;
      arena.phases(scenario, setup, writtenMs - startMs - setupMs, firstByteMs > 0 ? receivingMsOf(exchange) : -1);
    }
    const waitingMs = firstByteMs > 0 && writtenMs > 0 ? firstByteMs - writtenMs : -1;
    arena.series.timings(slot, endMs - startMs, endMs - (Number.isNaN(intendedMs) ? startMs : intendedMs), waitingMs);
    return isFailed;
  }

  /** Counts a request that was never sent as failed, along with all of its checks. */
  recordUnsent(kind: ErrorKind, reason: string, nowMs: number, actor?: Actor): void {
    const { arena, intervalOf } = this.context;
    arena.series.request(this.#slotOf(0, true), 0, 0);
    arena.series.sampleRequest(this.#slotOf(0, true), null, true);
    arena.requestEnded(intervalOf(nowMs), true);
    this.failures.unsent(kind, reason, actor);
    for (let i = 0; i < this.evaluation.checks.length; i++) arena.series.hit(this.#checkSlotOf(i), false);
  }

  recordUnanswered(bytesSent: number, bytesReceived: number): void {
    this.context.arena.series.unanswered(this.#slotOf(0, false), bytesSent, bytesReceived);
  }

  /** Records a stream that was healthy when its iteration was interrupted. It has no duration, as it has not ended. */
  recordOpenStream({ status, bytesSent, bytesReceived, endMs }: Exchange): void {
    const { arena, intervalOf } = this.context;
    arena.series.request(this.#slotOf(status, false), bytesSent, bytesReceived);
    arena.requestEnded(intervalOf(endMs), false);
  }

  /**
   * Records a request that the target never read, or that met a limit of the generator. The target has not failed, but
   * the user should learn why there is no response.
   */
  recordUnread(request: PreparedRequest, exchange: Exchange): void {
    this.recordUnanswered(exchange.bytesSent, exchange.bytesReceived);
    this.failures.request(request, exchange);
  }

  /** Returns true if a request that ended with the error "reset" is to be sent again. */
  repeats(_request: PreparedRequest, _exchange: Exchange): boolean {
    return false;
  }

  recordRepeated(request: PreparedRequest, exchange: Exchange): void {
    this.recordUnanswered(exchange.bytesSent, exchange.bytesReceived);
    this.failures.ofExchange("repeated", "the target closed a kept connection without a response", request, exchange);
  }

  recordErrorEvent(request: PreparedRequest, reason: string, actor: Actor | undefined): void {
    this.failures.ofConnection("error_event", reason, request, actor);
  }

  /** Records a check. A failed check is also listed as a failure, unless the request's own failure already covers it. */
  recordCheck(index: number, passed: boolean, request: PreparedRequest, exchange: Exchange): void {
    this.context.arena.series.hit(this.#checkSlotOf(index), passed);
    if (passed || exchange.error !== null || this.evaluation.checks[index]!.isOfStatus) return;
    this.failures.check(index, request, exchange);
  }

  /** Lists a check of a script that has failed for this response, unless the request is listed as failed itself. */
  explainFailedCheck(name: string, request: PreparedRequest, exchange: Exchange): void {
    if (!exchange.isFailed && exchange.error === null) this.failures.scriptCheck(name, request, exchange);
  }

  recordMissingCapture(index: number, request: PreparedRequest, exchange: Exchange, problem: string | null): void {
    if (exchange.error === null) this.failures.capture(index, request, exchange, problem);
  }

  #slotOf(status: number, isFailed: boolean): number {
    const outcome = 2 * status + (isFailed ? 1 : 0);
    const slots = this.#slots;
    for (let i = 0; i < slots.length; i += 2) if (slots[i] === outcome) return slots[i + 1]!;
    const tags = reservedTags({ status: String(status), expected_response: String(!isFailed) });
    const slot = this.context.arena.series.intern(seriesKey(REQUESTS, [...this.tags, ...tags]), "requests");
    slots.push(outcome, slot);
    return slot;
  }

  /** Returns the handle of a check's series. Checks are always recorded in order, so `#checkSlots` fills without gaps. */
  #checkSlotOf(index: number): number {
    if (index < this.#checkSlots.length) return this.#checkSlots[index]!;
    const tags = reservedTags({ check: this.evaluation.checks[index]!.name });
    const slot = this.context.arena.series.intern(seriesKey(CHECKS, [...this.tags, ...tags]), "rate");
    return (this.#checkSlots[index] = slot);
  }
}
