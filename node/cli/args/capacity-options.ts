// Defines the options with which plan-capacity is told what an iteration does, where the source does not show it.

import { option, type OptionSpec } from "../../loader/options/spec.ts";

export const ITERATION_OPTIONS = [
  option(
    "requests-per-iteration",
    "number",
    "N",
    "requests in an average iteration (default: counted in a plan, and 1 for a script or a locustfile)",
    { min: 0.001 },
  ),
  option(
    "think-time",
    "duration",
    "TIME",
    "pauses in an average iteration (default: added up in a plan, and none for a script or a locustfile)",
  ),
] as const satisfies readonly OptionSpec[];
