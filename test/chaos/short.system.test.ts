// Injects several faults in turn into a dozen real agents, each in its own network namespace, and checks the guarantees
// against nginx's log. `npm run chaos` is the longer version.
// Kind: real-time, because it holds guarantees to their times while its agents need most of both cores.

import assert from "node:assert/strict";
import { it } from "node:test";
import { measure } from "../support/measure.ts";
import { runScenario } from "./run-scenario.ts";
import { SHORT } from "./scenarios.ts";
import { agentsWanted, chaosMissing, openTestbed } from "./testbed.ts";
import { violations, TABLE_HEAD, tableLine } from "./verdict.ts";

const missing = chaosMissing();
const skip = process.env["CI"] === undefined && missing !== null ? missing : false;

it("a swarm of real agents keeps its guarantees under injected faults", { skip }, async (t) => {
  assert.equal(missing, null, "CI must have namespaces, nftables and nginx");
  const testbed = await openTestbed(agentsWanted(12));
  t.after(() => testbed.close());
  await measure(async (timed) => {
    const rows = await runScenario(SHORT, testbed);
    console.log([TABLE_HEAD, ...rows.map(tableLine)].join("\n"));
    for (const { twice, phase } of rows) assert.equal(twice, 0, `${phase.name}: ${twice} arrivals were sent twice`);
    for (const row of rows) {
      const found = violations(row);
      timed(() => assert.ok(found.length === 0, `${row.phase.name}: ${found.join("; ")}`), row.period);
    }
  });
});
