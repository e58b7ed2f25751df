// Loads a compiled script once per thread, and makes an instance of it for each VU.

import { originalPositionFor, TraceMap, LEAST_UPPER_BOUND } from "@jridgewell/trace-mapping";
import { withoutColours } from "../../../../common/printable.ts";
import { headlineOf, packageOf } from "../../../../engine/javascript/package-bundle.ts";
import type { Packages } from "../../../../engine/javascript/packages.ts";
import { awaitingStackOf, bundleStackOf, locateFramesWith } from "../../../../engine/javascript/stacks.ts";
import { andThen, ASYNC_MARK, type Bundle, DIRECT_EVAL_MARK, suspension, type VuHost } from "../contract.ts";
import { evaluator } from "./realm.ts";
import { restoreOriginals } from "./replacements.ts";
import { lastThrown, Support } from "./support.ts";
import { Turns, UnawaitedCallError } from "./turns.ts";

const FILENAME = "k6-script";
/** The compiler writes the URL of the script's folder into a bundle that uses `import.meta`. */
const ROOT = /\.root = "(file:[^"]*)";/;
const STACK_FRAME = /^\s+at (?:async )?(?:(.*) \()?k6-script:(\d+):(\d+)\)?$/gm;
const END_OF_BODY = /\$k6*f\.(fail\(\$k6*e\)|done\(\)) \} \}\)$/;

interface Call {
  name?: string | undefined;
  readonly line: number;
  readonly column: number;
}

type Factory = (support: Support, register: typeof suspension) => unknown;

/** One VU's copy of the script, with its own module variables. */
export class Instance {
  readonly #factory: Factory;
  readonly #turns: Turns;
  readonly #support: Support;

  constructor(factory: Factory, host: VuHost) {
    this.#factory = factory;
    this.#turns = new Turns(host);
    this.#support = new Support(host, this.#turns);
  }

  /** The exports of the entry script. They are complete once `init` has finished. */
  get exports(): Record<string, unknown> {
    return this.#support.exports;
  }

