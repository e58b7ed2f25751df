// Compares generated plans with real JMeter: the target's requests, the JTL file, all other files and the exit code.
// Kind: real-time, because endless thread groups give exit code 111 if their JVM gets too little CPU.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { JMETER } from "../../../support/jmeter.ts";
import { measure } from "../../../support/measure.ts";
import { seedsOf } from "../../../support/nightly.ts";
import { planOf } from "./plans.ts";
import { Runs } from "./runs.ts";

const SEEDS_PER_PLAN = 12;
const MAX_JMETER_TRIES = 12;
const PLANS = Map.groupBy(seedsOf("1-60"), (_, i) => Math.floor(i / SEEDS_PER_PLAN));

/** The columns that depend on time or on the port are left out. So is the URL, as any thread may get any row. */
const VARYING = ["time", "latency", "connect_time", "idle_time", "thread_counts", "url", "sent_bytes", "bytes"];
const SAVED = [...VARYING.map((name) => `${name}=false`), "timestamp_format=none"];
const ARGS = ["-l", "all.jtl", ...SAVED.map((entry) => `-Jjmeter.save.saveservice.${entry}`)];

function partOf(seed, { code, requests, files }) {
  const isOwn = (text) => text.includes(`s${seed}_`);
  // A thread is named by its group alone, because threads race for rows and for the turns of a throughput controller.
  const linesOf = (text = "") => text.replace(/ \d+-\d+,/g, ",").split("\n");
  const [header, ...samples] = linesOf(files["all.jtl"]);
  const own = Object.keys(files)
    .filter(isOwn)
    .map((name) => [name, linesOf(files[name]).sort()]);
  return {
    code,
    requests: requests.filter(isOwn),
    header,
    samples: samples.filter(isOwn).sort(),
    files: Object.fromEntries(own),
  };
}

const runs = new Runs();
after(() => runs.close());

/**
 * JMeter stops a test in a thread of its own, and the next group may start meanwhile and miss the stop. That group then
 * sends its requests, or JMeter gives up on it and exits with 1. No generated plan asks for either, so the run is repeated.
 */
async function runRealJmeter(files) {
  for (let tries = 1; ; tries++) {
    const result = await runs.run("jmeter", files, ARGS);
    const hasMissedStop = result.code === 1 || result.requests.some((path) => path.endsWith("/never"));
    if (!hasMissedStop) return result;
    assert.ok(tries < MAX_JMETER_TRIES, result.output);
  }
}

for (const seeds of PLANS.values())
  describe(`the plan that begins with seed ${seeds[0]}`, { skip: JMETER.skip }, () => {
    const results = {};
    before(async () => {
      results.jmeter = await runRealJmeter(planOf(seeds));
      for (const [way, flags] of Object.entries({ alone: [], swarm: ["--include", "late", "--include-env", "LATE"] }))
        await measure(async (timed) => {
          results[way] = await runs.run(way, planOf(seeds), [...ARGS, ...flags]);
          timed(() => assert.notEqual(results[way].code, 111, results[way].output.slice(-1000)));
        });
    });
    for (const seed of seeds)
      for (const way of ["alone", "swarm"])
        it(`agrees with JMeter on seed ${seed}: ${way}`, () => {
          const expected = partOf(seed, results.jmeter);
          assert.ok(expected.requests.length > 0, results.jmeter.output);
          assert.equal(results[way].code, expected.code, results[way].output);
          assert.deepEqual(partOf(seed, results[way]), expected);
        });
  });
