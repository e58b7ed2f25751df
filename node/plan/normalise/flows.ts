// Converts all flows of a document in the order in which they run: setup, renew, the scenarios, and teardown.

import { type PlacedTemplate, type StepContext, type Written, templatesOfSettings } from "../protocols/protocol.ts";
import { SCENARIO_SETTINGS } from "../protocols/protocols.ts";
import { requestsIn } from "../steps.ts";
import type { Path } from "../syntax/diagnostics.ts";
import { identityTemplates } from "../syntax/identity.ts";
import { isMap, mapOrEmpty } from "../syntax/is-map.ts";
import { definedIn, PHASES } from "../syntax/step-tree.ts";
import type { HttpSettings, Phase, Plan, Scenario, Step } from "../types.ts";
import { normaliseFlow } from "./flow.ts";
import { type FlowContext, readTags } from "./request.ts";
import { StepDefaults } from "./step-defaults.ts";
import type { StepNames } from "./step-names.ts";
import { KnownVariables, type VariableContext } from "./variables.ts";

/** The plan-wide state against which steps are validated. */
export interface PlanContext extends Omit<StepContext, "scenario">, VariableContext {
  readonly names: StepNames;
  readonly data: Plan["data"];
  isValid(path: Path): boolean;
}

export type ScenarioSteps = Pick<Scenario, "flow" | "vuSetup" | "http" | "tables" | "vuTables">;

export interface Flows {
  readonly phases: Pick<Plan, Phase | "phaseHttp">;
  readonly scenarios: ReadonlyMap<string, ScenarioSteps>;
}

/** The state that setup, teardown and every scenario start from when their steps are converted. */
interface Shared {
  readonly plan: PlanContext;
  readonly defaults: StepDefaults;
  readonly http: HttpSettings | undefined;
  /** The variables that setup defines. */
  readonly inherited: readonly string[];
  /** The templates of the client certificate, which are rendered for every request. */
  readonly identity: readonly PlacedTemplate[];
}

export function normaliseFlows(document: Written, plan: PlanContext): Flows {
  const written = plan.isValid(["defaults"]) && isMap(document["defaults"]) ? document["defaults"] : {};
  const defaults = new StepDefaults(written, ["defaults"], null);
  const http = written["http"] as HttpSettings | undefined;
  const identity = identityTemplates(document["tls"]).map(({ key, text }): PlacedTemplate => [["tls", key], text]);
  // The first request already needs the client certificate, so its templates cannot use variables from steps.
  const atStart = new KnownVariables(plan, [], []);
  atStart.checkTemplates(identity, true);
  const ofPlan = { plan, defaults, http, identity: identity.filter(([, text]) => atStart.canRender(text)) };
  const setup = phaseOf("setup", document, { ...ofPlan, inherited: [] });
  const shared = { ...ofPlan, inherited: setup.defined };
  const renew = phaseOf("renew", document, shared);
  const scenarios = new Map(
    Object.entries(mapOrEmpty(document["scenarios"])).map(([name, scenario]) => [
      name,
      isMap(scenario) ? scenarioOf(scenario, ["scenarios", name], shared) : { flow: [] },
    ]),
  );
  const phases = { ...setup.steps, ...renew.steps, ...phaseOf("teardown", document, shared).steps };
  if ([...PHASES, "scenarios"].every((key) => plan.isValid([key]))) defaults.check(plan.problems);
  return {
    scenarios,
    phases: Object.keys(phases).length === 0 ? {} : { ...phases, ...(http && { phaseHttp: http }) },
  };
}

function contextOf({ plan, defaults, inherited }: Shared, flows: readonly unknown[]): FlowContext {
  const variables = new KnownVariables(plan, inherited, flows.flatMap(definedIn));
  return {
    ...plan,
    variables,
    defaults,
    scenario: {},
    tags: {},
    group: null,
    uncheckedTags: new Map(),
    isStrict: true,
  };
}

