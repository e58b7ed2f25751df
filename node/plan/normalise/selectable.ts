// Checks a threshold's selector against the tags that the plan's results can have. A threshold without data passes, so
// a selector that can never match is reported as an error.

import { PROTOCOLS, protocolsFor } from "../protocols/protocols.ts";
import {
  type PlannedRequest,
  type Tags,
  allRequestsOf,
  builtInTags,
  scenarioTags,
  sharedEndpoints,
} from "../requests.ts";
import { GRPC_CODES } from "../schema/grpc-codes.ts";
import { BUILT_IN_TAGS } from "../schema/tags.ts";
import { stepsIn } from "../steps.ts";
import { LEDGER_METRICS } from "../syntax/ledger.ts";
import { type Read, bad, good } from "../syntax/read-result.ts";
import { maskUrl } from "../syntax/secrets.ts";
import { didYouMean } from "../syntax/suggest.ts";
import {
  BY_SCENARIO_ONLY,
  isBuiltInMetric,
  ITERATION_FAILED,
  LLM_METRICS,
  type Selector,
} from "../syntax/thresholds.ts";
import type { DataTable, Plan, RequestStep, Scenario } from "../types.ts";
import type { StepNames } from "./step-names.ts";
import { TagValues } from "./tag-values.ts";

export interface KnownSteps {
  readonly scenarioNames: readonly string[];
  /** Null if any scenario is invalid, because a selector could then refer to a step that is missing from the list. */
  readonly scenarios: readonly Scenario[] | null;
  readonly phases: Pick<Plan, "setup" | "renew" | "teardown">;
  readonly data: Readonly<Record<string, DataTable>>;
  readonly names: StepNames;
  readonly zones?: Plan["zones"] | undefined;
}

/** The steps that match the tags checked so far. `where` describes those steps in error messages. */
interface Selection {
  readonly requests: readonly PlannedRequest[];
  readonly where: string;
}

/** These tags describe a response, so their values are not known from the plan. */
const OUTCOME_TAGS = ["status", "expected_response"];
/** Maps each k6 tag that plans do not have to the closest tag that they do have. */
const K6_TAGS = new Map([
  ["url", "name"],
  ["proto", "protocol"],
  ["error", "expected_response"],
  ["error_code", "expected_response"],
]);
/** An error message lists at most this many values. */
const MAX_LISTED = 8;

export class Selectable {
  readonly #known: KnownSteps;
  readonly #requests: readonly PlannedRequest[];
  readonly #values: TagValues;
  /** Maps each tag that the plan can have to the values and templates that the plan gives it. */
  readonly #written = new Map([...BUILT_IN_TAGS.keys(), "group"].map((tag) => [tag, new Set<string>()]));

  constructor(known: KnownSteps) {
    this.#known = known;
    this.#requests = allRequestsOf({ scenarios: known.scenarios ?? [], ...known.phases });
    this.#values = new TagValues(known.data);
    const add = (tag: string, value: string): unknown =>
      this.#written.set(tag, (this.#written.get(tag) ?? new Set<string>()).add(value));
    for (const { tags } of known.scenarios ?? [])
      for (const [tag, value] of Object.entries(tags ?? {})) add(tag, value);
    for (const { step } of this.#requests) {
      add("name", step.name);
      for (const [tag, value] of Object.entries(step.tags ?? {})) add(tag, value);
      for (const { name } of step.checks) for (const each of [name, shortName(step, name)]) add("check", each);
    }
  }

  /** Returns true if the plan gives `tag` this value somewhere. */
  isKnown(tag: string, value: string): boolean {
    return this.#written.get(tag)?.has(tag === "name" ? this.#known.names.resolve(value) : value) === true;
  }

  /** Returns true if the selector's `zone` tag selects agents by zone. It does unless the plan has its own tag `zone`. */
  selectsAgents(tags: Tags): boolean {
    return Object.hasOwn(tags, "zone") && !this.#written.has("zone");
  }

