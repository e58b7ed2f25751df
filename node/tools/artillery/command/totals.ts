// Returns a run's totals under Artillery's metric names. A file that ran as a script already recorded those names. For
// a file that was converted to a plan, the totals are derived from the summary.

import type { Summary } from "../../../core/summary-type.ts";
import { ERROR_KINDS } from "../../../metrics/results.ts";
import { ARTILLERY_ENDPOINT, type ArtilleryTotals } from "../../../metrics/series/artillery.ts";
import { trendValueOf } from "../../../metrics/series/trend.ts";
import type { SketchData } from "../../../metrics/sketch.ts";
import { requestsOf } from "../../../plan/requests.ts";
import { mapLiterals, parseTemplate } from "../../../plan/syntax/template.ts";
import type { Check, Plan, RequestStep } from "../../../plan/types.ts";
import { Place } from "../loader/notes.ts";
import { chosenScenarios, groupOf } from "../loader/scenarios.ts";
import type { Environment } from "../loader/templates.ts";
import { apdexThresholdMs, artilleryErrorCode, endpointPrefix, FAILED_CAPTURE, UNCAUGHT } from "../plan/names.ts";
import { mapOf, type Values } from "../plan/values.ts";

export interface TestFile {
  /** The Artillery file after its config file, environment and overrides have been merged in. */
  readonly values: Values;
  readonly env: Environment;
  readonly scenarioName: string | null;
  readonly plan: Plan;
}

type Add = (name: string, amount: number) => void;

export function totalsOf(summary: Summary, test: TestFile): ArtilleryTotals {
  const recorded = summary.artillery ?? { counters: {}, rates: {}, histograms: {} };
  const { [UNCAUGHT]: _, ...counters } = recorded.counters;
  const totals = test.plan.script === undefined ? ofPlan(summary, recorded, test) : { ...recorded, counters };
  const { dropped, lost } = summary.iterations;
  const skipped = Object.values(dropped).reduce((sum, count) => sum + count, lost);
  return skipped === 0 ? totals : { ...totals, counters: { ...totals.counters, "vusers.skipped": skipped } };
}

function ofPlan(summary: Summary, recorded: ArtilleryTotals, test: TestFile): ArtilleryTotals {
  const config = mapOf(test.values["config"]);
  const plugins = mapOf(config["plugins"]);
  const prefix = endpointPrefix(plugins);
  const renamed = <T>(all: Record<string, T>): [string, T][] =>
    Object.entries(all)
      .filter(([name]) => !/^group\.|^endpoint\.(?:-\.codes\.|response_time\.-$)/.test(name))
      .map(([name, value]) => [name.replace(/^endpoint(?=\.)/, () => prefix), value]);
  const counters = new Map(renamed(recorded.counters));
  const add: Add = (name, amount) => void (amount > 0 && counters.set(name, (counters.get(name) ?? 0) + amount));
  const steps = requestsOf(test.plan)
    .map(({ step }) => step)
    .filter((step) => step.tags?.[ARTILLERY_ENDPOINT] !== undefined);
  const failed = summary.failedIterations?.failed ?? 0;
  const errors = countErrors(summary, steps, prefix, add);
  countUsers(summary, recorded, steps, test, add);
  if (summary.iterations.completed > 0) counters.set("vusers.failed", failed);
  add("vusers.completed", summary.iterations.completed - failed);
  const unexpected = countExpectations(summary, steps, errors, add);
  const others = failed - [...errors.values()].reduce((sum, count) => sum + count, 0);
  const ofExpect = mapOf(plugins["expect"])["reportFailuresAsErrors"] ? Math.min(others, unexpected) : 0;
  add("errors.Failed expectations", ofExpect);
  add(`errors.${FAILED_CAPTURE}`, others - ofExpect);
  const countOf = (metric: string): number => Number(mapOf(summary.metrics[metric])["count"] ?? 0);
  add("websocket.messages_sent", countOf("ws_msgs_sent"));
  add("websocket.messages_received", countOf("ws_msgs_received"));
  const histograms = new Map(renamed(recorded.histograms));
  if (!counters.has("vusers.completed")) histograms.delete("vusers.session_length");
  const total = histograms.get("http.total");
  if ("apdex" in plugins && total !== undefined) {
    const [satisfied, tolerated, all] = [1, 4, Infinity].map((factor) =>
      countUpTo(total, factor * apdexThresholdMs(config)),
    );
    counters
      .set("apdex.satisfied", satisfied!)
      .set("apdex.tolerated", tolerated! - satisfied!)
      .set("apdex.frustrated", all! - tolerated!);
  }
  if (mapOf(config["http"])["extendedMetrics"] !== true) histograms.delete("http.total");
  const rates = Object.entries({
    "http.request_rate": counters.get("http.requests") ?? 0,
    "websocket.send_rate": countOf("ws_msgs_sent"),
    "websocket.receive_rate": countOf("ws_msgs_received"),
  }).filter(([, count]) => count > 0);
  return {
    counters: Object.fromEntries(counters),
    rates: Object.fromEntries(rates),
    histograms: Object.fromEntries(histograms),
  };
}

