// Tests which subscriptions get a message that an MQTT broker sends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Session, subscriptionIdOf } from "../../../node/protocols/mqtt/session.ts";
import { writeStamp } from "../../../node/protocols/socket/stamp.ts";

function setUp(isResumed, ...filters) {
  const [session, counts] = [new Session(isResumed), {}];
  const subscribe = (filter) => {
    counts[filter] = 0;
    return session.subscribe(filter, () => counts[filter]++);
  };
  filters.forEach(subscribe);
  const send = (topic, sequence, more = {}) => {
    const payload = Buffer.alloc(40);
    writeStamp(payload, 0, { run: 1, stream: 1, sequence, atMs: 1 });
    session.receive({ topic, payload, qos: 1, retain: false, dup: false, ...more });
  };
  return { counts, subscribe, send };
}

test("a copy goes to the subscriptions whose identifiers it has", () => {
  const { counts, send } = setUp(false, "a/#", "a/+");
  const ids = ["a/#", "a/+"].map(subscriptionIdOf);
  for (const subscriptionIdentifier of [ids[0], ids[1], ids, ids[0]])
    send("a/b", 0, { properties: { subscriptionIdentifier } });
  assert.deepEqual(counts, { "a/#": 3, "a/+": 2 });
});

test("without identifiers, only a copy beyond one for each filter is a duplicate", () => {
  const { counts, send } = setUp(false, "a/#", "a/+");
  for (const sequence of [0, 1, 1, 2, 2, 2]) send("a/b", sequence);
  assert.deepEqual(counts, { "a/#": 4, "a/+": 4 });
});

test("a kept session's message waits for the subscription that it matches", () => {
  const { counts, subscribe, send } = setUp(true, "first");
  ["old", "second", "first", "second"].forEach((topic, sequence) => send(topic, sequence));
  subscribe("second");
  assert.deepEqual(counts, { first: 1, second: 2 });
});
