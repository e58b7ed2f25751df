// Converts the plain values of a document into a `Plan` and validates the rules that span several keys. Parts that
// failed schema validation are skipped, so that a single parse reports both kinds of error.

import { maskOf } from "../credentials/mask.ts";
import { credentialsOfPlan } from "../credentials/sources.ts";
import { DEFAULTS, LIMITS } from "../defaults.ts";
import { MIN_RENEW_EVERY_MS, phaseTimeoutMs } from "../phase-limits.ts";
import { SCENARIO_SETTINGS, readTarget, usesKey } from "../protocols/protocols.ts";
import { allRequestsOf } from "../requests.ts";
import { durationMs, executorDurationMs } from "../schedule/duration.ts";
import { whyNotScaled } from "../schedule/scaling.ts";
import { longestOf } from "../schedule/sequence.ts";
import { type TableDocument, UNREAD, checkTables, readTable } from "../schema/data.ts";
import { embeddedIn, Protos } from "../schema/protos.ts";
import { readZones } from "../schema/zones.ts";
import { k6OptionsOf } from "../script-settings.ts";
import { requestsIn } from "../steps.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { isForever } from "../syntax/forever.ts";
import { type Values, isMap, mapOrEmpty } from "../syntax/is-map.ts";
import { valid } from "../syntax/read-result.ts";
import { PHASES, writtenSteps } from "../syntax/step-tree.ts";
import type { DeclaredMetrics, Selector } from "../syntax/thresholds.ts";
import { formatDuration, ms } from "../syntax/units.ts";
import { isHttpTarget } from "../syntax/url.ts";
import type { PlanTool } from "../tools.ts";
import type { DataTable, OnMinority, Plan, Scenario } from "../types.ts";
import { capturedMetrics } from "./captured-metrics.ts";
import type { Environment } from "./environment.ts";
import { type ScenarioOptions, normaliseExecutor } from "./executor.ts";
import { type PlanContext, type ScenarioSteps, normaliseFlows } from "./flows.ts";
import { readTags } from "./request.ts";
import { readSequence } from "./sequence.ts";
import { declaredMetrics, queriedMetrics, readSettings } from "./settings.ts";
import { StepNames } from "./step-names.ts";
import { readThresholds } from "./thresholds.ts";

/** These keys of a scenario are errors if none of its steps uses them. */
const ONLY_FOR_SOME_STEPS = [
  ["connections", "is only for flows with send or publish steps; for requests, use maxVUs and http"],
  ...Object.keys(SCENARIO_SETTINGS).map(
    (key) => [key, `is only for flows with a publish step or a subscribe step whose target is ${key}://`] as const,
  ),
] as const;

export interface Normalised {
  readonly plan: Plan;
  readonly names: StepNames;
  /** Maps each key under `thresholds` to its parsed selector, with step and check names as the user wrote them. */
  readonly selectors: ReadonlyMap<string, Selector>;
  readonly problems: Problem[];
  readonly warnings: Problem[];
}

/**
 * Returns the plan and any problems beyond those that the schema found. The plan is complete only if there are no
 * problems of either kind. `isValid(path)` returns false if the schema found an error at or below the path.
 */
