// Runs every chaos scenario.
// Kind: real-time, because it holds guarantees to their times.

import { checkScenario } from "./check-scenario.ts";
import { FULL } from "./scenarios.ts";

for (const scenario of FULL) checkScenario(scenario);