  /** Returns the selector's tags with step and check names as they appear in results, or an error if nothing matches. */
  resolve({ metric, tags }: Selector): Read<Tags> {
    if (this.selectsAgents(tags)) return this.#selectZone(metric, tags);
    const { scenarioNames, scenarios, phases, names } = this.#known;
    const { scenario, name, check } = tags;
    const isPhase = (scenario === "setup" || scenario === "teardown") && phases[scenario] !== undefined;
    if (scenario !== undefined && !scenarioNames.includes(scenario) && (!isPhase || BY_SCENARIO_ONLY.includes(metric)))
      return bad(`names the scenario ${scenario}, which the plan does not have${didYouMean(scenario, scenarioNames)}`);
    const misplaced = Object.keys(tags).flatMap((tag) => notKeptBy(metric, tag) ?? []);
    if (misplaced.length > 0) return bad(misplaced[0]!);
    if (scenarios === null) return good(tags);
    if (metric === ITERATION_FAILED) {
      const isKept = Object.keys(tags).every((tag) => tag === "scenario" && scenarioNames.includes(scenario!));
      return isKept ? good(tags) : bad(`${metric} is counted only by scenario: use {scenario:…}`);
    }
    if (metric === "group_duration") return selectGroups(tags, scenarios);
    const unknown = Object.keys(tags).find((tag) => !this.#written.has(tag));
    if (unknown !== undefined) return bad(this.#unknownTag(unknown));
    if (BY_SCENARIO_ONLY.includes(metric)) return this.#selectScenarios(metric, tags, scenarios);
    const selection = this.#selectSteps(metric, tags);
    if (!selection.ok) return selection;
    const error = outcomeError(tags, selection.value) ?? noCheckError(metric, tags, selection.value);
    if (error !== null) return bad(error);
    const resolved = name === undefined ? tags : { ...tags, name: names.resolve(name) };
    if (check === undefined) return good(resolved);
    const found = findCheck(check, selection.value);
    return found.ok ? good({ ...resolved, check: found.value }) : found;
  }

  #selectZone(metric: string, tags: Tags): Read<Tags> {
    const { zone = "", ...others } = tags;
    if (Object.hasOwn(LEDGER_METRICS, metric))
      return bad(`${metric} compares the messages of all agents, so it is not counted by zone`);
    const weighted = this.#known.zones?.map(({ name }) => name);
    if (weighted?.includes(zone) === false && this.#known.scenarios !== null)
      return bad(`selects zone:${zone}, which has no weight under zones${hintFor(zone, new Set(weighted))}`);
    const resolved = this.resolve({ metric, tags: others });
    return resolved.ok ? good({ ...tags, ...resolved.value }) : resolved;
  }

  #unknownTag(tag: string): string {
    const known = [...this.#written.keys()];
    const instead = K6_TAGS.get(tag);
    const hint = instead === undefined ? didYouMean(tag, known) : ` (use ${instead} instead)`;
    return `selects by the tag ${tag}, which no step has${hint}; the tags are ${known.slice(0, 4 * MAX_LISTED).join(", ")}`;
  }

  #selectScenarios(metric: string, tags: Tags, scenarios: readonly Scenario[]): Read<Tags> {
    const has = (own: Tags): boolean => Object.entries(tags).every(([tag, value]) => valueOf(own, tag) === value);
    const selected = new Set(scenarios.filter((scenario) => has(scenarioTags(scenario))));
    const counted = `${metric} is counted by scenario, not by step`;
    if (selected.size === 0) {
      const [tag, value] = Object.entries(tags).findLast(([each]) => each !== "scenario")!;
      const hint = hintFor(value, new Set(scenarios.map((scenario) => valueOf(scenarioTags(scenario), tag))));
      return bad(`${counted}, and no scenario has these tags with constant values${hint}`);
    }
    // `http_req_*` timings are recorded only per scenario, so the selector must match all steps of a scenario or none.
    const differs = ({ scenario, scenarioIndex, step }: PlannedRequest): boolean =>
      scenarioIndex >= 0 && has({ ...step.tags, scenario: scenario.name }) !== selected.has(scenario);
    const other = metric.startsWith("http_req_") ? this.#requests.find(differs) : undefined;
    if (other === undefined) return good(tags);
    return bad(`${counted}, but the step ${other.step.name} differs from its scenario in these tags; use {scenario:…}`);
  }

  #selectSteps(metric: string, tags: Tags): Read<Selection> {
    const { scenario, name } = tags;
    let where = scenario === undefined ? "the plan" : `scenario ${scenario}`;
    let requests = this.#requests.filter((request) => (scenario ?? request.scenario.name) === request.scenario.name);
    const protocols = protocolsFor(metric);
    const noun = protocols[0] && PROTOCOLS[protocols[0]].noun;
    if (noun !== undefined) requests = requests.filter(({ step }) => protocols.includes(step.protocol));
    if (noun !== undefined && requests.length === 0) return bad(`measures ${noun}, but ${where} has none`);
    if (name !== undefined) {
      const named = this.#selectName(name, { requests, where }, noun === undefined ? "" : ` among its ${noun}`);
      if (!named.ok) return named;
      requests = named.value;
      where = `the step ${named.value[0]!.step.name}`;
    } else if (noun !== undefined) where += `, among its ${noun},`;
    for (const [tag, value] of Object.entries(tags)) {
      if (["scenario", "name", "check", ...OUTCOME_TAGS].includes(tag)) continue;
      const templateOf = ({ scenario: own, step }: PlannedRequest): string =>
        valueOf(BUILT_IN_TAGS.has(tag) ? builtInTags(own, step) : (step.tags ?? {}), tag);
      const matching = requests.filter((request) => this.#values.canGive(templateOf(request), value));
      if (matching.length === 0) {
        const examples = [...new Set(requests.map(templateOf))].flatMap((each) => [...this.#values.examplesOf(each)]);
        return bad(`selects ${tag}:${value}, which ${where} never has${hintFor(value, new Set(examples))}`);
      }
      requests = matching;
      where = `${where} with ${tag}:${value}`;
    }
    return good({ requests, where });
  }

  #selectName(name: string, { requests, where }: Selection, among: string): Read<PlannedRequest[]> {
    const steps = requests.map(({ step }) => step.name);
    const meant = this.#known.names.resolve(name);
    const masked = maskUrl(name);
    const same = this.#known.names.sharing(name, steps);
    if (same.length > 1 && same.includes(meant)) {
      return bad(
        `would apply only to the first of ${same.length} requests named ${masked} in ${where}; give each a name of its own`,
      );
    }
    const request = requests[steps.indexOf(meant)];
    if (request !== undefined) return good([request]);
    const endpoints = sharedEndpoints(this.#requests.filter(({ scenarioIndex }) => scenarioIndex >= 0));
    const grouped = requests.filter(({ step }) => endpoints.get(step.name) === name);
    if (grouped.length > 0) return good(grouped);
    return bad(`names the step ${masked}, which ${where} does not have${among}${didYouMean(masked, steps)}`);
  }
}

function selectGroups(tags: Tags, scenarios: readonly Scenario[]): Read<Tags> {
  const { scenario, group, ...others } = tags;
  if (Object.keys(others).length > 0) return bad("group_duration has only the tags scenario and group");
  const selected = scenarios.filter(({ name }) => name === (scenario ?? name));
  const steps = selected.flatMap(({ vuSetup = [], flow }) => stepsIn([...vuSetup, ...flow]));
  const groups = new Set(steps.flatMap((step) => (step.kind === "group" ? step.name : [])));
  if (group === undefined ? groups.size > 0 : groups.has(group)) return good(tags);
  return bad(`selects no group of the plan${hintFor(group ?? "", groups)}`);
}

/** A tag that is absent has the empty value. */
function valueOf(tags: Tags, tag: string): string {
  return Object.hasOwn(tags, tag) ? tags[tag]! : "";
}

/** Suggests the closest value, or else lists some values. Ignores the `::` that k6 puts before a group name. */
function hintFor(value: string, values: ReadonlySet<string>): string {
  const others = [...values].filter((each) => each !== "");
  const near = didYouMean(value.replace(/^::/, ""), others);
  if (near !== "" || others.length === 0) return near;
  return `; the values are ${others.slice(0, MAX_LISTED).join(", ")}${others.length > MAX_LISTED ? " and more" : ""}`;
}

/** Returns an error message if `metric` is not broken down by the built-in `tag`, and otherwise null. */
function notKeptBy(metric: string, tag: string): string | null {
  if (BY_SCENARIO_ONLY.includes(metric) && BUILT_IN_TAGS.has(tag) && tag !== "scenario")
    return `${metric} is counted by scenario, not by step or ${tag}: use {scenario:…} or a constant tag of the scenario`;
  if ((LLM_METRICS.has(metric) || !isBuiltInMetric(metric)) && OUTCOME_TAGS.includes(tag))
    return `${metric} is not counted by ${tag}: use {name:…} or a tag of the step`;
  if (metric === "checks" && OUTCOME_TAGS.includes(tag))
    return `checks is not counted by ${tag}: use {check:…} or {name:…}, or count responses with http_reqs{${tag}:…}`;
  return metric !== "checks" && tag === "check" ? `${metric} is not counted by check: use checks{check:…}` : null;
}

function outcomeError({ status, expected_response: expected }: Tags, { requests, where }: Selection): string | null {
  if (expected !== undefined && expected !== "true" && expected !== "false")
    return `selects expected_response:${expected}, but its values are true and false`;
  if (status === undefined) return null;
  const code = requests.some(({ step }) => step.protocol === "grpc")
    ? GRPC_CODES.find(([name], number) => name === status || (number > 0 && String(number) === status))
    : undefined;
  if (code !== undefined) return `selects status:${status}, but the gRPC code ${code[0]} counts as status:${code[1]}`;
  if (!/^(?:0|[2-9]\d\d)$/.test(status))
    return `selects status:${status}, but a status is one final code such as 200, or 0 for none; expected_response selects many`;
  const steps = requests.map(({ step }) => step).filter((step) => status === "0" || PROTOCOLS[step.protocol].hasStatus);
  if (steps.length === 0)
    return `selects status:${status}, but the steps of ${where} have no status; use expected_response`;
  if (expected !== "true" || steps.some((step) => expects(step, Number(status)))) return null;
  return `selects status:${status} as an expected response, which it never is for ${where}; list it under expect.status`;
}

function expects({ protocol, checks }: RequestStep, status: number): boolean {
  if (!PROTOCOLS[protocol].hasStatus) return true;
  return checks.find((check) => check.kind === "status")?.anyOf.includes(status) ?? (status > 0 && status < 400);
}

/**
 * Rejects a `checks` selector whose steps have no checks. For compatibility with earlier versions, a selector that uses
 * only the tags `scenario` and `name` is accepted.
 */
function noCheckError(metric: string, tags: Tags, { requests, where }: Selection): string | null {
  if (metric !== "checks" || requests.some(({ step }) => step.checks.length > 0)) return null;
  const isReleased = Object.keys(tags).every((tag) => tag === "scenario" || tag === "name");
  return isReleased ? null : `selects checks, but ${where} has none; add expect to its steps`;
}

/** Returns a check's name without the step name before it, for example `status is 200`. */
function shortName(step: RequestStep, check: string): string {
  return check.slice(`${step.name}: `.length);
}

/** Returns the full name of the check that a selector means. The short name is enough if it fits only one check. */
function findCheck(written: string, { requests, where }: Selection): Read<string> {
  const checks = requests.flatMap(({ step }) =>
    step.checks.map(({ name }) => ({ name, short: shortName(step, name) })),
  );
  if (checks.some(({ name }) => name === written)) return good(written);
  const found = checks.filter(({ short }) => short === written).map(({ name }) => name);
  if (found.length === 1) return good(found[0]!);
  if (found.length > 1)
    return bad(
      `names ${found.length} checks of ${where}; choose one, as in {check:${found[0]}}, or select their steps by a tag`,
    );
  const hint = didYouMean(written, new Set(checks.map(({ short }) => short)));
  const names = new Set(checks.map(({ name }) => name));
  return bad(`names the check ${maskUrl(written)}, which ${where} does not have${hint || hintFor(written, names)}`);
}
