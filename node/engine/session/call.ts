// Handles one request of a VU at a time: waits until load may be sent, calls the driver, and records the result.

import { CUT_OFF_MS } from "../../budget/limits.ts";
import type { Actor } from "../../common/actor.ts";
import type { CustomMetricType } from "../../plan/types.ts";
import type { Call, Driver, DriverSeries, Exchange, PreparedRequest, Sink } from "../../protocols/contract/driver.ts";
import { Repeated } from "../../protocols/http/last-exchange.ts";
import { siteUrlOf } from "../../protocols/http/virtual-host.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { mayHaveWaitedMs } from "../../timing/stalls.ts";
import { OwnDelays } from "../recording/own-delays.ts";
import { TargetWatch } from "../recording/target-watch.ts";
import { type Answers, answersOf, isStream, timedOut } from "./answers.ts";
import { type SessionContext, scenarioKeyOf } from "./context.ts";
import type { EvaluationSink } from "./evaluation.ts";
import { Evidence } from "./evidence.ts";
import type { Waiter } from "./gate.ts";
import { withCredentials } from "./observer.ts";
import { occurrenceOf } from "./occurrence.ts";
import type { Operation } from "./operation.ts";
import { workFor } from "./pulse.ts";
import { Wait } from "./wait.ts";

/** The callbacks that tell the sender of a request how it ended. None is called if the sender interrupted it. */
export interface Caller {
  /** Takes the place of the operation's driver for a request of `fetch` or of a package, which may outlast its iteration. */
  readonly driver?: Pick<Driver, "send">;
  /** Receives the value of the capture at position `index` of the request's evaluation, before `onDone`. */
  onCapture(index: number, value: string | null): void;
  /** The request has succeeded or failed, and is recorded. It has no exchange if nothing was sent. */
  onDone(endMs: number, exchange?: Exchange): void;
  /** The session has ended the iteration and aborted its other calls. `refusal` says why a target was refused. */
  onCutShort(endMs: number, isRefused: boolean, refusal?: Exchange): void;
}

export interface CallOwner {
  readonly context: SessionContext;
  readonly vu: number;
  readonly actor: Actor | undefined;
  /** The run's number for `workFor`. */
  readonly mark: number;
  /** The target closed an idle connection without reading the request. */
  onUnread(caller: Caller, exchange: Exchange): void;
  /** This agent's allow-list refuses a target of the plan. */
  onRefused(caller: Caller, origin: string, refusal: Exchange): void;
}

export class SessionCall implements Sink, Waiter, EvaluationSink {
  readonly scenarioKey: string;
  readonly #owner: CallOwner;
  readonly #context: SessionContext;
  readonly #answers: Answers;
  readonly #delays: OwnDelays;
  readonly #evidence: Evidence;
  readonly #wait: Wait;
  #operation: Operation | null = null;
  #request: PreparedRequest | null = null;
  #caller: Caller | null = null;
  /** This is set only for a package's request, which can outlast the iteration that has sent it. */
  #packageActor: Actor | undefined = undefined;
  /** Latency is measured from this time. It is NaN if the request has no scheduled time. */
  #intendedMs = Number.NaN;
  /** This is true while the driver has the request. */
  #isSent = false;
  #sentMs = 0;
  /** The first attempt of a request that is being sent again. */
  #first: Exchange | null = null;
  #call: Call | null = null;
  /** The exchange is set only while its checks and captures are evaluated. */
  #exchange: Exchange | null = null;

  constructor(owner: CallOwner) {
    this.scenarioKey = scenarioKeyOf(owner.context);
    this.#owner = owner;
    this.#context = owner.context;
    this.#answers = answersOf(owner.context);
    this.#delays = OwnDelays.of(owner.context.arena.series);
    this.#evidence = Evidence.of(owner.context.arena.series);
    this.#wait = new Wait(TargetWatch.of(owner.context.arena.series).openCalls, owner.context.scenario);
  }

  get isIdle(): boolean {
    return this.#request === null;
  }

  get caller(): Caller | null {
    return this.#caller;
  }

