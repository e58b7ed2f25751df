// Records a call that a test times with `measure`. It counts as a request of the protocol "call", unless it sends requests
// that are counted themselves. It then keeps its own metrics, and is in no total.

import { AsyncLocalStorage } from "node:async_hooks";
import type { Actor } from "../../common/actor.ts";
import { classify } from "../../metrics/errors/outcome.ts";
import type { ErrorKind } from "../../metrics/results.ts";
import { CALL_PROTOCOL, CALLS_WITH_REQUESTS, REQUESTS, type Tag } from "../../metrics/series/series.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { TargetWatch, type WatchedEndpoint } from "../recording/target-watch.ts";
import type { SessionContext } from "./context.ts";
import { NO_EVALUATION } from "./evaluation.ts";
import { Evidence } from "./evidence.ts";
import { StepFailures } from "./failures.ts";
import { reservedTags, seriesKey } from "./keys.ts";
import { Wait } from "./wait.ts";

/** The innermost call on whose behalf code is running. It may have ended. */
export const currentCall = new AsyncLocalStorage<MeasuredCall>();

/** A measured call tells nothing of the target before its end. */
const NO_SIGNS = {};

/** Returns the name of the innermost call that the running code belongs to, unless that has ended. */
export function nameOfCall(): string | undefined {
  return currentCall.getStore()?.openName;
}

/** All measured calls that have the same tags. */
export class CallSeries {
  readonly context: SessionContext;
  readonly name: string;
  readonly failures: StepFailures;
  readonly evidence: Evidence;
  readonly watched: WatchedEndpoint;
  readonly #tags: readonly Tag[];
  readonly #slots: number[] = [];

  /** `tags` must include `name`. */
  constructor(context: SessionContext, tags: readonly Tag[]) {
    const { value: name, isReserved } = tags.find((tag) => tag.name === "name")!;
    const scenario = tags.find((tag) => tag.name === "scenario")?.value ?? "";
    this.context = context;
    this.name = name;
    this.failures = new StepFailures(context.arena.series, scenario, name, NO_EVALUATION, isReserved);
    this.evidence = Evidence.of(context.arena.series);
    this.watched = TargetWatch.of(context.arena.series).endpoint(name);
    this.#tags = tags.filter((tag) => !/^(?:protocol|status|expected_response)$/.test(tag.name));
  }

  slotOf(isFailed: boolean, hasRequests: boolean): number {
    return (this.#slots[Number(isFailed) + 2 * Number(hasRequests)] ??= this.context.arena.series.intern(
      seriesKey(hasRequests ? CALLS_WITH_REQUESTS : REQUESTS, [
        ...this.#tags,
        ...reservedTags({ protocol: CALL_PROTOCOL, expected_response: String(!isFailed) }),
      ]),
      "requests",
    ));
  }
}

/** A socket that a call has written to. */
export interface ByteCounter {
  /** Returns the bytes that no earlier call has taken. */
  takeBytes(): readonly [sent: number, received: number];
}

export class MeasuredCall {
  /** Called if the call is interrupted. */
  onAbort: (() => void) | null = null;
  readonly #series: CallSeries;
  readonly #open: Set<MeasuredCall>;
  readonly #intendedMs: number;
  readonly #actor: Actor | undefined;
  /** It is forgotten at the end, or a loop that goes on in a call's callback would keep all of its calls. */
  #outer = currentCall.getStore();
  #hasRequests = false;
  readonly #sockets: ByteCounter[] = [];
  #startMs = monotonicMs();
  /** Null while the call waits for the lease, and if it has requests, which are watched in its place. */
  #wait: Wait | null = null;

