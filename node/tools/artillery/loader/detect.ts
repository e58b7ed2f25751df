// Tells an Artillery file from a plan, without loading the converter.

import { isMap } from "../../../plan/syntax/is-map.ts";
import { readYaml } from "../../../plan/syntax/source.ts";

/** A cheap first test. Most plans do not match it, which saves parsing their YAML twice. */
const CANDIDATE = /\bconfig["']?\s*:|\bscenarios["']?\s*:\s*(?:#[^\r\n]*[\r\n]\s*)*[-[]/;

/** A plan has no `config`, and no array as `scenarios`. With `name` or `target`, an array is taken as a plan's typo. */
export function isArtilleryText(text: string): boolean {
  if (!CANDIDATE.test(text)) return false;
  const { value } = readYaml(text);
  if (!isMap(value) || isMap(value["scenarios"])) return false;
  return isMap(value["config"]) || (Array.isArray(value["scenarios"]) && !("name" in value || "target" in value));
}
