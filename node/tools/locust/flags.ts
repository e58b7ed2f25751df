// Defines the options that commands accept for locustfiles.

import { flag } from "../../loader/options/spec.ts";

export const INCLUDE = flag(
  "include",
  "repeated",
  "GLOB",
  "also give the agents these files, which the tasks of a locustfile read; may be repeated",
);

export const MASTER_KIND = flag(
  "master-kind",
  "string",
  "KIND",
  "what a locustfile expects of its master: events, runners or data (default: what its source shows)",
);
