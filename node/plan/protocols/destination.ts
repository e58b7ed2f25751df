// Finds the target of a step without a URL. The step's `to` names it, or else the first target with a matching scheme
// is used.

import type { Path } from "../syntax/diagnostics.ts";
import { valid } from "../syntax/read-result.ts";
import { type Schema, leaf } from "../syntax/schema-kit.ts";
import { type Schemes, readOrigin } from "../syntax/url.ts";
import type { StepContext, Written } from "./protocol.ts";

export function toKey(schemes: Schemes): Schema {
  return leaf(
    (input) => readOrigin(input, schemes),
    { type: "string", format: "uri" },
    "The target to send to, which must be listed in `target`. Default: the first target with a matching scheme.",
  );
}

/** Returns the origin that a step is sent to, or "" if the plan has no matching target. */
export function targetOf({ to }: Written, schemes: Schemes, { targets }: StepContext): string {
  const wanted = to === undefined ? null : valid(readOrigin(to, schemes));
  const fits = (target: string): boolean => schemes.has(target.slice(0, target.indexOf("//")));
  return targets?.find((target) => (wanted === null ? fits(target) : target === wanted)) ?? "";
}

/** Returns the origin that a step is sent to, and adds a problem if the plan has no matching target. */
export function checkedTargetOf(step: Written, schemes: Schemes, path: Path, context: StepContext): string {
  const { targets, problems } = context;
  const target = targetOf(step, schemes, context);
  if (target !== "" || targets === null) return target;
  const starts = Array.from(schemes.keys(), (scheme) => `${scheme}//`).join(" or ");
  if (step["to"] === undefined) {
    problems.push({ path, message: `has no matching target: the plan needs a target that begins with ${starts}` });
  } else {
    const message = `must be a target of the plan that begins with ${starts}; the targets are ${targets.join(", ")}`;
    problems.push({ path: [...path, "to"], message });
  }
  return target;
}