  get #actor(): Actor | undefined {
    return this.#packageActor ?? this.#owner.actor;
  }

  get vu(): number {
    return this.#owner.vu;
  }

  get timing(): SessionContext["timing"] {
    return this.#context.timing;
  }

  get series(): DriverSeries {
    return this.#operation!.series;
  }

  assign(operation: Operation, request: PreparedRequest, caller: Caller, intendedMs: number): void {
    this.#operation = operation;
    const { observer, tracer } = this.#context;
    const isTraced = tracer !== undefined && operation.isTraced && request.isObserved !== true;
    const sent = isTraced ? tracer.traced(request) : request;
    this.#request = observer === null ? sent : { ...sent, keepBody: true, borrowsBody: false };
    this.#packageActor = caller.driver && this.#owner.actor;
    this.#caller = caller;
    this.#intendedMs = intendedMs;
    this.#first = null;
  }

  send(): void {
    const { protocols, observer } = this.#context;
    const operation = this.#operation!;
    const request = this.#request!;
    observer?.onRequest(operation, withCredentials(request));
    protocols.counts.send();
    this.#isSent = true;
    // The clock is read here, so that the time for preparing the request is no part of its duration.
    this.#sentMs = monotonicMs();
    this.#wait.begin(operation.watchedAt(request.origin), this.#sentMs);
    this.#context.onRequestStart?.(this.#sentMs);
    const call = (this.#caller!.driver ?? operation.driver).send(request, this, this.#sentMs);
    // Do not store `call` if the request settled synchronously: this object is then idle or has the next request.
    if (!this.#isSent || this.#call !== null) return;
    this.#call = call;
    this.#wait.open(call, isStream(operation.protocol, request, call));
  }

  /** Sends the request that was held back, now that the agent may send load again. */
  resume(): void {
    if (!this.isIdle) this.send();
  }

  /** With `isRefused`, a request that has written nothing is not recorded, because it may be the one that was refused. */
  abort(isRefused = false): void {
    if (this.isIdle) return;
    this.#context.gate.leave(this);
    if (this.#isSent) {
      const call = this.#call;
      this.#takeBack();
      this.#recordAborted(call, isRefused);
    }
    this.#clear();
  }

  /**
   * An overdue request counts as a timeout, because a target that hangs would otherwise pass every threshold. A stop
   * can come at any moment, so what it interrupts is never overdue.
   */
  #recordAborted(call: Call | null, isRefused: boolean): void {
    const [operation, request, nowMs] = [this.#operation!, this.#request!, monotonicMs()];
    const statedMs = call?.waitingSinceMs;
    const sinceMs = statedMs === undefined ? this.#sentMs : (statedMs ?? nowMs);
    const waitedMs = nowMs - sinceMs - mayHaveWaitedMs(sinceMs, nowMs);
    const isOverdue = !this.#context.gate.isStopped && this.#answers.isOverdue(waitedMs);
    this.#announce();
    const exchange = call?.abort(isOverdue);
    if (isRefused && request.isObserved === true && exchange?.writtenMs === 0) return;
    const isOpenStream = exchange?.status === 200 && isStream(operation.protocol, request, call);
    // The headers are all that the target owes a stream, unless its call says otherwise.
    if (isOverdue && (!isOpenStream || statedMs !== undefined))
      this.#record(timedOut(exchange, this.#first?.startMs ?? this.#sentMs, nowMs));
    else if (isOpenStream) {
      this.#delays.onOpenStream(exchange);
      operation.recordOpenStream(exchange);
    } else if (this.#caller!.driver !== undefined && exchange?.status && call!.isStream === true) {
      // This stream of events has another status than 200, and is judged by that.
      this.#record(exchange);
      this.#caller!.onDone(nowMs, exchange);
    } else operation.recordUnanswered(exchange?.bytesSent ?? 0, exchange?.bytesReceived ?? 0);
  }

  /** Records a request that has ended, and returns true if it failed. */
  #record(exchange: Exchange): boolean {
    const operation = this.#operation!;
    const request = this.#request!;
    const { instances, intervalOf } = this.#context;
    const tracer = operation.isTraced ? this.#context.tracer : undefined;
    const durationMs = operation.durationOf(exchange);
    this.#delays.onExchange(exchange, durationMs);
    // Set `traceId` even to undefined, so that all exchanges have the same shape, which V8 handles faster.
    if (tracer !== undefined) exchange.traceId = tracer.sampledIdOf(request, exchange) ?? undefined;
    const instance = exchange.peer ? instances?.of(request, exchange) : undefined;
    exchange.actor = this.#actor;
    exchange.instance = instance;
    operation.noteParties(exchange);
    const isFailed = (exchange.isFailed = operation.record(request, exchange, this.#intendedMs));
    if (this.#evidence.isAmongSlowest(durationMs) && (exchange.error === null || exchange.error === "timeout"))
      this.#evidence.addSlow(operation.name, durationMs, occurrenceOf(request, exchange, isFailed));
    this.#wait.end(exchange, isFailed);
    if (exchange.traceId !== undefined) tracer?.record(operation, exchange, isFailed);
    instance?.record(exchange, isFailed, durationMs, intervalOf(exchange.endMs));
    return isFailed;
  }

  mayBegin(): boolean {
    return this.#context.gate.isOpen();
  }

  isCutOff(): boolean {
    return this.#context.gate.hasBeenClosedFor(CUT_OFF_MS);
  }

  matches(exchange: Exchange): boolean {
    workFor(this.#owner.mark);
    return this.#operation!.evaluation.matches?.(exchange, this) ?? true;
  }

  onHop(request: PreparedRequest, exchange: Exchange): void {
    this.#context.observer?.onHop?.(request, exchange);
  }

  onErrorEvent(reason: string): void {
    this.#operation!.recordErrorEvent(this.#request!, reason, this.#actor);
  }

  onDeferred(): void {
    if (!this.#isSent) return;
    this.#takeBack();
    this.#context.gate.wait(this);
  }

  /** Ends the call without recording a request. */
  onSkipped(): void {
    if (!this.#isSent) return;
    this.#takeBack();
    this.#clear().onDone(monotonicMs());
  }

  onSettled(exchange: Exchange): void {
    if (!this.#isSent) return;
    workFor(this.#owner.mark);
    this.#takeBack();
    this.#announce();
    const { error } = exchange;
    // A redirect out of the plan's targets also gives "blocked". It has a status, and counts as an ordinary failure.
    if (error === "blocked" && exchange.status === 0) return this.#cutShort(exchange);
    const operation = this.#operation!;
    if (error === "idle_close") {
      if (operation.ifUnread === "interrupt") return this.#cutShort(exchange);
      if (operation.ifUnread === "resend" && this.#first === null) return this.#resend(exchange);
    }
    const mayRepeat = error === "reset" && this.#request!.isObserved !== true;
    if (mayRepeat && operation.repeats(this.#request!, exchange)) return this.#resend(exchange);
    this.#finish(this.#first === null ? exchange : new Repeated(this, this.#first, exchange));
  }

  #finish(exchange: Exchange): void {
    const operation = this.#operation!;
    // The VU goes on from when the thread saw the end, which can be later than the response's arrival.
    const seenMs = exchange.endDoubt?.readMs ?? monotonicMs();
    if (exchange.error === null) this.#answers.add(exchange.endMs - exchange.startMs);
    const isFailed = this.#record(exchange);
    this.#context.observer?.onResponse(operation, exchange, isFailed);
    if (operation.isEvaluated) {
      this.#exchange = exchange;
      operation.evaluation.evaluate(exchange, this);
      this.#exchange = null;
    }
    this.#clear().onDone(Math.max(exchange.endMs, seenMs), exchange);
  }

  onCheck(index: number, passed: boolean): void {
    const { observer } = this.#context;
    const exchange = this.#exchange!;
    this.#operation!.recordCheck(index, passed, this.#request!, exchange);
    if (observer === null) return;
    const { evaluation } = this.#operation!;
    const actual = exchange.error === null ? evaluation.actualOf(index, exchange) : null;
    observer.onCheck(evaluation.checks[index]!.name, passed, actual);
  }

  onMetric(metric: string, type: CustomMetricType, value: number): void {
    this.#operation!.series.record(metric, type, value, this.timing?.clock.nowMs() ?? Date.now());
  }

  storedCookies(): string | null {
    return this.#request!.cookies?.headerFor(siteUrlOf(this.#request!)) ?? null;
  }

  onCapture(index: number, value: string | null, problem: string | null = null): void {
    const operation = this.#operation!;
    if (value === null) operation.recordMissingCapture(index, this.#request!, this.#exchange!, problem);
    const { evaluation } = operation;
    const { observer, arena } = this.#context;
    if (value !== null) arena.series.credentials.captured.add(evaluation.captures[index]!, value);
    const isMissing = observer !== null && value === null && this.#exchange!.error === null;
    const nearest = isMissing ? evaluation.nearestOf?.(index, this.#exchange!) : "";
    observer?.onCapture(evaluation.captures[index]!, value, problem, nearest);
    this.#caller!.onCapture(index, value);
  }

  #resend(exchange: Exchange): void {
    const request = this.#request!;
    exchange.actor = this.#actor;
    if (exchange.error === "idle_close") this.#operation!.recordUnread(request, exchange);
    else this.#operation!.recordRepeated(request, exchange);
    this.#first ??= exchange;
    // The attempts share one timeout.
    this.#request = {
      ...request,
      timeoutMs: Math.max(1, Math.ceil(request.timeoutMs - exchange.endMs + this.#sentMs)),
    };
    if (this.mayBegin()) this.send();
    else this.#context.gate.wait(this);
  }

  /**
   * Ends the iteration because the target was refused, or closed an idle connection without reading the request. After
   * a redirect, `exchange.origin` is the origin that was refused.
   */
  #cutShort(exchange: Exchange & { readonly origin?: string }): void {
    const operation = this.#operation!;
    const request = this.#request!;
    const caller = this.#clear();
    exchange.actor = this.#actor;
    this.#context.observer?.onResponse(operation, exchange, true);
    if (exchange.error === "idle_close") {
      operation.recordUnread(request, exchange);
      return this.#owner.onUnread(caller, exchange);
    }
    if (exchange.bytesSent > 0) operation.recordUnanswered(exchange.bytesSent, exchange.bytesReceived);
    this.#owner.onRefused(caller, exchange.origin ?? request.origin, exchange);
  }

  #announce(): void {
    this.#context.arena.series.warmUp?.requestBegan(this.#first?.startMs ?? this.#sentMs);
  }

  #takeBack(): void {
    this.#wait.close();
    this.#isSent = false;
    this.#call = null;
    this.#context.protocols.counts.settle();
  }

  /** Makes this object idle, and returns the caller that it had. */
  #clear(): Caller {
    const caller = this.#caller!;
    this.#request = null;
    this.#caller = null;
    return caller;
  }
}
