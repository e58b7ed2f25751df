// Says which values of a plan are used as text. They keep their spelling, although YAML reads 1.0 or 007 as a number.

import type { Path } from "./diagnostics.ts";
import { NESTED_FLOWS, PHASES, SCENARIO_FLOWS } from "./step-tree.ts";

const STEP_LISTS: readonly unknown[] = [...PHASES, ...SCENARIO_FLOWS, ...NESTED_FLOWS, "choose"];
/** Everything under these keys of a step, a scenario or `defaults` is text. */
const TEXT_MAPS: readonly unknown[] = ["headers", "metadata", "query", "form", "multipart", "cookies", "auth", "tags"];

export function isUsedAsText(path: Path): boolean {
  if (path.length === 1 && path[0] === "label") return true;
  const [key, second, third, ...rest] = innermostKeys(path);
  if (key === "data") return third === "rows";
  if (key === "observe") return second === "headers";
  if (key === "tls") return second === "passphrase";
  // A list holds the words of a command, whereas a map holds the settings of a connection.
  if (key === "redis") return typeof second === "number";
  // The operands of tests such as `gte` are compared as numbers.
  if (key === "expect") return second === "headers" && rest.length === 0;
  return key === "env" || (key === "locust" && second === "env") || TEXT_MAPS.includes(key);
}

/** Returns the rest of a path after the innermost scenario, step or `defaults` that it leads through. */
function innermostKeys(path: Path): Path {
  if (path[0] === "scenarios" || STEP_LISTS.includes(path[0])) return innermostKeys(path.slice(2));
  return path[0] === "defaults" ? path.slice(1) : path;
}
