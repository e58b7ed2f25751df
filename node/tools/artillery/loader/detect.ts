// Detects whether a text is an Artillery file or a loadswarm plan, without loading the converter.

import { isMap } from "../../../plan/syntax/is-map.ts";
import { readYaml } from "../../../plan/syntax/source.ts";

/** A quick check for keys of an Artillery file. Most plans do not match, so their YAML is not parsed twice. */
const CANDIDATE = /\bconfig["']?\s*:|\bscenarios["']?\s*:\s*(?:#[^\r\n]*[\r\n]\s*)*[-[]/;

/**
 * An Artillery file has a `config` map or a `scenarios` array, and a plan has neither. But a file that has the array,
 * no `config`, and a top-level `name` or `target` is treated as a plan with a mistake.
 */
export function isArtilleryText(text: string): boolean {
  if (!CANDIDATE.test(text)) return false;
  const { value } = readYaml(text);
  if (!isMap(value) || isMap(value["scenarios"])) return false;
  return isMap(value["config"]) || (Array.isArray(value["scenarios"]) && !("name" in value || "target" in value));
}
