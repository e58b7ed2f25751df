// Records why the requests, checks and captures of one step fail. Text is masked and sampled only for the first failures
// of their kind, so a run in which everything fails is about as fast as any other.

import type { Actor } from "../../common/actor.ts";
import { REASON } from "../../common/reasons.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import { FAILURES, type IterationFailure, MAX_REASONS_PER_STEP, OTHER, type Tag } from "../../metrics/series/series.ts";
import { isCredentialName, MASK } from "../../plan/syntax/secrets.ts";
import type { Exchange, PreparedRequest, ServingInstance } from "../../protocols/contract/driver.ts";
import { isRedirect } from "../../protocols/http/redirect.ts";
import { siteUrlOf } from "../../protocols/http/virtual-host.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Recorder } from "../recording/recorder.ts";
import { type Evaluation, NO_VALUE } from "./evaluation.ts";
import { Evidence } from "./evidence.ts";
import type { Occurrence } from "./example.ts";
import { reservedTags, seriesKey } from "./keys.ts";
import { withCredentials } from "./observer.ts";
import { occurrenceOf, sentOf } from "./occurrence.ts";
import { bodyTextOf, shown } from "./sample.ts";
import { Served } from "./served.ts";

type KindWithoutResponse = ErrorKind | IterationFailure | "test_fail" | "repeated" | "error_event" | "call";
type Kind = KindWithoutResponse | "status" | "check" | "missing_capture";

/** At most this many unmasked reasons are cached. A higher value would spend memory on reasons that rarely recur. */
const MAX_REMEMBERED_REASONS = 100;

/** Actual values that are shown unmasked even for a check on a credential, because they reveal nothing. */
const NO_SECRETS: ReadonlySet<string> = new Set([NO_VALUE, "null", "true", "false", '""']);

/** The failure series that have the same status and kind. */
interface Cause {
  readonly status: number;
  readonly kind: Kind;
  /** Maps the reason before masking to its series' slot, the handle that `Recorder.intern` returned. */
  readonly slots: Map<string, number>;
  /** Maps the masked reason to its series' slot. */
  readonly masked: Map<string, number>;
}

export class StepFailures {
  readonly #series: Recorder;
  readonly #evidence: Evidence;
  readonly #tags: readonly Tag[];
  readonly #evaluation: Evaluation;
  readonly #causes: Cause[] = [];
  /** The previous failure is cached, because a step usually fails in the same way again. */
  #latestStatus = -1;
  #latestKind: Kind = "status";
  #latestReason = "";
  #latestSlot = 0;
  readonly served: Served;
  /** The step's operation, whose duration of a request an example must agree with. */
  timing: { durationOf(exchange: Exchange): number } | null = null;

  /** `isReserved` is false if `name` does not come from the plan, as with the URL of a script's request. */
  constructor(series: Recorder, scenario: string, name: string, evaluation: Evaluation, isReserved = true) {
    this.#series = series;
    this.#evidence = Evidence.of(series);
    this.served = Served.of(series, scenario, name);
    this.#tags = [...reservedTags({ scenario }), { name: "name", value: name, isReserved }];
    this.#evaluation = evaluation;
  }

