// Follows the events of one stream. If it comes from a model server, this measures its tokens and finds its errors.

import { type ErrorDetail, errorDetail, withoutValues } from "../../metrics/errors/error-details.ts";
import { NO_ANSWER_REASON, STREAMS_WITHOUT_ANSWER } from "../../metrics/series/series.ts";
import { parseObject } from "../../plan/syntax/is-map.ts";
import { doubtMs, intervalStartMs } from "../../timing/receive-times.ts";
import type { DriverSeries } from "../contract/driver.ts";
import type { ServerEvent } from "./event-parser.ts";
import {
  errorMessageOf,
  type EventFacts,
  isError,
  isErrorOfModel,
  isMarkedError,
  MAY_BE_MARKED,
  TOKEN_FORMATS,
  type TokenFormat,
} from "./token-formats.ts";

/** A gateway may send events of its own first. Searching more of them for a marker would slow down other streams. */
const MAX_SEARCHED_EVENTS = 32;
/** No model reads or writes this many tokens in one request. With a higher limit, one wrong count would ruin the totals. */
const MAX_TOKENS = 100_000_000;

const NOT_JSON = errorDetail("protocol", "an event of the model's stream is not a JSON object");
const BAD_USAGE = errorDetail("protocol", `a token count of the stream is not an integer from 0 to ${MAX_TOKENS}`);
const ABORTED = errorDetail("protocol", "the model's stream has the finish_reason abort or error");
const UNFINISHED = errorDetail("protocol", "the model's stream ended before its last event");

const NO_ANSWER = errorDetail("protocol", NO_ANSWER_REASON);

/** Where the streams of one step record their tokens. */
export interface TokenSeries extends Pick<DriverSeries, "add" | "observe" | "requestBegan"> {
  /** The object that stands for the step, if that is not this one. */
  readonly step?: object;
}

/**
 * The steps that have streamed a model's answer in this thread. Servers report errors in too many ways to know them all.
 * The summary applies the same rule to the streams that came earlier (core/aggregation/model-streams.ts).
 */
const answering = new WeakSet<object>();

export class TokenMeter {
  error: ErrorDetail | null = null;
  readonly #series: TokenSeries;
  readonly #expectsError: boolean;
  #format: TokenFormat | null = null;
  #searchedEvents = 0;
  #contentEvents = 0;
  #firstMs = 0;
  #firstDoubtMs = 0;
  #lastMs = 0;
  #lastDoubtMs = 0;
  #hasReasoning = false;
  #hasSeveralAnswers = false;
  #isFinished = false;
  #lacksAnswer = false;
  #inputTokens: number | null = null;
  #outputTokens: number | null = null;
  #reasoningTokens = 0;

  constructor(series: TokenSeries, expectsError = false) {
    this.#series = series;
    this.#expectsError = expectsError;
  }

  get isOfModel(): boolean {
    return this.#format !== null || this.error !== null;
  }

