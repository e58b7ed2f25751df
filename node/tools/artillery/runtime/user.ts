// One Artillery virtual user, which loadswarm runs as one iteration. It sends requests, calls the processor's
// functions, and reports its end exactly once.

import type { Actor } from "../../../common/actor.ts";
import { type Connections, INTERRUPTED, owners, type RequestSender } from "../../../engine/javascript/owners.ts";
import type { CallSeries } from "../../../engine/session/measured-call.ts";
import type { Operation } from "../../../engine/session/operation.ts";
import type { Iteration, OnEnded } from "../../../engine/session/runner.ts";
import { Session } from "../../../engine/session/session.ts";
import type { Refusal } from "../../../net/guard.ts";
import type { Exchange, PreparedRequest } from "../../../protocols/contract/driver.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import { wakeInTurn } from "../../../timing/wake-ups.ts";
import { UNCAUGHT } from "../plan/names.ts";
import type { Loose } from "./bundle.ts";
import { lackingText } from "./lacking.ts";
import { MAX_CALLBACK_WAIT_MS, type Owner } from "./processor.ts";
import { SocketLimit } from "./socket-limit.ts";
import type { TemplateContext } from "./templates.ts";
import type { Scope } from "./test.ts";

/** How long to wait for an idle processor function to call back. The file's `timeout` is used if it is longer. */
const MIN_CALLBACK_WAIT_MS = 10_000;
const MAX_TIMER_MS = 2 ** 31 - 1;

/** A step throws a `Failure` to end the virtual user that runs it. */
export class Failure {
  /** The name of the step or processor function that failed. */
  readonly source: string;
  /** Artillery counts the error under this name. */
  readonly code: string;
  readonly reason: string;
  /** The stack trace. Set only if the processor's code caused the failure. */
  readonly stack: string | null;
  /** The request that has led to the failure, with its outcome unless it has only opened a connection. */
  cause: { readonly request: PreparedRequest; readonly exchange?: Exchange } | null = null;

  constructor(source: string, code: string, reason = code, stack: string | null = null) {
    this.source = source;
    this.code = code;
    this.reason = reason;
    this.stack = stack;
  }

  after(cause: Failure["cause"]): this {
    this.cause = cause;
    return this;
  }
}

export type Task = (user: User) => Promise<unknown> | undefined;

/** Says how to interpret the result, the callback and the exceptions of a processor's function. */
export interface Convention {
  /** If true, an async function that resolves to a truthy value has failed. Request hooks work this way. */
  readonly failsWithResult?: boolean;
  /** If true, the callback's argument is a result instead of an error. */
  readonly givesValue?: boolean;
  /** If true, a synchronous exception from the function would crash Artillery, so it counts as uncaught. */
  readonly isUnguarded?: boolean;
}

export class User implements Iteration, Owner, RequestSender {
  bagIndex = -1;
  onEnded: OnEnded | null = null;
  isRefused = false;
  readonly vu: number;
  readonly actor: Actor;
  readonly scope: Scope;
  readonly session: Session;
  /** The `context` argument that the processor's functions receive. */
  readonly context: TemplateContext & Loose;
  /** Counts the WebSocket messages received. While they keep arriving, a hook gets more time to call its callback. */
  messages = 0;
  isOver = false;
  /** Why the user failed or was stopped, or null. */
  error: string | null = null;
  readonly #flow: Task;
  readonly #onEnd: OnEnded;
  /** This is null once the flow has ended. */
  #afterFlow: Set<() => void> | null = new Set();
  readonly #requests = new Set<Promise<unknown>>();
  /** The timers of the user's pauses and callback timeouts. */
  readonly #waits = new Set<NodeJS.Timeout>();
  /** One function for each connection that the user holds or waits for. Calling it gives up that connection. */
  readonly #releases = new Set<() => void>();
  #ownLimit: SocketLimit | undefined;
  #timers: Owner["timers"] | null = null;
  #startMs = 0;
  #hasEnded = false;
  /** The name of the processor function that was called last. */
  #called = "processor";
  #openCalls = 0;

  constructor(scope: Scope, session: Session, actor: Actor, context: User["context"], flow: Task, onEnd: OnEnded) {
    this.vu = session.vu;
    this.scope = scope;
    this.session = session;
    this.actor = actor;
    this.context = context;
    this.#flow = flow;
    this.#onEnd = onEnd;
  }