/** Returns how many requests of each step got no response. */
function countErrors(
  { failures = [] }: Summary,
  steps: readonly RequestStep[],
  prefix: string,
  add: Add,
): Map<string, number> {
  const errors = new Map<string, number>();
  const stepsByName = Map.groupBy(steps, ({ name }) => name);
  for (const { name, kind, reason, count } of failures) {
    const step = stepsByName.get(name)?.[0];
    if (step === undefined || kind === "idle_close" || !(ERROR_KINDS as readonly string[]).includes(kind)) continue;
    const code = artilleryErrorCode(kind, reason);
    const tag = parseTemplate(step.tags![ARTILLERY_ENDPOINT]!);
    const endpoint = tag.ok ? mapLiterals(tag.value, String).replace(/\{\{ ?["'](\{+)["'] ?\}\}/g, "$1") : "-";
    errors.set(name, (errors.get(name) ?? 0) + count);
    add(`errors.${code}`, count);
    if (step.protocol === "http" && endpoint !== "-") add(`${prefix}.${endpoint}.errors.${code}`, count);
  }
  return errors;
}

/** Counts the users created per scenario: those that finished the scenario's group, plus those that failed in it. */
function countUsers(
  summary: Summary,
  recorded: ArtilleryTotals,
  steps: readonly RequestStep[],
  test: TestFile,
  add: Add,
): void {
  const scenarios = chosenScenarios(test.values, test.scenarioName, test.env, new Place());
  const { started } = summary.iterations;
  add("vusers.created", started);
  const stepsByGroup = Map.groupBy(steps, ({ tags }) => tags?.["group"]);
  const ended = (summary.failures ?? []).filter(({ kind }) => kind === "iteration_failed");
  const endedByStep = Map.groupBy(ended, ({ name }) => name);
  for (const chosen of scenarios) {
    const group = groupOf(chosen);
    const names = new Set(stepsByGroup.get(group)?.map(({ name }) => name));
    const failures = [...names].flatMap((name) => endedByStep.get(name) ?? []);
    const users = failures.reduce((sum, { count }) => sum + count, recorded.counters[`group.${group}`] ?? 0);
    add(`vusers.created_by_name.${chosen.scenario["name"] || chosen.index}`, scenarios.length === 1 ? started : users);
  }
}

/** Counts expectations, and returns how many failed. As in Artillery, requests without a response are left out. */
function countExpectations(
  { checks }: Summary,
  steps: readonly RequestStep[],
  errors: ReadonlyMap<string, number>,
  add: Add,
): number {
  let total = 0;
  for (const step of steps) {
    for (const check of step.checks) {
      const { passes = 0, fails = 0 } = checks[check.name] ?? {};
      const failed = Math.max(0, fails - (errors.get(step.name) ?? 0));
      total += failed;
      for (const suffix of ["", `.${expectationOf(check, step)}`]) {
        add(`plugins.expect.ok${suffix}`, passes);
        add(`plugins.expect.failed${suffix}`, failed);
      }
    }
  }
  return total;
}

/** Returns the name of the Artillery expectation that a check was converted from. */
function expectationOf(check: Check, { captures }: RequestStep): string {
  if (check.kind === "status") return check.name.includes(": status is not") ? "notStatusCode" : "statusCode";
  if (check.kind === "header") return `header ${check.header} values equals`;
  if (check.kind === "match") {
    const { source, matcher } = check;
    if (source.kind === "json") return matcher.exists === false ? "notHasProperty" : "hasProperty";
    if (source.kind === "header") return matcher.exists === true ? "hasHeader" : "contentType";
    return source.kind === "status" ? "notStatusCode" : "matchesRegexp";
  }
  // The condition begins with a captured variable. Where that variable was captured from identifies the expectation.
  const condition = check.kind === "condition" ? check.condition : "";
  const subject = /^(?:not |\()?(\w+)/.exec(condition)?.[1];
  const source = captures.find(({ variable }) => variable === subject)?.source;
  if (subject === "startsWith") return "cdnHit";
  if (/^\(.*\| string\) ==|^true$/.test(condition)) return "equals";
  if (source?.kind === "status") return condition.startsWith("not ") ? "notStatusCode" : "statusCode";
  if (source?.kind !== "header") return source?.kind === "regex" ? "matchesRegexp" : "jmespath";
  if (condition.startsWith("(")) return "contentType";
  return condition.endsWith("!= ''") ? "hasHeader" : `header ${source.header} values equals`;
}

function countUpTo({ index, count }: SketchData, limit: number): number {
  return count.reduce((sum, each, i) => sum + (trendValueOf(index[i]!) <= limit ? each : 0), 0);
}
