// Runs outage.ts.
// Kind: real-time, because it holds every second to the rate.

import { it } from "node:test";
import { npmRun } from "../support/cli.ts";

it("no sample is lost while Prometheus is down for a minute", () => npmRun("outage -- --seconds 60"));