  get timers(): Owner["timers"] {
    return (this.#timers ??= new Map());
  }

  /** As under Artillery, a connection outlasts the user that has opened it, because it may belong to a shared pool. */
  get connections(): Connections | null {
    return this.scope.test.processor.packages?.connections ?? null;
  }

  get fetchSettings(): RequestSender["fetchSettings"] {
    return this.scope.fetchSettings;
  }

  get hasEnded(): boolean {
    return this.isOver;
  }

  sender(): RequestSender {
    return this;
  }

  endpointOf(method: string, url: URL): { operation: Operation } {
    return this.scope.endpointOf(method, url);
  }

  callsOf(name: string): CallSeries {
    return this.scope.callsOf(name);
  }

  hold(onReturned?: () => void): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#requests.add(promise);
    if (onReturned !== undefined && this.#afterFlow === null) onReturned();
    else if (onReturned !== undefined) this.#afterFlow!.add(onReturned);
    return () => {
      this.#afterFlow?.delete(onReturned!);
      this.#requests.delete(promise);
      resolve();
    };
  }

  begin(intendedMs: number | null, startMs: number): void {
    this.scope.test.processor.packages?.activate(this.scope, () => senderWithoutUser(this.scope));
    this.#startMs = startMs;
    this.session.begin(intendedMs, startMs, this.actor);
    void owners.run(this, () => this.#run());
  }

  interrupt(): void {
    const isHookStuck = this.#openCalls > 0 && !this.session.context.gate.isStopped;
    if (!this.isOver && isHookStuck) this.#finish(this.#neverCalledBack(this.#called));
    else if (!this.isOver) {
      this.#stop("it was interrupted");
      this.session.interrupt();
    }
    this.#end();
  }

  onUncaught(error: unknown): void {
    // Clients report that the end of the run has closed their connections.
    if (this.connections?.isClosed === true || error === INTERRUPTED) return;
    const failure = error instanceof Failure ? error : this.#threw(this.#called, error);
    if (failure !== error) this.scope.metrics.count(UNCAUGHT);
    if (this.isOver) this.scope.logOnce(failure.stack ?? failure.reason, "error");
    else this.#finish(failure);
  }

  onRefused(origin: string, refusal: Refusal): void {
    const text = this.scope.recordRefusal(origin, refusal);
    if (this.isOver) return;
    this.isRefused = true;
    this.session.drop(origin);
    this.#stop(text);
    setImmediate(() => this.#end());
  }

  onLacking(name: string): void {
    this.scope.logOnce(lackingText(name));
  }

  /** Times a call of a package. The user does not end before the call has. */
  measure(name: string, fn: () => unknown): Promise<unknown> {
    // Nothing else can end the function of a user that has failed. An exception lets it give back what it took from a
    // pool, and the delay keeps a function that tries again at once from blocking the thread.
    if (this.error !== null)
      return new Promise((_, reject) =>
        setImmediate(reject, new Error(`${name} was not called, because its user has failed`)),
      );
    const call = this.session.measure(this.scope.callsOf(name));
    const result = Promise.try(() => call.run(fn));
    const recorded: Promise<unknown> = result
      .then(
        () => call.succeed(),
        (error) => call.fail(error),
      )
      .then(() => this.#requests.delete(recorded));
    this.#requests.add(recorded);
    // A new promise is returned, so that a failure which the processor ignores is still an unhandled rejection.
    return result.then();
  }

  /** Resolves when the request has ended. Never settles once the user has ended, which stops the user's flow. */
  send(operation: Operation, request: PreparedRequest): Promise<Exchange> {
    const { promise, resolve } = Promise.withResolvers<Exchange>();
    if (this.isOver) return promise;
    this.#requests.add(promise);
    const onDone = (_: number, exchange?: Exchange): void => {
      wakeInTurn({
        wake: () => {
          this.#requests.delete(promise);
          if (!this.isOver) resolve(exchange!);
        },
      });
    };
    const onCutShort = (_: number, isRefused: boolean, refusal?: Exchange): void => {
      this.isRefused = isRefused;
      const closed = "the target closed a connection without reading the request";
      this.#stop(isRefused ? this.scope.recordRefusal(request.origin, refusal!) : closed);
      setImmediate(() => this.#end());
    };
    this.session.send(operation, request, { onCapture() {}, onDone, onCutShort }, monotonicMs());
    return promise;
  }

  /** Waits for a free connection, then sends. Without a pool, a user has only one connection per origin. */
  async sendInTurn(operation: Operation, request: PreparedRequest): Promise<Exchange> {
    if (this.isOver) return this.send(operation, request);
    const { promise, resolve } = Promise.withResolvers<void>();
    const release = (this.scope.pool ?? (this.#ownLimit ??= new SocketLimit(1))).take(request.origin, resolve);
    this.#releases.add(release);
    await promise;
    const exchange = await this.send(operation, request);
    if (this.#releases.delete(release)) release();
    return exchange;
  }

  pause(durationMs: number): Promise<void> {
    return new Promise((resolve) => this.after(durationMs, resolve));
  }

  /** Returns a function that cancels the timer. */
  after(delayMs: number, callback: () => void): () => void {
    const cancel = (): void => void (this.#waits.delete(timer) && clearTimeout(timer));
    const wake = (): void => void (this.#waits.delete(timer) && !this.isOver && callback());
    const timer = setTimeout(wakeInTurn, Math.min(delayMs, MAX_TIMER_MS), { wake });
    this.#waits.add(timer);
    return cancel;
  }

  /** Calls a processor's function. One that is not async also gets a callback. Rejects with a `Failure` on error. */
  call(name: string, args: readonly unknown[], convention: Convention = {}): Promise<unknown> {
    const { failsWithResult, givesValue, isUnguarded } = convention;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const fn: unknown = this.scope.test.processor.exports[name];
    if (this.isOver) return promise;
    if (typeof fn !== "function") {
      this.scope.logOnce(`The processor has no function ${name}, so it is skipped.`);
      return Promise.resolve();
    }
    let isOpen = true;
    let cancel: (() => void) | undefined;
    const settle = (failure: Failure | null, value?: unknown): void => {
      if (!isOpen || this.isOver) return;
      isOpen = false;
      this.#openCalls--;
      cancel?.();
      if (failure === null) resolve(value);
      else reject(failure);
    };
    const callback = (value?: unknown): void => settle(value && !givesValue ? this.#threw(name, value) : null, value);
    const onThrow = (error: unknown): void => (isOpen ? settle(this.#threw(name, error)) : this.onUncaught(error));
    this.#called = name;
    this.#openCalls++;
    try {
      if (fn.constructor.name !== "AsyncFunction" || givesValue) Promise.resolve(fn(...args, callback)).catch(onThrow);
      else fn(...args).then((result: unknown) => callback(failsWithResult ? result : undefined), onThrow);
    } catch (error) {
      if (isUnguarded && isOpen) this.scope.metrics.count(UNCAUGHT);
      onThrow(error);
    }
    if (!isOpen) return promise;
    const startMs = monotonicMs();
    const watch = (messages: number): void => {
      cancel = this.after(Math.max(MIN_CALLBACK_WAIT_MS, this.scope.timeoutSeconds * 1000), () => {
        const hasTimer = this.timers.values().some((untilMs) => untilMs > performance.now());
        const isBusy =
          hasTimer || this.#requests.size > 0 || this.messages > messages || Boolean(this.connections?.size);
        if (isBusy && monotonicMs() - startMs < MAX_CALLBACK_WAIT_MS) watch(this.messages);
        else settle(this.#neverCalledBack(name));
      });
    };
    watch(this.messages);
    return promise;
  }

  async #run(): Promise<void> {
    const { processor } = this.scope.test;
    try {
      if (!processor.isReady) await processor.ready;
      await this.#flow(this);
      for (const onReturned of this.#afterFlow!) onReturned();
      this.#afterFlow = null;
      // Wait for requests that the processor started but did not await.
      while (this.#requests.size > 0) await Promise.all(this.#requests);
      this.#finish(null);
    } catch (error) {
      this.onUncaught(error);
    }
  }

  #threw(name: string, error: unknown): Failure {
    const { processor } = this.scope.test;
    const { code, message } = Object(error) as Loose;
    const described = processor.describe(error);
    const stack = described.includes("\n    at ") ? described : `${described}\n    at ${this.#placeOf(name)}`;
    const [text, ...frames] = stack.split("\n    at ");
    const place = frames.find((frame) => !frame.includes("node_modules/")) ?? frames[0];
    // Truncate a long message, so that the source position still fits in the reason.
    const short = this.scope.context.arena.series.mask(text!).slice(0, 150);
    return new Failure(name, String(code || message), `${short} at ${place}`, stack);
  }

  #neverCalledBack(name: string): Failure {
    const reason = `the function never called back or returned at ${this.#placeOf(name)}`;
    return new Failure(name, `${name} never called back`, reason, reason);
  }

  #placeOf(name: string): string {
    const place = this.scope.test.processor.placeOf(name);
    return place === "" ? name : `${name} (${place})`;
  }

  #finish(failure: Failure | null): void {
    if (this.isOver) return;
    const { scope, session } = this;
    const endMs = monotonicMs();
    this.#stop(failure && `${failure.source}: ${failure.stack ?? failure.reason}`);
    scope.metrics.count("vusers.failed", Number(failure !== null));
    scope.recordOutcome(failure !== null);
    if (failure === null) {
      scope.metrics.count("vusers.completed");
      scope.metrics.observe("vusers.session_length", endMs - this.#startMs);
    } else {
      const { source, code, reason, stack, cause } = failure;
      session.abortCalls();
      scope.metrics.count(`errors.${code}`);
      const [failures, kind] = [scope.failuresOf(source), stack === null ? "iteration_failed" : "exception"] as const;
      if (cause === null) failures.unsent(kind, reason, this.actor, stack ?? "");
      else if (cause.exchange) failures.ofExchange(kind, reason, cause.request, cause.exchange);
      else failures.ofConnection(kind, reason, cause.request, this.actor);
      if (stack === null) scope.context.observer?.onFailed?.(source, reason);
      else scope.logOnce(stack, "error");
    }
    session.complete(endMs);
    // End asynchronously, or a flow that never waits would block the thread.
    setImmediate(() => this.#end());
  }

  #stop(error: string | null): void {
    this.isOver = true;
    this.error = error;
    for (const timer of this.#waits) clearTimeout(timer);
    for (const release of this.#releases) release();
    this.#releases.clear();
  }

  #end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#onEnd(this, monotonicMs());
  }
}

function senderWithoutUser(scope: Scope): RequestSender {
  return {
    session: new Session(scope.context, 0),
    fetchSettings: scope.fetchSettings,
    endpointOf: (method, url) => scope.endpointOf(method, url),
    callsOf: (name) => scope.callsOf(name),
    hold: () => () => {},
  };
}
