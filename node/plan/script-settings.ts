// Reads the settings that a script's init code has put into the plan. For other plans, these return empty values.

import type { BlobRef, Plan, ScriptSettings } from "./types.ts";

type Settings = Pick<Plan, "script">;

/** Returns the options that are kept under k6's names, such as `tags` or `dns`. */
export function k6OptionsOf({ script }: Settings): ScriptSettings["options"] {
  return script?.options ?? {};
}

/** Returns the types of the metrics that the user's code declares. */
export function customMetricsOf({ script }: Settings): ScriptSettings["metrics"] {
  return script?.metrics ?? {};
}

/** Returns the custom metrics whose values are milliseconds. */
export function timeMetricsOf(settings: Settings): readonly string[] {
  return namesIn(settings, "timeMetrics");
}

/** Returns the custom rates that get a sample only for a failure. */
export function failureRatesOf(settings: Settings): readonly string[] {
  return namesIn(settings, "failureRates");
}

function namesIn(settings: Settings, option: string): readonly string[] {
  const names = k6OptionsOf(settings)[option];
  return Array.isArray(names) ? names : [];
}

/** Returns true if the user's code imports a package that needs Node, one of Node's modules or `loadswarm/script`. */
export function usesPackages(settings: Settings): boolean {
  return k6OptionsOf(settings)["usesPackages"] === true;
}

/** Returns true if the agents keep every raw k6 sample, so that the CLI can fetch them for `--out`. */
export function keepsSamples({ script }: Settings): boolean {
  return script?.samples === true;
}

/** Returns the key in `Plan.files` of the compiled code, or null if there is none. */
export function bundleOf({ script }: Settings): string | null {
  return script?.bundle ?? null;
}

/** Divides a plan's canonical document into the compiled code, the hash of its sources if it states one, and the rest. */
export function withoutCode(document: string): { code?: BlobRef; sourcesHash?: string; rest: string } {
  const { script, files = {}, ...others } = JSON.parse(document);
  if (script === undefined) return { rest: document };
  // These options follow from the code, and not every release writes them. The id of a run of `agent --publish` is a hash
  // of the rest, so a new option that is missing here would keep that run from surviving an upgrade.
  const {
    sourcesHash,
    copiesPackages: _,
    timeMetrics: _times,
    failureRates: _rates,
    ...options
  } = script.options ?? {};
  const { [script.bundle]: code, ...otherFiles } = files;
  return { code, sourcesHash, rest: JSON.stringify({ ...others, script: { ...script, options }, files: otherFiles }) };
}
