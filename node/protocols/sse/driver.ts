// Reads server-sent events or lines from a streaming HTTP response, until the step's event count or duration is
// reached.

import { type ErrorDetail, errorDetail, timedOut } from "../../metrics/errors/error-details.ts";
import type { SseSettings } from "../../plan/protocols/sse.ts";
import { doubtMs, endResponse, intervalStartMs, receivedMs } from "../../timing/receive-times.ts";
import type { Call, Driver, DriverSeries, Exchange, PreparedRequest, Sink } from "../contract/driver.ts";
import { LastExchange } from "../http/last-exchange.ts";
import { EventParser, MAX_EVENT_CHARS, type ServerEvent } from "./event-parser.ts";
import { LineParser } from "./line-parser.ts";
import { reasonOfErrorEvent, TokenMeter } from "./token-meter.ts";

const EVENT_STREAM = /^text\/event-stream\s*(?:;|$)/i;
const NO_CONTENT = 204;

const NOT_A_STREAM = errorDetail("protocol", "the response is not text/event-stream");
const COMPRESSED = errorDetail("protocol", "the event stream is compressed, although that was not accepted");
const TOO_LARGE = errorDetail("generator", `the data of events exceeds ${MAX_EVENT_CHARS / 2 ** 20} MiB`);
const ENDED_EARLY = errorDetail("reset", "the event stream ended before the step's bound");
const NO_EVENT = timedOut("waiting for the first event");
const NO_MORE_EVENTS = timedOut("waiting for further events");

export class SseDriver implements Driver {
  readonly #http: Driver;

  constructor(http: Driver) {
    this.#http = http;
  }

  send(request: PreparedRequest, sink: Sink): Call {
    return new Stream(this.#http, request, sink);
  }

  /** There is nothing to close, because the HTTP driver owns the connections. */
  close(): void {}
}

/** One SSE step in flight. Its body and its headers `sse-event` and `sse-id` come from the last event. */
class Stream extends LastExchange implements Call, Sink {
  eventDoubtMs = 0;
  readonly #series: DriverSeries;
  readonly #settings: SseSettings;
  readonly #parser: EventParser | LineParser;
  readonly #tokens: TokenMeter;
  readonly #call: Call;
  #timer: NodeJS.Timeout | null = null;
  #event: ServerEvent | null = null;
  /** The last event came at `#eventMs`, or up to `#eventDoubtMs` before that. */
  #eventMs = 0;
  #eventDoubtMs = 0;
  #completedMs: number | null = null;
  #completedDoubt: Exchange["endDoubt"];
  #matched = 0;
  /** With `read: all`, this is the data of all events so far. */
  #all: string | null = null;
  #isAccepted = false;
  #state: "reading" | "complete" | "over" = "reading";

  constructor(http: Driver, request: PreparedRequest, sink: Sink) {
    super(sink);
    this.#series = sink.series!;
    this.#settings = request.message!.settings as SseSettings;
    const { durationMs, readsLines } = this.#settings;
    this.#parser = readsLines ? new LineParser() : new EventParser((value) => this.#tokens.takeErrorField(value));
    this.#tokens = new TokenMeter(this.#series, this.#settings.expectsError);
    if (durationMs !== null) this.#timer = setTimeout(() => this.#onDuration(), durationMs);
    const timeoutMs = request.timeoutMs + (durationMs ?? 0);
    const mayCloseSilently = (): boolean => this.#tokens.isOfModel;
    this.#call = http.send({ ...request, timeoutMs, onBody: this.#read.bind(this), mayCloseSilently }, this);
  }

  get hasHeaders(): boolean {
    return this.#call.hasHeaders ?? true;
  }

  override get endMs(): number {
    return this.#completedMs ?? super.endMs;
  }

  override get endDoubt(): Exchange["endDoubt"] {
    return this.#completedMs === null ? super.endDoubt : this.#completedDoubt;
  }

  override get body(): Buffer {
    return this.#isAccepted ? Buffer.from(this.#all ?? this.#event?.data ?? "") : super.body;
  }

  override sample(): Buffer {
    return this.#isAccepted ? this.body : super.sample();
  }