function phaseOf(
  phase: Phase,
  document: Written,
  shared: Shared,
): { steps: Flows["phases"]; defined: readonly string[] } {
  if (document[phase] === undefined) return { steps: {}, defined: [] };
  const context = contextOf(shared, [document[phase]]);
  context.variables.checkTemplates(shared.identity, true);
  const steps = normaliseFlow(document[phase], [phase], context);
  const { read, defined } = context.variables;
  for (const [name, { order, fields }] of Object.entries(shared.plan.data)) {
    const field = order === "unique" ? fields.find((each) => read.has(each)) : undefined;
    if (field === undefined) continue;
    const message = `uses {{ ${field} }}, but the rows of the unique table ${name} are only for the scenarios`;
    context.problems.push({ path: read.get(field)!, message });
  }
  checkCookies(steps, shared.http, ["defaults"], context);
  return { steps: { [phase]: steps }, defined };
}

function scenarioOf(written: Written, path: Path, shared: Shared): ScenarioSteps {
  const { isValid, problems, data } = shared.plan;
  const scenario = Object.fromEntries(Object.entries(written).filter(([key]) => isValid([...path, key])));
  const placed = (key: string): [string, PlacedTemplate][] =>
    Object.entries(readTags(scenario[key])).map(([name, text]) => [name, [[...path, key, name], text]]);
  const context: FlowContext = {
    ...contextOf(shared, [written["vuSetup"], written["flow"]]),
    scenario,
    defaults: new StepDefaults(scenario["defaults"], [...path, "defaults"], shared.defaults),
    tags: readTags(scenario["tags"]),
  };
  const vuSetup = normaliseFlow(written["vuSetup"], [...path, "vuSetup"], context);
  const readByVu = takeUniqueTables(data, context.variables);
  // Check the broker logins after vuSetup, because they may use its variables. Any variable that a login reads counts
  // as read by `flow`.
  const logins = Object.keys(SCENARIO_SETTINGS).flatMap((key) => templatesOfSettings(scenario[key], [...path, key]));
  context.variables.checkTemplates([...logins, ...shared.identity], true);
  const flow = normaliseFlow(written["flow"], [...path, "flow"], {
    ...context,
    isStrict: false,
    uncheckedTags: new Map(placed("tags")),
  });
  if (isValid(path)) context.defaults.check(problems);
  if (Array.isArray(scenario["flow"]) && requestsIn(flow).length === 0)
    problems.push({
      path: [...path, "flow"],
      message: "must have at least one request: pauses alone generate no load",
    });
  const http = (scenario["http"] as HttpSettings | undefined) ?? shared.http;
  checkCookies([...vuSetup, ...flow], http, scenario["http"] === undefined ? ["defaults"] : path, context);
  const tables = takeUniqueTables(data, context.variables);
  const vuTables = readByVu.filter((name) => !tables.includes(name));
  return {
    flow,
    ...(written["vuSetup"] === undefined ? {} : { vuSetup }),
    ...(http === undefined ? {} : { http }),
    ...(Object.values(data).some(({ order }) => order === "unique") ? { tables, vuTables } : {}),
  };
}

/** Returns the tables with `order: unique` whose columns were used by the steps converted since the previous call. */
function takeUniqueTables(data: Plan["data"], variables: KnownVariables): string[] {
  const { read } = variables;
  const tables = Object.entries(data).filter(
    ([, { order, fields }]) => order === "unique" && fields.some((field) => read.has(field)),
  );
  variables.read = new Map();
  return tables.map(([name]) => name);
}

/** Adds a problem if a step sets cookies, and the settings at `path` forbid that. */
function checkCookies(
  steps: readonly Step[],
  http: HttpSettings | undefined,
  path: Path,
  { problems }: FlowContext,
): void {
  const step = requestsIn(steps).find(({ cookies }) => cookies !== undefined);
  if (step !== undefined && http?.cookies === false) {
    const message = `is false, but the step ${step.name} has cookies; remove one of them, or send a cookie header instead`;
    problems.push({ path: [...path, "http", "cookies"], message });
  }
}
