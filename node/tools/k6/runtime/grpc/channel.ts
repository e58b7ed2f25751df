// Defines a gRPC client's connection (from `connect` to `close`) and the base class of the calls made on it.

import type { Caller } from "../../../../engine/session/call.ts";
import { scenarioKeyOf } from "../../../../engine/session/context.ts";
import type { Operation } from "../../../../engine/session/operation.ts";
import type { Call, Exchange, PreparedRequest, Sink } from "../../../../protocols/contract/driver.ts";
import { monotonicMs } from "../../../../timing/clock.ts";
import type { Vu } from "../vu/vu.ts";
import type { Destination, Step } from "./destination.ts";
import type { ScriptRequest } from "./operation.ts";
import type { ConnectParams } from "./params.ts";

/** Stands in for "no timeout". It is about the longest delay that a timer accepts. */
const NO_TIMEOUT_MS = 2 ** 31 - 2;

let channels = 0;

export class Channel {
  readonly vu: Vu;
  readonly destination: Destination;
  readonly params: ConnectParams;
  /** The HTTP/2 client pools connections by scenario and VU. A channel passes these two values to get its own pool. */
  readonly poolKey: string;
  readonly poolNumber = channels++;
  /** The calls in progress. Calls of an interrupted iteration stay in the list, with `isStale` true. */
  readonly calls: ChannelCall[] = [];

  constructor(vu: Vu, destination: Destination, params: ConnectParams) {
    this.vu = vu;
    this.destination = destination;
    this.params = params;
    this.poolKey = `${scenarioKeyOf(destination.scope.context)}/grpc`;
  }

  get isBusy(): boolean {
    return this.calls.some((call) => !call.isStale);
  }

  close(): void {
    for (const call of this.calls.splice(0)) if (!call.isStale) call.cancel();
    this.destination.scope.context.protocols.users.forget(this.poolKey, [this.poolNumber]);
  }
}

/** One gRPC call. The VU's `Session` starts it with `carry`. The call forwards the HTTP/2 events to the session. */
export abstract class ChannelCall implements Caller, Sink {
  readonly vu: number;
  readonly scenarioKey: string;
  protected readonly channel: Channel;
  /** Receives the call's events. It is null until the session sends the request, and again after the call ends. */
  protected sink: Sink | null = null;
  readonly #epoch: number;

  constructor(channel: Channel) {
    this.vu = channel.poolNumber;
    this.scenarioKey = channel.poolKey;
    this.channel = channel;
    this.#epoch = channel.vu.loop.epoch;
  }

  get isStale(): boolean {
    return this.#epoch !== this.channel.vu.loop.epoch;
  }

  carry(request: PreparedRequest, sink: Sink, nowMs?: number): Call {
    this.sink = sink;
    return this.open(request, nowMs);
  }

  mayBegin(): boolean {
    return this.sink!.mayBegin();
  }

  onDeferred(): void {
    this.#takeSink().onDeferred();
  }

  onSettled(exchange: Exchange): void {
    this.#takeSink().onSettled(exchange);
  }

  onCapture(): void {}

  onDone(_endMs: number, exchange?: Exchange): void {
    const { calls } = this.channel;
    const at = calls.indexOf(this);
    if (at >= 0) calls.splice(at, 1);
    this.onEnd(exchange!);
  }

  /** For scripts, the session only calls this when a request was refused, so `refusal` is always set. */
  onCutShort(_endMs: number, _isRefused: boolean, refusal?: Exchange): void {
    const { vu, destination } = this.channel;
    vu.halt({ kind: "refused", text: vu.scope!.recordRefusal(destination.origin, refusal!) });
  }

  /** Ends the call as CANCELLED, because its client has been closed. */
  abstract cancel(): void;

  protected abstract open(request: PreparedRequest, nowMs?: number): Call;

  protected abstract onEnd(exchange: Exchange): void;

  /** Builds the call's HTTP request. `text` is the message as JSON, which only `loadswarm debug` reads. */
  protected requestOf(path: string, step: Step, text: string | null): ScriptRequest {
    const { origin, http, network } = this.channel.destination;
    const { headers } = step;
    const timeoutMs = step.timeoutMs ?? NO_TIMEOUT_MS;
    return {
      method: "POST",
      origin,
      path,
      headers,
      body: text,
      timeoutMs,
      keepBody: false,
      step,
      http,
      network,
      carrier: this,
    };
  }

  protected submit(operation: Operation, request: ScriptRequest): void {
    const { calls, vu } = this.channel;
    if (calls[0]?.isStale === true) calls.length = 0;
    calls.push(this);
    vu.session!.send(operation, request, this, monotonicMs());
  }

  #takeSink(): Sink {
    const sink = this.sink!;
    this.sink = null;
    return sink;
  }
}
