// Tests that no flag changes the mix of a test without a warning, and the bounds of --factor and --label.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { describePlan } from "../../node/loader/describe-plan.ts";
import { load } from "../../node/loader/load.ts";
import { isNearlyExact, roundingWarnings } from "../../node/loader/mix.ts";
import "../../node/tools/table.ts";
import { temporaryFolder } from "../support/cli.ts";

const flow = [{ get: "/" }];
const rate = (rate, more = {}) => ({ executor: "constant-arrival-rate", rate, duration: "10s", flow, ...more });
const users = (vus) => ({ executor: "constant-vus", vus, duration: "10s", flow });
const once = { executor: "shared-iterations", vus: 1, iterations: 1, flow };

async function loaded(scenarios, flags) {
  const file = join(temporaryFolder(), "plan.json");
  writeFileSync(file, JSON.stringify({ name: "p", target: "http://127.0.0.1:9", scenarios }));
  const result = await load(file, flags);
  return { ...result, said: result.diagnostics.map(({ message }) => message).join("\n") };
}

for (const [scenarios, flags, expected] of [
  [{ a: rate(9), b: users(2) }, { factor: 1.5 }, /^$/],
  [{ a: rate(9), b: users(1) }, { factor: 1.4 }, /rounds the users of b from 1.4 to 1, which changes the test's mix/],
  [{ a: rate(9), b: once }, { factor: 2 }, /does not multiply the fixed iterations of b/],
  [{ a: rate(9, { maxVUs: 5 }) }, { factor: 2 }, /does not raise maxVUs or connections, so a may drop/],
  [{ a: rate(9, { maxVUs: 5 }) }, { factor: 0.5 }, /^$/],
  [{ a: rate(9) }, { factor: 2 }, /^$/],
  [{ a: users(1), b: once }, { vus: 3, duration: 10_000 }, /--vus 3 changes the test's mix, [^;]*$/],
  [{ a: rate(9) }, { vus: 3 }, /^$/],
  [{ a: users(3), b: users(1) }, { iterations: 8 }, /--iterations 8 may change .* the iterations among a, b as 6 : 2/],
  [{ a: once }, { factor: 2 }, /--factor: cannot multiply this test, because it runs a fixed number/],
  [{ a: users(100_000) }, { factor: 1000 }, /--factor: .* more than any plan may ask for/],
  [{ a: users(3), b: users(1) }, { vus: 8 }, /^$/],
  [{ a: users(3), b: users(1) }, { vus: 2 }, /--vus 2 changes the test's mix, .* among a, b as 1 : 1/],
  [{ a: rate(9), b: users(1) }, { vus: 10 }, /--vus 10 may change the test's mix, .* as 5 : 5; --factor/],
  [{ a: rate(9), b: rate(1) }, { vus: 10 }, /--vus 10 may change the test's mix/],
  [{ a: rate(9), b: rate(1) }, { iterations: 100 }, /^$/],
  [{ a: rate(9), b: users(1) }, { rate: 20 }, /b will run as written, whereas --factor multiplies all/],
  [{ a: rate(9) }, { label: "x".repeat(100) }, /^$/],
  [{ a: rate(9) }, { label: "x".repeat(101) }, /--label: must have at most 100 characters/],
  [{ a: rate(9) }, { label: " " }, /--label: must not be empty/],
  [{ a: rate(9) }, { label: "a\u001b[2J" }, /--label: must be one line/],
])
  it(`${JSON.stringify(flags).slice(0, 40)} with ${Object.values(scenarios).map((one) => one.executor)}: ${expected}`, async () =>
    assert.match((await loaded(scenarios, flags)).said, expected));

it("a description has the multiplied load", async () => {
  const { plan } = await loaded({ a: rate(9), b: users(2) }, { factor: 3 });
  assert.deepEqual(
    describePlan(plan).scenarios.map((one) => one.load),
    ["27/s for 10s, 270 iterations", "6 virtual users for 10s"],
  );
});

it("rounding may move a scenario's users by 2 % without a warning", () => {
  assert.deepEqual(
    [979, 981, 1019, 1021].map((whole) => isNearlyExact(whole, 1000)),
    [false, true, true, false],
  );
  assert.deepEqual(roundingWarnings(1.234, [["a", 1]]), ["the factor 1.234 rounds the users of a from 1.23 to 1"]);
});
