// Delays a plan's gRPC calls until server reflection has provided their types. Each load thread asks once per target
// and service, using the connection settings and metadata of the first call.

import type { Root } from "protobufjs";
import { type ErrorDetail, errorDetail } from "../../metrics/errors/error-details.ts";
import { methodIn, methodsOf, type Rpc, rpcOf } from "../../plan/schema/protos.ts";
import { didYouMean } from "../../plan/syntax/suggest.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Call, Driver, Exchange, PreparedRequest, Sink } from "../contract/driver.ts";
import { Unsent } from "../contract/unsent-exchange.ts";
import { Reflection, REFLECTION_PATHS, UNIMPLEMENTED } from "./reflection.ts";
import { GrpcStream } from "./stream.ts";

/** After reflection fails, calls fail with the same error for this long. Then the target is asked again. */
const RETRY_MS = 1000;
const NO_SINK: Sink = { onSettled() {}, mayBegin: () => false, onDeferred() {} };

type Send = (request: PreparedRequest, sink: Sink, rpc: Rpc) => Call;

/** Knows the methods of one service of one target. */
export class ReflectedService {
  readonly #name: string;
  readonly #http2: Driver;
  readonly #send: Send;
  readonly #waiting = new Set<WaitingCall>();
  readonly #methods = new Map<string, Rpc | ErrorDetail>();
  #root: Root | null = null;
  #stream: GrpcStream | null = null;
  #failure: ErrorDetail | null = null;
  #retryAtMs = 0;

  constructor(name: string, http2: Driver, send: Send) {
    this.#name = name;
    this.#http2 = http2;
    this.#send = send;
  }

  send(request: PreparedRequest, sink: Sink): Call {
    if (this.#root !== null) {
      const rpc = this.#methodAt(request.path);
      return "reason" in rpc ? new Unsent(rpc, sink) : this.#send(request, sink, rpc);
    }
    if (monotonicMs() < this.#retryAtMs) return new Unsent(this.#failure!, sink);
    const call = new WaitingCall(request, sink, () => this.#leave(call));
    this.#waiting.add(call);
    if (this.#stream === null) this.#ask(request, 0);
    return call;
  }

  #methodAt(path: string): Rpc | ErrorDetail {
    let found = this.#methods.get(path);
    if (found !== undefined) return found;
    const [name, known] = [path.slice(1), methodsOf(this.#root!)];
    found = known.includes(name)
      ? rpcOf(methodIn(this.#root!, name))
      : errorDetail("other", `not sent: server reflection has no method ${name}${didYouMean(name, known)}`);
    this.#methods.set(path, found);
    return found;
  }

  #ask(first: PreparedRequest, version: number): void {
    const reflection = new Reflection(this.#name);
    const { pool: _, ...http } = first.http ?? {};
    const request = {
      ...first,
      path: REFLECTION_PATHS[version]!,
      http,
      expectedCodes: undefined,
      traceparent: undefined,
    };
    const sink: Sink = {
      mayBegin: () => this.#waiting.values().next().value?.sink.mayBegin() === true,
      onDeferred: () => this.#release(),
      onSettled: (exchange) => {
        const isUnknown = exchange.header("grpc-status") === UNIMPLEMENTED;
        if (isUnknown && version + 1 < REFLECTION_PATHS.length) return this.#ask(first, version + 1);
        this.#waiting.values().next().value?.sink.series?.traffic(exchange.bytesSent, exchange.bytesReceived);
        this.#root = reflection.root;
        if (this.#root === null) this.#fail(exchange, isUnknown);
        this.#release();
      },
    };
    this.#stream = reflection.stream = new GrpcStream(request, sink, reflection);
    reflection.stream.start(this.#http2);
  }

  #fail(exchange: Exchange, isUnknown: boolean): void {
    const reason = isUnknown ? "the target does not offer it; list .proto files under protos" : exchange.reason();
    // Report "idle_close" (the target closed an idle connection) as "reset", because the waiting calls were not sent.
    const kind = exchange.error === "idle_close" ? "reset" : (exchange.error ?? "other");
    this.#failure =
      kind === "blocked"
        ? errorDetail(kind, reason, exchange.errorCode)
        : errorDetail(kind, `not sent: server reflection failed: ${reason}`);
    this.#retryAtMs = monotonicMs() + RETRY_MS;
  }

  #release(): void {
    this.#stream = null;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const call of waiting) {
      if (call.isAborted) continue;
      if (call.sink.mayBegin()) call.sent = this.send(call.request, call.sink);
      else call.sink.onDeferred();
    }
  }

  #leave(call: WaitingCall): void {
    if (!this.#waiting.delete(call) || this.#waiting.size > 0) return;
    this.#stream?.abort();
    this.#stream = null;
  }
}

class WaitingCall implements Call {
  readonly request: PreparedRequest;
  readonly sink: Sink;
  sent: Call | null = null;
  isAborted = false;
  readonly #leave: () => void;

  constructor(request: PreparedRequest, sink: Sink, leave: () => void) {
    this.request = request;
    this.sink = sink;
    this.#leave = leave;
  }

  get waitingSinceMs(): Call["waitingSinceMs"] {
    return this.sent?.waitingSinceMs;
  }

  get isStream(): boolean {
    return this.sent?.isStream === true;
  }

  abort(): Exchange {
    this.isAborted = true;
    this.#leave();
    return this.sent?.abort() ?? new Unsent(errorDetail("other", "not sent: the call was interrupted"), NO_SINK);
  }
}
