// Tells an Artillery file from a plan, without loading the converter.

import { isMap } from "../../../plan/syntax/is-map.ts";
import { readYaml } from "../../../plan/syntax/source.ts";

/** A cheap first test. Most plans do not match it, which saves parsing their YAML twice. */
const CANDIDATE = /\bconfig["']?\s*:|\bscenarios["']?\s*:\s*(?:#[^\r\n]*[\r\n]\s*)*[-[]/;

/** No valid plan has `config` or a list of scenarios. But such a list beside `name` or `target` is a faulty plan. */
export function isArtilleryText(text: string): boolean {
  if (!CANDIDATE.test(text)) return false;
  const { value } = readYaml(text);
  if (!isMap(value) || isMap(value["scenarios"])) return false;
  return isMap(value["config"]) || (Array.isArray(value["scenarios"]) && !("name" in value || "target" in value));
}