  override header(name: string): string | null {
    if (name === "sse-event") return this.#event?.type ?? null;
    return name === "sse-id" ? (this.#event?.id ?? null) : super.header(name);
  }

  onDeferred(): void {
    if (this.#end()) this.sink.onDeferred();
  }

  onHop(request: PreparedRequest, exchange: Exchange): void {
    this.sink.onHop?.(request, exchange);
  }

  onSettled(exchange: Exchange): void {
    const isComplete = this.#state === "complete";
    if (!this.#end()) return;
    this.last = exchange;
    if (!isComplete && !this.#takeLastLine(exchange)) this.errorDetail = this.#errorAtEnd(exchange);
    this.#recordTokens();
    this.sink.onSettled(this);
  }

  abort(): Exchange {
    if (!this.#end()) return this;
    this.last = this.#call.abort();
    this.#recordTokens();
    return this;
  }

  #recordTokens(): void {
    this.errorDetail = this.#tokens.error ?? this.errorDetail;
    if (this.error === null) this.#tokens.record(this.startMs);
  }

  /** Returns false if the stream had already ended. */
  #end(): boolean {
    if (this.#state === "over") return false;
    this.#state = "over";
    if (this.#timer !== null) clearTimeout(this.#timer);
    return true;
  }

  /** Handles a final line without a line feed. Returns true if the step then has all the events that it waits for. */
  #takeLastLine({ error }: Exchange): boolean {
    if (error !== null || !(this.#parser instanceof LineParser)) return false;
    return this.#parser.end().some((event) => this.#take(event, receivedMs()));
  }

  #errorAtEnd(exchange: Exchange): ErrorDetail | null {
    const { status, error } = exchange;
    if (status === 0 || status >= 400) return null;
    if (error === "timeout") return this.#event === null ? NO_EVENT : NO_MORE_EVENTS;
    if (error !== null) return null;
    const flaw = status === NO_CONTENT ? null : flawOf(exchange, this.#settings);
    if (flaw === null) this.#tokens.onResponseEnd();
    if (status === NO_CONTENT) return null;
    const { events, durationMs } = this.#settings;
    return flaw ?? (events === null && durationMs === null ? null : ENDED_EARLY);
  }

  #onDuration(): void {
    if (!this.#end()) return;
    const exchange = (this.last = this.#call.abort());
    if (exchange.status === 0) this.errorDetail = timedOut("waiting for the response");
    else if (exchange.status < 400) this.errorDetail ??= flawOf(exchange, this.#settings);
    this.#recordTokens();
    this.sink.onSettled(this);
  }

  #read(exchange: Exchange, bytes: Buffer, from: number, to: number): void {
    if (this.#state !== "reading") return;
    this.last = exchange;
    if (!this.#isAccepted) {
      const flaw = flawOf(exchange, this.#settings);
      if (flaw !== null) return this.#complete(flaw);
      this.#isAccepted = true;
    }
    const nowMs = receivedMs();
    for (const event of this.#parser.read(bytes.subarray(from, to)))
      if (this.#take(event, nowMs)) return this.#complete(null);
    if (this.#parser.isTooLarge || (this.#all?.length ?? 0) > MAX_EVENT_CHARS) this.#complete(TOO_LARGE);
  }

  /** Records an event, and returns true if it has failed the step or is the last that the step waits for. */
  #take(event: ServerEvent, nowMs: number): boolean {
    const { events, type, readsAll, expectsError } = this.#settings;
    const all = this.#all;
    this.#series.add("sse_events", 1);
    this.#tokens.take(event, nowMs);
    if (this.#tokens.error === null) this.#time(nowMs);
    this.#event = event;
    // Clear `#all` for now, so that `matches` sees only this event as the body.
    this.#all = null;
    if (this.#tokens.error !== null) return true;
    if (event.type === "error" && !expectsError) this.sink.onErrorEvent?.(reasonOfErrorEvent(event.data));
    const isMatch = events !== null && (type === null || type === event.type) && this.sink.matches!(this);
    if (readsAll) this.#all = all === null ? event.data : `${all}\n${event.data}`;
    return isMatch && ++this.#matched === events;
  }

  /** Events that waited together have no times of their own, so each gap between them counts as all of their doubt. */
  #time(nowMs: number): void {
    const widthMs = Math.min(doubtMs(), nowMs - this.startMs);
    const isFirst = this.#event === null;
    const fromMs = isFirst ? this.startMs : intervalStartMs(this.#eventMs, this.#eventDoubtMs);
    // The event before may have been timed by its read, which can be later than the arrival of this one.
    const tookMs = Math.max(0, nowMs - fromMs);
    this.#series.observe(isFirst ? "sse_time_to_first_event" : "sse_time_between_events", tookMs);
    this.eventDoubtMs = Math.max(this.eventDoubtMs, Math.min(tookMs, widthMs + this.#eventDoubtMs));
    this.#eventMs = nowMs;
    this.#eventDoubtMs = widthMs;
  }

  /** Ends the step in a microtask. The delay lets the current read finish the response, so the connection is reusable. */
  #complete(error: ErrorDetail | null): void {
    this.#state = "complete";
    this.#completedMs = receivedMs();
    this.#completedDoubt = endResponse();
    this.errorDetail = error;
    queueMicrotask(() => {
      if (this.#state === "over") return;
      this.abort();
      this.sink.onSettled(this);
    });
  }
}

function flawOf(exchange: Exchange, { readsLines }: SseSettings): ErrorDetail | null {
  if (!readsLines && !EVENT_STREAM.test(exchange.header("content-type") ?? "")) return NOT_A_STREAM;
  return (exchange.header("content-encoding") ?? "identity") === "identity" ? null : COMPRESSED;
}
