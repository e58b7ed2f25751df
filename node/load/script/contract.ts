// The contract between the compiler of k6 scripts, the compiled code, and the k6 modules that it imports.

/** A compiled script. Its JSON text is the file that `ScriptSettings.bundle` names. */
export interface Bundle {
  readonly format: 1;
  readonly code: string;
  /** The source map leads from `code` to the user's files. */
  readonly map: string;
  /** The built-in modules that the script imports, such as `k6/http`. */
  readonly modules: readonly string[];
}

/** One VU's view of the world. The script reaches nothing else except the standard objects of JavaScript. */
export interface VuHost {
  /** Returns the exports of a built-in module for this VU, including `default`. */
  require(specifier: string): Record<string, unknown>;
  /**
   * This object is the script's `globalThis`, and holds `__ENV`, `__VU`, `__ITER`, `open`, `console`, the timers and
   * `crypto`. Every free name in the script that JavaScript does not define is read from it when it is used.
   */
  readonly globals: Record<string, unknown>;
}

/**
 * Marks a function that blocks in k6 and returns a promise here. The compiler awaits each call that can reach one. It
 * finds the script's own blocking functions, so only the k6 modules and the compiled code set this mark.
 */
export const BLOCKING: unique symbol = Symbol("blocking");

export function blocking<F extends (...args: never[]) => unknown>(fn: F): F {
  return Object.assign(fn, { [BLOCKING]: true });
}
