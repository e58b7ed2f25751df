// Tests k6/x/sql and k6/x/redis against real servers, by what those have stored and counted.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import { untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import { CERTIFICATE } from "../../engine/certificate.ts";
import { scriptFile } from "../../engine/sandbox/support.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS } from "../../support/cli.ts";
import { freePort } from "../../support/free-port.ts";
import { LOGIN } from "../../support/servers/broker-process.ts";
import { DATABASES, MariaDb, Postgres } from "../../support/servers/databases.ts";
import { Redis } from "../../support/servers/redis.ts";
import { until } from "../../support/until.ts";

const IMPORTS = `import sql from "k6/x/sql"; import redis from "k6/x/redis"; import exec from "k6/execution";
  import postgres from "k6/x/sql/driver/postgres"; import mysql from "k6/x/sql/driver/mysql"; import { sleep } from "k6";
  const errorOf = (call) => { try { call(); } catch (error) { return error.message; } };`;
const bytes = (text) => [...Buffer.from(text)];

/** Runs a script whose last log line may be `result JSON`. */
async function run(source, ...flags) {
  const file = scriptFile(IMPORTS + source, { "ca.pem": CERTIFICATE });
  const { code, stdout, stderr } = await loadswarm("run", file, "--json", `${file}.json`, ...flags);
  const output = stdout + stderr;
  assert.equal(code, 0, output);
  const text = readFileSync(`${file}.json`, "utf8");
  assert.ok(!(output + text).includes(LOGIN.password), output);
  return { summary: JSON.parse(text), result: JSON.parse(/result (.*)/.exec(stderr)?.[1] ?? "null") };
}

