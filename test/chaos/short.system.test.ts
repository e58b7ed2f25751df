// Injects several faults in turn into eight real agents, each in its own network namespace, and checks the guarantees
// against nginx's log. `npm run chaos` is the longer version.
// Kind: real-time, because it holds guarantees to their times while its agents need most of both cores.

import { checkScenario } from "./check-scenario.ts";
import { SHORT } from "./scenarios.ts";

// The time bounds hold only for agents that get CPU time. Twelve fill two cores in their first minute, before any fault.
checkScenario(SHORT, 8);
