// Kind: simulated, because the runs take virtual time.
// Checks the judge of the timeline: without any one detector, or any one rule against a false period, a seed must fail.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { it } from "node:test";

const SEEDS = 300;
const [TARGET, GENERATOR] = ["aggregation/target-periods.ts", "aggregation/generator-periods.ts"];

/** Each row has a file relative to node/core, a text in it, its replacement, and what the judge must then say. */
const REMOVALS = {
  silences: [TARGET, "= silencesOf(input)", "= []", /"freezes" .* is not named|is no outage/],
  errors: [TARGET, "= errorPeriodsOf(input)", "= []", /"(502|429|dies)" .* is not named/],
  "slow endpoints": [TARGET, "= slowPeriodsOf(input)", "= []", /"slow" .* is not named/],
  "steady rises": ["aggregation/slowness.ts", "= riseIn(windows, around)", "= []", /"slowing" .* is not named/],
  "the rule for ramps": ["aggregation/slowness.ts", "hasRisen(own, later)", "false", /slowing .* not planted/],
  "agents that cannot reach the target": [
    "aggregation/unreachable-periods.ts",
    "= troublesOf(input)",
    "= []",
    /blames the target/,
  ],
  "lost agents": [GENERATOR, "= lostAgentsOf(input)", "= []", /"killed" .* is not named/],
  "a missing quorum": [GENERATOR, "...withoutQuorum(input, lost)", "", /"cut off" .* is not named/],
  overloads: [GENERATOR, "shortages: [...ofCpu.own, ", "shortages: [", /"(paused|short of CPU)" .* is not named/],
  "a lack of VUs": [
    GENERATOR,
    'OF_VUS = ["max_vus", "vus_elsewhere"]',
    'OF_VUS = ["none"]',
    /"lacks VUs" .* is not named/,
  ],
  "the division of lost load": ["aggregation/timeline.ts", "...lostLoadOf(others, costs, input)", "", /cannot explain/],
  "the signs of a transfer": ["../engine/session/wait.ts", "progress !== this.#progress", "false", /was not planted/],
  "the rule for slow tails": ["aggregation/silences.ts", "this.#isOfTail(period)", "false", /no_answer .* not planted/],
  "the rule for a backlog": [TARGET, "!isBacklog(one, silences)", "true", /slow .* not planted/],
  "the rule for drops that follow from a cause": [
    GENERATOR,
    "if (period === undefined) break;",
    "break;",
    /not planted/,
  ],
};

for (const [name, [file, from, to, fault]] of Object.entries(REMOVALS))
  it(`a seed fails without ${name}`, () => {
    const [hook, script] = ["../support/mutate.ts", "first-fault.ts"].map((path) => join(import.meta.dirname, path));
    const env = { ...process.env, MUTATIONS: JSON.stringify([[file, from, to]]) };
    const { stdout, stderr } = spawnSync(process.execPath, ["--import", hook, script, String(SEEDS), fault.source], {
      env,
    });
    assert.match(`${stdout}${stderr}`, fault);
  });
