// Implements `npm run disturb`, which runs many seeds of random disturbances on real agents.
//
// --from names the first seed, and --checkout tests another checkout. No number may arrive twice. None may be missing,
// unless an agent was killed or stalled for over 0.7 s. A seed is run again only if an agent waited over 1 s for a core
// and the command got no result.

import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { Worker } from "node:worker_threads";
import { describeSeen, excuseOf, faultsOf } from "./judge.ts";
import { describeSchedule, type Schedule, scheduleOf } from "./schedule.ts";
import { Swarm } from "./swarm.ts";
import { runTrial } from "./trial.ts";

const USAGE = `npm run -s disturb -- [--seeds 100] [--from 1] [--jobs 3] [--busy 0] [--checkout FOLDER]

--jobs      The number of swarms that run side by side.
--busy      The number of busy loops that run beside them.
--checkout  Tests the program of another checkout, which needs its node_modules.`;

const { values } = parseArgs({
  options: {
    seeds: { type: "string", default: "100" },
    from: { type: "string", default: "1" },
    jobs: { type: "string", default: "3" },
    busy: { type: "string", default: "0" },
    checkout: { type: "string", default: resolve(import.meta.dirname, "../../..") },
  },
});
const [seeds, from, jobs, busy] = [values.seeds, values.from, values.jobs, values.busy].map(Number);
if (![seeds - 1, from, jobs - 1, busy].every((number) => Number.isInteger(number) && number >= 0)) {
  console.error(USAGE);
  process.exit(2);
}

const packaging = await import(pathToFileURL(resolve(values.checkout, "test/support/installed-package.ts")).href);
const { main } = await packaging.installedPackage();
// Seeds with the same number of workers follow each other, so that they can use the same agents.
const waiting = Array.from({ length: seeds }, (_, i) => scheduleOf(from + i)).sort((a, b) => a.workers - b.workers);
const outcomes: string[] = [];

async function outcomeOf(swarm: Swarm, schedule: Schedule): Promise<string> {
  try {
    const seen = await runTrial(swarm, schedule);
    const faults = faultsOf(schedule, seen);
    const excuse = excuseOf(schedule, seen.machineStallMs);
    const outcome = faults.length > 0 ? "FAILED" : excuse === null ? "passed" : `passed, loss allowed (${excuse})`;
    console.log([`${outcome}: ${describeSchedule(schedule)}`, describeSeen(seen), ...faults].join("\n  "));
    return outcome;
  } catch (error) {
    console.log(`FAILED: ${describeSchedule(schedule)}\n  ${error}`);
    swarm.kill();
    return "FAILED";
  }
}

async function work(): Promise<void> {
  const swarm = new Swarm(main);
  while (waiting.length > 0) outcomes.push(await outcomeOf(swarm, waiting.shift()!));
  swarm.kill();
}

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(130));
for (let i = 0; i < busy; i++) new Worker("for (;;);", { eval: true });
await Promise.all(Array.from({ length: jobs }, work));
console.log(`${seeds} seeds took ${Math.round(process.uptime())} s.`);
for (const [outcome, all] of Map.groupBy(outcomes, (one) => one)) console.log(`  ${all.length} ${outcome}`);
process.exit(outcomes.includes("FAILED") ? 1 : 0);
