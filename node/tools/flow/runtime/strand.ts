// A strand runs a range of instructions in order. An iteration has one strand, plus one for each parallel step.

import type { Caller } from "../../../engine/session/call.ts";
import type { Waiter } from "../../../engine/session/gate.ts";
import { workFor } from "../../../engine/session/pulse.ts";
import type { Session } from "../../../engine/session/session.ts";
import type { Cookies, Exchange, PreparedRequest } from "../../../protocols/contract/driver.ts";
import { siteUrlOf } from "../../../protocols/http/virtual-host.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import { type Sleeper, wakeInTurn } from "../../../timing/wake-ups.ts";
import type { FailedRequest } from "./bound-flow.ts";
import type { BoundRequest } from "./bound-request.ts";
import type { Receiver } from "./checks/checks.ts";
import type { Controlled, Fork, Instruction, Pause } from "./instructions.ts";
import { awaitTurn, leaveTurn, SLICE_MS } from "./turns.ts";

/** A strand calls `onJoined` on its parent after its last instruction, or when it stops as the iteration ends. */
interface Parent {
  onJoined(nowMs: number): void;
}

/** The state that the strands of one iteration share. */
export interface Shared extends Controlled, Parent {
  readonly instructions: readonly Instruction<BoundRequest>[];
  readonly session: Session;
  /** It is undefined until `openJar` is called, so that a target that sets no cookie costs nothing. */
  readonly jar: Cookies | undefined;
  /** True if the jar outlasts the iteration. */
  readonly isJarOfVu: boolean;
  readonly skipsThinking: boolean;
  /** Once this is true, no strand begins another instruction. */
  readonly isStopping: boolean;
  openJar(): Cookies;
  store(slot: number, value: unknown): void;
  /** Called when a request has failed in a way that should fail the iteration, such as one listed in `failOn`. */
  onFailure(step: string, reason: string, cause?: FailedRequest): void;
  /** Called when a request was not sent because a variable has no value. */
  onMissingVariable(): void;
  onCutShort(endMs: number, isRefused: boolean): void;
}

export class Strand implements Caller, Receiver, Waiter, Sleeper, Parent {
  readonly variables: Shared;
  readonly #parent: Parent;
  readonly #end: number;
  #next: number;
  /** The request whose response is being awaited, or null. */
  #awaited: BoundRequest | null = null;
  /** That request, if the cookies of its response must be stored here, because the driver has no jar for them. */
  #withoutJar: PreparedRequest | null = null;
  #isEvaluated = false;
  /** Says why the evaluated request ends the iteration, if it does. */
  #failure: string | null = null;
  #request: PreparedRequest | null = null;
  /** True while `proceed` starts a request or fork. If that ends synchronously, `proceed` must not be called again. */
  #isStarting = false;
  #timer: NodeJS.Timeout | null = null;
  #children: Strand[] | null = null;
  #runningChildren = 0;
  #isCancelled = false;

  constructor(shared: Shared, parent: Parent, start: number, end: number) {
    this.variables = shared;
    this.#parent = parent;
    this.#next = start;
    this.#end = end;
  }