  get needsEvents(): boolean {
    return this.error === null && (this.#format !== null || this.#searchedEvents < MAX_SEARCHED_EVENTS);
  }

  /** The most by which a recorded time may be too long. */
  get doubtMs(): number {
    return Math.max(
      this.#firstDoubtMs,
      (this.#firstDoubtMs + this.#lastDoubtMs) / Math.max(1, this.#contentEvents - 1),
    );
  }

  /** Call this during the read that completes the event. */
  take({ type, data }: ServerEvent, nowMs: number): void {
    if (!this.needsEvents || type === "ping") return;
    if (this.#format === null) this.#recognise(type, data);
    if (this.#format === null) return;
    const isDone = data.startsWith("[DONE]");
    const event = isDone ? null : parseObject(data);
    if (type === "error" || (event !== null && isError(event))) this.#failWith(data);
    else if (event !== null) this.#note(this.#format.read(event), nowMs);
    else if (isDone) this.#isFinished = true;
    else if (data !== "" && (type === "message" || data.startsWith("{"))) this.error = NOT_JSON;
    // A test may stop reading at the last event, before the server ends the stream.
    if (this.#isFinished) this.#needAnswer();
  }

  /** Until late 2025, llama.cpp sent its errors in a field named `error`, followed by an ordinary `[DONE]`. */
  takeErrorField(value: string): void {
    if (this.needsEvents && isMarkedError(parseObject(value))) this.#failWith(value);
  }

  /** Call this if the server, and not the test, has ended the stream. */
  onResponseEnd(): void {
    if (this.#format !== null && !this.#isFinished) this.error ??= UNFINISHED;
    this.#needAnswer();
  }

  #needAnswer(): void {
    this.#lacksAnswer = this.#contentEvents === 0 && !this.#expectsError;
    if (this.#lacksAnswer && answering.has(this.#series.step ?? this.#series)) this.error ??= NO_ANSWER;
  }

  /** Call this at the end of a stream that has not failed. Quick errors would otherwise improve the times. */
  record(startMs: number): void {
    if (this.#format === null && !this.#lacksAnswer) return;
    const series = this.#series;
    series.requestBegan?.(startMs);
    if (this.#lacksAnswer) series.add(STREAMS_WITHOUT_ANSWER, 1);
    if (this.#contentEvents > 0) series.observe("llm_time_to_first_token", Math.max(0, this.#firstMs - startMs));
    if (this.#inputTokens !== null) series.add("llm_input_tokens", this.#inputTokens);
    if (this.#outputTokens === null && this.#isFinished) series.add("llm_streams_without_usage", 1);
    if (this.#outputTokens === null) return;
    series.add("llm_output_tokens", this.#outputTokens);
    // Reasoning that the server has not streamed took place before the first token.
    const streamedTokens = this.#outputTokens - (this.#hasReasoning ? 0 : this.#reasoningTokens);
    if (streamedTokens < 2 || this.#contentEvents < 2 || this.#hasSeveralAnswers) return;
    const fromMs = Math.max(startMs, intervalStartMs(this.#firstMs, this.#firstDoubtMs));
    series.observe("llm_time_per_output_token", Math.max(0, this.#lastMs - fromMs) / (streamedTokens - 1));
  }

  #recognise(type: string, data: string): void {
    this.#searchedEvents++;
    const event = MAY_BE_MARKED.test(data) ? parseObject(data) : null;
    if (event === null) return;
    this.#format = TOKEN_FORMATS.find((format) => format.isMarked(event)) ?? null;
    if (this.#expectsError || !isErrorOfModel(event, type === "error")) return;
    if (this.#searchedEvents === 1 || isMarkedError(event["error"])) this.#failWith(data);
  }

  #failWith(data: string): void {
    this.error = errorDetail("protocol", `the stream reported an error: ${reasonOfErrorEvent(data)}`);
  }

  #note(facts: EventFacts, nowMs: number): void {
    if (facts.isAborted) this.error = ABORTED;
    this.#isFinished ||= facts.isLast;
    this.#hasReasoning ||= facts.hasReasoning;
    this.#hasSeveralAnswers ||= facts.hasSeveralAnswers === true;
    const inputTokens = this.#sumOf(facts.input);
    // A later event may repeat only some parts of the input.
    if (inputTokens !== null) this.#inputTokens = Math.max(inputTokens, this.#inputTokens ?? 0);
    this.#outputTokens = this.#sumOf([facts.output]) ?? this.#outputTokens;
    this.#reasoningTokens = this.#sumOf([facts.reasoning]) ?? this.#reasoningTokens;
    if (!facts.hasAnswer && !facts.hasReasoning) return;
    this.#lastMs = nowMs;
    this.#lastDoubtMs = doubtMs();
    if (++this.#contentEvents > 1) return;
    answering.add(this.#series.step ?? this.#series);
    this.#firstMs = nowMs;
    this.#firstDoubtMs = this.#lastDoubtMs;
  }

  /** Returns null if all counts are absent. An invalid count fails the stream. */
  #sumOf(counts: readonly unknown[]): number | null {
    let sum: number | null = null;
    for (const count of counts) {
      if (typeof count === "number" && Number.isInteger(count) && count >= 0 && count <= MAX_TOKENS)
        sum = (sum ?? 0) + count;
      else if (count !== undefined && count !== null) this.error = BAD_USAGE;
    }
    return sum;
  }
}

/** Returns the server's message in the data of an error event, in the form by which failures are counted. */
export function reasonOfErrorEvent(data: string): string {
  const event = parseObject(data);
  return withoutValues(event === null ? data : (errorMessageOf(event) ?? "")) || "no message";
}
