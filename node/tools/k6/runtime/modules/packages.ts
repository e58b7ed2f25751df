// Gives a VU the packages that need Node. All VUs of a thread share their exports.

import { owners } from "../../../../engine/javascript/owners.ts";
import { COMMON_JS_EXPORTS } from "../contract.ts";
import type { Vu } from "../vu/vu.ts";

type Exports = Record<PropertyKey, unknown>;

/** A script with packages needs these to talk to them and to use `fetch`, although k6 has none of them. */
const GLOBALS =
  `AbortController AbortSignal Blob Buffer DOMException File FormData Headers ReadableStream Request Response
  TextDecoderStream TextEncoderStream TransformStream URL URLSearchParams WritableStream structuredClone`.split(/\s+/);

export function addNodeGlobals(vu: Vu): void {
  const { globals, script } = vu;
  for (const name of GLOBALS) if (script.mayUse(name)) globals[name] = Reflect.get(globalThis, name);
  if (script.mayUse("fetch"))
    globals.fetch = (input: unknown, init?: RequestInit) => owners.run(vu, () => fetch(input as string, init));
  // Libraries tell Node from a browser by `process`, so a script that does not ask for it leaves them as they are in k6.
  if (script.source.bundle.usesProcess === true)
    globals.process = Object.create(script.packages!.process, { env: { get: () => globals.__ENV, enumerable: true } });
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
