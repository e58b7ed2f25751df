// A session is the only way for a VU to send. It checks the target and the agent's permission to send (the lease),
// keeps the requests in flight, and records what happens.

import type { Actor } from "../../common/actor.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import type { Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { Credentials } from "../recording/credentials.ts";
import { type Caller, type CallOwner, SessionCall } from "./call.ts";
import { type SessionContext, scenarioKeyOf } from "./context.ts";
import { type CallSeries, currentCall, MeasuredCall } from "./measured-call.ts";
import type { Operation } from "./operation.ts";
import { markOf, pulse } from "./pulse.ts";

/** This tells why a request cannot or must not be sent. */
export interface Unsendable {
  readonly kind: ErrorKind;
  readonly reason: string;
}

/**
 * A VU runs one iteration at a time, from `begin` to `complete` or `interrupt`, and may have any number of calls in
 * flight. The session and its calls are used again by the VU's next iteration, so that sending allocates nothing.
 *
 * Two outcomes are not the target's failures, and both cut the iteration short. If this agent's allow-list refuses a
 * target of the plan, the iteration counts as dropped. If the target closed an idle connection without reading the
 * request, the request counts as unanswered and the iteration as interrupted.
 */
export class Session implements CallOwner {
  readonly context: SessionContext;
  readonly vu: number;
  readonly mark: number;
  /** It is undefined outside an iteration, as in setup. */
  actor: Actor | undefined = undefined;
  readonly #scenarioKey: string;
  #calls: SessionCall[] = [];
  #measured: Set<MeasuredCall> | null = null;
  #startMs = Number.NaN;
  #excludedMs = 0;
  /** This is the intended start of the iteration. It is NaN in the closed model, which has no schedule. */
  #intendedMs = Number.NaN;
  /**
   * True until the iteration has sent a request or paused. Only the first request has a scheduled time; later ones are
   * due when sent. A request at the very start skips the lease check, because the executor has just done it.
   */
  #isFirstRequest = false;

  constructor(context: SessionContext, vu: number) {
    this.context = context;
    this.vu = vu;
    this.mark = markOf(context.run);
    this.#scenarioKey = scenarioKeyOf(context);
    if (context.resources !== undefined) context.arena.series.credentials = Credentials.of(context.resources);
  }

  get isMeasuring(): boolean {
    return this.#measured !== null && this.#measured.size > 0;
  }

  /** Returns the senders of the requests in flight. */
  callers(): Caller[] {
    return this.#calls.flatMap(({ caller }) => caller ?? []);
  }

  /** Counts an iteration as started. Times are monotonic, and `intendedMs` is null in the closed model. */
  begin(intendedMs: number | null, startMs: number, actor: Actor): void {
    const { arena, scenario, intervalOf } = this.context;
    this.actor = actor;
    this.#startMs = startMs;
    this.#excludedMs = 0;
    this.#intendedMs = intendedMs ?? Number.NaN;
    this.#isFirstRequest = true;
    pulse();
    arena.started(scenario, intervalOf(startMs), intendedMs === null ? null : startMs - intendedMs);
  }

  /** Leaves the time so far, such as that of a script's init code, out of the iteration's duration. Returns the time. */
  excludeUntilNow(): number {
    const nowMs = monotonicMs();
    this.#excludedMs = nowMs - this.#startMs;
    return nowMs;
  }

  /** Notes a think time, so that the latency of the VU's next request is not measured from the iteration's start. */
  think(durationMs: number): void {
    this.#isFirstRequest = false;
    pulse();
    this.context.observer?.onThink(durationMs);
  }

  /** Notes a wait other than think time, so that the next request's latency is not measured from the iteration's start. */
  noteWait(): void {
    this.#isFirstRequest = false;
  }

