// Whose plans an agent runs, by its configuration.

import { Operators, swarmName } from "../wire/permit.ts";
import { planHash } from "../wire/plan-hash.ts";
import type { CheckedConfig } from "./config/config.ts";
import type { Logger } from "./log.ts";
import { keyAtStart, keyHash } from "./permission.ts";

/** What they refuse of other agents' words is told in `log`. */
export function operatorsOf({ operators, swarmKey, planAtStart }: CheckedConfig, log: Logger): Operators {
  const own =
    planAtStart === null ? null : { planHash: planHash(planAtStart), keyHash: keyHash(keyAtStart(planAtStart)) };
  const tell = (run: string, why: string) => log.warn({ run }, `what others said of a run was refused: ${why}`);
  return new Operators(operators, swarmName(swarmKey), own, tell);
}
