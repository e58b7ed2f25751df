// Tells an Artillery file from a plan, without loading the converter.

import { isMap } from "../../../plan/syntax/is-map.ts";
import { readYaml } from "../../../plan/syntax/source.ts";

/** Most plans do not match, and so are not parsed twice. */
const CANDIDATE = /\bconfig["']?\s*:|\bscenarios["']?\s*:\s*(?:#[^\r\n]*[\r\n]\s*)*[-[]/;

/** No valid plan has `config`, or a list of scenarios. A file with `name` or `target` is a plan with a mistake. */
export function isArtilleryText(text: string): boolean {
  if (!CANDIDATE.test(text)) return false;
  const { value } = readYaml(text);
  if (!isMap(value) || isMap(value["scenarios"])) return false;
  return isMap(value["config"]) || (Array.isArray(value["scenarios"]) && !("name" in value || "target" in value));
}
