// Converts a step that sends something. It gives the step its defaults, its tags and a unique name.

import { DEFAULTS, LIMITS } from "../defaults.ts";
import {
  type PlacedTemplate,
  type ProtocolDefinition,
  type StepContext,
  type Written,
  operandsOf,
} from "../protocols/protocol.ts";
import { withTextBody } from "../protocols/text-body.ts";
import type { Tags } from "../requests.ts";
import type { Path } from "../syntax/diagnostics.ts";
import { isMap } from "../syntax/is-map.ts";
import { ms } from "../syntax/units.ts";
import type { Failure, RequestStep } from "../types.ts";
import type { StepDefaults } from "./step-defaults.ts";
import type { StepNames } from "./step-names.ts";
import type { KnownVariables } from "./variables.ts";

/** The context for validating the steps of one scenario, of setup, or of teardown. */
export interface FlowContext extends StepContext {
  readonly names: StepNames;
  readonly variables: KnownVariables;
  readonly defaults: StepDefaults;
  /** The tags of the scenario and of the group that the flow belongs to. */
  readonly tags: Tags;
  readonly group: string | null;
  /**
   * The scenario's tags whose variables have not been checked yet. Each tag is checked only at the first step that uses
   * it, because a variable stays defined for all later steps.
   */
  readonly uncheckedTags: Map<string, PlacedTemplate>;
  /** True in setup, vuSetup and teardown, where `failOn` defaults to `any`. */
  readonly isStrict: boolean;
  /** Returns false if schema validation found an error at or below the path. */
  isValid(path: Path): boolean;
}

const FAILURES: readonly Failure[] = ["error", "status", "check", "capture"];
const FROM_DEFAULTS = { url: ["auth", "headers", "query"], method: ["auth"], to: [] } as const;

export function requestOf(
  written: Written,
  definition: ProtocolDefinition,
  path: Path,
  context: FlowContext,
): RequestStep {
  const { variables, defaults } = context;
  const placed = (templates: readonly PlacedTemplate[]): PlacedTemplate[] =>
    templates.map(([keys, text]) => [[...path, ...keys], text]);
  variables.checkTemplates(placed(definition.templates(written)), true);
  variables.checkTemplates(
    [...tagTemplates(written, path, context), ...operands(written["expect"], [...path, "expect"])],
    false,
  );
  const step = defaults.apply(written, FROM_DEFAULTS[definition.destination], variables);
  const { names } = context;
  const given = step["name"] as string | undefined;
  const name = given === undefined ? names.generate(...definition.defaultName(step, context)) : names.given(given);
  const timeoutMs = ms(step["timeout"] ?? defaults.settingOf("timeout"), DEFAULTS.timeoutMs);
  const failures = step["failOn"] ?? (context.isStrict ? "any" : defaults.settingOf("failOn")) ?? "none";
  const failOn =
    failures === "none" ? {} : { failOn: failures === "any" ? FAILURES : ([failures].flat() as Failure[]) };
  const common = { kind: "request", name, timeoutMs, ...tagsOf(step, path, context), ...failOn } as const;
  const unmasked = withTextBody(definition.normalise(step, common, path, context, written), step);
  const request = { ...unmasked, checks: names.ofChecks(unmasked.checks) };
  const metrics = request.captures.flatMap(({ variable, metric }) => (metric ? [[variable, metric] as const] : []));
  return metrics.length === 0
    ? request
    : { ...request, records: { ...request.records, ...Object.fromEntries(metrics) } };
}

/** Yields the values that the checks compare with. */
function* operands(expect: unknown, path: Path): Generator<PlacedTemplate> {
  if (!isMap(expect)) return;
  for (const key of ["body", "bodySize"]) yield* operandsOf(expect[key], [...path, key]);
  for (const key of ["json", "headers", "css", "xpath"])
    for (const [name, expected] of Object.entries(expect[key] ?? {})) yield* operandsOf(expected, [...path, key, name]);
}

/** Returns the tags as they are written under a valid `tags` key, with numbers and booleans as text. */
export function readTags(written: unknown): Tags {
  return Object.fromEntries(Object.entries(written ?? {}).map(([name, value]) => [name, String(value)]));
}

function tagsOf(step: Written, path: Path, context: FlowContext): { readonly tags?: Tags } {
  const tags = step["tags"] === undefined ? context.tags : { ...context.tags, ...readTags(step["tags"]) };
  const count = Object.keys(tags).length;
  if (count > LIMITS.tags) {
    const message = `must have at most ${LIMITS.tags} entries together with the scenario's tags, but has ${count}`;
    context.problems.push({ path: [...path, "tags"], message });
  }
  return count === 0 ? {} : { tags };
}

/** Yields the step's own tags, and the scenario tags that it inherits. The inherited tags leave `uncheckedTags`. */
function* tagTemplates(step: Written, path: Path, { uncheckedTags, tags }: FlowContext): Generator<PlacedTemplate> {
  const own = readTags(step["tags"]);
  for (const [name, text] of Object.entries(own)) yield [[...path, "tags", name], text];
  for (const [name, placed] of uncheckedTags) {
    if (!Object.hasOwn(own, name) && tags[name] === placed[1] && uncheckedTags.delete(name)) yield placed;
  }
}