export function normalise(
  document: Values,
  tool: PlanTool,
  isValid: (path: Path) => boolean,
  environment: Environment,
): Normalised {
  const problems: Problem[] = [];
  const data = readTables(document["data"], problems, isValid);
  const { target, hasSteps = false, own } = tool.format();
  const hasTargets = target === "required" || (target === "optional" && "target" in document);
  const targets = hasTargets ? readTargets(document["target"], problems, isValid) : [];
  const settings = readSettings(document, targets, problems, isValid);
  const protos = readProtos(document["protos"], problems, isValid);
  const scenarioMap = mapOrEmpty(document["scenarios"]);
  // Reject a list here, because the schema accepts it as a map of indexes, which would give a plan without load.
  if (Array.isArray(document["scenarios"]) && document["scenarios"].length > 0)
    problems.push({ path: ["scenarios"], message: "must be a map from names to scenarios, but is a list" });
  const zones = isValid(["zones"]) ? readZones(document["zones"], problems) : undefined;
  const context: PlanContext = {
    targets,
    fields: knownFields(data, isValid),
    names: new StepNames(explicitNames(document, problems), maskOf([], hasSteps ? ownCredentials(document) : [])),
    protos,
    data,
    environment,
    usage: { env: new Map(), secrets: new Set() },
    problems,
    warnings: [],
    isValid,
  };
  const { scenarios: flows, phases } = normaliseFlows(hasSteps ? document : withoutSteps(scenarioMap), context);
  const unordered = [...flows].flatMap(([name, flow]) => scenarioOf(name, scenarioMap[name], flow, context));
  const scenarios = readSequence(unordered, scenarioMap, problems);
  const isComplete =
    [...PHASES, "scenarios"].every((key) => isValid([key])) && flows.size > 0 && scenarios.length === flows.size;
  const known = {
    scenarioNames: [...flows.keys()],
    scenarios: isComplete ? scenarios : null,
    phases,
    data,
    names: context.names,
    ...metricsOf(document, problems),
    queryIntervalMs: settings.observe?.intervalMs ?? 0,
    zones,
    hasSteps,
  };
  const { thresholds, selectors } = readThresholds(document["thresholds"], known, problems, isValid);
  const plan: Plan = {
    kind: tool.kind,
    ...(tool.traitsOf?.(k6OptionsOf(settings)) ?? tool.traits),
    ...headOf(document),
    targets: targets ?? [],
    start: startOf(isValid(["start"]) && isMap(document["start"]) ? document["start"] : {}),
    ...(zones && { zones }),
    ...(isValid(["trace"]) && isMap(document["trace"]) && { trace: document["trace"] as NonNullable<Plan["trace"]> }),
    ...(isValid(["maxConnectionAge"]) && httpKeysOf(document)),
    ...timesOf(document, scenarios, isValid),
    onMinority: (document["onMinority"] as OnMinority | undefined) ?? DEFAULTS.onMinority,
    ...recordingOf(document),
    scenarios: k6OptionsOf(settings)["rampsAsK6"] === true ? scenarios.map(truncating) : scenarios,
    data,
    ...(document["protos"] === undefined ? {} : { protos: embeddedIn(document["protos"]) ?? { nested: {} } }),
    thresholds,
    ...settings,
    ...phases,
    ...(own !== undefined && isValid([own.key]) ? own.read(document, problems) : {}),
    ...(!hasSteps || !isComplete || !isValid([]) ? {} : usageOf(context)),
  };
  checkWhole(plan, hasSteps && isComplete, isValid([]), problems);
  return { plan, names: context.names, selectors, problems, warnings: context.warnings };
}

/** A table is left out, because it may be in the document or in a file, and the names must be the same either way. */
const ownCredentials = (document: Values): string[] => credentialsOfPlan({ ...document, data: null });

function metricsOf(document: Values, problems: Problem[]): Record<"declared" | "queried", DeclaredMetrics> {
  const others = new Map([...declaredMetrics(document), ...capturedMetrics(document, problems)]);
  const queried = queriedMetrics(document, others, problems);
  return { declared: new Map([...others, ...queried]), queried };
}

function checkWhole(plan: Plan, hasAllSteps: boolean, isValid: boolean, problems: Problem[]): void {
  checkUniqueRows(plan, problems);
  if (hasAllSteps) checkHttpKeys(plan, problems);
  if (isValid && problems.length === 0) checkWarmUp(plan, problems);
  if (isValid) checkRenewal(plan, problems);
  const why = isValid && problems.length === 0 && plan.factor !== undefined ? whyNotScaled(plan, plan.factor) : null;
  if (why !== null) problems.push({ path: ["factor"], message: `cannot multiply this test, because ${why}` });
}

function checkRenewal(plan: Plan, problems: Problem[]): void {
  const { renewEveryMs, renew } = plan;
  if ((renewEveryMs ?? renew) !== undefined && phaseTimeoutMs(plan, "setup") === null) {
    const message = "renews what the setup returns, but the test runs no setup";
    problems.push({ path: [renewEveryMs === undefined ? "renew" : "renewEvery"], message });
  }
  if (renewEveryMs !== undefined && renewEveryMs < MIN_RENEW_EVERY_MS) {
    const message = `must be at least ${formatDuration(MIN_RENEW_EVERY_MS)}, but is ${formatDuration(renewEveryMs)}`;
    problems.push({ path: ["renewEvery"], message });
  }
}

