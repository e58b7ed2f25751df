// Defines the options that commands accept for locustfiles.

import type { OptionSpec } from "./spec.ts";

export const INCLUDE = {
  name: "include",
  type: "repeated",
  default: [],
  value: "GLOB",
  help: "also give the agents these files, which the tasks of a locustfile read; may be repeated",
  flagOnly: true,
} as const satisfies OptionSpec;
