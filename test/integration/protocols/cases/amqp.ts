// Tests AMQP 0-9-1 against a real RabbitMQ, by what its queues hold.

import assert from "node:assert/strict";
import { it } from "node:test";
import { LOGIN } from "../../../support/servers/broker-process.ts";
import { RabbitMq, rabbitMqMissing } from "../../../support/servers/rabbitmq.ts";
import * as shared from "../brokers.ts";

const { assertErrors, runAlone, times } = shared;
const login = { amqp: LOGIN };

/** Takes all messages out of a queue. */
function drain(rabbit, queue) {
  return rabbit.withChannel(async (channel) => {
    const messages = [];
    for (let message; (message = await channel.get(queue, { noAck: true }));) messages.push(message);
    return messages;
  });
}

async function countsOnThreeAgents(rabbit, swarm) {
  await rabbit.create("copy");
  await rabbit.withChannel((channel) => channel.bindQueue("copy", "amq.topic", "#"));
  const exchange = "amq.topic";
  const run = (name, publish, subscribe) => shared.runOnSwarm(swarm, name, rabbit, publish, subscribe, login);
  const [toAll, toOne] = await Promise.all([
    run("amqp-topic", { publish: "swarm.{{ vu }}", exchange }, { subscribe: "swarm.*", exchange }),
    run("amqp-queue", { publish: "work" }, { subscribe: "work", declare: true }),
  ]);
  shared.assertDelivered(toAll, 3 * 120);
  shared.assertDelivered(toOne, 120);
  assert.deepEqual([await rabbit.count("copy"), await rabbit.count("work")], [120, 0]);
}

async function acknowledges(rabbit) {
  await rabbit.create("plain");
  await rabbit.create("full", { maxLength: 1, arguments: { "x-overflow": "reject-publish" } });
  const detailed = { persistent: true, contentType: "text/plain", headers: { n: 7, who: "vu{{ vu }}" } };
  const summary = await runAlone(rabbit, {
    target: [rabbit.url, rabbit.tlsUrl],
    tls: { ca: rabbit.certificate },
    scenarios: {
      levels: times(
        2,
        [
          { publish: "declared", message: "é", declare: true, to: rabbit.tlsUrl, ...detailed },
          { publish: "nowhere", name: "unrouted" },
          { publish: "nowhere", mandatory: false, name: "discarded" },
          { publish: "a", exchange: "absent", name: "no exchange" },
          { publish: "full", name: "full" },
        ],
        login,
      ),
      unconfirmed: times(20, [{ publish: "plain", size: 300_000, ack: "none" }], login),
      login: times(1, [{ publish: "plain", name: "login" }], { amqp: shared.WRONG_LOGIN }),
      vhost: times(1, [{ publish: "plain", name: "vhost" }], { amqp: { ...LOGIN, vhost: "absent" } }),
      listen: times(1, [{ subscribe: "absent", name: "listen" }], login),
    },
  });
  assertErrors(summary, {
    unrouted: /^refused: NO_ROUTE/,
    "no exchange": /^refused: NOT_FOUND: no exchange \* in vhost \*$/,
    full: /^refused: basic.nack/,
    login: /^refused: ACCESS_REFUSED: Login was refused/,
    vhost: /^refused: NOT_ALLOWED/,
    listen: /^refused: NOT_FOUND: no queue \* in vhost \*$/,
  });
  assert.deepEqual([summary.steps.full.failed, await rabbit.count("full")], [1, 1]);
  const declared = await drain(rabbit, "declared");
  assert.deepEqual(
    declared.map(({ content, properties: p }) => [String(content), p.deliveryMode, p.contentType, p.headers.n]),
    Array(2).fill(["é", 2, "text/plain", 7]),
  );
  assert.match(declared[0].properties.headers.who, /^vu\d+$/);
  // Nothing tells when the broker has routed a message that it does not confirm.
  for (let i = 0; i < 100 && (await rabbit.count("plain")) < 20; i++);
  assert.equal(await rabbit.count("plain"), 20);
  assert.ok(summary.requests.bytesSent > 20 * 300_000);
}

async function runsOneLiner(rabbit) {
  await shared.runOneLiner(rabbit, `${rabbit.url}/devices?declare=true`, ...shared.LOGIN_FLAGS);
  const sizes = (await drain(rabbit, "devices")).map(({ content }) => content.length);
  assert.deepEqual(sizes, Array(20).fill(100));
}

export default (swarm) => {
  it("AMQP", shared.skipIf(rabbitMqMissing), async (t) => {
    const rabbit = await RabbitMq.start();
    t.after(() => rabbit.stop());
    await t.test("waits for confirms, and reports returned and refused messages", () => acknowledges(rabbit));
    await t.test("runs the one-liner with payloads of the exact size", () => runsOneLiner(rabbit));
    await t.test("queues and delivers what three agents count", () => countsOnThreeAgents(rabbit, swarm));
    await t.test("reports a frozen and a killed broker, and connects again", () =>
      shared.assertFaults(rabbit, { publish: "faults", declare: true }, login),
    );
  });
};
