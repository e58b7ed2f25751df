// Runs a chaos scenario as a test.

import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { it } from "node:test";
import { measure } from "../support/measure.ts";
import { runScenario } from "./run-scenario.ts";
import type { Scenario } from "./scenarios.ts";
import { agentsWanted, chaosMissing, openTestbed } from "./testbed.ts";
import { violations, TABLE_HEAD, tableLine } from "./verdict.ts";

const missing = chaosMissing();
const skip = process.env["CI"] === undefined && missing !== null ? missing : false;

/** The time bounds assume that no agent is short of CPU. Twelve agents on two cores can wait a third of the time for one. */
const USUAL_AGENTS = availableParallelism() > 2 ? 12 : 8;

export function checkScenario(scenario: Scenario, agents = USUAL_AGENTS): void {
  const faults = scenario.phases.map(({ name }) => name).join("; ");
  it(`real agents keep their guarantees (${scenario.name}: ${faults})`, { skip }, async (t) => {
    assert.equal(missing, null, "CI must have namespaces, nftables and nginx");
    const testbed = await openTestbed(agentsWanted(agents));
    t.after(() => testbed.close());
    await measure(async (timed) => {
      const rows = await runScenario(scenario, testbed);
      console.log([TABLE_HEAD, ...rows.map(tableLine)].join("\n"));
      for (const { twice, phase } of rows) assert.equal(twice, 0, `${phase.name}: ${twice} arrivals were sent twice`);
      for (const row of rows) {
        const found = violations(row);
        timed(() => assert.ok(found.length === 0, `${row.phase.name}: ${found.join("; ")}`), row.period);
      }
    });
  });
}
