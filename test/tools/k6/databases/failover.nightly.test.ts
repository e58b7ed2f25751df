// Runs scripts against a Redis cluster and a sentinel whose masters fail, and judges them by what the servers have stored.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { freePort } from "../../../support/free-port.ts";
import { redisMissing } from "../../../support/redis.ts";
import { LOGIN } from "../../../support/servers/broker-process.ts";
import { Redis } from "../../../support/servers/redis.ts";
import { until } from "../../../support/until.ts";
import { run } from "./run.ts";

const REPLICATION = [`masterauth ${LOGIN.password}`, "repl-diskless-sync-delay 0"];
/** A cluster keeps each of these keys on another of three masters. */
const KEYS = ["b", "c", "a"];

/** Each VU pushes unique items until the key `end` exists. It then uses each key once more, which must not fail. */
function pushing(options) {
  return run(`export const options = { scenarios: { s: { executor: "per-vu-iterations", vus: 4 } } };
    const client = new redis.Client(${JSON.stringify(options)});
    export default async function () {
      let n = 0;
      do {
        for (const key of ${JSON.stringify(KEYS)}) await client.rpush(key, __VU + "-" + n++).catch(() => {});
        sleep(0.02);
      } while (!(await client.exists("end").catch(() => 0)));
      for (const key of ${JSON.stringify(KEYS)}) await client.rpush(key, "last-" + __VU);
    }`);
}

const itemsOf = (server, key) => server.call("LRANGE", key, "0", "-1").split("\n");
const isInSync = (replica) => replica.call("INFO", "replication").includes("master_link_status:up");

/** Waits until every VU has written to this server since now. */
function serves(server, key, running) {
  const before = itemsOf(server, key).length;
  const vus = () =>
    new Set(
      itemsOf(server, key)
        .slice(before)
        .map((item) => /^(\d)-/.exec(item)?.[1]),
    );
  return Promise.race([running, until(`all VUs write ${key} to ${server.port}`, () => vus().size === 4)]);
}

function assertStored(lists, { metrics, steps }) {
  for (const items of lists) assert.equal(items.filter((item) => item.startsWith("last-")).length, 4);
  const all = lists.flat().filter((item) => !item.startsWith("last-"));
  assert.equal(new Set(all).size, all.length, "no command was repeated");
  const sent = Object.entries(steps).find(([name]) => name.includes("RPUSH"))[1].requests;
  assert.ok(metrics.call_failed.passes > 0 && lists.flat().length < sent, JSON.stringify([metrics.call_failed, sent]));
}

describe("k6/x/redis through a failover", { skip: !process.env.CI && (redisMissing ?? false) }, () => {
  it("follows a cluster of three masters through a moved slot and a master that is killed", async (t) => {
    const nodes = [];
    t.after(() => Promise.all(nodes.map((node) => node.stop())));
    for (let i = 0; i < 4; i++) {
      const cluster = ["cluster-enabled yes", `cluster-port ${await freePort()}`, "cluster-node-timeout 2000"];
      nodes.push(await Redis.start(...cluster, ...REPLICATION));
    }
    const [first, second, third, replica] = nodes;
    const addressOf = ({ port }) => `127.0.0.1:${port}`;
    const idOf = (node) => node.call("CLUSTER", "MYID");
    const [, busPort] = /@(\d+)/.exec(first.call("CLUSTER", "NODES"));
    for (const node of nodes.slice(1)) node.call("CLUSTER", "MEET", "127.0.0.1", String(first.port), busPort);
    for (const [i, range] of ["0 5460", "5461 10922", "10923 16383"].entries())
      nodes[i].call("CLUSTER", "ADDSLOTSRANGE", ...range.split(" "));
    await until("the replica knows its master", () => replica.call("CLUSTER", "REPLICATE", idOf(first)) === "OK");
    const isReady = (node) =>
      node.call("CLUSTER", "INFO").includes("cluster_state:ok") && node.call("CLUSTER", "NODES").includes("slave");
    await until("the cluster is ready", () => nodes.every(isReady) && isInSync(replica));
    const urlOf = (node) => `redis://:${LOGIN.password}@${addressOf(node)}`;

    const running = pushing({ cluster: { nodes: [first, second, third].map(urlOf) } });
    await serves(first, "b", running);
    const redirected = () => nodes.map((node) => node.call("INFO", "errorstats")).join();
    assert.doesNotMatch(redirected(), /MOVED/);

    const slot = second.call("CLUSTER", "KEYSLOT", "c");
    third.call("CLUSTER", "SETSLOT", slot, "IMPORTING", idOf(second));
    second.call("CLUSTER", "SETSLOT", slot, "MIGRATING", idOf(third));
    second.call("MIGRATE", "127.0.0.1", String(third.port), "c", "0", "60000", "AUTH", LOGIN.password);
    await until("a client has followed ASK", () => third.calls("asking") > 0);
    for (const node of [third, second, first]) node.call("CLUSTER", "SETSLOT", slot, "NODE", idOf(third));
    await serves(third, "c", running);

    // A single address is enough, and a replica may serve reads.
    const reader =
      await run(`const client = new redis.Client({ cluster: { nodes: ["${urlOf(second)}"], readOnly: true } });
      export default async function () { for (let i = 0; i < 5; i++) await client.lindex("b", 0); }`);
    assert.deepEqual([reader.summary.metrics.call_failed.passes, replica.calls("lindex")], [0, 4]);

    await first.kill();
    await until("the replica is a master", () => replica.call("ROLE").startsWith("master"));
    await serves(replica, "b", running);
    await until("the cluster is ready again", () =>
      nodes.slice(1).every((node) => node.call("CLUSTER", "INFO").includes("cluster_state:ok")),
    );
    second.call("-c", "SET", "end", "1");
    const { summary } = await running;
    assertStored([itemsOf(replica, "b"), itemsOf(third, "c"), itemsOf(third, "a")], summary);
  });

  it("follows a sentinel through a planned failover and a master that hangs", async (t) => {
    const first = await Redis.start(...REPLICATION);
    const second = await Redis.start(...REPLICATION, `replicaof 127.0.0.1 ${first.port}`);
    await until("the replica has its data", () => isInSync(second));
    const sentinel = await Redis.startSentinel(first);
    t.after(() => Promise.all([first, second, sentinel].map((server) => server.stop())));
    const socket = { host: "127.0.0.1", port: sentinel.port };
    const running = pushing({ socket, ...LOGIN, masterName: "shop", sentinelPassword: LOGIN.password });
    await serves(first, "a", running);

    await until("a failover begins", () => sentinel.call("SENTINEL", "FAILOVER", "shop") === "OK");
    await until("the replica is the master", () => second.call("ROLE").startsWith("master"));
    await serves(second, "a", running);
    assert.match(first.call("ROLE"), /^master/, "the VUs have moved before the former master has sent them away");
    const isFollowing = () =>
      /role-reported\nslave[^]*master-link-status\nok/.test(sentinel.call("SENTINEL", "REPLICAS", "shop"));
    await until("the former master is a replica", isFollowing);

    await second.freeze();
    await until("the first server is the master again", () => first.call("ROLE").startsWith("master"));
    await serves(first, "a", running);
    first.call("SET", "end", "1");
    const { summary } = await running;
    assertStored(
      KEYS.map((key) => itemsOf(first, key)),
      summary,
    );
  });
});
