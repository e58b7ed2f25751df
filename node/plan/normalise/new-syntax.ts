// Finds the syntax in the flows and tables of a valid document that the first release does not know.

import type { Written } from "../protocols/protocol.ts";
import { isMap } from "../syntax/is-map.ts";
import { parseJsonPath } from "../syntax/json-path.ts";
import { present } from "../syntax/schema-kit.ts";
import { CONTROL_KEYS, writtenSteps } from "../syntax/step-tree.ts";

const OF_STEP = [
  ...CONTROL_KEYS.filter((key) => key !== "think"),
  "query",
  "auth",
  "cookies",
  "redirects",
  "defaults",
  "multipart",
  "bodyFile",
  "failOn",
];
const OF_CAPTURE = ["css", "from", "group", "flags", "pick", "default", "strict"];

/** Each entry completes the sentence "The plan uses …". */
export function* newSyntaxOf(document: Written): Generator<string> {
  yield* present(document, ["defaults"]);
  for (const table of Object.values(document["data"] ?? {}) as Written[]) {
    if (table["order"] !== undefined) yield "the order of a data table";
    if (table["json"] !== undefined || table["file"] !== undefined) yield "a data table in a file";
  }
  for (const scenario of Object.values(document["scenarios"] ?? {})) yield* present(scenario, ["vuSetup", "defaults"]);
  for (const [, step] of writtenSteps(document)) {
    yield* present(step, OF_STEP);
    if ([step["body"], step["send"], "publish" in step ? step["message"] : null].some(isMap)) yield "a binary payload";
    if (typeof step["think"] === "string" && step["think"].includes("{{")) yield "a variable in a pause";
    yield* ofChecks((step["expect"] ?? {}) as Written);
    for (const capture of Object.values(step["capture"] ?? {}) as Written[]) {
      yield* present(capture, OF_CAPTURE).map((key) => `${key} in a capture`);
      yield* ofPath(capture["json"]);
    }
  }
}

function* ofChecks(expect: Written): Generator<string> {
  const { status, body, json = {}, headers = {} } = expect;
  yield* present(expect, ["bodySize", "contentType", "css", "that"]).map((key) => `expect.${key}`);
  const isContains = isMap(body) && Object.keys(body).length === 1 && typeof body["contains"] === "string";
  const expected = [status, isContains ? body["contains"] : body, ...Object.values(json!), ...Object.values(headers!)];
  if (expected.some(isMap)) yield "a check with a map of tests";
  if (expected.some((each) => typeof each === "string" && each.includes("{{"))) yield "a variable in a check";
  for (const path of Object.keys(json!)) yield* ofPath(path);
}

function ofPath(path: unknown): string[] {
  return typeof path === "string" && parseJsonPath(path) === null
    ? ["wildcards, slices or filters in a JSON path"]
    : [];
}