function timesOf(
  { warmUp, renewEvery }: Values,
  scenarios: readonly Scenario[],
  isValid: (path: Path) => boolean,
): Pick<Plan, "warmUpMs" | "renewEveryMs" | "longestMs"> {
  return {
    // A warm-up of 0 is none.
    ...(isValid(["warmUp"]) && ms(warmUp, 0) > 0 && { warmUpMs: ms(warmUp, 0) }),
    ...(isValid(["renewEvery"]) && renewEvery !== undefined && { renewEveryMs: ms(renewEvery, 0) }),
    ...longestOf(scenarios),
  };
}

function checkWarmUp(plan: Plan, problems: Problem[]): void {
  if (plan.warmUpMs === undefined || plan.warmUpMs < durationMs(plan)) return;
  const [warmUp, test] = [plan.warmUpMs, durationMs(plan)].map(formatDuration);
  const message = `must be shorter than the test, of which it is a part, but is ${warmUp} of ${test}`;
  problems.push({ path: ["warmUp"], message });
}

function headOf({ name, label, factor }: Values): Pick<Plan, "name" | "label" | "factor"> {
  return {
    name: typeof name === "string" ? name : "",
    ...(typeof label === "string" && { label }),
    ...(typeof factor === "number" && { factor }),
  };
}

function recordingOf({ precision, samples }: Values): Pick<Plan, "precision" | "samples"> {
  return { ...(precision === "high" && { precision }), ...(samples === false && { samples }) };
}

function httpKeysOf({ maxConnectionAge, backendHeader }: Values): Pick<Plan, "maxConnectionAgeMs" | "backendHeader"> {
  return {
    ...(maxConnectionAge !== undefined && { maxConnectionAgeMs: ms(maxConnectionAge, 0) }),
    ...(typeof backendHeader === "string" && { backendHeader: backendHeader.toLowerCase() }),
  };
}

function checkHttpKeys(plan: Plan, problems: Problem[]): void {
  const { trace, maxConnectionAgeMs: maxConnectionAge, backendHeader } = plan;
  for (const [key, value] of Object.entries({ trace, maxConnectionAge, backendHeader })) {
    if (value === undefined) continue;
    if (
      !allRequestsOf(plan).some(({ step }) =>
        ["http", "grpc", ...(key === "trace" ? [] : ["sse"])].includes(step.protocol),
      )
    )
      problems.push({ path: [key], message: "applies to HTTP and gRPC requests, but the test has none" });
  }
}

function startOf({ minAgents, delay, queue }: Values): Plan["start"] {
  return {
    minAgents: (minAgents as number | undefined) ?? DEFAULTS.minAgents,
    delayMs: ms(delay, DEFAULTS.delayMs),
    ...(queue === true && { queue }),
  };
}

function truncating(scenario: Scenario): Scenario {
  const { executor } = scenario;
  return executor.kind === "ramping-vus" ? { ...scenario, executor: { ...executor, truncates: true } } : scenario;
}

/** Drops any steps from the document of a script, because a script's schema has not validated them. */
function withoutSteps(scenarios: Values): Values {
  const kept = Object.entries(scenarios).map(([name, each]) => [name, isMap(each) ? { http: each["http"] } : each]);
  return { scenarios: Object.fromEntries(kept) };
}

function usageOf({ usage }: PlanContext): Pick<Plan, "env" | "secrets"> {
  return {
    ...(usage.env.size === 0 ? {} : { env: Object.fromEntries(usage.env) }),
    ...(usage.secrets.size === 0 ? {} : { secrets: [...usage.secrets] }),
  };
}

function checkUniqueRows({ onMinority, data }: Plan, problems: Problem[]): void {
  for (const [name, { order }] of Object.entries(onMinority === "hold" ? data : {})) {
    const message = "cannot be unique with onMinority: hold, because both sides of a partition would use the same rows";
    if (order === "unique") problems.push({ path: ["data", name, "order"], message });
  }
}

function readTargets(target: unknown, problems: Problem[], isValid: (path: Path) => boolean): string[] | null {
  if (!isValid(["target"])) return null;
  if (target === undefined) {
    problems.push({
      path: ["target"],
      message: "is missing. The origin that the plan sends load to, such as http://127.0.0.1:8080.",
    });
    return null;
  }
  const targets = [target].flat().map((each) => valid(readTarget(each)));
  const first = targets.findIndex(({ origin }) => isHttpTarget(origin));
  for (const [i, { basePath }] of targets.entries()) {
    if (i === first || basePath === "") continue;
    const message = "must not have a path, because only the first HTTP target has relative URLs; put it in the steps";
    problems.push({ path: ["target", i], message });
  }
  return [...new Set(targets.map(({ origin }) => origin))];
}

