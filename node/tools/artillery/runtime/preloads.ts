// Lists the code that only some steps of an Artillery file need.

import { createRequire } from "node:module";
import type { Preloads } from "../../../engine/javascript/preloads.ts";
import { compileJsonPath } from "../../../plan/syntax/json-path.ts";
import { compileExpression } from "./expression.ts";

const require = createRequire(import.meta.url);

export const PRELOADS: Preloads = [
  [/"selector"/, usePage],
  [/"xpath"/, useXml],
  // Only a path with a wildcard, a filter, a slice, a list or a descent needs the library.
  [/"json":"[^"]*(?:[*?:,(]|\.\.|\[-)/, useJsonPath],
  [/"jmespath"/, () => require("jmespath")],
  [/"ifTrue"/, () => compileExpression("1")],
  // Node loads the classes of fetch at their first use.
  [/\bfetch\b/, () => new Response("")],
];

function useJsonPath(): void {
  const query = compileJsonPath("$..a[?@.b == 1]");
  if (query.ok) query.value.query({ a: [{ b: 1 }] }).values();
}

function usePage(): void {
  const { compileSelector } = require("../../../bodies/html.ts") as typeof import("../../../bodies/html.ts");
  compileSelector({ selector: "a[b]" }, true)({ text: '<!doctype html><a b="c">d</a>', document: null });
}

function useXml(): void {
  const { compileXPath } = require("../../../bodies/xml.ts") as typeof import("../../../bodies/xml.ts");
  compileXPath("//a", false)({ text: "<a>b</a>", xml: null, problem: null });
}
