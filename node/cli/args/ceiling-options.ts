// Defines the flags of a swarm's ceilings, which `agent` and `up` share.

import { option } from "../../loader/options/spec.ts";

export const CEILINGS = [
  option("allow-rate", "number", "N", "refuse or pace a run above N iterations per second in the whole swarm", {
    min: 0.001,
  }),
  option("allow-vus", "integer", "N", "refuse or limit a run with more than N VUs in the whole swarm", { min: 1 }),
  option("allow-duration", "duration", "TIME", "refuse or stop a run that lasts longer than this", { min: 1000 }),
] as const;
