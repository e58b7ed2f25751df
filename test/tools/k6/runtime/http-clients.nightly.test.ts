// Crosses each HTTP client and a raw socket with each rule for sockets, and judges by what the server has received.
// Process: its own, because packages patch the sockets of their thread.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http2";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Budget } from "../../../../node/budget/budget.ts";
import { useBudget } from "../../../../node/budget/thread-budget.ts";
import { Gate } from "../../../../node/engine/session/gate.ts";
import { confine } from "../../../../node/net/confinement.ts";
import { compileScript } from "../../../../node/tools/k6/loader/compile/compile.ts";
import { CERTIFICATE } from "../../../engine/certificate.ts";
import { CLIENTS, RAW, scriptWithClients, webServer } from "../../../support/http-clients.ts";
import { until } from "../../../support/until.ts";
import { loadFile } from "./support.ts";

const ALL = [...CLIENTS, RAW];
const POLICY = { allow: ["127.0.0.1", "::1"] };
confine(POLICY);

/** Each VU has one of the clients. */
const FILE = scriptWithClients(`export const options = JSON.parse(__ENV.OPTIONS);
  const client = ${JSON.stringify(ALL)}[__VU - 1];
  export default () => send(client, JSON.parse(__ENV.ORIGINS), __ENV.PATH).then(
    (status) => console.log(client, status), (error) => console.log(client, error.code ?? error.cause.code));`);

const compiled = await compileScript(FILE);

async function load(origins, { path = "ok", options = {}, hosts } = {}) {
  let isOpen = true;
  const gate = new Gate(
    () => isOpen,
    () => {},
  );
  const env = { ORIGINS: JSON.stringify(origins), PATH: path, OPTIONS: JSON.stringify(options) };
  const planned = { tls: { ca: CERTIFICATE }, hosts };
  const run = await loadFile(FILE, { compiled, gate, env, planned, policy: POLICY, selectors: [{ error_code: "1" }] });
  const dispose = run[Symbol.dispose];
  return Object.assign(run, {
    startAll: () => ALL.map((_, vu) => run.start(vu)),
    iterateAll: () => Promise.all(ALL.map((_, vu) => run.iterate(vu))),
    /** Lists the rows of requests, each as its client and these fields. */
    requests: (...fields) =>
      run
        .rows("http_reqs")
        .filter(({ count, unanswered }) => count + unanswered > 0)
        .map((row) => [clientOf(row), ...fields.map((field) => row[field] ?? "")].join(" "))
        .sort(),
    setOpen(value) {
      isOpen = value;
      gate.release(1000);
    },
    [Symbol.dispose]() {
      run.runner.close();
      dispose();
    },
  });
}

/** Over HTTP/2, got first opens a connection without a request, to learn whether the server speaks it. */
const clientOf = ({ name, method, protocol }) =>
  protocol === "call" ? RAW : method === "CONNECT" ? "got-2" : name.split("/")[3];

const each = (clients, text) => clients.map((client) => `${client} ${text}`).sort();

describe("every request is counted once", () => {
  for (const [path, expected] of [
    ["ok", "200 true "],
    ["503", "503 false 1503"],
  ])
    it(`with the status of /${path}`, async () => {
      using server = await webServer();
      using run = await load(server.originsAt("localhost"), { path });
      await run.iterateAll();
      await run.iterateAll();
      assert.deepEqual(server.clients(), [...ALL, ...ALL].sort(), run.logs.join("\n"));
      assert.deepEqual(
        run.requests("count", "status", "expected_response", "error_code"),
        each(CLIENTS, `2 ${expected}`),
      );
      for (const row of run.rows("http_reqs")) assert.ok(row.bytesSent > 0 && row.bytesReceived > 0, row.name);
      const uncounted = run.rows("loadswarm.uncounted_writes").map(({ origin, sum }) => [origin, sum]);
      assert.deepEqual(uncounted, [[`tcp://localhost:${server.ports[0]}`, 2]]);
    });

  it("as failed if the target ends the connection", async () => {
    using server = await webServer();
    using run = await load(server.originsAt("localhost"), { path: "reset" });
    await run.iterateAll();
    assert.deepEqual(run.requests("count", "status", "expected_response"), each(CLIENTS, "1 0 false"));
  });

  it("as failed if nothing listens", async () => {
    using run = await load(["https://127.0.0.1:2", "https://127.0.0.1:2"]);
    await run.iterateAll();
    assert.deepEqual(run.requests("count", "error_code"), each(CLIENTS, "1 1212"));
  });
});

