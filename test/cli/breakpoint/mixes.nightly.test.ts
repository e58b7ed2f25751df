// Searches for the limit of generated mixes of rates and users, and judges each search by what a target with an arranged
// capacity has received.
// Kind: real-time, because the requests that a user sends in a step depend on the time that each one takes.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { startTarget } from "../../engine/support.ts";
import { loadswarm, temporaryFolder } from "../../support/cli.ts";
import { measure } from "../../support/measure.ts";
import { seedsOf } from "../../support/nightly.ts";
import { Random } from "../../support/random.ts";

const STEP_SECONDS = 2;
const KINDS = ["both", "users", "rates", "both"];
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);

/** Returns a journey with the requests per second that it sends at its peak. */
function journeyOf(random, name, hasRate) {
  const flow = Array.from({ length: random.integer(1, 2) }, (_, i) => ({ get: `/${name}/${i}` }));
  const [level, isRamp] = [hasRate ? random.integer(15, 30) : random.pick([1, 2, 3, 4, 6, 10]), random.next() < 0.3];
  const stages = [level, 0].map((target) => ({ duration: "1m", target }));
  if (hasRate) {
    const load = isRamp ? { stages } : { rate: level, duration: "1m" };
    const scenario = { executor: `${isRamp ? "ramping" : "constant"}-arrival-rate`, ...load, lateLimit: "10s", flow };
    return { name, scenario, rate: level, users: 0, perSecond: level * flow.length };
  }
  // These pauses divide a step, so that a user's last iteration does not count for more than its time. With shorter
  // ones, a busy machine would cost the user an iteration.
  const thinkMs = random.pick([1000, 2000]);
  const load = isRamp ? { executor: "ramping-vus", stages } : { executor: "constant-vus", vus: level, duration: "1m" };
  const scenario = { ...load, flow: [...flow, { think: `${thinkMs}ms` }] };
  return { name, scenario, rate: 0, users: level, perSecond: (1000 * level * flow.length) / thinkMs };
}

function mixOf(seed) {
  const random = new Random(seed);
  const kind = KINDS[seed % KINDS.length];
  const hasRate = (i) => (kind === "both" ? i === 0 || (i > 1 && random.next() < 0.5) : kind === "rates");
  const journeys = Array.from({ length: random.integer(2, 4) }, (_, i) => journeyOf(random, `j${i}`, hasRate(i)));
  const [rate, users, perSecond] = ["rate", "users", "perSecond"].map((key) => sum(journeys.map((one) => one[key])));
  const capacity = Math.ceil(STEP_SECONDS * perSecond * (1.1 + 3 * random.next())) / STEP_SECONDS;
  return { kind, journeys, rate, perSecond, capacity, load: { both: 1, users, rates: rate }[kind] };
}

async function judge(seed, timed) {
  const { kind, journeys, rate, perSecond, capacity, load } = mixOf(seed);
  const pathsByRun = new Map();
  // The target goes by a request's number in its step. With a clock, it would refuse the burst after any stall.
  await using target = await startTarget(({ url, headers }, response) => {
    const count = pathsByRun.getOrInsert(headers["x-run"], []).push(url);
    response.writeHead(count > capacity * STEP_SECONDS ? 503 : 200).end();
  });
  const file = join(temporaryFolder(), "plan.json");
  const scenarios = Object.fromEntries(journeys.map(({ name, scenario }) => [name, scenario]));
  const defaults = { headers: { "X-Run": "{{ run }}" } };
  writeFileSync(file, JSON.stringify({ name: "mix", target: target.url, defaults, scenarios }));
  const bounds = [...(kind === "rates" ? ["--rate", `${rate}`] : []), "--max-rate", `${Math.ceil(8 * perSecond + 50)}`];
  const timing = ["--step-duration", `${STEP_SECONDS}s`, "--recovery", "0s", "--workers", "1"];
  const { code, stdout, stderr } = await loadswarm("breakpoint", file, ...bounds, ...timing, "--json");
  timed(() => assert.equal(code, 0, stderr));
  const { steps, range, unit, limitedBy, endedBy } = JSON.parse(stdout);
  timed(() => {
    for (const step of steps)
      for (const journey of journeys) {
        const paths = pathsByRun.get(step.run);
        const share = paths.filter((path) => path.startsWith(`/${journey.name}/`)).length / paths.length;
        const error = share / (journey.perSecond / perSecond) - 1;
        assert.ok(
          Math.abs(error) <= 0.05,
          `the share of ${journey.name} is off by ${error} at ${step.rate}\n${stderr}`,
        );
      }
    // A step passes as long as under 1 % of its requests fail.
    const limit = (load * capacity) / perSecond / 0.99;
    assert.ok(limitedBy === "target" && range[0] <= limit && limit <= range[1], `the limit is ${limit}\n${stderr}`);
    // Whole users can force a wider range, and a busy machine has a wider margin.
    const width = steps.some(({ sharedPauses }) => sharedPauses) ? 1.35 : 1.2;
    if (kind === "rates" || endedBy === "precision") assert.ok(range[1] <= width * range[0], stderr);
  });
  assert.equal(unit, { both: "factor", users: "users" }[kind]);
  assert.ok(steps.length <= 10, stderr);
  const terms = { both: "times this plan", users: "users", rates: "iterations/s" }[kind];
  assert.match(stderr, new RegExp(`^The limit is ([\\d.]+ to|below) [\\d.]+ ${terms} \\(.* requests/s\\)\\.$`, "m"));
  assert.match(stderr, /\nThe search ended [^\n]+\n$/);
}

describe("breakpoint keeps the mix, and has the limit in its range", { concurrency: 4 }, () => {
  for (const seed of seedsOf("1-50"))
    it(`for seed ${seed}, a mix of ${mixOf(seed).kind}`, () => measure((timed) => judge(seed, timed)));
});
