// Converts the plain values of a document into a `Plan` and validates the rules that span several keys. Parts that
// failed schema validation are skipped, so that a single parse reports both kinds of error.

import { DEFAULTS, LIMITS } from "../defaults.ts";
import { executorDurationMs } from "../schedule/duration.ts";
import { type TableDocument, UNREAD, checkTables, readTable } from "../schema/data.ts";
import { Protos } from "../schema/protos.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { valid } from "../syntax/read-result.ts";
import { isMap } from "../syntax/schema-kit.ts";
import { maskUrl } from "../syntax/secrets.ts";
import { didYouMean } from "../syntax/suggest.ts";
import { PROTOCOL_METRICS, type Selector, readExpression, readSelector } from "../syntax/thresholds.ts";
import { formatDuration } from "../syntax/units.ts";
import { isHttpTarget, readTarget } from "../syntax/url.ts";
import type { DataTable, Descriptor, HttpSettings, OnMinority, Plan, Scenario, Step, Threshold } from "../types.ts";
import { type ScenarioOptions, ms, normaliseExecutor } from "./executor.ts";
import { type FlowContext, normaliseFlow, readTags } from "./flow.ts";
import type { MqttLogin } from "./message.ts";
import { StepNames } from "./step-names.ts";

type Values = Readonly<Record<string, unknown>>;

export interface Normalised {
  readonly plan: Plan;
  readonly names: StepNames;
  readonly problems: Problem[];
  readonly warnings: Problem[];
}

/**
 * Returns the plan and any problems beyond those that the schema found. The plan is complete only if there are no
 * problems of either kind. `isValid(path)` returns false if the schema found an error at or below the path.
 */
export function normalise(document: Values, isValid: (path: Path) => boolean): Normalised {
  const problems: Problem[] = [];
  const data = readTables(document["data"], problems, isValid);
  const targets = readTargets(document["target"], problems, isValid);
  const protos = readProtos(document["protos"], problems, isValid);
  const scenarioMap = isMap(document["scenarios"]) ? document["scenarios"] : {};
  const context: FlowContext = {
    targets,
    fields: knownFields(data, isValid),
    names: new StepNames(explicitNames(scenarioMap, problems)),
    protos,
    mqtt: {},
    tags: {},
    problems,
    warnings: [],
    isValid,
  };
  const flows = new Map(Object.entries(scenarioMap).map(([name, options]) => [name, flowOf(name, options, context)]));
  const scenarios = [...flows].flatMap(([name, flow]) => scenarioOf(name, scenarioMap[name], flow, context));
  const known = { flows, complete: isValid(["scenarios"]), names: context.names };
  const start = isValid(["start"]) && isMap(document["start"]) ? document["start"] : {};
  const plan: Plan = {
    name: typeof document["name"] === "string" ? document["name"] : "",
    targets: targets ?? [],
    start: {
      minAgents: (start["minAgents"] as number | undefined) ?? DEFAULTS.minAgents,
      delayMs: ms(start["delay"], DEFAULTS.delayMs),
    },
    onMinority: (document["onMinority"] as OnMinority | undefined) ?? DEFAULTS.onMinority,
    ...(document["precision"] === "high" ? { precision: "high" } : {}),
    scenarios,
    data,
    ...(document["protos"] === undefined
      ? {}
      : { protos: isMap(document["protos"]) ? (document["protos"] as unknown as Descriptor) : { nested: {} } }),
    thresholds: readThresholds(document["thresholds"], known, problems, isValid),
  };
  checkRequests(scenarios, problems);
  return { plan, names: context.names, problems, warnings: context.warnings };
}