  /** Runs instructions until one has to wait. It loops, as recursing through thousands would overflow the stack. */
  proceed(startMs: number): void {
    const shared = this.variables;
    const { instructions } = shared;
    workFor(shared.session.mark);
    let nowMs = startMs;
    let rounds = 0;
    while (this.#next < this.#end && !shared.isStopping) {
      const instruction = instructions[this.#next++]!;
      if (instruction.kind === "control") this.#next = instruction.run(shared);
      else if (instruction.kind === "repeat") {
        this.#next = instruction.to;
        // Skip the time check on the first repeat, because the loop's body may just have waited, which yielded the
        // thread.
        if (rounds++ === 0) continue;
        nowMs = monotonicMs();
        if (nowMs - startMs > SLICE_MS) return awaitTurn(this);
      } else if (instruction.kind === "think") return this.#think(instruction);
      else {
        this.#isStarting = true;
        if (instruction.kind === "fork") this.#fork(instruction, nowMs);
        else this.#send(instruction, nowMs);
        this.#isStarting = false;
        if (this.#awaited !== null || this.#runningChildren > 0 || this.#isCancelled) return;
        nowMs = monotonicMs();
      }
    }
    this.#parent.onJoined(nowMs);
  }

  /** Resumes a loop that yielded the thread. If the agent may not send load right now, waits until it may. */
  resume(): void {
    if (this.#isCancelled) return;
    const { gate } = this.variables.session.context;
    const nowMs = monotonicMs();
    if (gate.isOpen(nowMs)) this.proceed(nowMs);
    else gate.wait(this);
  }

  pause(durationMs: number): void {
    const { session, skipsThinking } = this.variables;
    session.think(durationMs);
    this.#timer = setTimeout(wakeInTurn, skipsThinking ? 0 : durationMs, this);
  }

  /** Continues after a pause or a response. */
  wake(): void {
    this.#timer = null;
    if (!this.#isCancelled) this.proceed(monotonicMs());
  }

  /** Stops the strand and its children for good. The session aborts their requests. */
  cancel(): void {
    this.#isCancelled = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    leaveTurn(this);
    this.variables.session.context.gate.leave(this);
    for (const child of this.#children ?? []) child.cancel();
  }

  /** Does nothing, because `onValue` has already received the typed value. */
  onCapture(): void {}

  onValue(slot: number, value: unknown): void {
    this.variables.store(slot, value);
  }

  onEvaluated(failure: string | null): void {
    this.#isEvaluated = true;
    this.#failure = failure;
  }

  onDone(endMs: number, exchange?: Exchange): void {
    const { compiled } = this.#awaited!;
    const request = this.#request!;
    this.#awaited = this.#request = null;
    if (this.#isEvaluated && this.#failure !== null)
      this.variables.onFailure(compiled.step.name, this.#failure, exchange && { request, exchange });
    if (this.#withoutJar !== null) {
      const cookies = exchange?.values?.("set-cookie");
      if (cookies?.length) this.variables.openJar().store(siteUrlOf(this.#withoutJar), cookies);
    }
    // A request that was never evaluated was not sent: the session refused it, as its host is not a target of the plan.
    if (compiled.failsIfUnsent && !this.#isEvaluated)
      this.variables.onFailure(compiled.step.name, "not sent: the URL is not on a target of the plan");
    this.#continue(endMs);
  }

  onCutShort(endMs: number, isRefused: boolean): void {
    this.variables.onCutShort(endMs, isRefused);
  }

  onJoined(nowMs: number): void {
    if (--this.#runningChildren === 0) this.#continue(nowMs);
  }

  #continue(endMs: number): void {
    if (this.#isStarting) return;
    if (this.#next === this.#end) this.#parent.onJoined(endMs);
    else wakeInTurn(this);
  }

  #send(step: BoundRequest, nowMs: number): void {
    const shared = this.variables;
    const { compiled } = step;
    const operation = step.operationOf(shared);
    const jar = compiled.needsJar ? shared.openJar() : compiled.usesCookies ? shared.jar : undefined;
    const request = (jar === undefined ? compiled.constant : null) ?? compiled.prepare(shared, jar);
    // A table with `unique` rows may have run out while the templates were rendered.
    if (shared.isStopping) return;
    if ("reason" in request) {
      shared.session.refuse(operation, request, nowMs);
      if (compiled.failsIfUnsent) shared.onFailure(compiled.step.name, request.reason);
      if (request.kind === "capture") shared.onMissingVariable();
      return;
    }
    const mayBeSentBack = shared.isJarOfVu || this.#next < shared.instructions.length;
    this.#withoutJar = jar === undefined && compiled.usesCookies && mayBeSentBack ? request : null;
    this.#awaited = step;
    this.#request = request;
    this.#isEvaluated = false;
    shared.session.send(operation, request, this, nowMs);
  }

  #fork({ bounds }: Fork, nowMs: number): void {
    const children = bounds.slice(1).map((end, i) => new Strand(this.variables, this, bounds[i]!, end));
    this.#next = bounds.at(-1)!;
    this.#children = children;
    this.#runningChildren = children.length;
    for (const [i, child] of children.entries()) if (!this.#isCancelled) child.proceed(i === 0 ? nowMs : monotonicMs());
  }

  #think({ minMs, maxMs, slot }: Pause): void {
    this.pause(slot !== undefined ? (this.variables.slots[slot] as number) : minMs + Math.random() * (maxMs - minMs));
  }
}
