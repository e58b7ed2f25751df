// Implements `npm run chaos`, which runs every chaos scenario in turn and prints a table of what the target received.
//
// CHAOS_AGENTS sets the maximum number of agents (default 40). CHAOS_ONLY selects scenarios whose name contains its
// value. CHAOS_TABLE names a file for the table, and CHAOS_LOGS a folder for the agents' logs. CHAOS_SLOWER slows time
// for all processes by a factor, which allows more agents than the cores could otherwise run.
//
// An agent needs 150 MB, and two cores are enough for eight to twelve agents under faults. For forty, use
// CHAOS_SLOWER=4 (time dilation: Gupta et al., "To Infinity and Beyond: Time-Warped Network Emulation", NSDI 2006). The
// kernel's clock is not slowed, so connection requests are retried sooner than they would be.

import { writeFileSync } from "node:fs";
import { again, faketimeMissing, mustSlowDown } from "../support/dilation.ts";
import { runScenario, type Row } from "./run-scenario.ts";
import { FULL } from "./scenarios.ts";
import { agentsWanted, chaosMissing, openTestbed } from "./testbed.ts";
import { violations, TABLE_HEAD, tableLine } from "./verdict.ts";

async function main(): Promise<number> {
  const missing = chaosMissing() ?? (mustSlowDown() ? faketimeMissing() : null);
  if (missing !== null) {
    console.error(`skipped: ${missing}`);
    return process.env["CI"] === undefined ? 0 : 1;
  }
  if (mustSlowDown()) return again();
  const only = process.env["CHAOS_ONLY"] ?? "";
  const rows: Row[] = [];
  let failed = 0;
  const testbed = await openTestbed(agentsWanted(40));
  console.log(TABLE_HEAD);
  try {
    for (const scenario of FULL.filter(({ name }) => name.includes(only))) {
      // A scenario that throws is reported, and the remaining scenarios still run.
      const result = await runScenario(scenario, testbed).catch((error: Error) => error);
      if (result instanceof Error) {
        failed++;
        console.error(`  ${scenario.name}: ${result.message}`);
        continue;
      }
      for (const row of result) {
        rows.push(row);
        console.log(tableLine(row));
        for (const violation of violations(row)) console.error(`  violated: ${violation}`);
      }
    }
  } finally {
    await testbed.close();
  }
  const file = process.env["CHAOS_TABLE"];
  if (file !== undefined) writeFileSync(file, `${[TABLE_HEAD, ...rows.map(tableLine)].join("\n")}\n`);
  return failed > 0 || rows.some((row) => violations(row).length > 0) ? 1 : 0;
}

process.exitCode = await main();
