// Gives requests the `traceparent` header of W3C Trace Context, and records those that are marked as sampled.

import { randomBytes } from "node:crypto";
import { TRACES } from "../../metrics/series/series.ts";
import type { Plan } from "../../plan/types.ts";
import type { Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import type { Recorder } from "../recording/recorder.ts";

/** Matches a `traceparent` header: version, trace id, parent id and flags. The lowest flag bit means sampled. */
const TRACEPARENT = /^(?!ff)[\da-f]{2}-(?!0{32})([\da-f]{32})-(?!0{16})[\da-f]{16}-[\da-f]([\da-f])(?:-|$)/;
const HEADER = "traceparent";
const VALUE_LENGTH = 55;

/** Header values are generated in batches of this size, because each call of `randomBytes` costs microseconds. */
const BATCH = 256;
/** Random bytes per header value. Their hex digits form the ids, and the last four bytes decide on sampling. */
const RANDOM_BYTES = 32;
const [DASH, ZERO, ONE] = Buffer.from("-01");

export class Tracer {
  readonly #sample: number;
  readonly #isSampledOnly: boolean;
  readonly #series: Recorder;
  readonly #swarmOf: ((monotonicMs: number) => number) | null;
  #values = "";
  #next = 0;
  #slot = 0;

  /** Without `swarmOf`, as in setup and teardown, no request is listed among the slowest. */
  static of({ trace }: Plan, series: Recorder, swarmOf?: (monotonicMs: number) => number): Tracer | undefined {
    return trace && new Tracer(trace, series, swarmOf ?? null);
  }

  private constructor(
    { sample, sampledOnly = false }: NonNullable<Plan["trace"]>,
    series: Recorder,
    swarmOf: ((monotonicMs: number) => number) | null,
  ) {
    this.#sample = sample;
    this.#isSampledOnly = sampledOnly;
    this.#series = series;
    this.#swarmOf = swarmOf;
  }

  /** Returns the request with a new trace, unless the test has set the header itself. */
  traced(request: PreparedRequest): PreparedRequest {
    if (ownValueOf(request) !== null) return request;
    if (this.#next === this.#values.length) this.#refill();
    const traceparent = this.#values.slice(this.#next, this.#next + VALUE_LENGTH);
    this.#next += 2 * RANDOM_BYTES;
    if (this.#isSampledOnly && traceparent.charCodeAt(VALUE_LENGTH - 1) !== ONE) return request;
    return { ...request, traceparent };
  }

  /** Returns the id of the request's trace if the target may have recorded it, and otherwise null. */
  sampledIdOf(request: PreparedRequest, { writtenMs, bytesSent, status }: Exchange): string | null {
    if (writtenMs === 0 && bytesSent === 0 && status === 0) return null;
    const { traceparent } = request;
    if (traceparent !== undefined)
      return traceparent.charCodeAt(VALUE_LENGTH - 1) === ONE ? traceparent.slice(3, 35) : null;
    const [, traceId, flags = "0"] = TRACEPARENT.exec(ownValueOf(request)?.trim() ?? "") ?? [];
    return Number.parseInt(flags, 16) % 2 === 1 ? traceId! : null;
  }

  /** Adds a sampled request to the list of slowest requests if it qualifies, however it has ended. */
  record(step: TracedStep, exchange: Exchange, isFailed: boolean): void {
    if (this.#swarmOf === null) return;
    this.#slot ||= this.#series.intern({ metric: TRACES, tags: [] }, "traces");
    const { scenario, name } = step;
    const durationMs = Math.max(0, step.durationOf(exchange));
    const endMs = Math.round(this.#swarmOf(exchange.endMs));
    const traceId = exchange.traceId!;
    this.#series.trace(this.#slot, { traceId, scenario, name, isFailed, durationMs, endMs, member: "" });
  }

  #refill(): void {
    const random = randomBytes(BATCH * RANDOM_BYTES);
    const text = Buffer.from(random.toString("hex"), "latin1");
    for (let i = 0; i < BATCH; i++) {
      const at = 2 * i * RANDOM_BYTES;
      const isSampled = random.readUInt32LE((i + 1) * RANDOM_BYTES - 4) < this.#sample * 2 ** 32;
      text[at] = text[at + 1] = text[at + 53] = ZERO!;
      text[at + 2] = text[at + 35] = text[at + 52] = DASH!;
      text[at + 54] = isSampled ? ONE! : ZERO!;
    }
    this.#values = text.toString("latin1");
    this.#next = 0;
  }
}

interface TracedStep {
  readonly scenario: string;
  readonly name: string;
  durationOf(exchange: Exchange): number;
}

function ownValueOf({ headers }: PreparedRequest): string | null {
  for (let i = 0; i < headers.length; i += 2)
    if (headers[i]!.length === HEADER.length && headers[i]!.toLowerCase() === HEADER) return headers[i + 1]!;
  return null;
}
