// Declares what the parser needs from a tool.

import { Registry } from "../common/registry.ts";
import type { Format } from "./format.ts";
import type { Traits } from "./types.ts";

export interface PlanTool {
  /** The value of `Plan.kind`. */
  readonly kind: string;
  /** What messages call one such test. An "s" must make its plural. */
  readonly noun: string;
  /** The parser copies these into every plan of this kind. */
  readonly traits: Traits;
  /** Returns true if a plan document is of this kind. The last row of the table that says so takes it. */
  hasDocument(document: Readonly<Record<string, unknown>>): boolean;
  /** Says how the plan document is validated and read. */
  format(): Format;
}

export const PLAN_TOOLS = new Registry<PlanTool>();

export function toolOfDocument(document: Readonly<Record<string, unknown>>): PlanTool {
  return PLAN_TOOLS.all().findLast((tool) => tool.hasDocument(document))!;
}
