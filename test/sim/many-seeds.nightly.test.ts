// Runs the simulator with seeds beyond those of the other tests.

import { it } from "node:test";
import { npmRun } from "../support/cli.ts";

it("20 agents keep every guarantee in every scenario", () => npmRun("sim:soak -- --from 2 --seeds 5 --agents 20"));
