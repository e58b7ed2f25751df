// Measures the tokens of a stream that a script reads. The script's handlers may run long after an event has arrived, so
// this reads the bytes on their way to the script.

import { receivedMs } from "../../timing/receive-times.ts";
import type { Call, Driver, Exchange, PreparedRequest, Sink } from "../contract/driver.ts";
import { LastExchange } from "../http/last-exchange.ts";
import { EventParser, type ServerEvent } from "./event-parser.ts";
import { LineParser } from "./line-parser.ts";
import { TokenMeter, type TokenSeries } from "./token-meter.ts";

const OPENING_BRACE = 0x7b;

export class MeteredStream extends LastExchange implements Call, Sink {
  readonly tokens: TokenMeter;
  readonly #call: Call;
  #parser: EventParser | LineParser | null = null;
  #lastData = "";

  constructor(http: Driver, request: PreparedRequest, sink: Sink, series: TokenSeries) {
    super(sink);
    this.tokens = new TokenMeter(series);
    const onBody: PreparedRequest["onBody"] = (exchange, bytes, from, to) => {
      this.#parser ??=
        bytes[from] === OPENING_BRACE
          ? new LineParser()
          : new EventParser((value) => this.tokens.takeErrorField(value));
      if (this.tokens.needsEvents && !this.#parser.isTooLarge) this.#take(this.#parser.read(bytes.subarray(from, to)));
      request.onBody!(exchange, bytes, from, to);
    };
    this.#call = http.send({ ...request, onBody, mayCloseSilently: () => this.tokens.isOfModel }, this);
  }

  get hasHeaders(): boolean {
    return this.#call.hasHeaders ?? true;
  }

  get eventDoubtMs(): number | undefined {
    return this.tokens.isOfModel ? this.tokens.doubtMs : undefined;
  }

  /** The request's own outcome, whatever its events have said. */
  get response(): Exchange {
    return this.last!;
  }

  /** The origin that a redirect has led to, which a refusal names. */
  get origin(): string | undefined {
    return (this.last as { origin?: string } | null)?.origin;
  }

  override sample(): Buffer {
    return this.tokens.isOfModel ? Buffer.from(this.#lastData) : super.sample();
  }

  onDeferred(): void {
    this.sink.onDeferred();
  }

  onHop(request: PreparedRequest, exchange: Exchange): void {
    this.sink.onHop?.(request, exchange);
  }

  onSettled(exchange: Exchange): void {
    if (exchange.error === null) {
      if (this.#parser instanceof LineParser) this.#take(this.#parser.end());
      if (exchange.status < 400) this.tokens.onResponseEnd();
    }
    this.#finish(exchange);
    this.sink.onSettled(this);
  }

  abort(): Exchange {
    if (this.last === null) this.#finish(this.#call.abort());
    return this;
  }

  #take(events: readonly ServerEvent[]): void {
    for (const event of events) {
      if (this.tokens.needsEvents) this.#lastData = event.data;
      this.tokens.take(event, receivedMs());
    }
  }

  #finish(exchange: Exchange): void {
    this.last = exchange;
    this.errorDetail = this.tokens.error;
    if (this.error === null && !this.#parser?.isTooLarge) this.tokens.record(this.startMs);
  }
}
