// Runs fixed seeds of random disturbances on real agents. `npm run disturb` runs several at once.

import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import { seedsOf } from "../../support/nightly.ts";
import { MAIN } from "../../support/program.ts";
import { describeSeen, faultsOf } from "./judge.ts";
import { describeSchedule, scheduleOf } from "./schedule.ts";
import { Swarm } from "./swarm.ts";
import { runTrial } from "./trial.ts";

const SCHEDULES = seedsOf("44", "1-45").map(scheduleOf);

describe("real agents under random disturbances send nothing twice and account for the rest", () => {
  const swarm = new Swarm(MAIN);
  after(() => swarm.kill());
  // Seeds with the same number of workers share their agents.
  for (const schedule of SCHEDULES.toSorted((a, b) => a.workers - b.workers)) {
    it(describeSchedule(schedule), async () => {
      const seen = await runTrial(swarm, schedule);
      assert.deepEqual(faultsOf(schedule, seen), [], describeSeen(seen));
    });
  }
});
