// Tests message steps: which target they use, whether they wait for a reply, and how many connections they have.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parsePlan } from "../../../node/plan/parse.ts";
import type { RequestStep } from "../../../node/plan/types.ts";
import { errorsOf, meaningOf, plan } from "../plan-text.ts";

const TARGETS = ["http://127.0.0.1:80", "udp://h:1", "tcp://127.0.0.1:2", "mqtt://broker"];
const AT = "scenarios.a";

const planOf = (step: object, options: object = {}, target: unknown = TARGETS) =>
  plan({ flow: [step], ...options }, { target });

function stepOf(step: object, options: object = {}): RequestStep {
  const parsed = parsePlan(planOf(step, options));
  assert.ok(parsed.ok, JSON.stringify(parsed));
  assert.deepEqual(
    meaningOf(parsePlan(parsed.document)),
    meaningOf(parsed),
    "the canonical document parses to the same plan",
  );
  return parsed.plan.scenarios[0]!.flow[0] as RequestStep;
}

describe("a message step", () => {
  it("goes to the target that it names, or else to the first one with a matching scheme", () => {
    const to = (step: object) => stepOf(step).url;
    assert.deepEqual([{ send: "x" }, { send: "x", to: "tcp://127.0.0.1:2/" }, { publish: "t" }].map(to), [
      "udp://h:1",
      "tcp://127.0.0.1:2",
      "mqtt://broker:1883",
    ]);
  });

  it("waits for a reply only if it has checks, captures or a QoS above 0", () => {
    const waits = (step: object) => stepOf(step).message!.awaitsReply;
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

  it("carries the scenario's MQTT login when it publishes", () => {
    const mqtt = { clientId: "device-{{ vu }}", username: "u" };
    const { name, body, message } = stepOf({ publish: "d/{{ vu }}", message: "21", qos: 2, retain: true }, { mqtt });
    assert.deepEqual([name, body], ["PUBLISH d/{{ vu }}", "21"]);
    assert.deepEqual(
      [message.awaitsReply, message.mqtt],
      [true, { topic: "d/{{ vu }}", qos: 2, retain: true, ...mqtt }],
    );
  });

  it("may use a fixed number of connections, which also sets maxVUs", () => {
    const parsed = parsePlan(planOf({ send: "x" }, { connections: 50 }));
    assert.ok(parsed.ok);
    const { executor } = parsed.plan.scenarios[0]!;
    assert.deepEqual("connections" in executor && [executor.connections, executor.maxVUs], [50, 50]);
  });

  const invalid: readonly (readonly [name: string, step: object, options: object, error: RegExp, target?: unknown])[] =
    [
      [
        "no target has a matching scheme",
        { publish: "t" },
        {},
        /flow\[0\]: has no matching target: .*mqtt:\/\/ or mqtts:\/\//,
        "tcp://h:1",
      ],
      ["it names a target of another protocol", { send: "x", to: "mqtt://broker" }, {}, /\.to: must begin with tcp/],
      [
        "it is an HTTP request and the plan has only message targets",
        { get: "/" },
        {},
        /\.get: has no matching target/,
        "tcp://h:1",
      ],
      [
        "it is an HTTP request to a variable URL and the plan has only message targets",
        { get: "{{ uuid }}" },
        {},
        /\.get: has no matching target/,
        "tcp://h:1",
      ],
      ["the topic has a wildcard", { publish: "a/+" }, {}, /\.publish: must be one topic/],
      ["the QoS is out of range", { publish: "a", qos: 3 }, {}, /\.qos: must be 0, 1 or 2/],
      ["the topic uses an undefined variable", { publish: "a/{{ b }}" }, {}, /\.publish: uses {{ b }}/],
      [
        "the client id uses an undefined variable",
        { publish: "a" },
        { mqtt: { clientId: "{{ b }}" } },
        /^scenarios\.a\.mqtt\.clientId: uses {{ b }}/,
      ],
      [
        "connections is set for a flow without messages",
        { get: "/" },
        { connections: 5 },
        /\.connections: is only for flows with send or publish steps/,
      ],
      [
        "both connections and maxVUs are set",
        { send: "x" },
        { connections: 5, maxVUs: 5 },
        /\.maxVUs: cannot be combined with connections/,
      ],
      [
        "the login has a password but no username",
        { publish: "a" },
        { mqtt: { password: "x" } },
        /\.mqtt: has a password but no username/,
      ],
      [
        "all clients would have the same id",
        { publish: "a" },
        { mqtt: { clientId: "x" } },
        /\.clientId: must contain a variable/,
      ],
      [
        "mqtt is set for a flow that does not publish",
        { send: "a" },
        { mqtt: { username: "x" } },
        /\.mqtt: is only for flows with a publish step/,
      ],
      [
        "it captures a header",
        { send: "a", capture: { a: { json: "$.a", header: "x" } } },
        {},
        /\.header: is not a known key/,
      ],
      ["it expects a status", { send: "x", expect: { status: 200 } }, {}, /\.expect\.status: is not a known key/],
    ];
  for (const [name, step, options, error, target] of invalid) {
    it(`is rejected if ${name}`, () => {
      const errors = errorsOf(planOf(step, options, target));
      assert.equal(errors.length, 1, errors.join("\n"));
      assert.match(errors[0]!, error);
      assert.equal(errors[0]!.startsWith(AT), true, errors[0]!);
    });
  }
});

describe("a message target", () => {
  for (const [written, read] of [
    ["TCP://LocalHost:80", "tcp://localhost:80"],
    ["tls://[::0001]:5", "tls://[::1]:5"],
    ["mqtts://b/", "mqtts://b:8883"],
  ] as const) {
    it(`${written} is normalised to ${read}`, () => assert.equal(stepOfTarget(written), read));
  }
  for (const [written, error] of [
    ["tcp://h", /must name its port, such as tcp:\/\/h:18000/],
    ["tcp://h:1/path", /must end after the port \(tcp:\/\/h:1\)/],
    ["mqtt://u:p@h", /must not contain credentials/],
    ["ftp://h:1", /must begin with http:\/\/, https:\/\/, tcp:\/\//],
    ["udp://:1", /must/],
    ["udp://h:0", /must name its port/],
  ] as const) {
    it(`${written} is rejected`, () => assert.match(errorsOf(planOf({ send: "x" }, {}, written))[0]!, error));
  }
});

function stepOfTarget(target: string): string {
  const step = target.startsWith("mqtt") ? { publish: "t" } : { send: "x" };
  const parsed = parsePlan(planOf(step, {}, target));
  return parsed.ok ? parsed.plan.targets[0]! : JSON.stringify(parsed.faults);
}