function readTables(data: unknown, problems: Problem[], isValid: (path: Path) => boolean): Record<string, DataTable> {
  const tables: Record<string, DataTable> = {};
  for (const [name, table] of Object.entries(mapOrEmpty(data))) {
    const path = ["data", name];
    tables[name] = isValid(path) ? readTable(table as TableDocument, path, problems) : UNREAD;
  }
  checkTables(tables, problems);
  return tables;
}

/**
 * Returns a lazy loader for the protobuf definitions, so that a plan without gRPC calls never loads protobufjs. The
 * loader returns null if the definitions are not loaded yet or are invalid.
 */
function readProtos(written: unknown, problems: Problem[], isValid: (path: Path) => boolean): () => Protos | null {
  let protos: Protos | null | undefined;
  return () => {
    if (protos !== undefined) return protos;
    const embedded = isValid(["protos"]) ? embeddedIn(written) : null;
    const read = embedded === null ? null : Protos.read(embedded);
    if (read?.ok === false) problems.push({ path: ["protos"], message: read.message });
    return (protos = read?.ok === true ? read.value : null);
  };
}

function knownFields(data: Readonly<Record<string, DataTable>>, isValid: (path: Path) => boolean): string[] | null {
  const tables = Object.values(data);
  if (!isValid(["data"]) || tables.some((table) => table.fields.length === 0)) return null;
  return tables.flatMap((table) => table.fields);
}

/** Collects the explicit step names of the whole plan, so that generated names can avoid them. */
function explicitNames(document: Values, problems: Problem[]): Set<string> {
  const names = new Set<string>();
  for (const [path, { name }] of writtenSteps(document)) {
    if (typeof name !== "string") continue;
    if (names.has(name)) {
      const message =
        "is already the name of another step; names must be unique in the plan, because results are listed by name";
      problems.push({ path: [...path, "name"], message });
    }
    names.add(name);
  }
  return names;
}

function scenarioOf(name: string, written: unknown, steps: ScenarioSteps, context: PlanContext): Scenario[] {
  if (!isMap(written)) return [];
  const path = ["scenarios", name];
  // Errors in the flow must not hide errors in the scenario's other options.
  if (!Object.keys(written).every((key) => key === "flow" || key === "vuSetup" || context.isValid([...path, key])))
    return [];
  if (lacksRequiredOption(path, written, context)) return [];
  const options = written as unknown as ScenarioOptions;
  const executor = normaliseExecutor(options, path, context.problems);
  if (executor === null) return [];
  for (const [key, message] of ONLY_FOR_SOME_STEPS) {
    if (written[key] === undefined || !context.isValid(path)) continue;
    if (!requestsIn([...(steps.vuSetup ?? []), ...steps.flow]).some((step) => usesKey(step, key)))
      context.problems.push({ path: [...path, key], message });
  }
  const startTimeMs = ms(options.startTime, 0);
  const lastsMs = executorDurationMs(executor);
  if (!isForever(lastsMs) && startTimeMs + lastsMs > LIMITS.durationMs) {
    const message = `must end within ${formatDuration(LIMITS.durationMs)} of the start of the run, startTime included`;
    context.problems.push({ path, message });
  }
  const gracefulStopMs = ms(options.gracefulStop, DEFAULTS.gracefulStopMs);
  const tags = isMap(written["tags"]) ? { tags: readTags(written["tags"]) } : {};
  const pacing = written["pacing"] === undefined ? {} : { pacingMs: ms(written["pacing"], 0) };
  const exec = typeof written["exec"] === "string" ? { exec: written["exec"], env: readTags(written["env"]) } : {};
  return [{ name, executor, startTimeMs, gracefulStopMs, ...steps, ...tags, ...pacing, ...exec }];
}

/** Returns true if the schema reported that a required executor option is missing. */
function lacksRequiredOption(path: Path, written: Values, context: PlanContext): boolean {
  const options = ["rate", "duration", "stages", "vus", "iterations", "executor"];
  return options.some((key) => !Object.hasOwn(written, key) && !context.isValid([...path, key]));
}
