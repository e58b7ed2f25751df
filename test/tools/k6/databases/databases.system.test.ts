// Tests k6/x/sql and k6/x/redis against real servers, by what those have stored and counted.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { untilMembers } from "../../../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../../../support/agents.ts";
import { PRIVATE_FOLDERS } from "../../../support/cli.ts";
import { freePort } from "../../../support/free-port.ts";
import { itNightly, seedsOf } from "../../../support/nightly.ts";
import { Random } from "../../../support/random.ts";
import { LOGIN } from "../../../support/servers/broker-process.ts";
import { DATABASES, MariaDb, Postgres } from "../../../support/servers/databases.ts";
import { Redis } from "../../../support/servers/redis.ts";
import { until } from "../../../support/until.ts";
import { columnsOf, OWN_TYPES } from "./columns.ts";
import { run } from "./run.ts";

const bytes = (text) => [...Buffer.from(text)];

describe("k6's extensions for databases", DATABASES, () => {
  let pg, maria, store;
  before(async () => ([pg, maria, store] = await Promise.all([Postgres.start(), MariaDb.start(), Redis.start()])));
  before(() => pg.query(OWN_TYPES));
  after(() => Promise.all([pg, maria, store].map((server) => server?.stop())));
  const redisUrl = (url = store.url) => url.replace("//", `//${LOGIN.username}:${LOGIN.password}@`);

  itNightly("the servers' counts equal the summary's through a join and a leave", async (t) => {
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
      ["--to", a.apiUrl],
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
    assert.ok(summary.metrics.data_sent.count > 12_000 * 30 && summary.metrics.data_received.count > 12_000 * 4);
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
    const reasons = [
      /"nothing" does not exist/,
      /driver: bad connection/,
      /^pq: canceling statement .*57014/,
      /deadline/,
      /certificate/,
      /is closed/,
    ];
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
    const replies = ["OK", "1", "redis: nil", ["1", null], true, -1e-9, 1, { x: "1" }, false, ["x", "1"]];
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

  for (const seed of seedsOf("1", "2-10"))
    it(`a value of each type equals its copy after a script has passed it on, with seed ${seed}`, async () => {
      const ROWS = 12;
      const zone = "time_zone=%27%2B05:45%27";
      const handles = [
        [pg, `${pg.url}?TimeZone=America/New_York`],
        [pg, `${pg.url}?TimeZone=Asia/Kathmandu&options=-c%20DateStyle%3DGerman`],
        [maria, maria.dataSourceName],
        [maria, `${maria.dataSourceName}?parseTime=true&${zone}`, " WHERE 1 = ?"],
        [maria, `${maria.dataSourceName}?parseTime=true&loc=Local&interpolateParams=true`],
        [maria, `${maria.dataSourceName}?parseTime=true&loc=America%2FNew_York`, " WHERE 1 = ?"],
      ].map(([server, source, where = ""], i) => {
        const isMysql = server === maria;
        const columns = Object.entries(columnsOf(new Random(10 * seed + i), isMysql));
        const [from, to] = ["original", "copy"].map((name) => `${isMysql ? "shop." : ""}${name}_${seed}_${i}`);
        const rows = Array.from(
          { length: ROWS },
          (_, id) => `(${id}, ${columns.map(([, draw]) => (id === 0 ? "NULL" : draw()))})`,
        );
        const definition = `(id int, ${columns.map(([type], n) => `c${n} ${type}`)})${isMysql ? " CHARSET utf8mb4" : ""}`;
        const start = isMysql ? "SET NAMES utf8mb4;" : "";
        server.query(
          `${start} CREATE TABLE ${from} ${definition}; CREATE TABLE ${to} ${definition}; INSERT INTO ${from} VALUES ${rows}`,
        );
        const marks = Array.from({ length: columns.length + 1 }, (_, n) => (isMysql ? "?" : `$${n + 1}`));
        const script = `{ const db = sql.open(${isMysql ? "mysql" : "postgres"}, "${source}");
          for (const row of db.query("SELECT * FROM ${from}${where}", ...[${where && 1}]))
            db.exec("INSERT INTO ${to} VALUES (${marks})", ...Object.values(row)); }`;
        // Not every type has an operator for equality in PostgreSQL, and MariaDB's ignores case and spaces at the end.
        const differs = (n) =>
          isMysql
            ? `NOT (a.c${n} <=> b.c${n} AND BINARY a.c${n} <=> BINARY b.c${n})`
            : `a.c${n}::text IS DISTINCT FROM b.c${n}::text`;
        const differences = columns.map(
          ([type], n) =>
            `SELECT concat('${type.replaceAll("'", "")}: ', a.c${n}, ' became ', b.c${n}) FROM ${from} a JOIN ${to} b USING (id) WHERE ${differs(n)}`,
        );
        return {
          script,
          compare: () => [server.query(`SELECT count(*) FROM ${to}`), server.query(differences.join(";"))],
        };
      });
      const { output } = await run(`export default function () { ${handles.map(({ script }) => script).join("\n")} }`);
      for (const { compare } of handles) assert.deepEqual(compare(), [String(ROWS), ""], output);
      await until("no prepared statement is left", () =>
        maria.query("SHOW STATUS LIKE 'Prepared_stmt_count'").endsWith("\t0"),
      );
    });

  it("errors, arguments and parameters are those of Go's drivers", async () => {
    const closed = await freePort();
    const ofGo =
      "allowAllFiles=true&allowOldPasswords=1&allowFallbackToPlaintext=true&columnsWithAlias=true&timeTruncate=1s";
    const servers = `host=127.0.0.1,localhost port=${closed},${pg.port} user=${LOGIN.username} password=${LOGIN.password} dbname=shop`;
    const { result } = await run(`
      const first = sql.open(postgres, "${servers} target_session_attrs=read-write ssl_min_protocol_version=TLSv1.2 krbsrvname=a");
      const second = sql.open(mysql, "${maria.dataSourceName}?${ofGo}&connectionAttributes=a:b");
      const timed = sql.open(mysql, "${maria.dataSourceName}?parseTime=true&loc=Asia%2FTokyo");
      const caught = (call, pick) => { try { call(); } catch (error) { return [String(error), error.value.error() === error.message, pick(error.value)]; } };
      const text = (bytes) => String.fromCharCode(...bytes);
      export default function () {
        second.exec("CREATE TABLE once (id int PRIMARY KEY) SELECT 1 AS id");
        const [{ at, id, raw }] = first.query("SELECT timestamptz '2024-01-02 03:04:05.678901+00' AS at, gen_random_uuid() AS id, 'ab'::bytea AS raw");
        const [changed] = timed.query("SELECT timestamp '2024-01-02 09:00:00.000007' AS at").map((row) => row.at);
        changed.setUTCDate(3);
        console.log("result " + JSON.stringify([
          caught(() => first.exec("SELECT 1 / $1", 0), (value) => [value.code, value.severity, value.sQLState()]),
          caught(() => first.exec("SELECT 1,\\n  nothing, $1", "\\\\"), (value) => value.message),
          caught(() => second.exec("INSERT INTO once VALUES (?)", 1), (value) => [value.number, text(value.sql_state)]),
          errorOf(() => second.exec("SELECT ?", [65])),
          errorOf(() => sql.open(postgres, "${servers} target_session_attrs=standby").exec("SELECT 1")),
          errorOf(() => sql.open(mysql, "tcp(127.0.0.1:${closed})/").exec("SELECT 1")),
          first.query("SELECT encode($1, 'hex') AS a, $2::text AS b, $3::text AS c, $4::text AS d, $5::uuid = ANY($6) AS e, $7::timestamptz = '2024-01-03 00:00:00.000007+00' AS f",
            "\\\\x", 1e-7, raw, new Uint8Array([65]), id, [id], changed),
          second.query("SELECT id, 2 AS n FROM once AS o"),
          [second, timed].map((db) => text(db.query("SELECT concat(?) AS at", at)[0].at)),
        ]));
      }`);
    assert.deepEqual(result, [
      ["GoError: pq: division by zero (22012)", true, ["22012", "ERROR", "22012"]],
      ['GoError: pq: column "nothing" does not exist at position 2:3 (42703)', true, 'column "nothing" does not exist'],
      ["GoError: Error 1062 (23000): Duplicate entry '1' for key 'PRIMARY'", true, [1062, "23000"]],
      "sql: converting argument $1 type: unsupported type []interface {}, a slice of interface",
      "pq: the server does not match target_session_attrs",
      `dial tcp 127.0.0.1:${closed}: connect: connection refused`,
      [{ a: "5c78", b: "0.0000001", c: "ab", d: "A", e: true, f: true }],
      [{ "o.id": 1, n: 2 }],
      ["2024-01-02 03:04:05", "2024-01-02 12:04:05.678901"],
    ]);
  });

  it("what version 0.8 has accepted keeps its meaning, and no call fails that the server has answered", async () => {
    const { result, output } = await run(`
      const lists = sql.open(mysql, "${maria.dataSourceName}?interpolateParams=true&timeout=1000h");
      const prepared = sql.open(mysql, "${maria.dataSourceName}");
      const named = new redis.Client("${redisUrl()}?client_name=my%20test");
      const hasty = new redis.Client("${redisUrl()}?read_timeout=1");
      const dayOf = (rest) => sql.open(postgres, "${pg.url}?" + rest).query("SELECT $1::date AS day", "01/02/2024")[0].day;
      export default async function () {
        lists.exec("CREATE TABLE lists (id int, name text)");
        lists.exec("INSERT INTO lists VALUES ?", [[1, lists.query("SELECT 'Ann' AS name")[0].name], [2, new Date(0)]]);
        lists.exec("INSERT INTO lists SET ?", { id: 3, name: new Date(1500) });
        prepared.exec("INSERT INTO lists VALUES (4, ?)", ["a", 1]);
        const days = ["", "datestyle=ISO,DMY", "DateStyle=German", "options=-c%20datestyle%3DDMY"].map(dayOf);
        const replies = [await named.sendCommand("QUIT"), await named.set("a", 1), await hasty.set("a", 1)];
        const waiting = hasty.get("a");
        for (const endMs = Date.now() + 1200; Date.now() < endMs; );
        console.log("result " + JSON.stringify([days.map((day) => day.getUTCMonth() + 1), ...replies, await waiting]));
      }`);
    assert.deepEqual(result, [[1, 2, 2, 2], "OK", "OK", "OK", "1"]);
    const names = ["Ann", "1970-01-01", "1970-01-01 00:00:01.5", '["a",1]'];
    assert.deepEqual(maria.query("SELECT name FROM shop.lists ORDER BY id").split("\n"), names);
    assert.match(output, /refused the name/);
  });

  itNightly(
    "an interruption, the end of a run and a timeout of teardown or of a statement cancel the work on the servers",
    async () => {
      const scenarios = { judge: { executor: "shared-iterations", exec: "judge" } };
      for (const exec of ["thrown", "ended"])
        for (const WORK of "012") scenarios[exec + WORK] = { executor: "per-vu-iterations", exec, env: { WORK } };
      const work = () =>
        [
          pg.query("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"),
          maria.query("SELECT count(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SELECT n FROM locked%'"),
          /blocked_clients:(\d+)/.exec(store.call("INFO", "clients"))[1],
        ].join();
      maria.query("CREATE TABLE shop.locked (n int); INSERT INTO shop.locked VALUES (1)");
      // A prepared transaction keeps its lock without a connection.
      maria.query("XA START 'a'; UPDATE shop.locked SET n = 2; XA END 'a'; XA PREPARE 'a'");
      const running = run(
        `export const options = { teardownTimeout: "2s", scenarios: ${JSON.stringify(scenarios)} };
      const first = sql.open(postgres, "${pg.url}");
      const second = sql.open(mysql, "${maria.dataSourceName}?innodb_lock_wait_timeout=600");
      const third = new redis.Client("${redisUrl()}?read_timeout=0");
      const [SLEEP, LOCK] = ["SELECT pg_sleep(600)", "SELECT n FROM locked FOR UPDATE"];
      const works = [() => first.query(SLEEP), () => second.query(LOCK), () => third.sendCommand("BLPOP", "none", 0)];
      const work = () => works[__ENV.WORK]();
      export function thrown() {
        const look = () => third.exists("throw").then((found) => { if (found) throw new Error("enough"); setTimeout(look, 50); });
        look();
        return work();
      }
      export async function ended() {
        while (!(await third.exists("second"))) sleep(0.05);
        await work();
      }
      export async function judge() {
        while (!(await third.exists("abort"))) sleep(0.05);
        exec.test.abort();
      }
      export function teardown() {
        errorOf(() => second.query("SELECT 1") && second.queryWithTimeout("100ms", LOCK));
        first.query(SLEEP);
      }`,
        [],
        108,
      );
      const reaches = (what, counts) => Promise.race([running, until(what, () => work() === counts)]);
      await reaches("the first VUs are waiting", "1,1,1");
      store.call("SET", "throw", "1");
      await reaches("the iterations that an exception has interrupted have left no work", "0,0,0");
      store.call("SET", "second", "1");
      await reaches("the next VUs are waiting", "1,1,1");
      store.call("SET", "abort", "1");
      assert.match((await running).output, /teardown timed out/);
      await until("the run has left no work", () => work() === "0,0,0", 10_000);
      maria.query("XA ROLLBACK 'a'");
    },
  );

  itNightly(
    "the calls at a server that hangs or a connection that is killed fail, and the next ones work",
    async (t) => {
      const signals = await Redis.start();
      t.after(() => signals.stop());
      const running = run(`
      const second = sql.open(mysql, "${maria.dataSourceName}?readTimeout=1s");
      const third = new redis.Client("${redisUrl()}?read_timeout=1");
      const signals = new redis.Client("${redisUrl(signals.url)}?read_timeout=0");
      const both = async () => [errorOf(() => second.query("SELECT 1")) ?? "ok", await third.set("a", 1).catch((error) => error.timeout())];
      const step = async (name) => { await signals.set(name, 1); await signals.sendCommand("BLPOP", "go", 0); return both(); };
      export default async function () {
        await both();
        const late = () => errorOf(() => sql.open(mysql, "${maria.dataSourceName}?timeout=50ms").exec("SELECT 1"));
        const outcomes = [await step("freeze"), late(), await step("thaw"), errorOf(() => second.exec("KILL CONNECTION_ID()")), await both()];
        const waiting = third.sendCommand("BLPOP", "none", 0).catch(String);
        while ((await third.sendCommand("CLIENT", "KILL", "TYPE", "normal")) === 0) sleep(0.01);
        console.log("result " + JSON.stringify([...outcomes, await waiting, await both()]));
      }`);
      for (const step of ["freeze", "thaw"]) {
        await Promise.race([running, until(step, () => signals.call("EXISTS", step) === "1")]);
        await Promise.all([maria[step](), store[step]()]);
        signals.call("RPUSH", "go", "1");
      }
      const works = ["ok", "OK"];
      const late = `dial tcp ${/\((.*)\)/.exec(maria.dataSourceName)[1]}: i/o timeout`;
      const killed = "Error 1927 (70100): Connection was killed";
      assert.deepEqual((await running).result, [
        ["invalid connection", true],
        late,
        works,
        killed,
        works,
        "EOF",
        works,
      ]);
    },
  );
});