it("a client that closes its stream has timed out if the body hangs, and not if it is plain text that moves", async () => {
  const server = createServer((request, response) => {
    response.writeHead(200, { "content-type": "text/plain" }).write("a");
    if (request.url !== "/moves") return;
    const timer = setInterval(() => response.write("b"), 50);
    response.on("close", () => clearInterval(timer));
  });
  await once(server.unref().listen(0, "127.0.0.1"), "listening");
  const file = scriptWithClients(`import http2 from "node:http2";
    export default async () => {
      const session = http2.connect("http://127.0.0.1:${server.address().port}");
      for (const [path, pieces] of [["/hangs", 1], ["/moves", 5]])
        await new Promise((resolve) => {
          let seen = 0;
          const stream = session.request({ ":path": path }).on("close", resolve);
          stream.on("data", () => ++seen === pieces && setTimeout(() => stream.close(), 5));
        });
      session.close();
    };`);
  using run = await loadFile(file, { policy: POLICY });
  await run.iterate(0);
  run.runner.close();
  server.close();
  const rows = run.rows("http_reqs").map((row) => `${row.name.split("/").at(-1)} ${row.expected_response}`);
  assert.deepEqual(rows.sort(), ["hangs false", "moves true"]);
});

describe("a request is named by the address that it goes to", () => {
  const file = scriptWithClients(`import http2 from "node:http2";
    export default async () => {
      const [first, second] = JSON.parse(__ENV.ORIGINS);
      const host = "shop.test";
      const tlsOptions = { ca, checkServerIdentity: () => undefined };
      await new Promise((resolve) => https.get(first + "/https-1/ok", { ...tlsOptions, headers: { host } }, (r) => resolve(r.resume())));
      const session = http2.connect(second, tlsOptions);
      for (const headers of [{ ":path": "/http2-2/own", ":authority": host }, { ":path": "/http2-2/own-host", host }])
        await new Promise((resolve) => session.request(headers).on("end", resolve).resume());
      session.close();
    };`);

  for (const host of ["127.0.0.1", "[::1]"])
    it(`${host}, whatever its Host header says`, async () => {
      using server = await webServer();
      const origins = server.originsAt(host);
      const hosts = { "::1": "127.0.0.1" };
      using run = await loadFile(file, {
        env: { ORIGINS: JSON.stringify(origins) },
        planned: { hosts },
        policy: POLICY,
      });
      await run.iterate(0);
      run.runner.close();
      const names = run.rows("http_reqs").map(({ name }) => name);
      const expected = [`${origins[0]}/https-1/ok`, `${origins[1]}/http2-2/own`, `${origins[1]}/http2-2/own-host`];
      assert.deepEqual([server.seen.length, names.sort()], [3, expected.sort()], run.logs.join("\n"));
    });
});

describe("the allow-list", () => {
  it("drops the iteration, and counts no request", async () => {
    using server = await webServer();
    // Only the server's own address is allowed.
    using run = await load(server.originsAt("127.0.0.2"));
    await run.iterateAll();
    assert.deepEqual([run.ledger().dropped, run.requests("count")], [ALL.length, []]);
    assert.equal(run.rows("loadswarm.refused_hosts")[0].sum, ALL.length);
  });
});

