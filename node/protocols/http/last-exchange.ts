// The base class for reporting several requests as one `Exchange`. By default it gives the last request's values.

import type { ErrorDetail } from "../../metrics/errors/error-details.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import type { Peer } from "../../net/socket.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Exchange, Setup, Sink } from "../contract/driver.ts";

const NO_BODY = Buffer.alloc(0);

export abstract class LastExchange implements Exchange {
  startMs = monotonicMs();
  /** The most recent request that has ended, or null if none has. */
  protected last: Exchange | null = null;
  /** Why the whole has failed, if that is not the last request's error. */
  protected errorDetail: ErrorDetail | null = null;
  protected readonly sink: Sink;

  constructor(sink: Sink) {
    this.sink = sink;
  }

  get vu(): number | undefined {
    return this.sink.vu;
  }

  get scenarioKey(): string | undefined {
    return this.sink.scenarioKey;
  }

  get status(): number {
    return this.last?.status ?? 0;
  }

  get error(): ErrorKind | null {
    return this.errorDetail?.kind ?? this.last?.error ?? null;
  }

  /** The phases count from `startMs`, so the time before the last request began is part of `blockedMs`. */
  get setup(): Setup | null | undefined {
    const setup = this.last?.setup;
    return setup && { ...setup, blockedMs: setup.blockedMs + this.last!.startMs - this.startMs };
  }

  get writtenMs(): number {
    return this.last?.writtenMs ?? 0;
  }

  get firstByteMs(): number {
    return this.last?.firstByteMs ?? 0;
  }

  get sentByMs(): number | undefined {
    return this.last?.sentByMs;
  }

  get firstByteDoubtMs(): number | undefined {
    return this.last?.firstByteDoubtMs;
  }

  get endMs(): number {
    return this.last?.endMs ?? this.startMs;
  }

  get endDoubt(): Exchange["endDoubt"] {
    return this.last?.endDoubt;
  }

  get bytesSent(): number {
    return this.last?.bytesSent ?? 0;
  }

  get bytesReceived(): number {
    return this.last?.bytesReceived ?? 0;
  }

  get bodyBytes(): number {
    return this.last?.bodyBytes ?? 0;
  }

  get body(): Buffer {
    return this.last?.body ?? NO_BODY;
  }

  get request(): Exchange["request"] {
    return this.last?.request;
  }

  get peer(): Peer | null {
    return this.last?.peer ?? null;
  }

  get errorCode(): string | undefined {
    return this.last?.errorCode;
  }

  get resetCode(): number | undefined {
    return this.last?.resetCode;
  }

  mayBegin(): boolean {
    return this.sink.mayBegin();
  }

  statusLine(): string {
    return this.last?.statusLine?.() ?? "";
  }

  reason(): string {
    return this.errorDetail?.reason ?? this.last?.reason() ?? "no response";
  }

  sample(): Buffer {
    return this.last?.sample() ?? NO_BODY;
  }

  headers(): readonly string[] {
    return this.last?.headers?.() ?? [];
  }

  header(name: string): string | null {
    return this.last?.header(name) ?? null;
  }

  values(name: string): readonly string[] {
    return this.last?.values?.(name) ?? [];
  }
}

/** A request that was sent again. As in k6, it starts with its first attempt, whose wait counts as sending. */
export class Repeated extends LastExchange {
  readonly #first: Exchange;

  constructor(sink: Sink, first: Exchange, last: Exchange) {
    super(sink);
    this.startMs = first.startMs;
    this.#first = first;
    this.last = last;
  }

  override get setup(): Setup | null | undefined {
    return this.#first.setup;
  }

  /** A target that hangs and then dies refuses the last attempt, and a request that was never written has no duration. */
  override get writtenMs(): number {
    return super.writtenMs || this.#first.writtenMs;
  }
}
