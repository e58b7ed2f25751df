// Provides the script's `Function` and `eval`. Code that they create sees the VU's globals, but does not go through our
// compiler, so it cannot make blocking calls.

import { compileFunction } from "node:vm";
import type { VuHost } from "../contract.ts";
import { SPREAD_HELPERS, SPREAD_NAME } from "./spreads.ts";

type Globals = Record<string, unknown>;

/** JavaScript only treats `eval(…)` as a direct eval, which sees local variables, if `eval` is this exact function. */
// oxlint-disable-next-line no-eval
const DIRECT_EVAL: unknown = eval;

/** Libraries find the global object with `Function("return this")()`. */
export const RETURNS_THIS = /^return this;?$/;

/** Returns a `with` scope that claims to have every name, so that no lookup falls through to Node's globals. */
export function scopeOf(globals: Globals, fallback: Readonly<Globals> = {}): object {
  return new Proxy(Object.create(null) as object, {
    has: () => true,
    get(_, name) {
      if (typeof name !== "string") return undefined;
      // A script may evaluate the source of one of its own functions.
      if (name === SPREAD_NAME) return SPREAD_HELPERS;
      return name === "eval" ? DIRECT_EVAL : name in globals ? globals[name] : fallback[name];
    },
    set: (_, name, value) => Reflect.set(globals, name, value),
  });
}

export function codeMakersOf(hostOf: () => Pick<VuHost, "globals">, fallback?: Globals): Globals {
  function inScope(expression: string): unknown {
    const enclose = compileFunction(`with (scope) return ${expression};`, ["scope"], { filename: "generated" });
    return enclose(scopeOf(hostOf().globals, fallback));
  }
  function makeFunction(...parts: unknown[]): unknown {
    const texts = parts.map(String);
    if (texts.length === 1 && RETURNS_THIS.test(texts[0]!)) return () => hostOf().globals;
    // Use the native constructor to build the source, as it checks that the parameters and the body parse separately.
    return inScope(String(new Function(...texts)));
  }
  return {
    Function: Object.defineProperties(makeFunction, {
      name: { value: "Function" },
      prototype: { value: Function.prototype },
    }),
    eval(text: unknown): unknown {
      const evaluate = inScope("function () { return eval(arguments[0]); }") as (text: unknown) => unknown;
      return evaluate.call(hostOf().globals, text);
    },
  };
}
