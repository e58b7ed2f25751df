// Messages in a plan: where they go, whether they wait for an answer, and on how many connections.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parsePlan } from "../../../node/plan/parse.ts";
import type { RequestStep } from "../../../node/plan/types.ts";
import { faultsOf, plan } from "../plan-text.ts";

const TARGETS = ["http://127.0.0.1:80", "udp://h:1", "tcp://127.0.0.1:2", "mqtt://broker"];
const AT = "scenarios.a";

const planOf = (step: object, options: object = {}, target: unknown = TARGETS) =>
  plan({ flow: [step], ...options }, { target });

function stepOf(step: object, options: object = {}): RequestStep {
  const parsed = parsePlan(planOf(step, options));
  assert.ok(parsed.ok, JSON.stringify(parsed));
  assert.deepEqual(parsePlan(parsed.document), parsed, "and the same on every agent");
  return parsed.plan.scenarios[0]!.flow[0] as RequestStep;
}

describe("a message", () => {
  it("goes to the first target that takes it, or to the one that it names", () => {
    const to = (step: object) => stepOf(step).url;
    assert.deepEqual([{ send: "x" }, { send: "x", to: "tcp://127.0.0.1:2/" }, { publish: "t" }].map(to), [
      "udp://h:1",
      "tcp://127.0.0.1:2",
      "mqtt://broker:1883",
    ]);
  });

  it("waits for an answer if that is looked at", () => {
    const waits = (step: object) => stepOf(step).message!.isAnswered;
    const some = [{}, { expect: { body: "ok" } }, { capture: { id: { json: "$.id" } } }].map((more) => ({
      send: "x\n",
      ...more,
    }));
    assert.deepEqual([...some, { publish: "t" }, { publish: "t", qos: 1 }].map(waits), [
      false,
      true,
      true,
      false,
      true,
    ]);
  });

  it("to a broker has what the scenario says of its users", () => {
    const mqtt = { clientId: "device-{{ vu }}", username: "u" };
    const { name, body, message } = stepOf({ publish: "d/{{ vu }}", message: "21", qos: 2, retain: true }, { mqtt });
    assert.deepEqual([name, body], ["PUBLISH d/{{ vu }}", "21"]);
    assert.deepEqual(message, { isAnswered: true, mqtt: { topic: "d/{{ vu }}", qos: 2, retain: true, ...mqtt } });
  });

  it("may have connections that take turns", () => {
    const parsed = parsePlan(planOf({ send: "x" }, { connections: 50 }));
    assert.ok(parsed.ok);
    const { executor } = parsed.plan.scenarios[0]!;
    assert.deepEqual("connections" in executor && [executor.connections, executor.maxVUs], [50, 50]);
  });

  const sad: readonly (readonly [name: string, step: object, options: object, fault: RegExp, target?: unknown])[] = [
    [
      "no target that takes it",
      { publish: "t" },
      {},
      /flow\[0\]: has nowhere to go: .*mqtt:\/\/ or mqtts:\/\//,
      "tcp://h:1",
    ],
    [
      "a target of another kind",
      { send: "x", to: "mqtt://broker" },
      {},
      /\.to: must be a target of the plan that begins with tcp/,
    ],
    ["a request where only messages can go", { get: "/" }, {}, /\.get: has nowhere to go/, "tcp://h:1"],
    ["the same, wherever it may lead", { get: "{{ uuid }}" }, {}, /\.get: has nowhere to go/, "tcp://h:1"],
    ["a topic for many", { publish: "a/+" }, {}, /\.publish: must be one topic/],
    ["a quality that there is not", { publish: "a", qos: 3 }, {}, /\.qos: must be 0, 1 or 2/],
    ["a variable that nothing defines", { publish: "a/{{ b }}" }, {}, /\.publish: uses {{ b }}/],
    [
      "the same in a client's name",
      { publish: "a" },
      { mqtt: { clientId: "{{ b }}" } },
      /^scenarios\.a\.mqtt\.clientId: uses {{ b }}/,
    ],
    ["connections for requests", { get: "/" }, { connections: 5 }, /\.connections: is for messages/],
    ["connections and maxVUs", { send: "x" }, { connections: 5, maxVUs: 5 }, /\.maxVUs: is what connections says/],
    ["a password for nobody", { publish: "a" }, { mqtt: { password: "x" } }, /\.mqtt: has a password for no username/],
    [
      "one name for all clients",
      { publish: "a" },
      { mqtt: { clientId: "x" } },
      /\.clientId: must have a variable in it/,
    ],
    ["a login for nobody", { send: "a" }, { mqtt: { username: "x" } }, /\.mqtt: is for a flow that publishes/],
    ["a header", { send: "a", capture: { a: { json: "$.a", header: "x" } } }, {}, /\.header: is not known here/],
    ["a status", { send: "x", expect: { status: 200 } }, {}, /\.expect\.status: is not known here/],
  ];
  for (const [name, step, options, fault, target] of sad) {
    it(`is refused: ${name}`, () => {
      const faults = faultsOf(planOf(step, options, target));
      assert.equal(faults.length, 1, faults.join("\n"));
      assert.match(faults[0]!, fault);
      assert.equal(faults[0]!.startsWith(AT), true, faults[0]!);
    });
  }
});

describe("a target for messages", () => {
  for (const [written, read] of [
    ["TCP://LocalHost:80", "tcp://localhost:80"],
    ["tls://[::0001]:5", "tls://[::1]:5"],
    ["mqtts://b/", "mqtts://b:8883"],
  ] as const) {
    it(`${written} is ${read}`, () => assert.equal(stepOfTarget(written), read));
  }
  for (const [written, fault] of [
    ["tcp://h", /must name its port, such as tcp:\/\/h:18000/],
    ["tcp://h:1/path", /must end after the port \(tcp:\/\/h:1\)/],
    ["mqtt://u:p@h", /must not carry credentials/],
    ["ws://h:1", /must begin with http:\/\/, https:\/\/, tcp:\/\//],
    ["udp://:1", /must/],
    ["udp://h:0", /must name its port/],
  ] as const) {
    it(`${written} is refused`, () => assert.match(faultsOf(planOf({ send: "x" }, {}, written))[0]!, fault));
  }
});

function stepOfTarget(target: string): string {
  const step = target.startsWith("mqtt") ? { publish: "t" } : { send: "x" };
  const parsed = parsePlan(planOf(step, {}, target));
  return parsed.ok ? parsed.plan.targets[0]! : JSON.stringify(parsed.faults);
}
