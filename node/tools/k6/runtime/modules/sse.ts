// The extension `k6/x/sse`. Its `open` blocks the VU, and calls the client's handlers until the stream has ended.

import type { Caller } from "../../../../engine/session/call.ts";
import type { Call, Driver, Exchange, PreparedRequest, Sink } from "../../../../protocols/contract/driver.ts";
import { MAX_EVENT_CHARS } from "../../../../protocols/sse/event-parser.ts";
import { MeteredStream } from "../../../../protocols/sse/metered-stream.ts";
import { reasonOfErrorEvent, type TokenMeter, type TokenSeries } from "../../../../protocols/sse/token-meter.ts";
import { monotonicMs } from "../../../../timing/clock.ts";
import { resume, type Steps, suspend } from "../contract.ts";
import { cookiesOf } from "../http/cookies.ts";
import { failureOf, InvalidRequest } from "../http/errors.ts";
import { DEFAULT_STATUSES } from "../http/expected.ts";
import { headerOf, responseHeadersOf, setHeader } from "../http/headers.ts";
import { ScriptOperation } from "../http/operation.ts";
import { requestOf, type ScriptRequest, Sender } from "../http/request.ts";
import { sampleRequest } from "../http/samples.ts";
import { errorOf, type Handler, Handlers } from "../vu/handlers.ts";
import { MAX_DELAY_MS } from "../vu/limits.ts";
import type { Scope } from "../vu/scope.ts";
import type { TagSet } from "../vu/tags.ts";
import type { Vu } from "../vu/vu.ts";

const METRIC = "sse_event";
/** Follow up to ten redirects, like Go's client. The agent's allow-list still restricts their destinations. */
const REDIRECTS = { max: 10, origins: { has: (origin: string) => origin.startsWith("http") } };
const FIELD = /^(id|event|data|retry|): ?(.*)$/s;
const NO_EVENT = { id: "", comment: "", name: "", data: "" };

interface StreamRequest extends PreparedRequest {
  readonly tokenSeries: TokenSeries;
  /** Called after sending. Calling `end` finishes the request as if its response were complete. */
  onSent(end: () => void, tokens: TokenMeter): void;
}

/** k6's extension does not count a stream in http_req_failed. A model's stream counts, or its errors would pass every threshold. */
class StreamOperation extends ScriptOperation {
  readonly #ofModels: ScriptOperation;

  constructor(scope: Scope, driver: Driver, tags: TagSet, method: string) {
    super(scope, driver, tags, method, null);
    this.#ofModels = new ScriptOperation(scope, driver, tags, method, DEFAULT_STATUSES);
  }

  /** Returns the operation that records this exchange. */
  of(exchange: Exchange): ScriptOperation {
    return exchange instanceof MeteredStream && exchange.tokens.isOfModel ? this.#ofModels : this;
  }

  override record(request: PreparedRequest, exchange: Exchange, intendedMs: number): boolean {
    if (this.of(exchange) === this) return super.record(request, exchange, intendedMs);
    return this.#ofModels.record(request, exchange, intendedMs);
  }

  protected override isListed({ error, status }: Exchange): boolean {
    return error !== null || status >= 400;
  }
}

/** Caches the objects that record requests, by tag set and HTTP method. */
const operations = new WeakMap<TagSet, Map<string, StreamOperation>>();

export function sseModule(vu: Vu): object {
  const sender = new Sender(vu);
  vu.script.metrics.getOrInsert(METRIC, { type: "counter", isTime: false });
  return {
    open(url: unknown, ...args: unknown[]): unknown {
      vu.tagsFor("using sse");
      const setUp = args.at(-1);
      if (args.length !== 1 && args.length !== 2) throw new Error("invalid number of arguments to sse.open");
      if (typeof setUp !== "function") throw new Error("last argument to sse.open must be a function");
      const params = (args.length === 2 && args[0]) || {};
      return resume(new EventStream(sender, String(url)).run(params as Record<string, unknown>, setUp as Handler));
    },
  };
}

function closable(http: Driver): Driver {
  return {
    send(request: PreparedRequest, sink: Sink): Call {
      const call = new MeteredStream(http, request, sink, (request as StreamRequest).tokenSeries);
      (request as StreamRequest).onSent(() => sink.onSettled(call.abort()), call.tokens);
      return call;
    },
    close() {},
  };
}

