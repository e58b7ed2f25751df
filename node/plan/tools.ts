// Declares what the plan parser needs from each kind of test (a tool), such as k6 or Locust.

import { Registry } from "../common/registry.ts";
import type { Format } from "./format.ts";
import type { Traits } from "./types.ts";

export interface PlanTool {
  /** The value of `Plan.kind`. */
  readonly kind: string;
  /** The noun for this kind of test in messages. Appending "s" must give its plural. */
  readonly noun: string;
  /** The properties of this kind of test, such as `hasCode`. The parser copies them into every plan of this kind. */
  readonly traits: Traits;
  /** Returns other traits if the options of a script change them. */
  traitsOf?(options: Readonly<Record<string, unknown>>): Traits | null;
  /** Returns true if a plan document is of this kind. If several tools match, the last in tools/table.ts wins. */
  hasDocument(document: Readonly<Record<string, unknown>>): boolean;
  /** Says how the plan document is validated and read. */
  format(): Format;
}

export const PLAN_TOOLS = new Registry<PlanTool>();

export function toolOfDocument(document: Readonly<Record<string, unknown>>): PlanTool {
  return PLAN_TOOLS.all().findLast((tool) => tool.hasDocument(document))!;
}
