// Evaluates the bundle of packages. It is compiled once in a thread, so a further copy costs only its own objects.

import { compileFunction } from "node:vm";
import type { PackageBundle } from "./package-bundle.ts";

const FILENAME = "loadswarm-packages";

type Values = Readonly<Record<string, unknown>>;
/** Each function returns the exports of a package, and loads it if this is the first use. */
export type Loaders = Readonly<Record<string, () => unknown>>;

/**
 * A copy gets these globals as parameters, because any other is looked up at each use, which is a hundred times slower. So
 * a package that replaces one of these does not reach the VU's other packages.
 */
const FIXED_GLOBALS = `Array ArrayBuffer BigInt Boolean Buffer DataView Date Error Float32Array Float64Array Function
  Infinity Int32Array JSON Map Math NaN Number Object Promise Proxy RangeError Reflect RegExp Set String Symbol TypeError
  URL Uint16Array Uint32Array Uint8Array WeakMap WeakSet clearInterval clearTimeout console decodeURIComponent
  encodeURIComponent global globalThis isFinite isNaN parseFloat parseInt performance process queueMicrotask setImmediate
  setInterval setTimeout undefined`.split(/\s+/);

export class PackageCode {
  readonly #body: string;
  readonly #fixed: readonly string[];
  #enclose: Function | undefined;

  constructor({ code, assignedGlobals = [] }: PackageBundle) {
    // The inner function lets the bundle declare a variable that has the name of a parameter.
    this.#body = `(() => {${code}\n})();`;
    this.#fixed = FIXED_GLOBALS.filter((name) => !assignedGlobals.includes(name));
  }

  /** The code sees the variables in `given`, and behind them the thread's real globals. */
  shared(given: Values): Loaders {
    const module = { exports: {} };
    const run = compileFunction(this.#body, ["module", ...Object.keys(given)], { filename: FILENAME });
    run(module, ...Object.values(given));
    return module.exports;
  }

  /** The code sees the variables in `given`, whose names must be the same for all copies, and behind them `globals`. */
  copy(given: Values, globals: Values): Loaders {
    const module = { exports: {} };
    const names = ["module", ...Object.keys(given), ...this.#fixed];
    this.#enclose ??= compileFunction(`with (arguments[0]) return (function (${names.join()}) {${this.#body}});`, [], {
      filename: FILENAME,
    });
    this.#enclose(globals).call(globals, module, ...Object.values(given), ...this.#fixed.map((name) => globals[name]));
    return module.exports;
  }
}
