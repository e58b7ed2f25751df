// Runs every chaos scenario, with as many agents as two cores carry.
// Kind: real-time, because it holds guarantees to their times.

import { it } from "node:test";
import { npmRun } from "../support/cli.ts";

process.env["CHAOS_AGENTS"] ??= "12";

it("a swarm keeps its guarantees in every chaos scenario", () => npmRun("chaos"));