class EventStream implements Caller {
  readonly #sender: Sender;
  readonly #url: string;
  readonly #epoch: number;
  readonly #handlers = new Handlers();
  readonly #decoder = new TextDecoder();
  /** `#pieces` holds chunks of complete lines that await the handlers. `#unfinished` is the incomplete last line. */
  readonly #pieces: string[] = [];
  #unfinished = "";
  #unreadChars = 0;
  #event = { ...NO_EVENT };
  #sent: { request: ScriptRequest; operation: StreamOperation; tags: TagSet } | null = null;
  #head: { status: number; headers: object } | null = null;
  #error: string | null = null;
  #isDone = false;
  #isClosed = false;
  #endRequest = (): void => {};
  #onErrorEvent = (_data: string): void => {};
  #wake = (): void => {};

  constructor(sender: Sender, url: string) {
    this.#sender = sender;
    this.#url = url;
    this.#epoch = sender.vu.loop.epoch;
  }

  *run(params: Record<string, unknown>, setUp: Handler): Steps {
    const { vu } = this.#sender;
    // Create the error before waiting, so that its stack trace includes the calling line of the script.
    const thrown = vu.script.options.throws ? new Error() : null;
    this.#send(params);
    // Yield even if the request failed at once, or a retry loop in the script would block the thread.
    yield this.#isDone ? suspend(vu.loop.sleep(0)) : this.#wait();
    if (this.#head === null) {
      if (thrown !== null) throw Object.assign(thrown, { message: this.#error });
      vu.script.logOnce("warn", `sse.open() failed: ${this.#error}`);
      return { url: "", status: 0, headers: {}, error: this.#error };
    }
    try {
      yield setUp(this.#client());
      yield* this.#emit("open");
      while (!this.#isClosed && !(this.#isDone && this.#pieces.length === 0)) {
        if (this.#pieces.length === 0) yield this.#wait();
        for (const line of this.#pieces.shift()?.split("\n") ?? []) if (!this.#isClosed) yield* this.#read(line);
      }
      if (this.#error !== null && !this.#isClosed) yield* this.#emit("error", errorOf(this.#error));
    } finally {
      this.#close();
    }
    return { url: this.#url, ...this.#head, error: "" };
  }

  onCapture(): void {}

  onDone(_endMs: number, exchange?: Exchange): void {
    const { request } = this.#sent!;
    const operation = this.#sent!.operation.of(exchange!);
    const { sampler } = request.tags.table.recorder;
    const { failure } = operation;
    if (sampler !== null) sampleRequest(sampler, { request, hop: request, operation, exchange: exchange!, failure });
    this.#isDone = true;
    // As in k6, an error within the stream reaches the script as an ordinary event.
    const response = exchange instanceof MeteredStream ? exchange.response : exchange!;
    if (response.error !== null) this.#error ??= failureOf(response).message;
    else if (this.#head === null) {
      // For a status of 300 or more, the driver buffers the response instead of calling `onHead` and `onBody`.
      this.#onHead(exchange!);
      this.#take(exchange!.body);
    }
    this.#wake();
  }

  /** For scripts, the session only calls this when the allow-list refused the request, so `refusal` is always set. */
  onCutShort(_endMs: number, _isRefused: boolean, refusal?: Exchange): void {
    const { vu } = this.#sender;
    vu.halt({ kind: "refused", text: vu.scope!.recordRefusal(this.#sent!.request.target.url.origin, refusal!) });
  }

  #send({ method = "GET", body, timeout, headers: own, tags, jar }: Record<string, unknown>): void {
    const { vu, client } = this.#sender;
    const text = String(body ?? "").trim() || null;
    const request = requestOf(this.#sender, String(method).trim(), this.#url, text, { timeout, tags, headers: own });
    const { flaw, name } = request.target.url;
    if (flaw !== null) throw new InvalidRequest(flaw);
    const named = request.tags.with("name", request.tags.get("name") ?? name);
    const grouped = request.tags.get("name") === undefined ? named.table.ofUrl(request.tags, name) : named;
    const driver = vu.scope!.context.protocols.driverOf("http");
    const operation = operations
      .getOrInsertComputed(grouped, () => new Map())
      .getOrInsertComputed(
        request.method,
        () => new StreamOperation(vu.scope!, closable(driver), grouped, request.method),
      );
    this.#sent = { request, operation, tags: named.table.isSelectedBy("url") ? named.with("url", name) : named };
    const headers = [...request.headers];
    if (!headerOf(headers, "Accept")) setHeader(headers, "Accept", "text/event-stream");
    const prepared = client.prepare(request, headers, timeout ? request.timeoutMs : MAX_DELAY_MS, true);
    const streamed: StreamRequest = {
      ...prepared,
      step: this,
      cookies: cookiesOf(vu, jar),
      http: { ...prepared.http, version: 1.1, redirects: REDIRECTS },
      onHead: (exchange) => this.#onHead(exchange),
      onBody: (_exchange, bytes, from, to) => this.#take(bytes.subarray(from, to)),
      tokenSeries: {
        step: operation,
        requestBegan: (atMs) => grouped.table.recorder.warmUp?.requestBegan(atMs),
        add: (metric, amount) => this.#record(metric, "counter", amount),
        observe: (metric, value) => this.#record(metric, "trend", value),
      },
      onSent: (end, tokens) => {
        this.#endRequest = end;
        this.#onErrorEvent = (data) => {
          const hasFailed = tokens.error !== null || this.#head!.status >= 400;
          if (!hasFailed) operation.recordErrorEvent(prepared, reasonOfErrorEvent(data), vu.session?.actor);
        };
      },
    };
    vu.session!.send(operation, streamed, this, monotonicMs());
  }

  /** A script that has declared a metric of this name fills it itself. */
  #record(metric: string, type: "counter" | "trend", value: number): void {
    if (this.#sender.vu.script.metrics.has(metric)) return;
    const { tags } = this.#sent!;
    tags.table.recorder[type === "counter" ? "add" : "observe"](tags.slotOf(metric, type), value);
  }

  #onHead(exchange: Exchange): void {
    this.#head = { status: exchange.status, headers: responseHeadersOf(exchange.headers?.() ?? []) };
    this.#sent!.tags = this.#sent!.tags.with("status", String(exchange.status));
    this.#wake();
  }

  #take(bytes: Uint8Array): void {
    const text = this.#decoder.decode(bytes, { stream: true });
    const end = text.lastIndexOf("\n");
    if (end >= 0) this.#pieces.push(this.#unfinished + text.slice(0, end));
    this.#unfinished = end >= 0 ? text.slice(end + 1) : this.#unfinished + text;
    this.#unreadChars += text.length;
    if (this.#unreadChars + this.#event.data.length > MAX_EVENT_CHARS) {
      this.#error = `more than ${MAX_EVENT_CHARS / 2 ** 20} MiB of events are waiting for their handlers`;
      // End the request in a microtask, because the HTTP client's parser is still on the stack.
      queueMicrotask(() => this.#end());
    }
    this.#wake();
  }

  /** Handles one line. Unlike a browser, k6's extension reports comments and resets the id after each event. */
  *#read(line: string): Steps<void> {
    this.#unreadChars -= line.length + 1;
    const [, field, value] = FIELD.exec(line.replace(/\r$/, "")) ?? [];
    const event = this.#event;
    if (field === "data") event.data += `${value}\n`;
    else if (field === "id") event.id = value!;
    else if (field === "event") event.name = value!;
    else if (field === "") event.comment = value!;
    else if (line === "" || line === "\r") {
      const { tags } = this.#sent!;
      this.#event = { ...NO_EVENT };
      tags.table.recorder.add(tags.slotOf(METRIC, "counter"), 1);
      const data = event.data.replace(/(?<!\n)\n+$/, "");
      if (event.name === "error") this.#onErrorEvent(data);
      yield* this.#emit("event", { ...event, data });
    } else if (field === undefined) yield* this.#emit("error", errorOf(`unknown event: ${line}\n`));
  }

  #emit(name: string, ...args: unknown[]): Steps<void> {
    this.#sender.vu.loop.markActive();
    return this.#handlers.emit(name, ...args);
  }

  /** Suspends the script until `#wake` is called. If the iteration is interrupted, the script never resumes. */
  #wait(): unknown {
    const { loop } = this.#sender.vu;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = () => void (this.#epoch === loop.epoch && loop.later(resolve));
    return suspend(promise);
  }

  #client(): object {
    return {
      on: (name: unknown, handler: unknown) => this.#handlers.add(name, handler),
      close: () => this.#close(),
    };
  }

  #close(): void {
    this.#isClosed = true;
    this.#end();
  }

  /** Ends the request, unless the iteration was interrupted, in which case the session ends it. */
  #end(): void {
    if (!this.#isDone && this.#epoch === this.#sender.vu.loop.epoch) this.#endRequest();
  }
}