  /** The call is in `open` until it ends. `intendedMs` is NaN if it had no scheduled time. */
  constructor(series: CallSeries, intendedMs: number, open: Set<MeasuredCall>, actor: Actor | undefined) {
    this.#actor = actor;
    this.#series = series;
    this.#intendedMs = intendedMs;
    this.#open = open.add(this);
    // Like a request, a call is not timed while it waits for the lease.
    const { gate } = series.context;
    if (gate.isOpen(this.#startMs)) this.#beginWait();
    else gate.wait({ resume: () => this.#resume() });
  }

  #resume(): void {
    this.#startMs = monotonicMs();
    if (this.#open.has(this) && !this.#hasRequests) this.#beginWait();
  }

  #beginWait(): void {
    const { context, watched } = this.#series;
    const wait = (this.#wait = new Wait(TargetWatch.of(context.arena.series).openCalls, context.scenario));
    wait.begin(watched, this.#startMs);
    wait.open(NO_SIGNS, false);
  }

  get openName(): string | undefined {
    return this.#open.has(this) ? this.#series.name : undefined;
  }

  run<T>(fn: () => T): T {
    return currentCall.run(this, fn);
  }

  /** Notes a request within the call. Returns the scheduled time of the first, and NaN for any other. */
  addRequest(): number {
    if (this.#hasRequests || !this.#open.has(this)) return Number.NaN;
    this.#hasRequests = true;
    this.#wait?.close();
    this.#wait = null;
    const outerMs = this.#outer?.addRequest() ?? Number.NaN;
    return Number.isNaN(outerMs) ? this.#intendedMs : outerMs;
  }

  addSocket(socket: ByteCounter): void {
    if (this.#open.has(this) && !this.#sockets.includes(socket)) this.#sockets.push(socket);
  }

  succeed(): void {
    if (this.#end()) this.#record(null, null);
  }

  fail(error: unknown): void {
    if (!this.#end()) return;
    const kind = classify(error);
    const reason = reasonOf(error);
    this.#series.failures.unsent(this.#hasRequests ? "call" : kind, reason, this.#actor, "", this.#startMs);
    // The agent's own limit is no failure of the target.
    if (kind === "generator") return this.#recordUnanswered();
    this.#record(reason, kind);
  }

  /** Counts the call as unanswered, unless it has ended. */
  abort(): void {
    if (!this.#end()) return;
    this.#recordUnanswered();
    this.onAbort?.();
  }

  /** Returns false if the call has ended before. */
  #end(): boolean {
    if (!this.#open.delete(this)) return false;
    this.#outer = undefined;
    this.#wait?.close();
    this.#series.context.arena.series.warmUp?.requestBegan(this.#startMs);
    return true;
  }

  #takeBytes(): [sent: number, received: number] {
    const sums: [number, number] = [0, 0];
    for (const socket of this.#sockets.splice(0)) {
      const [sent, received] = socket.takeBytes();
      sums[0] += sent;
      sums[1] += received;
    }
    return sums;
  }

  #recordUnanswered(): void {
    this.#series.context.arena.series.unanswered(this.#series.slotOf(false, this.#hasRequests), ...this.#takeBytes());
  }

  #record(error: string | null, kind: ErrorKind | null): void {
    // As with requests, an error of the connection says nothing about response times.
    const isTimed = kind === null || kind === "other" || kind === "timeout";
    const isFailed = error !== null;
    const { arena, intervalOf, observer } = this.#series.context;
    const [startMs, endMs] = [this.#startMs, monotonicMs()];
    const slot = this.#series.slotOf(isFailed, this.#hasRequests);
    arena.series.request(slot, ...this.#takeBytes());
    arena.series.sampleCall(slot, isTimed ? endMs - startMs : null, isFailed);
    if (!this.#hasRequests) arena.requestEnded(intervalOf(endMs), isFailed);
    this.#wait?.end({ status: 0, error: kind, endMs }, isFailed);
    const dueMs = Number.isNaN(this.#intendedMs) ? startMs : this.#intendedMs;
    if (isTimed) arena.series.timings(slot, endMs - startMs, endMs - dueMs, -1);
    const { evidence, name } = this.#series;
    if (isTimed && !this.#hasRequests && evidence.isAmongSlowest(endMs - startMs))
      evidence.addSlow(name, endMs - startMs, { atMs: startMs, status: 0, actor: this.#actor });
    observer?.onCall?.(this.#series.name, endMs - startMs, error);
  }
}

/** Node reports a failed connection to a name with several addresses as an AggregateError without a message. */
function reasonOf(error: unknown): string {
  if (error instanceof AggregateError && error.message === "") return reasonOf(error.errors[0]);
  try {
    return String(Object(error).message || error);
  } catch {
    return "the call threw a value that cannot be shown";
  }
}

/** @throws TypeError if the arguments of `measure` are not a name and a function */
export function checkMeasure(name: unknown, fn: unknown): asserts fn is () => unknown {
  if (typeof name !== "string" || name === "" || typeof fn !== "function")
    throw new TypeError('measure() needs a name and a function, as in measure("query", () => client.query(text)).');
}
