// Converts an Artillery file to a plan and validates it. Errors and warnings point to lines of the Artillery file.

import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { LoadswarmError } from "../../../common/errors.ts";
import { type LoadedPlan, loadPlanText } from "../../../loader/files/plan-file.ts";
import { PlanError } from "../../../loader/plan-error.ts";
import type { Context } from "../../../loader/source.ts";
import type { ArtilleryFlags } from "../flags.ts";
import type { Values } from "../plan/values.ts";
import { errorOf, notesOf, placed, throwRefusals, withoutFile } from "./diagnostics.ts";
import { type Converted, convertScript } from "./plan.ts";
import { type Script, needsJavaScript, readScript } from "./script.ts";
import type { Environment } from "./templates.ts";

/**
 * Converts an Artillery file to a plan, and prints warnings. Returns null if the file must run as a script.
 * @throws PlanError if the file is refused; LoadswarmError for a bad flag or file
 */
export function loadArtillery(
  script: Script,
  flags: ArtilleryFlags,
  env: Environment,
  warn: Context["warn"],
): LoadedPlan | null {
  using folders = new DisposableStack();
  const store = (jsonLines: string, name: string): string => {
    const path = join(folders.use(mkdtempDisposableSync(join(tmpdir(), "loadswarm-"))).path, name);
    writeFileSync(path, jsonLines);
    return path;
  };
  const converted = convertScript(script, flags, env, store);
  const beyond = converted.at.notes.find(({ needsScript }) => needsScript);
  if (beyond === undefined) {
    throwRefusals(script, converted.at.notes);
    return validated(script, converted, flags, env, warn);
  }
  const message = "a plan cannot do this, so the file runs as a script, for which agents need --allow-scripts";
  warn(placed(script, [{ ...beyond, message }])[0]!);
  return null;
}

/** Converts an Artillery file to a plan document for `convert`. Its environment variables need not be set yet. */
export function convertArtillery(
  file: string,
  text: string,
  flags: ArtilleryFlags,
  env: Environment,
  warn: Context["warn"],
): Values {
  const script = readScript(file, () => text, flags);
  if (needsJavaScript(script)) {
    const message = `${file} has a processor or the plugin fake-data, and a plan has no JavaScript`;
    throw new LoadswarmError("PLAN_INVALID", message, `Run the file as it is: loadswarm run ${file}`);
  }
  const converted = convertScript(script, flags, env, null);
  throwRefusals(
    script,
    converted.at.notes.filter(({ isOfRun }) => !isOfRun),
  );
  const needed = new Set(Array.from(JSON.stringify(converted.plan).matchAll(/\benv\.(\w+)/g), ([, name]) => name!));
  const target = [converted.plan["target"]].flat()[0];
  const assumed = (name: string): string => (String(target).startsWith(`{{ env.${name} }}`) ? "http://localhost" : "1");
  const values = Object.fromEntries(Array.from(needed, (name) => [name, env[name] ?? assumed(name)]));
  validated(script, converted, flags, values, warn);
  if (needed.size > 0) warn(`the plan needs these environment variables, or -e for each: ${[...needed].join(", ")}`);
  return converted.plan;
}

function validated(
  script: Script,
  { plan, at, paths }: Converted,
  flags: ArtilleryFlags,
  env: Environment,
  warn: Context["warn"],
): LoadedPlan {
  const { file } = script;
  let loaded: LoadedPlan;
  try {
    const source = { name: file, folder: dirname(file), env, maxFilesBytes: flags["max-files-size"] ?? undefined };
    loaded = loadPlanText(JSON.stringify(plan), source);
  } catch (error) {
    throw error instanceof PlanError ? errorOf(script, notesOf(error.faults, plan, at)) : error;
  }
  // Drop the warning about a skipped base path, because the converter adds that path to URLs that begin with a
  // variable.
  const ofPlan = loaded.warnings.filter(({ topic }) => topic !== "base-path-skipped");
  const warnings = placed(script, [...at.notes, ...notesOf(ofPlan, plan, at)]);
  for (const warning of warnings) warn(warning);
  const files = [...script.otherFiles, ...paths, ...loaded.files];
  return { ...loaded, files, warnings: warnings.map(withoutFile) };
}
