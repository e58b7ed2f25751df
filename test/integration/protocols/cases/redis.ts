// Tests Redis against a real server, by what it has stored and by its own count of commands.

import assert from "node:assert/strict";
import { it } from "node:test";
import { redisMissing } from "../../../support/redis.ts";
import { LOGIN } from "../../../support/servers/broker-process.ts";
import { Redis } from "../../../support/servers/redis.ts";
import * as shared from "../brokers.ts";

const { assertErrors, runAlone, times } = shared;
const login = { redis: LOGIN };

async function countsOnThreeAgents(redis, swarm) {
  const flow = [{ redis: "INCR swarm" }];
  const scenarios = { counters: { executor: "per-vu-iterations", vus: 12, iterations: 10, ...login, flow } };
  const { agents, requests } = await swarm.run({ name: "redis", target: redis.url, scenarios });
  assert.deepEqual([agents.reported, requests.total, requests.failed], [3, 120, 0]);
  assert.deepEqual([redis.call("GET", "swarm"), redis.calls("incr")], ["120", 120]);
}

async function readsReplies(redis) {
  const flow = [
    { redis: ["SET", "user", '{"name": "Zoë \\r\\n B"}'], expect: { body: "OK" } },
    { redis: "GET user", capture: { name: { json: "$.name" } } },
    { redis: "HSET users {{ name }} 1", expect: { json: { $: 1 } } },
    { redis: "HGETALL users", expect: { json: { "$.*": "1" } } },
    { redis: "GET absent", expect: { json: { $: null } } },
    { redis: "SET bytes", value: { hex: "00ff80" } },
    { redis: "GET bytes", expect: { bodySize: 3 } },
    { redis: "INCRBY large 9007199254740993", expect: { body: "9007199254740993" } },
    { redis: "MULTI" },
    { redis: "RPUSH list a b" },
    { redis: "LRANGE list 0 -1" },
    { redis: "EXEC", expect: { json: { "$[0]": 2, "$[1][1]": "b" } } },
    { redis: "GET list", name: "type" },
    { redis: "NONSENSE a", name: "unknown" },
    { redis: "PING", expect: { body: "PANG" }, name: "check" },
  ];
  const summary = await runAlone(redis, {
    target: [redis.url, redis.tlsUrl],
    tls: { ca: redis.certificate },
    scenarios: {
      commands: times(1, flow, login),
      secure: times(1, [{ redis: "SET secure yes", to: redis.tlsUrl }], {
        redis: { password: LOGIN.password, database: 2 },
      }),
      login: times(1, [{ redis: "SET login yes", name: "login" }], { redis: shared.WRONG_LOGIN }),
      anonymous: times(1, [{ redis: "SET login yes", name: "anonymous" }]),
    },
  });
  assertErrors(summary, {
    type: /^refused: WRONGTYPE: Operation against a key/,
    unknown: /^refused: ERR: unknown command \*$/,
    check: /^check: /,
    login: /^refused: WRONGPASS/,
    anonymous: /^refused: NOAUTH/,
  });
  assert.deepEqual(
    [redis.call("HKEYS", "users"), redis.call("-n", "2", "GET", "secure"), redis.call("EXISTS", "login", "secure")],
    ["Zoë \r\n B", "yes", "0"],
  );
}

async function runsOneLiner(redis) {
  await Promise.all([
    shared.runOneLiner(redis, `${redis.url}/devices`, ...shared.LOGIN_FLAGS),
    shared.runOneLiner(redis, `${redis.url}/log?command=APPEND`, ...shared.LOGIN_FLAGS),
  ]);
  assert.deepEqual([redis.calls("publish"), Number(redis.call("STRLEN", "log"))], [20, 20 * 100]);
}

async function survivesFaults(redis) {
  await shared.assertFaults(redis, { redis: "INCR faults" }, login, { restarts: true });
  // The restarted server has no data, so it shows that nothing was kept and sent later.
  assert.equal(redis.call("GET", "faults"), "1");
}

export default (swarm) => {
  it("Redis", shared.skipIf(redisMissing), async (t) => {
    const redis = await Redis.start();
    t.after(() => redis.stop());
    await t.test("runs as many commands as three agents count", () => countsOnThreeAgents(redis, swarm));
    await t.test("checks and captures replies, and reports errors", () => readsReplies(redis));
    await t.test("runs the one-liner with payloads of the exact size", () => runsOneLiner(redis));
    await t.test("reports a frozen and a killed server, and sends nothing late", () => survivesFaults(redis));
  });
};
