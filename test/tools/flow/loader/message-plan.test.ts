// Tests the plans that commands build for the URL of a socket or a broker, and what `--duration forever` does to plans.

import assert from "node:assert/strict";
import { test } from "node:test";
import { loadSource } from "../../../../node/cli/source/load-source.ts";
import { overrideLoad } from "../../../../node/loader/overrides.ts";
import { parsePlan } from "../../../../node/plan/parse.ts";
import { FOREVER_MS } from "../../../../node/plan/syntax/forever.ts";
import "../../../../node/tools/table.ts";

const io = { env: {}, stderr: { write() {} } };
const load = async (url, values = {}) => JSON.parse((await loadSource(url, values, io)).document);

test("the URL gives the topic, the login and further keys, and the flags give the load", async () => {
  const values = { connections: 3, "rate-per-connection": 0.1, "payload-size": 64, ack: "1", duration: FOREVER_MS };
  assert.deepEqual((await load("mqtt://me:p%40ss@h/a/b?version=5&retain=true", values)).scenarios.default, {
    executor: "constant-arrival-rate",
    rate: 0.3,
    connections: 3,
    duration: "forever",
    mqtt: { username: "me", password: "p@ss", version: 5 },
    flow: [{ publish: "a/b", size: 64, ack: "1", retain: true }],
  });
});

for (const [url, values, error] of [
  ["ftp://h/a", {}, /ftp:\/\/ is not a supported scheme/],
  ["tcp://h", {}, /must name its port/],
  ["tcp://h:1/a", {}, /has no path/],
  ["udp://u:p@h:1", {}, /has no login/],
  ["tcp://h:1", { ack: "2" }, /has no --ack 2/],
  ["tcp://h:1", { header: ["a: b"] }, /--header is only for an http/],
  ["tcp://h:1", { rate: 1, "rate-per-connection": 1 }, /cannot be used together/],
  ["tcp://h:1", { body: "a", "payload-size": 1 }, /only one of/],
  ["http://h/", { subscribers: 1 }, /--subscribers is only for the URL of a socket/],
  ["mqtt://h", {}, /names no topic/],
  ["mqtt://h/a/+", {}, /the URL's path: must be one topic/],
  ["mqtt://h/a", { ack: "3" }, /--ack: must be one of 0, 1, 2/],
  ["mqtt://h/a", { subscribers: 1, "payload-size": 32 }, /needs messages that can carry a stamp/],
  ["mqtt://h/a?versoin=5", {}, /version/],
]) {
  test(`${url} with ${JSON.stringify(values)} is refused`, async () => {
    await assert.rejects(load(url, values), ({ message, faults }) => error.test(message + JSON.stringify(faults)));
  });
}

const parsed = (scenario) =>
  parsePlan(JSON.stringify({ name: "p", target: "http://h", scenarios: { s: { ...scenario, flow: [{ get: "/" }] } } }));
const stage = (duration, target) => ({ duration, target });

function withDuration(scenario, duration) {
  const { plan, document } = parsed(scenario);
  const copy = JSON.parse(document);
  overrideLoad(copy, plan, "p.yaml", { duration });
  assert.ok(parsePlan(JSON.stringify(copy)).ok);
  return copy.scenarios.s;
}

test("--duration forever holds the peak of a ramp, and a finite duration ends such a plan", () => {
  const ramp = { executor: "ramping-vus", stages: [stage("10s", 5), stage("10s", 5), stage("10s", 0)] };
  const endless = withDuration(ramp, FOREVER_MS);
  assert.deepEqual(endless.stages, [stage("10s", 5), stage("forever", 5)]);
  assert.deepEqual(withDuration(endless, 60_000).stages, [stage("10s", 5), stage("50s", 5)]);
});

test("forever is refused before another stage and as a ramp", () => {
  for (const stages of [[stage("forever", 1), stage("1s", 1)], [stage("forever", 9)]])
    assert.equal(parsed({ executor: "ramping-vus", stages }).ok, false);
  assert.ok(parsed({ executor: "constant-vus", vus: 1, duration: "forever" }).ok);
});

test("a login that a table cannot keep distinct gets a warning", () => {
  const warningsOf = (vus, more = {}) => {
    const s = {
      executor: "constant-vus",
      vus,
      duration: "1s",
      mqtt: { clientId: "{{ id }}" },
      flow: [{ publish: "t" }],
    };
    const data = { d: { fields: ["id"], rows: [["a"], ["b"]], ...more } };
    const { warnings } = parsePlan(JSON.stringify({ name: "p", target: "mqtt://h", data, scenarios: { s } }));
    return warnings.map(({ message }) => message).join();
  };
  assert.equal(warningsOf(2), "");
  assert.match(warningsOf(3), /has 2 rows for the logins of 3 VUs/);
  assert.match(warningsOf(2, { order: "unique" }), /logs in only once/);
});
