// Records why the requests, checks and captures of one step fail. Text is masked and sampled only for the first failure
// of its kind, so a run in which everything fails is about as fast as any other.

import { REASON } from "../../common/reasons.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import { FAILURES, type IterationFailure, MAX_REASONS_PER_STEP, OTHER, type Tag } from "../../metrics/series/series.ts";
import { isCredentialName, MASK } from "../../plan/syntax/secrets.ts";
import type { Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import { isRedirect } from "../../protocols/http/redirect.ts";
import { siteUrlOf } from "../../protocols/http/virtual-host.ts";
import type { Recorder } from "../recording/recorder.ts";
import { type Evaluation, NO_VALUE } from "./evaluation.ts";
import { reservedTags, seriesKey } from "./keys.ts";
import { bodyTextOf, shown } from "./sample.ts";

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
  readonly #tags: readonly Tag[];
  readonly #evaluation: Evaluation;
  readonly #causes: Cause[] = [];
  /** The previous failure is cached, because a step usually fails in the same way again. */
  #latestStatus = -1;
  #latestKind: Kind = "status";
  #latestReason = "";
  #latestSlot = 0;

  /** `isReserved` is false if `name` does not come from the plan, as with the URL of a script's request. */
  constructor(series: Recorder, scenario: string, name: string, evaluation: Evaluation, isReserved = true) {
    this.#series = series;
    this.#tags = [...reservedTags({ scenario }), { name: "name", value: name, isReserved }];
    this.#evaluation = evaluation;
  }

  /** Counts a request that ended with an error or an unexpected status. */
  request(request: PreparedRequest, exchange: Exchange): void {
    const note = this.#evaluation.notesCookies && mayBeForCookies(request, exchange) ? REASON.withCookies : "";
    const slot = this.#slotOf(exchange.status, exchange.error ?? "status", exchange.reason() + note, request);
    if (this.#count(slot, exchange)) this.#sample(slot, locationTextOf(exchange) ?? bodyTextOf(exchange), request);
  }

  errorEvent(request: PreparedRequest, reason: string): void {
    this.#series.failure(this.#slotOf(0, "error_event", reason, request));
  }

  /** Counts a failure that has no response. */
  unsent(kind: KindWithoutResponse, reason: string, sample = ""): void {
    const slot = this.#slotOf(0, kind, reason, null);
    if (this.#series.failure(slot)) this.#sample(slot, sample, null);
  }

  /** Counts a failed check of a script. The checked value is unknown, so the response is stored as the example. */
  scriptCheck(name: string, request: PreparedRequest, exchange: Exchange): void {
    const slot = this.#slotOf(exchange.status, "check", name, null);
    if (this.#count(slot, exchange)) this.#sample(slot, bodyTextOf(exchange), request);
  }

  check(index: number, request: PreparedRequest, exchange: Exchange): void {
    const { name, field } = this.#evaluation.checks[index]!;
    const slot = this.#slotOfName(this.#causeOf(exchange.status, "check"), name);
    if (!this.#count(slot, exchange)) return;
    const actual = this.#evaluation.actualOf(index, exchange);
    this.#sample(slot, isCredentialName(field) && !NO_SECRETS.has(actual) ? MASK : actual, request);
  }

  capture(index: number, request: PreparedRequest, exchange: Exchange, problem: string | null = null): void {
    const cause = this.#causeOf(exchange.status, "missing_capture");
    const name = this.#evaluation.captures[index]!;
    const slot =
      problem === null
        ? this.#slotOfName(cause, name)
        : this.#slotOfReason(cause, `${name}, because ${problem}`, request);
    if (!this.#count(slot, exchange)) return;
    const nearest = this.#evaluation.nearestOf?.(index, exchange) ?? "";
    this.#sample(slot, nearest === "" ? bodyTextOf(exchange) : `(${nearest}) ${bodyTextOf(exchange)}`, request);
  }

  /** Counts a failure, and returns true if no example text has been stored for it yet. */
  #count(slot: number, { traceId }: Exchange): boolean {
    if (traceId !== undefined) this.#series.setTraceId(slot, traceId);
    return this.#series.failure(slot);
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
