// Decides between a plan's own target and those given with --target and --target-url.

import { readTarget } from "../protocols/protocols.ts";
import type { Problem } from "../syntax/diagnostics.ts";
import type { Target } from "../syntax/url.ts";

type Values = Record<string, unknown>;

export interface TargetOptions {
  /** The target to use if the plan names none. The target becomes part of the canonical document. */
  readonly defaultTarget?: string;
  /** The target to use instead of the plan's own. */
  readonly target?: string;
}

export interface ChosenTarget {
  /** The document. Its `target` is still the one that the steps were written for. */
  readonly values: Values;
  /** The target that replaces the document's target in all steps, or null if there is no replacement. */
  readonly replacement: Target | null;
  readonly problems: readonly Problem[];
  readonly warnings: readonly Problem[];
}

export function chooseTarget(values: Values, { target, defaultTarget }: TargetOptions): ChosenTarget {
  const kept = { values, replacement: null, problems: [], warnings: [] };
  const about = (message: string): Problem[] => [{ path: ["target"], message }];
  const hasOwn = Object.hasOwn(values, "target");
  if (target === undefined) {
    if (defaultTarget === undefined) return kept;
    // A query string in --target-url is dropped with a warning. It is not an error, because the agent's POST /tests
    // route uses the same URL.
    const base = defaultTarget.replace(/[?#].*/s, "");
    const dropped =
      base === defaultTarget ? [] : about("is taken from --target-url without its query; put that in the steps");
    if (!hasOwn) return { ...kept, values: { ...values, target: base }, warnings: dropped };
    if (isSame(values["target"], defaultTarget)) return kept;
    const message = "is set, so --target-url (LOADSWARM_TARGET_URL) is ignored; use --target to replace it";
    return { ...kept, warnings: [{ path: ["target"], message, topic: "target-url-ignored" }] };
  }
  const own = (hasOwn ? [values["target"]].flat() : []).map(readTarget);
  if (own.length > 1) {
    const message = `lists ${own.length} targets, but --target can only replace a single one; change them in the plan`;
    return { ...kept, problems: about(message) };
  }
  const [from] = own;
  const to = readTarget(target);
  // If the plan's target is missing or a placeholder, no step can refer to it, so just set the new target.
  if (!from?.ok || !to.ok) return { ...kept, values: { ...values, target } };
  const losesPath = from.value.basePath !== "" && to.value.basePath === "" && !target.endsWith("/");
  const lost = `has the base path ${from.value.basePath}, which --target replaces too; add it to --target, or end --target with / if none is meant`;
  return { ...kept, replacement: to.value, warnings: losesPath ? about(lost) : [] };
}

function isSame(one: unknown, other: unknown): boolean {
  const [a, b] = [readTarget(one), readTarget(other)];
  return a.ok && b.ok && a.value.origin === b.value.origin && a.value.basePath === b.value.basePath;
}
