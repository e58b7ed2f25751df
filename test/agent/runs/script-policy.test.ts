// Tests which scripts an agent agrees to run.

import assert from "node:assert/strict";
import { it } from "node:test";
import { checkConfig } from "../../../node/agent/config/config.ts";
import { ScriptPolicy } from "../../../node/agent/runs/script-policy.ts";
import "../../../node/tools/table.ts";
import { newOperator } from "../../../node/wire/permit.ts";
import { planHash } from "../../../node/wire/plan-hash.ts";
import { configOf } from "../support.ts";

const LOCAL = { addresses: ["/ip4/127.0.0.1/tcp/1"], api: "http://[::1]:2" };

function refusalOf(config: object, member = LOCAL, isSigned = true): string | null {
  const checked = { ...checkConfig(configOf({ allowScripts: true })), ...config };
  return new ScriptPolicy(checked, () => [LOCAL, member]).refusalOf(planHash("the script"), undefined, isSigned);
}

it("no script runs without --allow-scripts, not even a signed one or the agent's own", () => {
  const config = { allowScripts: false, operators: [newOperator().operator], planAtStart: "the script" };
  assert.match(refusalOf(config), /without --allow-scripts/);
});

it("an agent with operators runs no unsigned script but its own, even on loopback", () => {
  const operators = [newOperator().operator];
  assert.match(refusalOf({ operators }, LOCAL, false), /no operator has signed/);
  assert.equal(refusalOf({ operators, planAtStart: "the script" }, LOCAL, false), null);
});

it("an agent does not start with a script of its own that it may not run", () => {
  assert.throws(() => checkConfig(configOf({ planAtStart: '{"script":{}}' })), /--publish names a script/);
});

it("any script runs on loopback, whatever the allowed targets are", () => {
  assert.equal(refusalOf({ guard: { allow: ["192.0.2.0/24"] } }), null);
});

const outside = { host: "192.0.2.1", port: 1 };
for (const [how, config, member] of [
  ["listens beyond loopback", { listen: outside }],
  ["serves its API beyond loopback", { api: outside }],
  ["has an ingress", { apiAccess: { hosts: ["loadswarm.test"] } }],
  ["joins another machine", { join: [outside] }],
  ["joins by DNS", { joinNames: [{ host: "agents.test", port: 1 }] }],
  ["has a peer that listens beyond loopback", {}, { ...LOCAL, addresses: ["/ip4/192.0.2.1/tcp/1"] }],
  ["has a peer that serves beyond loopback", {}, { ...LOCAL, api: "https://agent.test:2" }],
]) {
  it(`an agent that ${how} runs only signed scripts and its own`, () => {
    assert.match(refusalOf(config, member), /--operators/);
    assert.match(refusalOf({ ...config, planAtStart: "another script" }, member), /--operators/);
    assert.equal(refusalOf({ ...config, planAtStart: "the script" }, member), null);
    assert.equal(refusalOf({ ...config, operators: [newOperator().operator] }, member), null);
  });
}
