// Gives a VU the packages that need Node. All VUs of a thread share their exports.

import { COMMON_JS_EXPORTS } from "../contract.ts";
import type { Vu } from "../vu/vu.ts";

type Exports = Record<PropertyKey, unknown>;

/** A script with packages needs these to talk to them, although k6 has none of them. */
const GLOBALS = ["AbortController", "AbortSignal", "Buffer", "URL", "URLSearchParams", "structuredClone"];

export function addNodeGlobals({ globals, script }: Vu): void {
  for (const name of GLOBALS) if (script.mayUse(name)) globals[name] = Reflect.get(globalThis, name);
}

/** Returns what an import statement sees. As in bundlers, the default export of a CommonJS module is the whole module. */
export function packageModule(key: string, vu: Vu): Record<string, unknown> {
  const loaded = vu.script.packages!.load(key);
  const exports: Exports = Object(loaded);
  const main = exports["__esModule"] && "default" in exports ? exports["default"] : loaded;
  const get = (_: unknown, name: PropertyKey): unknown =>
    name === COMMON_JS_EXPORTS ? loaded : name === "default" ? main : exports[name];
  return new Proxy<Exports>(exports, { get });
}