/** Limits the number of request steps, because each one needs its own histograms in every load thread. */
function checkRequests(scenarios: readonly Scenario[], problems: Problem[]): void {
  const requests = scenarios.flatMap((scenario) => scenario.flow).filter((step) => step.kind === "request").length;
  if (requests <= LIMITS.requests) return;
  const message = `must have at most ${LIMITS.requests} requests in total, but have ${requests}; split the plan`;
  problems.push({ path: ["scenarios"], message, atKey: true });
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
  for (const [name, table] of Object.entries(isMap(data) ? data : {})) {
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
    const isKnown = written === undefined || (isMap(written) && isValid(["protos"]));
    const read = isKnown ? Protos.read((written ?? { nested: {} }) as unknown as Descriptor) : null;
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
function explicitNames(scenarios: Values, problems: Problem[]): Set<string> {
  const names = new Set<string>();
  for (const [scenario, options] of Object.entries(scenarios)) {
    const flow = isMap(options) && Array.isArray(options["flow"]) ? options["flow"] : [];
    for (const [i, step] of flow.entries()) {
      const name: unknown = isMap(step) ? step["name"] : undefined;
      if (typeof name !== "string") continue;
      if (names.has(name)) {
        const message =
          "is already the name of another step; names must be unique in the plan, because results are listed by name";
        problems.push({ path: ["scenarios", scenario, "flow", i, "name"], message });
      }
      names.add(name);
    }
  }
  return names;
}

function flowOf(name: string, written: unknown, context: FlowContext): Step[] {
  const flow = isMap(written) ? written["flow"] : null;
  if (!Array.isArray(flow)) return [];
  const path = ["scenarios", name];
  const mqtt =
    isMap(written) && isMap(written["mqtt"]) && context.isValid([...path, "mqtt"])
      ? (written["mqtt"] as MqttLogin)
      : {};
  const tags = isMap(written) && context.isValid([...path, "tags"]) ? readTags(written["tags"]) : {};
  return normaliseFlow(flow, [...path, "flow"], { ...context, mqtt, tags });
}

function scenarioOf(name: string, written: unknown, flow: readonly Step[], context: FlowContext): Scenario[] {
  if (!isMap(written)) return [];
  const path = ["scenarios", name];
  // Errors in the flow must not hide errors in the scenario's other options.
  if (!Object.keys(written).every((key) => key === "flow" || context.isValid([...path, key]))) return [];
  if (lacksRequiredOption(path, written, context)) return [];
  const options = written as unknown as ScenarioOptions;
  const executor = normaliseExecutor(options, path, context.problems);
  if (executor === null) return [];
  const isKnown = context.isValid([...path, "flow"]);
  if (isKnown && "connections" in executor && !flow.some((step) => step.kind === "request" && "message" in step)) {
    context.problems.push({
      path: [...path, "connections"],
      message: "is only for flows with send or publish steps; for requests, use maxVUs and http",
    });
  }
  if (
    isKnown &&
    written["mqtt"] !== undefined &&
    !flow.some((step) => step.kind === "request" && step.protocol === "mqtt")
  ) {
    context.problems.push({
      path: [...path, "mqtt"],
      message: "is only for flows with a publish step",
    });
  }
  const startTimeMs = ms(options.startTime, 0);
  if (startTimeMs + executorDurationMs(executor) > LIMITS.durationMs) {
    const message = `must end within ${formatDuration(LIMITS.durationMs)} of the start of the run, startTime included`;
    context.problems.push({ path, message });
  }
  const gracefulStopMs = ms(options.gracefulStop, DEFAULTS.gracefulStopMs);
  const http = isMap(written["http"]) ? { http: written["http"] as HttpSettings } : {};
  const tags = isMap(written["tags"]) ? { tags: readTags(written["tags"]) } : {};
  return [{ name, executor, startTimeMs, gracefulStopMs, flow, ...http, ...tags }];
}

/** Returns true if the schema reported that a required executor option is missing. */
function lacksRequiredOption(path: Path, written: Values, context: FlowContext): boolean {
  const options = ["rate", "duration", "stages", "vus", "iterations", "executor"];
  return options.some((key) => !Object.hasOwn(written, key) && !context.isValid([...path, key]));
}

interface KnownSteps {
  /** The steps of each scenario, keyed by scenario name. */
  readonly flows: ReadonlyMap<string, readonly Step[]>;
  /** True if all steps are valid, so that a threshold which names any other step is an error. */
  readonly complete: boolean;
  readonly names: StepNames;
}

function readThresholds(
  written: unknown,
  known: KnownSteps,
  problems: Problem[],
  isValid: (path: Path) => boolean,
): Threshold[] {
  const thresholds: Threshold[] = [];
  for (const [text, list] of Object.entries(isMap(written) ? written : {})) {
    const path = ["thresholds", text];
    const selector = readSelector(text);
    const message = selector.ok ? tagError(selector.value, known) : selector.message;
    if (message !== null) problems.push({ path, message, atKey: true });
    if (!selector.ok || !Array.isArray(list)) continue;
    const { metric, tags } = selector.value;
    const step = tags["name"] === undefined ? {} : { name: known.names.resolve(tags["name"]) };
    for (const [i, item] of list.entries()) {
      if (!isValid([...path, i])) continue;
      const threshold = thresholdOf(item, { metric, tags: { ...tags, ...step } }, [...path, i], problems);
      if (threshold !== null) thresholds.push(threshold);
    }
  }
  return thresholds;
}

function tagError({ metric, tags }: Selector, known: KnownSteps): string | null {
  const { scenario, name } = tags;
  const names = [...known.flows.keys()];
  if (scenario !== undefined && !names.includes(scenario)) {
    return `names the scenario ${scenario}, which the plan does not have${didYouMean(scenario, names)}`;
  }
  if (!known.complete) return null;
  const flows = scenario === undefined ? [...known.flows.values()].flat() : (known.flows.get(scenario) ?? []);
  const protocol = PROTOCOL_METRICS[metric];
  const requests = flows.flatMap((step) => (step.kind === "request" && protocol?.has(step) !== false ? [step] : []));
  const where = scenario === undefined ? "the plan" : `scenario ${scenario}`;
  if (protocol !== undefined && requests.length === 0) return `measures ${protocol.what}, but ${where} has none`;
  if (name === undefined) return null;
  const steps = requests.map((step) => step.name);
  const meant = known.names.resolve(name);
  const masked = maskUrl(name);
  const same = known.names.sharing(name, steps);
  if (same.length > 1 && same.includes(meant))
    return `would apply only to the first of ${same.length} requests named ${masked} in ${where}; give each a name of its own`;
  if (steps.includes(meant)) return null;
  const among = protocol === undefined ? "" : ` among its ${protocol.what}`;
  return `names the step ${masked}, which ${where} does not have${among}${didYouMean(masked, steps)}`;
}

function thresholdOf(item: unknown, selector: Selector, path: Path, problems: Problem[]): Threshold | null {
  const options: Values = isMap(item) ? item : { threshold: item };
  const text = options["threshold"] as string;
  const expression = readExpression(text, selector.metric);
  if (!expression.ok) {
    problems.push({ path: isMap(item) ? [...path, "threshold"] : path, message: expression.message });
    return null;
  }
  return {
    ...selector,
    expression: text,
    ...expression.value,
    abortOnFail: options["abortOnFail"] === true,
    delayAbortEvalMs: ms(options["delayAbortEval"], DEFAULTS.delayAbortEvalMs),
  };
}