  /** Sends a request as soon as the agent may send load. `caller` may be called back before this method returns. */
  send(operation: Operation, request: PreparedRequest, caller: Caller, nowMs: number): void {
    if (!this.context.targets.has(request.origin)) {
      this.refuse(operation, outsideTargets(request.origin), nowMs);
      return caller.onDone(nowMs);
    }
    const isFirst = this.#isFirstRequest;
    this.#isFirstRequest = false;
    const call = this.#idleCall();
    // Signal progress only for the first of concurrent requests, so the watchdog still catches an endless loop of
    // sends.
    if (call === this.#calls[0]) pulse();
    const ofCallMs = this.isMeasuring ? (currentCall.getStore()?.addRequest() ?? Number.NaN) : Number.NaN;
    call.assign(operation, request, caller, isFirst ? this.#intendedMs : ofCallMs);
    if ((isFirst && nowMs === this.#startMs) || this.context.gate.isOpen(nowMs)) call.send();
    else this.context.gate.wait(call);
  }

  /** Starts to time a call that the test makes with a client of its own. */
  measure(series: CallSeries): MeasuredCall {
    const intendedMs = this.#isFirstRequest ? this.#intendedMs : Number.NaN;
    this.#isFirstRequest = false;
    this.#measured ??= new Set();
    if (this.#measured.size === 0) pulse();
    return new MeasuredCall(series, intendedMs, this.#measured, this.actor);
  }

  /** Counts a request that is not sent as failed, along with all of its checks. */
  refuse(operation: Operation, { kind, reason }: Unsendable, nowMs: number): void {
    const { observer } = this.context;
    this.#isFirstRequest = false;
    operation.recordUnsent(kind, reason, nowMs, this.actor);
    if (observer === null) return;
    observer.onUnsent(operation, kind, reason);
    for (const { name } of operation.evaluation.checks) observer.onCheck(name, false, null);
  }

  /** Counts the iteration as completed. All of its calls must have ended, except the requests of packages. */
  complete(endMs: number): void {
    pulse();
    this.context.arena.completed(this.context.scenario, endMs - this.#startMs - this.#excludedMs);
    this.context.onIterationEnd?.(endMs);
    this.context.protocols.endIteration(this.#scenarioKey, this.vu);
  }

  /** Ends the iteration immediately. A request in flight counts as unanswered, or as a timeout if it is overdue. */
  interrupt(): void {
    this.abortCalls();
    this.context.arena.interrupted(this.context.scenario);
    this.context.onIterationEnd?.(monotonicMs());
    this.context.protocols.endIteration(this.#scenarioKey, this.vu);
  }

  onUnread(caller: Caller, { endMs }: Exchange): void {
    this.interrupt();
    caller.onCutShort(endMs, false);
  }

  onRefused(caller: Caller, origin: string, refusal: Exchange): void {
    this.drop(origin);
    caller.onCutShort(monotonicMs(), true, refusal);
  }

  /** Ends the iteration and counts it as dropped, because the allow-list has refused this origin. */
  drop(origin: string): void {
    const { arena, scenario, targets, intervalOf } = this.context;
    this.abortCalls("refusal");
    arena.refused(scenario, intervalOf(this.#startMs), targets.indexOf(origin));
    this.context.protocols.endIteration(this.#scenarioKey, this.vu);
  }

  #idleCall(): SessionCall {
    const calls = this.#calls;
    for (let i = 0; i < calls.length; i++) if (calls[i]!.isIdle) return calls[i]!;
    const call = new SessionCall(this);
    calls.push(call);
    return call;
  }

  /**
   * Aborts the calls and discards their objects, so that a driver's late callback cannot affect a later request. The requests
   * of packages outlast a script's exception, as they do in Node, because other VUs may wait for the same answer.
   */
  abortCalls(cause?: "exception" | "refusal"): void {
    const calls = this.#calls;
    const goesOn = (call: SessionCall): boolean => cause === "exception" && call.caller?.driver !== undefined;
    this.#calls = calls.filter(goesOn);
    for (const call of calls) if (!goesOn(call)) call.abort(cause === "refusal");
    for (const call of this.#measured ?? []) call.abort();
  }

  /** Aborts the request of one caller. Returns false if it has none. */
  abortCallOf(caller: Caller): boolean {
    const call = this.#calls.find((each) => each.caller === caller);
    call?.abort();
    return call !== undefined;
  }
}

/** Explains why a request to `origin` is not sent. `URL.origin` is "null" for every scheme that is not a web scheme. */
function outsideTargets(origin: string): Unsendable {
  const reason = origin === "null" ? "the URL is not a valid HTTP URL" : `${origin} is not a target of the plan`;
  return { kind: "blocked", reason: `not sent: ${reason}` };
}