  /**
   * Runs the init code. `onReturned` gets the promise of a module that awaits at its top level. Without it, this returns
   * a promise if the code awaits or blocks.
   */
  init(onReturned = (result: unknown): unknown => result): Promise<void> | undefined {
    restoreOriginals();
    const result = this.call(() => andThen(this.#factory(this.#support, suspension), onReturned));
    return result instanceof Promise ? result.then(() => {}) : undefined;
  }

  /** Calls a script function. Returns a promise if the function blocks, is async or must wait for the VU's other code. */
  call(fn: unknown, ...args: unknown[]): unknown {
    return this.#turns.call(fn as (...args: unknown[]) => unknown, args);
  }

  /** Lets the VU's other code run until the promise has settled. The code that calls this must wait for the result. */
  yieldUntil<T>(promise: Promise<T>): Promise<T> {
    return this.#turns.without(promise);
  }

  /** Waits until all pending promise callbacks have run. Returns undefined if there are none. */
  idle(): Promise<void> | undefined {
    return this.#turns.idle();
  }

  /** Halts the VU until `reset`, and returns `error` for the caller to throw. The script cannot catch the error. */
  halt<E extends Error>(error: E): E {
    this.#turns.halted ??= error;
    return error;
  }

  /** Makes the VU usable again after `halt`, or after a blocking call that will never end. */
  reset(): void {
    this.#turns.reset();
  }
}

export class Program {
  readonly #bundle: Bundle;
  readonly #factoryFor: (host: VuHost) => Factory;
  readonly #places = new Map<string, string>();
  #map: TraceMap | undefined;
  #lines: string[] | undefined;

  constructor(bundle: Bundle) {
    this.#bundle = bundle;
    const evaluate = evaluator(bundle.code, FILENAME);
    const factory = evaluate();
    if (typeof factory !== "function") throw new TypeError("The bundle is not a compiled script.");
    // A direct `eval` looks up globals in the scope around the bundle, so evaluate the bundle separately for each VU.
    const hasEval = bundle.code.includes(DIRECT_EVAL_MARK);
    this.#factoryFor = (host) => (hasEval ? evaluate(host.globals) : factory) as Factory;
    suspension.hasAsyncFunctions ||= bundle.code.includes(ASYNC_MARK);
    // A library finds its caller by comparing a stack with `import.meta.resolve()`, so both must have the same form.
    const root = ROOT.exec(bundle.code)?.[1];
    locateFramesWith((stack) => this.#framesOf(this.#callsIn(stack), root));
  }

  instantiate(host: VuHost): Instance {
    return new Instance(this.#factoryFor(host), host);
  }

  /** Returns the message of something that the script threw, followed by its stack in the user's files. */
  describe(error: unknown, packages: Packages | null = null): string {
    try {
      if (!(error instanceof Error)) return withoutColours(this.#describeThrown(error));
      const own = this.#callsIn(bundleStackOf(error));
      const calls = own.length > 0 ? own : this.#callsIn(awaitingStackOf(error));
      if (error instanceof UnawaitedCallError && error.line > 0) calls.unshift({ line: error.line, column: 0 });
      const headline = headlineOf(error, () => packages?.packagesIn(error)[0] ?? packageOf(this.fileOf(error) ?? ""));
      return [withoutColours(headline), ...this.#framesOf(calls)].join("\n    at ");
    } catch {
      // The script's own toString() or getter threw.
      return "The script threw a value that cannot be shown.";
    }
  }

  /** Returns the file in which an error was made, relative to the entry script's folder, or null. */
  fileOf(error: Error): string | null {
    const places = this.#callsIn(bundleStackOf(error)).map(({ line, column }) => this.#locate({ line, column }));
    return places.find((place) => place !== "")?.replace(/:\d+:\d+$/, "") ?? null;
  }

  /** Returns the place at which a function of the script begins, or "". */
  placeOf(fn: unknown): string {
    return this.#places.getOrInsertComputed(Function.prototype.toString.call(fn), (text) => {
      const index = this.#bundle.code.indexOf(text);
      const lines = this.#bundle.code.slice(0, index).split("\n");
      return index < 0 ? "" : this.#locate({ line: lines.length, column: lines.at(-1)!.length });
    });
  }

  #framesOf(calls: readonly Call[], root?: string): string[] {
    const frames = calls.map((call) => this.#locate(call, root));
    return frames.filter((each, i) => each !== "" && each !== frames[i - 1]);
  }

  #describeThrown(value: unknown): string {
    const line = Object.is(value, lastThrown.value) ? lastThrown.line : 0;
    Object.assign(lastThrown, { value: undefined, line: 0 });
    const column = (this.#lines ??= this.#bundle.code.split("\n"))[line - 1]?.indexOf("throw ") ?? 0;
    const calls = line === 0 ? this.#callsIn(awaitingStackOf(value)) : [{ line, column: Math.max(0, column) }];
    return [describeValue(value), ...this.#framesOf(calls)].join("\n    at ");
  }

  /** Parses a stack trace. A function that may block compiles to a wrapper and a body, whose two frames are merged. */
  #callsIn(stack: string): Call[] {
    const lines = (this.#lines ??= this.#bundle.code.split("\n"));
    const calls: Call[] = [];
    for (const match of stack.matchAll(STACK_FRAME)) {
      const line = Number(match[2]);
      const call = { name: match[1], line, column: Number(match[3]) - 1 };
      const before = lines[call.line - 1]?.slice(Math.max(0, call.column - 40), call.column) ?? "";
      if (!END_OF_BODY.test(before)) calls.push(call);
      else if (calls.length > 0) calls.at(-1)!.name = call.name;
    }
    return calls;
  }

  /** With `root`, a file is named by its URL. */
  #locate({ name, line, column }: Call, root?: string): string {
    let found;
    try {
      const map = (this.#map ??= new TraceMap(this.#bundle.map));
      found = originalPositionFor(map, { line, column });
      if (found.source === null) found = originalPositionFor(map, { line, column, bias: LEAST_UPPER_BOUND });
    } catch {
      // A bundle that our compiler did not produce may have no usable source map.
      return "";
    }
    if (found.source === null) return "";
    const file = (root && URL.parse(found.source, root)?.href) || found.source;
    const place = `${file}:${found.line}:${found.column + 1}`;
    return name === undefined ? place : `${name} (${place})`;
  }
}

function describeValue(value: unknown): string {
  const text = String(value);
  return text === "[object Object]" ? JSON.stringify(value) : text;
}