  /** Counts a request that ended with an error or an unexpected status. */
  request(request: PreparedRequest, exchange: Exchange): void {
    const note = this.#evaluation.notesCookies && mayBeForCookies(request, exchange) ? REASON.withCookies : "";
    const slot = this.#slotOf(exchange.status, exchange.error ?? "status", exchange.reason() + note, request);
    if (this.#count(slot, request, exchange))
      this.#sample(slot, locationTextOf(exchange) ?? bodyTextOf(exchange), request);
  }

  /** Counts a failure of a request whose status is not the cause. */
  ofExchange(kind: KindWithoutResponse, reason: string, request: PreparedRequest, exchange: Exchange): void {
    this.#count(this.#slotOf(0, kind, reason, null), request, exchange);
  }

  /** Counts a failure that has happened on a stream or a connection, some time after `request` has opened it. */
  ofConnection(kind: KindWithoutResponse, reason: string, request: PreparedRequest, actor: Actor | undefined): void {
    const [slot, atMs] = [this.#slotOf(0, kind, reason, request), monotonicMs()];
    this.#series.failure(slot);
    if (this.#evidence.failed(slot, atMs, actor))
      this.#evidence.addExample({ atMs, status: 0, actor, ...sentOf(withCredentials(request)) });
  }

  /** Counts an iteration that has ended early. `instance` and `occurrence` are of the request that has caused that. */
  ofIteration(
    kind: IterationFailure,
    reason: string,
    actor: Actor,
    instance?: ServingInstance,
    occurrence?: Occurrence,
  ): void {
    const [slot, atMs] = [this.#slotOf(0, kind, reason, null), occurrence?.atMs ?? monotonicMs()];
    this.#series.failure(slot);
    if (this.#evidence.failed(slot, atMs, actor, instance?.name, this.served.shareOf(instance)))
      this.#evidence.addExample(occurrence ?? { atMs, status: 0, actor });
  }

  /** Counts a failure that has no request. */
  unsent(kind: KindWithoutResponse | "check", reason: string, actor?: Actor, sample = "", atMs = monotonicMs()): void {
    const slot = this.#slotOf(0, kind, reason, null);
    if (this.#series.failure(slot) && this.#evidence.keepsSamples) this.#sample(slot, sample, null);
    if (this.#evidence.failed(slot, atMs, actor)) this.#evidence.addExample({ atMs, status: 0, actor });
  }

  /** Counts a failed check of a script. The checked value is unknown, so the response is stored as the example. */
  scriptCheck(name: string, request: PreparedRequest, exchange: Exchange): void {
    exchange.instance?.recordFailedCheck(exchange);
    const slot = this.#slotOf(exchange.status, "check", name, null);
    if (this.#count(slot, request, exchange)) this.#sample(slot, bodyTextOf(exchange), request);
  }

  check(index: number, request: PreparedRequest, exchange: Exchange): void {
    exchange.instance?.recordFailedCheck(exchange);
    const { name, field } = this.#evaluation.checks[index]!;
    const slot = this.#slotOfName(this.#causeOf(exchange.status, "check"), name);
    if (!this.#count(slot, request, exchange)) return;
    const actual = this.#evaluation.actualOf(index, exchange);
    this.#sample(slot, isCredentialName(field) && !NO_SECRETS.has(actual) ? MASK : actual, request);
  }

  capture(index: number, request: PreparedRequest, exchange: Exchange, problem: string | null = null): void {
    exchange.instance?.recordFailedCheck(exchange);
    const cause = this.#causeOf(exchange.status, "missing_capture");
    const name = this.#evaluation.captures[index]!;
    const slot =
      problem === null
        ? this.#slotOfName(cause, name)
        : this.#slotOfReason(cause, `${name}, because ${problem}`, request);
    if (!this.#count(slot, request, exchange)) return;
    const nearest = this.#evaluation.nearestOf?.(index, exchange) ?? "";
    this.#sample(slot, nearest === "" ? bodyTextOf(exchange) : `(${nearest}) ${bodyTextOf(exchange)}`, request);
  }

  /** Counts a failure, and returns true if it still needs a sample. */
  #count(slot: number, request: PreparedRequest, exchange: Exchange): boolean {
    const { traceId, startMs, actor, instance } = exchange;
    if (traceId !== undefined) this.#series.setTraceId(slot, traceId);
    const needsSample = this.#series.failure(slot) && this.#evidence.keepsSamples;
    if (this.#evidence.failed(slot, startMs, actor, instance?.name, this.served.shareOf(instance), this.served))
      this.#evidence.addExample({ ...occurrenceOf(request, exchange), durationMs: this.timing?.durationOf(exchange) });
    return needsSample;
  }

  /** Stores `text` as the example shown for a failure. Empty text is skipped, so that a later response can provide one. */
  #sample(slot: number, text: string, request: PreparedRequest | null): void {
    if (text !== "") this.#series.setSample(slot, shown(text, request, this.#series.mask));
  }

  #slotOf(status: number, kind: Kind, reason: string, request: PreparedRequest | null): number {
    if (status === this.#latestStatus && kind === this.#latestKind && reason === this.#latestReason)
      return this.#latestSlot;
    this.#latestSlot = this.#slotOfReason(this.#causeOf(status, kind), reason, request);
    this.#latestStatus = status;
    this.#latestKind = kind;
    this.#latestReason = reason;
    return this.#latestSlot;
  }

  #causeOf(status: number, kind: Kind): Cause {
    const causes = this.#causes;
    for (let i = 0; i < causes.length; i++)
      if (causes[i]!.status === status && causes[i]!.kind === kind) return causes[i]!;
    causes.push({ status, kind, slots: new Map(), masked: new Map() });
    return causes.at(-1)!;
  }

  #slotOfReason(cause: Cause, reason: string, request: PreparedRequest | null): number {
    const { slots, masked } = cause;
    const known = slots.get(reason);
    if (known !== undefined) return known;
    // Past the limit, count the reason as OTHER and skip the masking. A target may put an id into every message.
    if (masked.size >= MAX_REASONS_PER_STEP) return this.#slotOfName(cause, OTHER, false);
    const text = shown(reason, request, this.#series.mask);
    const slot = masked.get(text) ?? this.#intern(cause, text, false);
    masked.set(text, slot);
    if (slots.size < MAX_REMEMBERED_REASONS) slots.set(reason, slot);
    return slot;
  }

  #slotOfName(cause: Cause, name: string, isReserved = true): number {
    let slot = cause.slots.get(name);
    if (slot === undefined) cause.slots.set(name, (slot = this.#intern(cause, name, isReserved)));
    return slot;
  }

  #intern({ status, kind }: Cause, reason: string, isReserved: boolean): number {
    const tags = [...this.#tags, ...reservedTags({ status: String(status), kind })];
    return this.#series.intern(
      seriesKey(FAILURES, [...tags, { name: "reason", value: reason, isReserved }]),
      "failures",
    );
  }
}

/** A target refuses cookies with these statuses, for example because a session needs a CSRF token. */
function mayBeForCookies(request: PreparedRequest, { status }: Exchange): boolean {
  if (status !== 400 && status !== 403 && status !== 431) return false;
  return (request.cookies?.headerFor(siteUrlOf(request)) ?? null) !== null;
}

/** Leaves out the query, in which a login passes its codes. */
function locationTextOf(exchange: Exchange): string | undefined {
  const location = isRedirect(exchange) ? exchange.header("location") : null;
  return location === null ? undefined : `(a redirect to ${location.split(/[?#]/, 1)[0]})`;
}
