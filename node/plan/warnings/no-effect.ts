// Warns about keys that are valid but change nothing about the run or its verdict.

import { readTarget, usesKey } from "../protocols/protocols.ts";
import { declaredCharsetOf } from "../protocols/text-body.ts";
import { type PlannedRequest, allRequestsOf } from "../requests.ts";
import { durationMs } from "../schedule/duration.ts";
import { usedVariables } from "../schema/data.ts";
import { encodingOf } from "../syntax/charset.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { type Values, isMap } from "../syntax/is-map.ts";
import { valid } from "../syntax/read-result.ts";
import { valueAt } from "../syntax/step-tree.ts";
import { METRICS, type MetricName } from "../syntax/thresholds.ts";
import { isHttpTarget } from "../syntax/url.ts";
import type { Plan, Scenario, Threshold } from "../types.ts";
import { sharedLogins } from "./logins.ts";

/** The `http` settings that gRPC ignores. It always uses HTTP/2 and the built-in client, without redirects or cookies. */
const NOT_FOR_CALLS = ["client", "pipelining", "redirects", "cookies"];

export function* withoutEffect(document: Values, plan: Plan): Generator<Problem> {
  const requests = allRequestsOf(plan);
  yield* unusedTargets(document["target"], plan, requests);
  yield* unusedTables(document, plan);
  yield* sharedLogins(plan);
  yield* unknownCharsets(requests);
  for (const [scenario, own] of Map.groupBy(
    requests.filter(({ scenarioIndex }) => scenarioIndex >= 0),
    (request) => request.scenario,
  ))
    yield* unusedSettings(document, scenario, own);
  if (plan.protos !== undefined && requests.every(({ step }) => step.protocol !== "grpc"))
    yield noEffect(["protos"], "the plan has no gRPC call");
  // `plan.thresholds` has the same order as the document's thresholds, so `next` is the index of the current one.
  let next = 0;
  for (const [selector, list] of Object.entries((document["thresholds"] ?? {}) as Record<string, unknown[]>)) {
    const isUnchecked = coversNoCheck(plan.thresholds[next]!, requests);
    for (const [i, written] of list.entries()) {
      const path = ["thresholds", selector, i];
      yield* idleThreshold(written, plan.thresholds[next++]!, plan, path);
      if (isUnchecked)
        yield {
          path,
          message: "always passes, because none of the steps that it covers has a check; add expect to them",
        };
    }
  }
}

function noEffect(path: Path, reason: string): Problem {
  return { path, atKey: true, message: `has no effect, because ${reason}` };
}

function* unknownCharsets(requests: readonly PlannedRequest[]): Generator<Problem> {
  for (const { step, path } of requests) {
    const label = declaredCharsetOf(step);
    if (label === null || encodingOf(label) !== null) continue;
    const named = label.includes("{{")
      ? "a character set that comes from a variable"
      : `the unknown character set ${label}`;
    yield { path, message: `declares ${named}, so its body is sent as UTF-8` };
  }
}

function* unusedTargets(written: unknown, { targets }: Plan, requests: readonly PlannedRequest[]): Generator<Problem> {
  if (!Array.isArray(written)) return;
  const urls = requests.map(({ step }) => step.url);
  // A redirect, or a variable in the origin of a URL, can lead to any HTTP or WebSocket target.
  const isOpen =
    requests.some(
      ({ scenario, step }) => ((step.protocol === "http" ? step.redirects : 0) ?? scenario.http?.redirects ?? 0) > 0,
    ) || urls.some((url) => /^(?:\w+:\/\/)?[^/?]*\{\{/.test(url));
  // The URL of a WebSocket has a path and leaves out a default port, unlike its target.
  const originOf = (url: string): string | undefined =>
    url.startsWith("/") ? targets.find(isHttpTarget) : /^(?:http|ws)s?:/i.test(url) ? URL.parse(url)?.origin : url;
  const used = new Set(urls.map(originOf));
  for (const [i, target] of written.entries()) {
    const { origin } = valid(readTarget(target));
    if (used.has(originOf(origin)) || (isOpen && /^(?:http|ws)s?:/.test(origin))) continue;
    const message = "gets no load, because no step names it; the other steps go to the first target that fits them";
    yield { path: ["target", i], message };
  }
}

function* unusedTables(document: Values, { data }: Plan): Generator<Problem> {
  // A table that still refers to its CSV file has no fields yet.
  const tables = Object.entries(data).filter(([, { fields }]) => fields.length > 0);
  if (tables.length === 0) return;
  const used = usedVariables(document);
  for (const [name, { fields }] of tables) {
    if (fields.some((field) => used.has(field))) continue;
    yield noEffect(["data", name], `no step uses any of its columns, such as {{ ${fields[0]} }}`);
  }
}

function* unusedSettings(document: Values, scenario: Scenario, own: readonly PlannedRequest[]): Generator<Problem> {
  const path = ["scenarios", scenario.name, "http"];
  const http = valueAt(document, path);
  if (!isMap(http)) return;
  const requests = own.map(({ step }) => step).filter((step) => usesKey(step, "http"));
  if (requests.length === 0) return yield noEffect(path, "the flow has no HTTP request");
  if (requests.some((step) => step.protocol !== "grpc")) return;
  for (const [key, value] of Object.entries(http)) {
    if (NOT_FOR_CALLS.includes(key) || (key === "version" && value === 1.1))
      yield noEffect([...path, key], "it does not apply to gRPC calls, and the flow has no other requests");
  }
}

/** Detects a `checks` threshold that covers no check. It is only a warning, because the first release accepted it. */
function coversNoCheck({ metric, tags }: Threshold, requests: readonly PlannedRequest[]): boolean {
  const isCovered = ({ scenario, step }: PlannedRequest): boolean =>
    (tags["scenario"] ?? scenario.name) === scenario.name && (tags["name"] ?? step.name) === step.name;
  return metric === "checks" && !requests.some((request) => isCovered(request) && request.step.checks.length > 0);
}

function* idleThreshold(written: unknown, threshold: Threshold, plan: Plan, path: Path): Generator<Problem> {
  const { metric, tags, comparison, bound, abortOnFail, delayAbortEvalMs } = threshold;
  if (isMap(written) && written["delayAbortEval"] !== undefined) {
    if (!abortOnFail) yield noEffect([...path, "delayAbortEval"], "abortOnFail is not true");
    else if (delayAbortEvalMs >= durationMs(plan))
      yield noEffect([...path, "abortOnFail"], "the scenarios end before delayAbortEval is over");
  }
  if (tags["status"] === "0" && (metric === "grpc_req_duration" || tags["protocol"] === "grpc"))
    yield { path, message: "covers only the calls without a response; the gRPC code OK counts as status:200" };
  const isFraction = METRICS[metric as MetricName] === "rate";
  if (comparison === "<" && bound <= 0)
    yield { path, message: `can never pass, because ${metric} is never below 0; to allow none, compare with ==0` };
  if (comparison === ">" && bound === 1 && isFraction)
    yield {
      path,
      message: `can never pass, because ${metric} is a fraction from 0 to 1; to require all, write rate==1`,
    };
}
