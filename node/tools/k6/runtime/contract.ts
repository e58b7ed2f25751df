// The contract between the compiler of k6 scripts, the compiled code, and the k6 modules that it imports.

import type { PackageBundle } from "../../../engine/javascript/package-bundle.ts";

/** A compiled script. Its JSON text is the file that `ScriptSettings.bundle` names. */
export interface Bundle {
  readonly format: 1;
  readonly code: string;
  /** The source map from `code` to the user's files. */
  readonly map: string;
  /** The built-in modules that the script imports, such as `k6/http`. */
  readonly modules: readonly string[];
  /** Set if the script uses `fetch`, `loadswarm/script` or packages that need Node. `modules` has the packages' keys. */
  readonly packages?: PackageBundle;
  /** Set if the script has `packages`, and one of the user's own files names the global `process`. */
  readonly usesProcess?: true;
  /** Set if the script imports `k6/browser`, which sends functions to a page as they were before they were compiled. */
  readonly uncompiled?: string;
  /** Set if it also names `devices`. Their table comes from Playwright, which cannot load in a sandbox. */
  readonly devices?: object;
}

/** Everything that one VU's script can access, apart from the standard objects of JavaScript. */
export interface VuHost {
  /** Returns the exports of a built-in module for this VU, including `default`. */
  require(specifier: string): Record<string, unknown>;
  /**
   * This object is the script's `globalThis`, and holds `__ENV`, `__VU`, `__ITER`, `open`, `console`, the timers and
   * `crypto`. Every free name in the script that JavaScript does not define is read from it when it is used.
   */
  readonly globals: Record<string, unknown>;
  /** Reports a blocking call that the script could not wait for. The run must stop, as its results would be wrong. */
  unsupported(error: Error): void;
  /** Collects the modules that the script requires but the bundle lacks. Set only when the loader runs the init code. */
  readonly missingModules?: Set<string> | undefined;
  /** Returns a promise that settles like the given one, once the script may continue. Set only if it has packages. */
  readonly follow?: (<T>(promise: Promise<T>) => Promise<T>) | undefined;
}

/** The module of a package has its `module.exports` under this key, which is what `require` returns. */
export const COMMON_JS_EXPORTS = Symbol("module.exports");

/** The global in which the bundle stores the loaders of modules that are required by a computed name. */
export const REQUIRED_MODULES = "__k6RequiredModules";

/**
 * These globals hold the first `__ITER` and `iterationInScenario` of a VU in this thread. They are not set if that
 * first value was 0.
 */
export const FIRST_ITER = "__k6FirstIter";
export const FIRST_IN_SCENARIO = "__k6FirstInScenario";

/** The compiler puts this marker before each direct call of `eval`. */
export const DIRECT_EVAL_MARK = "/*direct*/";

/** An object whose fields are computed on first read. Until `listFields` is called, they are not own properties. */
export abstract class LazyFields {
  /** Computes all lazy fields, because the script is about to copy or list them. */
  abstract listFields(): void;
}

/**
 * The compiler describes with the JSON text of this list how a script reads a body (compile/json-reads.ts). The number
 * tells the places in the script apart. `source` is the selector of `json()`, or `true` for `json()` without one, or
 * `false` for `JSON.parse(response.body)`. The paths are those of `propertiesOf`. `isHeld` says that the value is put
 * into a variable.
 */
export type JsonRead = [place: number, source: string | boolean, used: string[][], tested: string[][], isHeld: boolean];

/** The module of responses sets this function, which `Support.outline` calls. */
export const responses = { outlineOf: (_response: unknown, _read: string): [unknown] | null => null };

/** A pattern with a rest element reads this key just before it copies the remaining fields. */
export const BEFORE_REST = Symbol("before rest");

// The compiler cannot detect every library that copies an object. A generic copy function first checks the value's type
// through one of these properties, so reading them calls `listFields`.
for (const name of ["constructor", Symbol.toStringTag, BEFORE_REST])
  Object.defineProperty(LazyFields.prototype, name, {
    get(this: LazyFields): unknown {
      this.listFields();
      return Reflect.get(Object.prototype, name);
    },
    set(this: LazyFields, value: unknown) {
      Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
    },
  });

/** The compiler puts this marker before the closing brace of each function that the script declared async. */
export const ASYNC_MARK = "/*async*/";

/** If a bundle has `uncompiled`, this comment in each function gives the function's range in it. */
export const SOURCE_MARK = /\/\*source (\d+) (\d+)\*\//;

/** The stub of `k6/experimental/browser` throws an error that ends with this text. */
export const REMOVED_BROWSER = "was removed from k6. Import k6/browser instead, and await its methods.";

const NO_TOKEN = {};

