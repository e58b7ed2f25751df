// An iteration runs the steps of a flow in order. It also holds its template variables and is the sink of its requests.

import type { ErrorKind } from "../../metrics/results.ts";
import type { Bagged } from "../base/bag.ts";
import { monotonicMs } from "../base/clock.ts";
import type { Call, Driver, Exchange, PreparedRequest, Sink } from "../base/driver.ts";
import type { Gate } from "../base/gate.ts";
import type { OpenCount } from "../base/open-count.ts";
import { errorIndex } from "../base/outcome.ts";
import { CookieJar } from "../protocols/http/cookies.ts";
import type { Arena } from "../recording/arena.ts";
import type { EvaluationSink } from "./checks.ts";
import type { CompiledRequest, Flow } from "./flow.ts";
import type { Variables } from "./variables.ts";

const NO_CAPTURES: (string | null)[] = [];

/** The state that all iterations of one scenario share within a worker. */
export interface IterationContext {
  /** The index of the scenario in the plan. */
  readonly scenario: number;
  readonly run: string;
  readonly flow: Flow;
  /** The targets of the plan. */
  readonly targets: readonly string[];
  readonly arena: Arena;
  readonly driver: Driver;
  /** The thread's counters, in which the iteration counts its in-flight requests. */
  readonly counts: OpenCount;
  /**
   * The executor checks the gate before it starts an iteration. Each later request waits here while the gate is closed.
   */
  readonly gate: Gate;
  /** Returns the index of the time series interval that contains a monotonic instant. */
  intervalOf(monotonicMs: number): number;
}

/** Returns the key of a run and scenario. Drivers identify a VU by this key and the VU's number. */
export function scenarioKeyOf({ run, scenario }: IterationContext): string {
  return `${run}/${scenario}`;
}

/**
 * A failed request does not end an iteration, but a template that needs a failed capture does. That request counts as
 * failed with an error of kind "capture", and the iteration counts as completed.
 *
 * A request that must not be sent also counts as failed, but the flow continues. Its error is of kind "blocked" if its
 * URL leads outside the plan's targets, and "other" if a header value contains a forbidden character.
 *
 * Two outcomes are not the target's failures, and both end the iteration. If this agent's allow-list refuses a target of
 * the plan, the iteration counts as dropped. If the target closed an idle connection without reading the request, the
 * request counts as unanswered and the iteration as interrupted.
 */
export class Iteration implements Sink, Variables, Bagged, EvaluationSink {
  bagIndex = -1;
  /**
   * The executor's callback, which receives the monotonic end time once the iteration no longer counts as in flight.
   */
  onEnded: ((iteration: Iteration, endMs: number) => void) | null = null;
  /** True if the iteration ended because this agent refused a target of the plan. */
  isRefused = false;
  readonly k: number;
  readonly row: number;
  readonly vu: number;
  readonly captures: (string | null)[];
  readonly #context: IterationContext;
  /** The intended start in monotonic milliseconds. It is null in the closed model, which has no schedule. */
  readonly #intendedMs: number | null;
  readonly #onEnd: (iteration: Iteration, endMs: number) => void;
  readonly #startMs: number;
  /** The scenario's HTTP options and this iteration's cookie jar, or null if the scenario sets no options. */
  readonly #http: Pick<PreparedRequest, "http" | "cookies"> | null;
  #next = 0;
  /** The plan-wide index of the first check of the request whose response is being evaluated. */
  #firstCheck = 0;
  /** `#step` is that request's step, or -1 if it has no response. `#capture` is the position of its next capture. */
  #step = -1;
  #capture = 0;
  #request: CompiledRequest | null = null;
  /** The origin to which `#request` was sent. */
  #origin = "";
  #call: Call | null = null;
  #timer: NodeJS.Timeout | null = null;
  #ended = false;

  constructor(
    context: IterationContext,
    k: number,
    vu: number,
    intendedMs: number | null,
    onEnd: (iteration: Iteration, endMs: number) => void,
    startMs = monotonicMs(),
    row = k,
  ) {
    this.#startMs = startMs;
    this.k = k;
    this.row = row;
    this.vu = vu;
    this.#context = context;
    this.#intendedMs = intendedMs;
    this.#onEnd = onEnd;
    const { captureCount } = context.flow;
    this.captures = captureCount === 0 ? NO_CAPTURES : new Array<string | null>(captureCount).fill(null);
    const { http, keepsCookies } = context.flow;
    this.#http = http === null ? null : keepsCookies ? { http, cookies: new CookieJar() } : { http };
  }