describe("k6's extensions for databases", DATABASES, () => {
  let pg, maria, store;
  before(async () => ([pg, maria, store] = await Promise.all([Postgres.start(), MariaDb.start(), Redis.start()])));
  after(() => Promise.all([pg, maria, store].map((server) => server?.stop())));
  const redisUrl = (url = store.url) => url.replace("//", `//${LOGIN.username}:${LOGIN.password}@`);

  it("the servers' counts equal the summary's through a join and a leave", async (t) => {
    pg.query("CREATE TABLE orders (n int, zone text, is_tls bool)");
    maria.query("CREATE TABLE shop.orders (n int)");
    const agents = new AgentProcesses();
    t.after(() => agents.killAll());
    const start = (name, ...join) => {
      const flags = ["--workers", "1", "--allow-scripts", "--zone", name];
      return agents.start({ env: { ...process.env, ...PRIVATE_FOLDERS }, name, join, flags });
    };
    const a = await start("a");
    const b = await start("b", a.listen);
    await untilMembers(a.apiUrl, 2, 60_000);
    const running = run(
      `export const options = { scenarios: { s: { executor: "shared-iterations", vus: 9, iterations: 3000 } } };
      const first = sql.open(postgres, "${pg.url}?sslmode=verify-full&sslrootcert=ca.pem");
      const second = sql.open(mysql, "${maria.dataSourceName}");
      const third = new redis.Client("${redisUrl()}");
      export default async function () {
        const n = exec.scenario.iterationInTest;
        first.exec("INSERT INTO orders SELECT $1, $2, ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()", n, __ENV.LOADSWARM_ZONE);
        second.exec("INSERT INTO orders VALUES (" + n + ")");
        await third.rpush("orders", n);
        if (!(await third.exists("hurry"))) sleep(0.5);
      }`,
      "--to",
      a.apiUrl,
    );
    const hasSent = (zone) =>
      Promise.race([running, until(zone, () => pg.query(`SELECT 1 FROM orders WHERE zone = '${zone}'`))]);
    await hasSent("b");
    await start("c", a.listen);
    await hasSent("c");
    const connections = () => pg.query("SELECT count(*) FROM pg_stat_activity WHERE datname = 'shop'");
    // The tenth is that of the question.
    await until("a VU that has moved has left no connection behind", () => connections() === "10");
    await b.leave();
    store.call("SET", "hurry", "1");
    const { summary } = await running;
    assert.deepEqual(
      [
        pg.query("SELECT count(*), count(DISTINCT n), count(DISTINCT zone), bool_and(is_tls) FROM orders"),
        maria.query("SELECT count(*), count(DISTINCT n) FROM shop.orders"),
        store.call("LLEN", "orders"),
        store.calls("exists"),
      ],
      ["3000|3000|3|t", "3000\t3000", "3000", 3000],
    );
    const { calls, call_failed: failed } = summary.metrics;
    assert.deepEqual(
      [calls.count, failed.rate, Object.values(summary.steps).map(({ requests }) => requests)],
      [12_000, 0, Array(4).fill(3000)],
    );
  });

  it("values have the types that Go's drivers give a script", async () => {
    const { result } = await run(`
      const [first, second] = [sql.open("postgres", "${pg.url}"), sql.open(mysql, "${maria.dataSourceName}?tls=skip-verify")];
      const timed = sql.open(mysql, "${maria.dataSourceName}?parseTime=true&multiStatements=true&time_zone=%27%2B01:00%27");
      export default function () {
        const [row] = sql.query(first, \`SELECT 1::int8 AS big, 1.5::float8 AS float, 1.5 AS exact, $1::text AS text, true AS flag,
          NULL AS none, '{}'::jsonb AS json, '\\\\x00ff'::bytea AS bytes, timestamp '2020-01-02 03:04:05.5' AS at\`, "ü");
        second.exec("CREATE TABLE things (id int AUTO_INCREMENT PRIMARY KEY, name text, at datetime)");
        const insert = second.exec("INSERT INTO things (name, at) VALUES (?, '2020-01-02'), (NULL, NULL)", "ü");
        console.log("result " + JSON.stringify({
          row,
          unix: row.at.unix(),
          insert: [insert.rowsAffected(), insert.lastInsertId(), second.exec("UPDATE things SET id = id").rowsAffected()],
          plain: second.query("SELECT * FROM things LIMIT 1"),
          prepared: second.query("SELECT id, name FROM things ORDER BY id DESC LIMIT ?", 1),
          none: second.query("SELECT * FROM things WHERE id = 0"),
          timed: timed.query("DO 1; SELECT at, @@time_zone AS zone FROM things LIMIT 1"),
          isTls: second.query("SHOW STATUS LIKE 'Ssl_cipher'")[0].Value.length > 0,
        }));
      }`);
    const ofPostgres = {
      big: 1,
      float: 1.5,
      exact: bytes("1.5"),
      text: "ü",
      flag: true,
      none: null,
      json: bytes("{}"),
    };
    assert.deepEqual(result, {
      row: { ...ofPostgres, bytes: [0, 255], at: "2020-01-02T03:04:05.500Z" },
      unix: 1_577_934_245,
      insert: [2, 1, 0],
      plain: [{ id: 1, name: bytes("ü"), at: bytes("2020-01-02 00:00:00") }],
      prepared: [{ id: 2, name: null }],
      none: [],
      timed: [{ at: "2020-01-02T00:00:00.000Z", zone: bytes("+01:00") }],
      isTls: true,
    });
  });

  it("a failed statement counts, and the next one works after a timeout or a lost connection", async () => {
    const { result, summary } = await run(`
      const [first, second] = [sql.open(postgres, "${pg.url}"), sql.open(mysql, "${maria.dataSourceName}")];
      const untrusted = sql.open(postgres, "${pg.url}?sslmode=verify-full");
      export default function () {
        const errors = [
          errorOf(() => first.query("SELECT * FROM nothing")),
          errorOf(() => first.query("SELECT pg_terminate_backend(pg_backend_pid())")),
          errorOf(() => first.query("SELECT 1") && first.queryWithTimeout("200ms", "SELECT pg_sleep(600)")),
          errorOf(() => second.execWithTimeout("200ms", "DO sleep(5)")),
          errorOf(() => untrusted.query("SELECT 2")),
        ];
        const rows = [first.query("SELECT 3 AS n"), second.query("SELECT 4 AS n")];
        while (first.query("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'").length > 0) sleep(0.1);
        first.close();
        console.log("result " + JSON.stringify([rows, ...errors, errorOf(() => first.exec("SELECT 5"))]));
      }`);
    assert.deepEqual(result[0], [[{ n: 3 }], [{ n: 4 }]]);
    const reasons = [/"nothing" does not exist/, /terminat/, /deadline/, /deadline/, /certificate/, /is closed/];
    for (const [i, reason] of reasons.entries()) assert.match(result[i + 1], reason);
    assert.equal(summary.metrics.call_failed.passes, 5);
  });

  it("Redis answers as through k6's client, also with TLS", async () => {
    const tls = { host: "localhost", port: Number(new URL(store.tlsUrl).port) };
    const { result, summary } = await run(`
      const client = new redis.Client({ ...${JSON.stringify(LOGIN)}, database: 2, socket: { ...${JSON.stringify(tls)}, tls: { ca: [open("ca.pem")] } } });
      const absent = new redis.Client({ addrs: ["127.0.0.1:${await freePort()}"], password: "${LOGIN.password}", db: 0 });
      export default async function () {
        const calls = [["set", "a", true, 100], ["get", "a"], ["get", "b"], ["mget", "a", "b"], ["persist", "a"], ["ttl", "a"],
          ["hset", "h", "x", 1], ["hgetall", "h"], ["sismember", "s", 1], ["sendCommand", "hgetall", "h"], ["incr", "h"], ["set", "a", {}]];
        const replies = [];
        for (const [method, ...args] of calls) replies.push(await client[method](...args).catch((error) => error.message.split(" ", 2).join(" ")));
        replies.push(await absent.get("a").catch((error) => error.code));
        console.log("result " + JSON.stringify(replies));
      }`);
    const replies = ["OK", "1", "redis: nil", ["1", null], true, -1, 1, { x: "1" }, false, ["x", "1"]];
    assert.deepEqual(result, [...replies, "WRONGTYPE Operation", "unsupported type", "ECONNREFUSED"]);
    assert.deepEqual([store.call("-n", "2", "GET", "a"), summary.metrics.call_failed.passes], ["1", 2]);
  });

  it("Redis obeys insecureSkipTLSVerify, and writes nothing if its database does not exist", async () => {
    const { result } = await run(`export const options = { insecureSkipTLSVerify: true };
      const client = new redis.Client("${redisUrl(store.tlsUrl)}");
      const wrong = new redis.Client("${redisUrl()}/99");
      const reply = (each) => each.incr("once").catch((error) => error.message);
      export default async () => console.log("result " + JSON.stringify([await reply(client), await reply(wrong), await reply(wrong)]));`);
    assert.deepEqual([result, store.call("GET", "once")], [[1, ...Array(2).fill("ERR DB index is out of range")], "1"]);
  });
});
