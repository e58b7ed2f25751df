// Defines the options that tell `plan-capacity` what an iteration does, for tests whose source does not show that.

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
