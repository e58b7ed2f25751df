// Builds the list of trusted operators from an agent's configuration.

import { Operators, swarmName } from "../wire/permit.ts";
import { planHash } from "../wire/plan-hash.ts";
import type { CheckedConfig } from "./config/config.ts";
import type { Logger } from "./log.ts";
import { ownCodeOf } from "./own-script.ts";
import { keyAtStart, keyHash } from "./permission.ts";

/** Returns the agent's operator policy. Run records from peers that the policy rejects are logged as warnings. */
export function operatorsOf({ operators, swarmKey, planAtStart }: CheckedConfig, log: Logger): Operators {
  const own =
    planAtStart === null
      ? null
      : { planHash: planHash(planAtStart), keyHash: keyHash(keyAtStart(planAtStart)), codeFor: ownCodeOf(planAtStart) };
  const logRejection = (run: string, why: string) =>
    log.warn({ run }, `rejected a run record from another agent: ${why}`);
  return new Operators(operators, swarmName(swarmKey), own, logRejection);
}
