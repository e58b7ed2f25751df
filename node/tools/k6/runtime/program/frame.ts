// Tracks one call of a compiled function that may block. The compiler moves the function's body into an async arrow
// function, and the frame lets the outer function return the result synchronously if the body never had to wait.

import { rethrowAwaited } from "../../../../engine/javascript/stacks.ts";
import { Box, claim, suspend, suspension, unbox } from "../contract.ts";
import type { Turns } from "./turns.ts";

export class Frame extends Box {
  // These fields are set in the constructor, because V8 would run field initialisers in an extra function call.
  declare protected readonly turns: Turns;
  /** The line at which the body last waited, or 0 if it has not. */
  declare protected line: number;
  declare private hasFailed: boolean;

  constructor(turns: Turns) {
    super();
    this.turns = turns;
    this.line = 0;
    this.hasFailed = false;
  }

  /** After a call has blocked, the compiled function awaits the result of this method. */
  wait(line: number): Promise<unknown> {
    if (suspension.lostLine >= 0) throw this.turns.findUnawaited();
    this.line = line;
    return claim();
  }

  /**
   * Takes the result out of its box. A promise that has waited long is in V8's old generation, and would keep a response
   * and all that was parsed from it alive until the next full garbage collection.
   */
  got(result: unknown): unknown {
    if (!(result instanceof Box)) return result;
    const { value } = result;
    result.value = undefined;
    return value;
  }

  /** Unboxes the result of a `super()` call that blocked. Halts the VU if that result is not `self`. */
  gotSuper(result: unknown, self: unknown): unknown {
    if (unbox(result) === self) return self;
    suspension.lostLine = this.line;
    throw this.turns.findUnawaited();
  }

  /** The compiled function passes the value of each `return` through this method. */
  ret(value: unknown): this {
    if (suspension.promise !== undefined) throw this.turns.findUnawaited();
    this.value = value;
    return this;
  }

  fail(thrown: unknown): void {
    const error = this.turns.findUnawaited() ?? thrown;
    if (this.line !== 0) throw error;
    this.hasFailed = true;
    this.value = error;
  }

  /** Returns the body's result, or suspends if the body blocked. In a constructor, `getSelf` returns the new object. */
  end(body: Promise<unknown>, getSelf?: () => unknown): unknown {
    if (this.line !== 0) return getSelf === undefined ? suspend(body, this.line) : suspendNew(body, this.line, getSelf);
    if (this.hasFailed) throw this.value;
    return this.value;
  }
}

/** Suspends a constructor that blocked. The new object is the suspension token, as a subclass needs it as `this`. */
function suspendNew(body: Promise<unknown>, line: number, getSelf: () => unknown): unknown {
  let self: unknown;
  try {
    self = getSelf();
  } catch {
    // A subclass constructor blocked before calling `super()`. There is no `this` yet, so the promise is the token.
  }
  const result = body.then((box) => (Object(unbox(box)) === unbox(box) ? box : new Box(getSelf())));
  return suspend(result, line, self ?? result);
}

/**
 * Tracks one call of a function that the script declared async. As in k6, the caller waits until the function reaches
 * its first `await`, and then gets the promise. The code after each `await` is queued in `Turns`.
 */
export class AsyncFrame extends Frame {
  readonly #result = Promise.withResolvers<unknown>();
  #isFirstStretch = true;
  #wakeCaller: ((result: Box) => void) | undefined;
  #isRejected = false;

  /** The compiler rewrites `await x` to `await pause(x)`, which resumes only when no other code of the VU is running. */
  pause(operand: unknown): Promise<unknown> {
    const { turns } = this;
    const unawaited = turns.findUnawaited();
    if (unawaited !== undefined) throw unawaited;
    const awaited = turns.followed(Promise.resolve(operand));
    const context = turns.capture?.();
    const resumed = new Promise((resolve, reject) => {
      const inTurn = (settle: (outcome: unknown) => void) => (outcome: unknown) => {
        turns.outstanding--;
        turns.take(() => settle(outcome), context);
      };
      turns.outstanding++;
      awaited.then(inTurn(resolve), inTurn(reject));
    });
    this.#endStretch();
    return turns.hasPackages ? resumed.catch(rethrowAwaited) : resumed;
  }

  override fail(thrown: unknown): void {
    this.#isRejected = true;
    this.value = this.turns.findUnawaited() ?? thrown;
  }

  /** The compiled function calls this last, whether it returns or throws. */
  done(): void {
    if (this.#isRejected) this.#result.reject(this.value);
    else this.#result.resolve(this.value);
    // If the VU was halted, the error is already known, so do not also report it as an unhandled rejection.
    if (this.turns.halted !== undefined) this.#result.promise.catch(() => {});
    this.#endStretch();
  }

  override end(): unknown {
    if (this.#isFirstStretch) return suspend(new Promise((resolve) => (this.#wakeCaller = resolve)), this.line);
    if (this.turns.halted !== undefined) throw this.turns.halted;
    return this.#result.promise;
  }

  #endStretch(): void {
    if (!this.#isFirstStretch) return this.turns.release();
    this.#isFirstStretch = false;
    const { halted } = this.turns;
    if (halted === undefined) this.#wakeCaller?.(new Box(this.#result.promise));
    else this.#wakeCaller?.(Promise.reject(halted) as unknown as Box);
  }
}