/**
 * Emulates k6's blocking calls. A blocking function stores a promise here and returns `token`. The caller sees the
 * token and takes the promise with `claim` before any other code runs, so one object serves all VUs of a thread. An
 * unclaimed promise means that a caller continued without waiting.
 */
export const suspension = {
  token: NO_TOKEN as unknown,
  promise: undefined as Promise<unknown> | undefined,
  /** The line of the compiled code at which the suspended function waits, or 0 for a function of a k6 module. */
  line: 0,
  /** The `line` of a blocking call that was never waited for, as its promise was overwritten before `claim`. Or -1. */
  lostLine: -1,
  hasAsyncFunctions: false,
};

/** Wraps a result so that a promise can resolve to it unchanged, even if the result is itself a promise. */
export class Box {
  declare value: unknown;

  constructor(value?: unknown) {
    this.value = value;
  }
}

export function unbox(result: unknown): unknown {
  return result instanceof Box ? result.value : result;
}

/** Makes the script wait for the promise. The caller must return the result to the script at once. */
export function suspend(promise: Promise<unknown>, line = 0, token: unknown = promise): unknown {
  if (suspension.promise !== undefined) {
    suspension.lostLine = suspension.line;
    suspension.promise.catch(() => {});
  }
  suspension.token = token;
  suspension.promise = promise;
  suspension.line = line;
  return token;
}

/** Returns true if `result` is the suspension token, which means that the call that returned it has blocked. */
export function isSuspended(result: unknown): boolean {
  return result === suspension.token;
}

/** Takes the promise of the call that just blocked. Its value may be in a `Box`. */
export function claim(): Promise<unknown> {
  const promise = suspension.promise!;
  suspension.token = NO_TOKEN;
  suspension.promise = undefined;
  return promise;
}

/** Calls `next` with a script function's result, after waiting if it blocked. `next` and `failed` may block too. */
export function andThen(
  result: unknown,
  next: (value: unknown) => unknown,
  failed?: (error: unknown) => unknown,
): unknown {
  if (!isSuspended(result)) return next(result);
  const { line } = suspension;
  const pack = (value: unknown): unknown => (isSuspended(value) ? claim() : new Box(value));
  const promise = claim().then((value) => pack(next(unbox(value))), failed && ((error) => pack(failed(error))));
  return suspend(promise, line);
}

/** A generator that yields the result of each call that may block. `resume` sends back the call's final value. */
export type Steps<Result = unknown> = Generator<unknown, Result, unknown>;

/** Runs the generator to its end. It runs synchronously until a yielded call blocks. */
export function resume(steps: Steps): unknown {
  let step = steps.next();
  while (!step.done && !isSuspended(step.value)) step = steps.next(step.value);
  if (step.done) return step.value;
  const { line } = suspension;
  return suspend(finish(steps, step), line);
}

async function finish(steps: Steps, first: IteratorResult<unknown>): Promise<unknown> {
  let step = first;
  while (!step.done) {
    let { value } = step;
    try {
      if (isSuspended(value)) value = unbox(await claim());
    } catch (error) {
      step = steps.throw(error);
      continue;
    }
    step = steps.next(value);
  }
  return isSuspended(step.value) ? claim() : new Box(step.value);
}

export type Callable = (this: unknown, ...args: unknown[]) => unknown;

/**
 * Wraps a synchronous function so that its callbacks may block. When a callback blocks, `fn` is aborted and later run
 * again, with recorded results replacing the earlier callback calls. So `fn` must have no other side effects.
 */
export function repeatable<F extends (...args: never[]) => unknown>(fn: F): F {
  return function (this: unknown, ...args: unknown[]): unknown {
    if (!args.some((each) => typeof each === "function")) return fn.apply(this, args as never[]);
    return resume(repeat(fn as unknown as Callable, this, args));
  } as unknown as F;
}

function* repeat(fn: Callable, receiver: unknown, args: unknown[]): Steps {
  const results: unknown[] = [];
  let calls = 0;
  const record = (callback: Callable): Callable =>
    function (...values) {
      if (calls === results.length) {
        const result = callback.apply(this, values);
        if (isSuspended(result)) throw result;
        results.push(result);
      }
      return results[calls++];
    };
  const recording = args.map((each) => (typeof each === "function" ? record(each as Callable) : each));
  for (; ; calls = 0) {
    try {
      return fn.apply(receiver, recording);
    } catch (thrown) {
      if (!isSuspended(thrown)) throw thrown;
      results.push(yield thrown);
    }
  }
}

/** Returns true if the script declared the function async. Compiling removes the keyword but leaves `ASYNC_MARK`. */
export function isAsyncFunction(fn: unknown): boolean {
  if (!suspension.hasAsyncFunctions || typeof fn !== "function") return false;
  return Function.prototype.toString.call(fn).endsWith(`${ASYNC_MARK}}`);
}
