// Runs a few fixed seeds of random disturbances on real agents. `npm run disturb` runs many.

import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import { MAIN } from "../../support/program.ts";
import { describeSeen, faultsOf } from "./judge.ts";
import { describeSchedule, scheduleOf } from "./schedule.ts";
import { Swarm } from "./swarm.ts";
import { runTrial } from "./trial.ts";

/** Together they have every kind of disturbance but restarts (test/integration/restart.system.test.ts), plans and scripts, and unique rows. Those with the same number of workers share agents. */
const SEEDS = [26, 44, 9, 11, 13, 37];

describe("real agents under random disturbances send nothing twice and account for the rest", () => {
  const swarm = new Swarm(MAIN);
  after(() => swarm.kill());
  for (const schedule of SEEDS.map(scheduleOf)) {
    it(describeSchedule(schedule), async () => {
      const seen = await runTrial(swarm, schedule);
      assert.deepEqual(faultsOf(schedule, seen), [], describeSeen(seen));
    });
  }
});
