// Tests that a test whose hosts an agent does not allow is refused before its start, by name as by address.

import assert from "node:assert/strict";
import { it } from "node:test";
import { refusedTargets } from "../../node/agent/target-check.ts";
import { TargetGuard } from "../../node/net/guard.ts";

const ADDRESSES = { "allowed.test": "127.0.0.1", "other.test": "127.0.0.2", "listed.test": "127.0.0.2" };
const guard = new TargetGuard({ allow: ["127.0.0.1", "listed.test", "listed.invalid"] }, (name, done) => {
  if (name === "silent.test") return;
  if (name in ADDRESSES) done(null, [{ address: ADDRESSES[name], family: 4 }]);
  else done(new Error("ENOTFOUND"), []);
});
const proxy = "http://allowed.test:3128";
const OTHER = /^other\.test is 127\.0\.0\.2, which this agent does not allow; .*--allow-target/;

for (const [name, plan, message] of [
  ["an address", { targets: ["http://127.0.0.2"] }, /^127\.0\.0\.2 is an address, which this agent does not allow/],
  ["a name, once for all its ports", { targets: ["http://other.test", "mqtt://other.test:1883"] }, OTHER],
  ["the name of a script's proxy", { targets: [], proxy: "http://other.test:3128" }, OTHER],
  ["the name that is observed", { targets: [], observe: { url: "http://other.test/metrics" } }, OTHER],
  ["a name that only the proxy can resolve", { targets: ["http://a.invalid"], proxy }, /^a\.invalid: .*must list it/],
  ["names that are listed or have allowed addresses", { targets: ["http://allowed.test", "http://listed.test"] }],
  ["a listed name that only the proxy can resolve", { targets: ["http://listed.invalid"], proxy }],
  [
    "a name that `hosts` maps to an allowed address",
    { targets: ["http://other.test"], hosts: { "other.test": "127.0.0.1" } },
  ],
  ["names that do not resolve, or not in time", { targets: ["http://a.invalid", "http://silent.test"] }],
  ["a name that only agents of other zones load", { targets: ["http://other.test"], zones: [{ name: "us" }] }],
])
  it(`${message ? "refuses" : "accepts"} ${name}`, async () => {
    const faults = await refusedTargets(plan, [], guard, "eu");
    assert.equal(faults.length, message ? 1 : 0);
    if (message) assert.match(faults[0].message, message);
  });

it("refuses a host that a script is known to use", async () => {
  const refused = refusedTargets({ targets: [] }, ["http://other.test:8080"], guard, "");
  await assert.rejects(refused, { code: "TARGET_REFUSED", message: /^other\.test is 127\.0\.0\.2/ });
});