describe("hosts", () => {
  it("replaces a name and a port, and the certificate is still verified against the name", async () => {
    using replaced = await webServer();
    using meant = await webServer();
    const hosts = Object.fromEntries(
      replaced.ports.map((port, i) => [`localhost:${port}`, `127.0.0.1:${meant.ports[i]}`]),
    );
    using run = await load(replaced.originsAt("localhost"), { hosts });
    await run.iterateAll();
    assert.deepEqual([replaced.accepted, meant.clients()], [0, ALL.toSorted()], run.logs.join("\n"));
    using wrong = await load(meant.originsAt("shop.test"), { hosts: { "shop.test": "127.0.0.1" } });
    await wrong.iterateAll();
    assert.deepEqual([meant.seen.length, wrong.requests("error_code")], [ALL.length, each(CLIENTS, "1311")]);
  });
});

describe("a blocked host gets no connection, and its requests fail as those of k6/http do", () => {
  for (const [what, host, options, code] of [
    ["blockHostnames", "localhost", { blockHostnames: ["*host"] }, 1111],
    ["blacklistIPs", "127.0.0.1", { blacklistIPs: ["127.0.0.0/8"] }, 1110],
    ["blacklistIPs behind a name", "localhost", { blacklistIPs: ["127.0.0.0/8"] }, 1110],
  ])
    it(what, async () => {
      using server = await webServer();
      using run = await load(server.originsAt(host), { options });
      await run.iterateAll();
      assert.deepEqual(
        [server.accepted, run.requests("count", "expected_response", "error_code")],
        [0, [...each(CLIENTS, `1 false ${code}`), `${RAW} 1 false `].sort()],
      );
      assert.ok(run.logs.includes(`${RAW} EACCES`), run.logs.join("\n"));
    });
});

describe("without the lease, nothing is sent until it is back", () => {
  for (const isConnected of [false, true])
    it(isConnected ? "on open connections" : "on new connections", async () => {
      using server = await webServer();
      using run = await load(server.originsAt("localhost"));
      if (isConnected) await run.iterateAll();
      const before = [server.seen.length, server.accepted];
      run.setOpen(false);
      const ended = run.iterateAll();
      await sleep(500);
      assert.deepEqual([server.seen.length, server.accepted], before);
      run.setOpen(true);
      await ended;
      assert.equal(server.seen.length, before[0] + ALL.length, run.logs.join("\n"));
      assert.deepEqual(run.requests("count", "status"), each(CLIENTS, `${isConnected ? 2 : 1} 200`));
    });
});

describe("a stop", () => {
  it("sends nothing that was waiting, on open connections too", async () => {
    using server = await webServer();
    using run = await load(server.originsAt("localhost"));
    await run.iterateAll();
    run.setOpen(false);
    const started = run.startAll();
    await sleep(200);
    for (const { iteration } of started) iteration.interrupt();
    run.runner.close();
    run.setOpen(true);
    await sleep(300);
    assert.deepEqual([server.clients(), run.requests("count", "unanswered")], [ALL.toSorted(), each(CLIENTS, "1 0")]);
  });

  it("counts the requests in flight as unanswered", async () => {
    using server = await webServer();
    using run = await load(server.originsAt("localhost"), { path: "hang" });
    const started = run.startAll();
    await until("all have arrived", () => server.seen.length === ALL.length);
    for (const { iteration } of started) iteration.interrupt();
    run.runner.close();
    await sleep(100);
    assert.deepEqual([run.requests("count", "unanswered"), run.rows("failures")], [each(CLIENTS, "0 1"), []]);
  });
});

describe("the budget", () => {
  it("refuses the connection, which is no failure of the target", async (t) => {
    using server = await webServer();
    using run = await load(server.originsAt("localhost"));
    const budget = Budget.allocate(1);
    Object.defineProperty(budget, "maxConnections", { value: 0 });
    useBudget(budget, 0);
    t.after(() => useBudget(Budget.allocate(1), 0));
    await run.iterateAll();
    assert.deepEqual([server.accepted, run.requests("count", "unanswered")], [0, each(CLIENTS, "0 1")]);
  });
});
