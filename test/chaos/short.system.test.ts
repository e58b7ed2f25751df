// Injects several faults in turn into a dozen real agents, each in its own network namespace, and checks the guarantees
// against nginx's log. `npm run chaos` is the longer version.
// Kind: real-time, because it holds guarantees to their times while its agents need most of both cores.

import { checkScenario } from "./check-scenario.ts";
import { SHORT } from "./scenarios.ts";

checkScenario(SHORT);
