// Tests what a plan may say about NATS, AMQP, Kafka and Redis.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parsePlan } from "../../node/plan/parse.ts";
import { PROTOCOLS } from "../../node/plan/protocols/protocols.ts";
import { errorsOf, plan } from "./plan-text.ts";

const textOf = (protocol, flow, settings?) =>
  plan({ flow, [protocol]: settings }, { target: `${protocol}://127.0.0.1` });

function stepsOf(protocol, ...flow) {
  const parsed = parsePlan(textOf(protocol, flow));
  assert.ok(parsed.ok, JSON.stringify(parsed.faults));
  return parsed.plan.scenarios[0].flow;
}

test("a mistake in a step or a login is an error that says what is wrong", () => {
  for (const [protocol, step, settings, expected] of [
    ["nats", { publish: "a.*" }, undefined, /without the wildcards/],
    ["nats", { publish: "a..b" }, undefined, /joined by dots/],
    ["nats", { subscribe: "a.>.b" }, undefined, /only as its last word/],
    ["nats", { publish: "a", ack: "all" }, undefined, /one of none, flush, reply, jetstream/],
    ["nats", { publish: "a", expect: { body: "x" } }, undefined, /unless ack is reply or jetstream/],
    ["nats", { publish: "a", key: "k" }, undefined, /does not apply to the nats target/],
    ["nats", { publish: "a" }, { token: "t", nKey: "n" }, /token.*nKey/],
    ["amqp", { publish: "a", ack: "none", mandatory: true }, undefined, /needs ack: confirm/],
    ["amqp", { publish: "a", exchange: "x", declare: true }, undefined, /names none/],
    ["amqp", { publish: "é".repeat(128) }, undefined, /at most 255 bytes/],
    ["amqp", { publish: "a" }, { username: "u" }, /no password/],
    ["kafka", { publish: "a/b" }, undefined, /letters, digits/],
    ["kafka", { publish: "a" }, { mechanism: "SCRAM-SHA-256" }, /no username/],
    ["redis", { redis: "" }, undefined, /name of a command/],
    ["redis", { redis: "{{ vu }} a" }, undefined, /name of a command/],
    ["redis", { redis: ["GET", { vu: null }] }, undefined, /Put a word in quotes/],
    ["redis", { redis: 'SET a "b c"' }, undefined, /write the command as a list/],
    ["redis", { redis: "subscribe a" }, undefined, /exactly one reply/],
    ["redis", { redis: "GET {{ nothing }}" }, undefined, /no earlier step captures/],
    ["redis", { redis: "SET a", value: "b", size: 1 }, undefined, /value.*size/],
  ]) {
    const errors = errorsOf(textOf(protocol, [step], settings));
    assert.equal(errors.length, 1, `${JSON.stringify(step)}: ${errors}`);
    assert.match(errors[0], expected);
  }
});

test("a subscription covers a step only if it certainly gets all of its messages", () => {
  const exchange = "amq.topic";
  for (const [protocol, subscribe, publish, more, expected] of [
    ["nats", "a.*", "a.{{ vu }}", {}, true],
    ["nats", "a.>", "a.b.c", {}, true],
    ["nats", "a.>", "a", {}, false],
    ["nats", "a.*", "a.b.c", {}, false],
    ["nats", "a.1", "a.{{ vu }}", {}, false],
    ["amqp", "a.*", "a.b", {}, false],
    ["amqp", "a.*", "a.b", { exchange }, true],
    ["amqp", "a.#", "a", { exchange }, true],
    ["amqp", "#.c", "a.b.c", { exchange }, true],
    ["amqp", "#.b", "a.b.c", { exchange }, false],
    ["kafka", "a", "b", {}, false],
  ]) {
    const steps = stepsOf(protocol, { subscribe, ...more }, { publish, ...more });
    assert.equal(PROTOCOLS[protocol].broker.covers(...steps), expected, `${subscribe} and ${publish}`);
  }
});

test("a Redis command is split outside its variables, and its name shows no password", () => {
  const [get, auth] = stepsOf("redis", { redis: "hget  user:{{ vu }} name" }, { redis: "AUTH sesame" });
  assert.deepEqual(
    [get.name, get.message.values],
    ["HGET user:{{ vu }}", { "argument 1": "user:{{ vu }}", "argument 2": "name" }],
  );
  assert.equal(auth.name, "AUTH");
});
