// Gives a VU the packages that need Node, and the globals of Node that a script needs beside them.

import { owners } from "../../../../engine/javascript/owners.ts";
import { COMMON_JS_EXPORTS } from "../contract.ts";
import type { Vu } from "../vu/vu.ts";

type Exports = Record<PropertyKey, unknown>;

/** A script with packages needs these to talk to them and to use `fetch`, although k6 has none of them. */
const GLOBALS =
  `AbortController AbortSignal Blob Buffer CustomEvent DOMException Event EventTarget File FormData Headers
  MessageEvent ReadableStream Request Response TextDecoderStream TextEncoderStream TransformStream URL URLSearchParams
  WritableStream atob btoa structuredClone`.split(/\s+/);

export function addNodeGlobals(vu: Vu): void {
  const { globals, script } = vu;
  const packages = script.packages!;
  for (const name of GLOBALS) if (script.mayUse(name)) globals[name] = Reflect.get(globalThis, name);
  if (script.mayUse("fetch")) globals.fetch = (input: unknown, init?: RequestInit) => packages.fetch(vu, input, init);
  // Libraries tell Node from a browser by `process`, so a script that does not ask for it leaves them as they are in k6.
  if (script.source.bundle.usesProcess !== true) return;
  const env = { get: () => globals.__ENV, enumerable: true };
  globals.process = Object.create(packages.modules.globals["process"] as object, { env });
}

/** Returns what an import statement sees. As in bundlers, the default export of a CommonJS module is the whole module. */
export function packageModule(key: string, vu: Vu): Record<string, unknown> {
  const loaded = owners.run(vu, () => (vu.packages ?? vu.script.packages!).load(key));
  const exports: Exports = Object(loaded);
  const main = exports["__esModule"] && "default" in exports ? exports["default"] : loaded;
  const get = (_: unknown, name: PropertyKey): unknown =>
    name === COMMON_JS_EXPORTS ? loaded : name === "default" ? main : exports[name];
  return new Proxy<Exports>(exports, { get });
}
