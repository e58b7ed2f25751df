// Runs generated scripts with real k6 and with loadswarm, and compares what Redis has received and what the scripts got.
// k6 2.4 has no Redis client of its own, so K6_REDIS names a k6 that was built with xk6-redis.
// Needs: k6

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { after, before, describe, it } from "node:test";
import { scriptFile } from "../../../engine/sandbox/support.ts";
import { loadswarm, loadswarmWith } from "../../../support/cli.ts";
import { freePort } from "../../../support/free-port.ts";
import { seedsOf } from "../../../support/nightly.ts";
import { digestOf, Recorded, runK6 } from "../../../support/real-k6.ts";
import { redisMissing } from "../../../support/redis.ts";
import { LOGIN } from "../../../support/servers/broker-process.ts";
import { Redis } from "../../../support/servers/redis.ts";
import { until } from "../../../support/until.ts";
import { callsOf, scriptOf } from "./redis-script.ts";

const K6_REDIS = process.env.K6_REDIS || null;
const recorded = new Recorded(import.meta.filename, K6_REDIS);

describe("k6's Redis client", { skip: !process.env.CI && (redisMissing ?? false) }, () => {
  let store, notes;
  before(async () => ([store, notes] = await Promise.all([Redis.start(), Redis.start()])));
  after(() => Promise.all([store?.stop(), notes?.stop()]));
  const urlOf = ({ url }, rest = "") => url.replace("//", `//:${LOGIN.password}@`) + rest;

  /** Returns the commands that the server has run, with their database and a number for their connection. */
  async function monitored(run) {
    store.call("FLUSHALL");
    notes.call("FLUSHALL");
    let text = "";
    const monitor = connect(store.port, "127.0.0.1").on("data", (chunk) => (text += chunk));
    monitor.write(`AUTH ${LOGIN.password}\r\nMONITOR\r\n`);
    await until("the monitor has begun", () => text.startsWith("+OK\r\n+OK"));
    await run();
    await once(monitor.end("QUIT\r\n"), "close");
    const ports = new Map();
    const commands = Array.from(text.matchAll(/^\+[\d.]+ \[(\d+) (\S+)\] (.*)/gm), ([, database, from, words]) =>
      [ports.getOrInsert(from, ports.size), database, words.replace(/xxxx+/g, "LONG")].join(" "),
    );
    return { commands, results: notes.call("LRANGE", "results", "0", "-1").split("\n") };
  }

  /** Runs the script with both programs, and returns what they agree on. */
  async function compared(key, source) {
    const file = scriptFile(source);
    const flags = [`--summary-export=${file}.json`, file];
    const bytes = () =>
      ["data_sent", "data_received"].map(
        (name) => JSON.parse(readFileSync(`${file}.json`, "utf8")).metrics[name].count,
      );
    const ours = await monitored(async () => {
      const { code, stderr } = await loadswarm("k6", "run", "--quiet", ...flags);
      assert.equal(code, 0, stderr);
    });
    const ourBytes = bytes();
    // The errors name ports, which differ from run to run.
    const digest = (seen) => digestOf(JSON.stringify(seen).replace(/(?<=127\.0\.0\.1:)\d+/g, ""));
    const withK6 = async () => {
      const ofK6 = await monitored(() => runK6(flags, {}, K6_REDIS));
      for (const part of ["commands", "results"]) {
        for (const [i, line] of ofK6[part].entries()) assert.equal(ours[part][i], line);
        assert.equal(ours[part].length, ofK6[part].length);
      }
      return { digest: digest(ofK6), bytes: bytes() };
    };
    const ofK6 = await recorded.valueOf(key, withK6, { isTimed: true });
    assert.equal(digest(ours), ofK6.digest, "Run this with K6_REDIS to see what differs.");
    return { ...ours, bytes: ourBytes, bytesOfK6: ofK6.bytes };
  }

  for (const seed of seedsOf("1", "2-20"))
    it(`sends and returns what it does in k6, with seed ${seed}`, { skip: recorded.skipOf(seed) }, async () => {
      const socket = { host: "127.0.0.1", port: store.port };
      const forms = [
        urlOf(store),
        urlOf(store, "/3?client_name=shop&pool_size=2&read_timeout=60"),
        { socket, ...LOGIN, database: 2 },
        { cluster: { nodes: [urlOf(store, "/4")] } },
      ];
      const clients = forms.map((options, i) => ({ options, calls: callsOf(10 * seed + i, 250) }));
      const { commands, results, bytes, bytesOfK6 } = await compared(seed, scriptOf(clients, urlOf(notes)));
      assert.ok(commands.length > 500 && results.length > 1000, `${commands.length} and ${results.length}`);
      // On each of its five connections k6 also names its Go library with CLIENT SETINFO, which has two short replies.
      assert.equal(bytes[0], bytesOfK6[0] - 5 * 123);
      assert.ok(Math.abs(bytesOfK6[1] - 5 * 60 - bytes[1]) <= 5 * 60, `${bytes[1]} and ${bytesOfK6[1]}`);
    });

  it("checks the name that it was given, if a cluster or a sentinel announces an address", async (t) => {
    // The certificate is not valid for this address.
    const ip = "127.0.0.2";
    const cluster = ["cluster-enabled yes", "tls-cluster yes", `cluster-port ${await freePort()}`];
    const node = await Redis.start(`bind 127.0.0.1 ${ip}`, `cluster-announce-ip ${ip}`, ...cluster);
    const portOf = ({ tlsUrl }) => Number(new URL(tlsUrl).port);
    const sentinel = await Redis.startSentinel({ port: portOf(node) }, ip);
    t.after(() => Promise.all([node.stop(), sentinel.stop()]));
    node.call("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
    await until("the cluster is up", () => node.call("CLUSTER", "INFO").includes("cluster_state:ok"));
    const url = urlOf({ url: node.tlsUrl });
    const socket = { host: "localhost", port: portOf(sentinel), tls: {} };
    const clients = {
      cluster: { cluster: { nodes: [url, url] } },
      sentinel: { masterName: "shop", socket, password: LOGIN.password, sentinelPassword: LOGIN.password },
      address: { cluster: { nodes: [url.replace("localhost", ip), url] } },
    };
    const file = scriptFile(`import redis from "k6/x/redis";
      const all = Object.entries(${JSON.stringify(clients)}).map(([key, options]) => [key, new redis.Client(options)]);
      export default async () => { for (const [key, client] of all) await client.incr(key).catch(console.log); };`);
    const env = { PATH: process.env.PATH, SSL_CERT_FILE: node.certificate };
    const counts = () => Object.keys(clients).map((key) => node.call("GETDEL", key));
    // k6 has a name to check only in a URL, so it cannot verify a sentinel.
    const withK6 = () => runK6([file], { env }, K6_REDIS).then(counts);
    assert.deepEqual(await recorded.valueOf("names", withK6), ["1", "", ""]);
    const { stderr } = await loadswarmWith(env, "k6", "run", "--quiet", file);
    assert.deepEqual(counts(), ["1", "1", ""], stderr);
  });

  it("fails as in k6, and goes on with a new connection", async () => {
    const socket = { host: "127.0.0.1", port: store.port };
    const once = { ...LOGIN, maxRetries: -1 };
    const wait = 'sendCommand("blpop", "jobs", 0)';
    const clients = [
      [{ ...once, socket: { ...socket, readTimeout: 1000 } }, wait, 'rpush("jobs", 1)', 'llen("jobs")'],
      [{ ...once, socket: { ...socket, port: await freePort() } }, 'get("a")', 'get("a")'],
      [{ ...once, socket, password: "wrong" }, 'get("a")'],
      [{ ...once, socket, database: 99 }, 'incr("a")', 'incr("a")'],
      [{ socket }, 'get("a")'],
      [
        { ...once, socket },
        'sendCommand("bitfield", "bytes", "set", "u32", 0, 0xff00c3e2)',
        'get("bytes").then((bytes) => c.set("copy", bytes).then(() => bytes.length))',
        'sendCommand("dump", "copy").then((dump) => c.sendCommand("restore", "restored", 0, dump))',
      ],
      [
        { ...once, socket: { ...socket, readTimeout: -1 } },
        `del("jobs").then(() => Promise.all([c.${wait}, new Promise((done) => setTimeout(done, 300)).then(() => c.rpush("jobs", 2))]))`,
      ],
    ].map(([options, ...calls]) => ({ options, calls }));
    const { results } = await compared("failures", scriptOf(clients, urlOf(notes)));
    for (const expected of ["i/o timeout", "connection refused", "WRONGPASS", "DB index", "NOAUTH", '[["jobs","2"],1]'])
      assert.ok(results.join().includes(expected), expected);
  });
});