  get scenarioKey(): string {
    return scenarioKeyOf(this.#context);
  }

  get run(): string {
    return this.#context.run;
  }

  /** Counts the iteration as started and runs its first step. */
  begin(): void {
    const { arena, scenario, intervalOf } = this.#context;
    const pacingMs = this.#intendedMs === null ? null : this.#startMs - this.#intendedMs;
    arena.started(scenario, intervalOf(this.#startMs), pacingMs);
    this.#proceed(this.#startMs);
  }

  /** Ends the iteration immediately. A request in flight counts as unanswered, even if it has no connection yet. */
  interrupt(): void {
    if (this.#ended) return;
    this.#ended = true;
    const { arena, scenario, gate, counts } = this.#context;
    if (this.#timer !== null) clearTimeout(this.#timer);
    gate.leave(this);
    const exchange = this.#call?.abort();
    if (this.#request !== null) {
      counts.settle();
      arena.unanswered(this.#request.step, exchange?.bytesSent ?? 0, exchange?.bytesReceived ?? 0);
    }
    arena.interrupted(scenario);
    this.#onEnd(this, exchange?.endMs ?? monotonicMs());
  }

  onSettled(exchange: Exchange): void {
    if (this.#ended) return;
    const request = this.#request!;
    this.#request = null;
    this.#call = null;
    this.#context.counts.settle();
    if (exchange.error === "idle_close") return this.#endUnread(request, exchange);
    // A redirect that leaves the plan's targets is blocked too, but it has the status of that redirect.
    if (exchange.error === "blocked" && exchange.status === 0) return this.#endRefused(request, exchange);
    this.#record(request, exchange);
    this.#firstCheck = request.firstCheck;
    this.#step = exchange.error === null ? request.step : -1;
    this.#capture = 0;
    request.evaluation.evaluate(exchange, this);
    this.#proceed(null, exchange.endMs);
  }

  onCheck(check: number, passed: boolean): void {
    this.#context.arena.check(this.#firstCheck + check, passed);
  }

  onCapture(index: number, value: string | null): void {
    this.captures[index] = value;
    if (value === null && this.#step >= 0) this.#context.arena.failedCapture(this.#step, this.#capture);
    this.#capture++;
  }

  mayBegin(): boolean {
    return this.#context.gate.isOpen();
  }

  onDeferred(): void {
    if (this.#ended) return;
    this.#request = null;
    this.#call = null;
    this.#context.counts.settle();
    this.#wait();
  }

  /**
   * Runs the next step. `nowMs` is null if the caller has not just read the clock. `respondedMs` is when the previous
   * response ended.
   */
  #proceed(nowMs: number | null, respondedMs = nowMs): void {
    const step = this.#context.flow.steps[this.#next++];
    if (step === undefined) this.#complete(respondedMs ?? monotonicMs());
    else if (step.kind === "request") this.#send(step, nowMs ?? monotonicMs());
    else this.#timer = setTimeout(resume, step.minMs + Math.random() * (step.maxMs - step.minMs), this);
  }

  /** Continues the flow after a think step has ended or the gate has opened. */
  resume(): void {
    this.#timer = null;
    this.#proceed(monotonicMs());
  }

  /** Waits at the gate, and rewinds so that the current step runs again when the gate opens. */
  #wait(): void {
    this.#next--;
    this.#context.gate.wait(this);
  }

  #send(request: CompiledRequest, nowMs: number): void {
    const { driver, gate, counts } = this.#context;
    if (this.#next > 1 && !gate.isOpen(nowMs)) return this.#wait();
    const prepared =
      request.constant !== null && !this.#context.flow.keepsCookies ? request.constant : this.#prepare(request, nowMs);
    if (prepared === null) return;
    this.#request = request;
    this.#origin = prepared.origin;
    counts.send();
    const call = driver.send(prepared, this, nowMs);
    // The call is not stored if the request settled synchronously, because the next request may already be in flight.
    if (this.#request === request && this.#call === null) this.#call = call;
  }

  /**
   * Renders the request's templates. Returns null if the request cannot be sent, in which case the iteration has
   * already continued or ended.
   */
  #prepare(request: CompiledRequest, nowMs: number): PreparedRequest | null {
    const destination = request.destination(this);
    const headers = request.headers(this);
    const body = request.body === null ? null : request.body.render(this);
    const settings = request.protocol === null ? this.#http : request.protocol(this);
    const isComplete = (body !== null || request.body === null) && (settings !== null || request.protocol === null);
    if (destination === null || headers === null || !isComplete) {
      // The iteration ends here, because the later steps would fail as well.
      this.#refuse(request, "capture", nowMs);
      this.#complete(nowMs);
      return null;
    }
    if (destination === "blocked" || headers === "unsendable") {
      this.#refuse(request, destination === "blocked" ? "blocked" : "other", nowMs);
      this.#proceed(nowMs);
      return null;
    }
    const { method, timeoutMs } = request;
    const { origin, path } = destination;
    const { needsBody: keepBody, needsHeaders: keepHeaders } = request.evaluation;
    const prepared: PreparedRequest = {
      method,
      origin,
      path,
      headers,
      body,
      timeoutMs,
      keepBody,
      keepHeaders: keepHeaders,
      step: request,
    };
    return settings === null ? prepared : { ...prepared, ...settings };
  }

  /** Counts a request that cannot or must not be sent as failed, along with all of its checks. */
  #refuse(request: CompiledRequest, kind: ErrorKind, nowMs: number): void {
    const { arena, intervalOf } = this.#context;
    arena.request(request.step, intervalOf(nowMs), true, 0, 0);
    arena.error(errorIndex(kind), request.step);
    for (let i = 0; i < request.evaluation.checkCount; i++) arena.check(request.firstCheck + i, false);
  }

  #record(request: CompiledRequest, exchange: Exchange): void {
    const { arena, scenario, intervalOf } = this.#context;
    const { status, error, startMs, writtenMs, firstByteMs, endMs, setup } = exchange;
    const failed = error !== null || !request.evaluation.isExpected(exchange);
    arena.request(request.step, intervalOf(endMs), failed, exchange.bytesSent, exchange.bytesReceived, status);
    if (status > 0) arena.status(status);
    if (error !== null) arena.error(errorIndex(error), request.step);
    // A connection error says nothing about response times, so it is not timed. A timeout does, so it is.
    if (error !== null && error !== "timeout") return;
    // Only the first step has a scheduled time. Each later step is due when the step before it has ended.
    const intendedMs = this.#next === 1 && this.#intendedMs !== null ? this.#intendedMs : startMs;
    const waitingMs = firstByteMs > 0 && writtenMs > 0 ? firstByteMs - writtenMs : -1;
    // Phases are recorded only if the driver reports the connection setup, because the sending time is derived from it.
    if (writtenMs > 0 && setup !== undefined) {
      const setupMs = setup === null ? 0 : setup.blockedMs + setup.connectingMs + setup.tlsMs;
      arena.phases(scenario, setup, writtenMs - startMs - setupMs, firstByteMs > 0 ? endMs - firstByteMs : -1);
    }
    arena.timings(request.step, endMs - startMs, endMs - intendedMs, waitingMs, failed);
  }

  #endUnread({ step }: CompiledRequest, exchange: Exchange): void {
    const { arena, scenario } = this.#context;
    this.#ended = true;
    arena.error(errorIndex("idle_close"), step);
    arena.unanswered(step, exchange.bytesSent, exchange.bytesReceived);
    arena.interrupted(scenario);
    this.#onEnd(this, exchange.endMs);
  }

  /** A redirect may have led to the refused target. The exchange then has its origin, and the bytes of earlier requests. */
  #endRefused({ step }: CompiledRequest, exchange: Exchange & { readonly origin?: string }): void {
    const { arena, scenario, targets, intervalOf } = this.#context;
    this.#ended = true;
    this.isRefused = true;
    if (exchange.bytesSent > 0) arena.unanswered(step, exchange.bytesSent, exchange.bytesReceived);
    const origin = exchange.origin ?? this.#origin;
    const target = targets.findIndex((one) => one === origin || one.startsWith(`${origin}/`));
    arena.refused(scenario, intervalOf(this.#startMs), Math.max(0, target));
    this.#onEnd(this, exchange.endMs);
  }

  #complete(endMs: number): void {
    this.#ended = true;
    this.#context.arena.completed(this.#context.scenario, endMs - this.#startMs);
    this.#onEnd(this, endMs);
  }
}

function resume(iteration: Iteration): void {
  iteration.resume();
}
