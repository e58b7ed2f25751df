// Tests by the target's log that a plan behaves as a user would: with cookies, redirects and a login that fails.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { loadswarm, temporaryFolder } from "../support/cli.ts";

const TWICE = { executor: "shared-iterations", vus: 1, iterations: 2 };

async function listening(t, server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => void server.close());
  return `http://127.0.0.1:${server.address().port}`;
}

/** A shop whose account page needs the cookie of a login, and whose API takes any cookie for a forged request. */
async function shop(t, create = createServer) {
  const log = [];
  const answer = ({ url, headers: { cookie = "" } }, response) => {
    log.push(`${url} ${cookie}`.trim());
    if (url === "/login") response.writeHead(200, { "set-cookie": `sid=${log.length}` });
    else if (url === "/account" && cookie === "") response.writeHead(302, { location: "/login?state=abcdefgh" });
    else if (url === "/api" && cookie !== "") response.writeHead(403);
    else if (url === "/cached") response.writeHead(304);
    else if (url.startsWith("/wrong")) response.writeHead(401);
    response.end();
  };
  return { log, target: await listening(t, create(answer)) };
}

async function run(source, ...flags) {
  const folder = temporaryFolder();
  const file = typeof source === "string" ? source : join(folder, "test.json");
  if (file !== source) writeFileSync(file, JSON.stringify(source));
  const { code, stdout } = await loadswarm("run", file, "--workers", "1", ...flags);
  return { code, stdout: stdout.replace(/\s+/g, " ") };
}

const planOf = (target, scenario) => ({ name: "shop", target, scenarios: { s: { ...TWICE, ...scenario } } });
const gets = (...paths) => paths.map((get) => ({ get }));

describe("a plan", { concurrency: 3 }, () => {
  for (const [client, http, create] of [
    ["HTTP/1.1", undefined, createServer],
    ["HTTP/2", { version: 2 }, createHttp2Server],
    ["undici", { client: "undici" }, createServer],
  ])
    it(`keeps cookies within an iteration over ${client}`, async (t) => {
      const { log, target } = await shop(t, create);
      const { code } = await run(planOf(target, { http, flow: gets("/", "/login", "/account", "/login", "/account") }));
      const ofIteration = (n) => [
        "/",
        "/login",
        `/account sid=${n + 2}`,
        `/login sid=${n + 2}`,
        `/account sid=${n + 4}`,
      ];
      assert.deepEqual([code, log], [0, [...ofIteration(0), ...ofIteration(5)]]);
    });

  it("keeps a cookie of a head that arrives in parts, and one that the last step of a VU gets", async (t) => {
    const cookies = [];
    const server = createTcpServer({ noDelay: true }, (socket) =>
      socket
        .on("error", () => {})
        .on("data", async (bytes) => {
          cookies.push(/^cookie: (.*)\r/im.exec(bytes)?.[1]);
          const header = String(bytes).startsWith("GET /set") ? "Set-Cookie: a=1" : "Set-Biscuit: b=2";
          for (const part of [
            "HTTP/1.1 200 OK\r\nx: y\r\n",
            header.slice(0, 6),
            `${header.slice(6)}\r\n`,
            "content-length: 0\r\n\r\n",
          ])
            await sleep(20, socket.write(part));
        }),
    );
    await run(planOf(await listening(t, server), { vuSetup: gets("/"), flow: gets("/set") }));
    assert.deepEqual(cookies, [undefined, undefined, "a=1"]);
  });

  it("sends a step's own cookie in place of the one of that name in the jar", async (t) => {
    const { log, target } = await shop(t);
    const own = ["sid=mine", "theme=dark"].map((cookie) => ({ get: "/", headers: { Cookie: cookie } }));
    await run(planOf(target, { iterations: 1, flow: [{ get: "/login" }, ...own] }));
    assert.deepEqual(log, ["/login", "/ sid=mine", "/ theme=dark; sid=1"]);
  });

  it("says how to send no cookies if the target refuses them, and then sends none", async (t) => {
    const { log, target } = await shop(t);
    const flow = gets("/login", "/api");
    const refused = await run(planOf(target, { flow }));
    assert.equal(refused.code, 99);
    assert.match(refused.stdout, /http: \{ cookies: false \}/);
    assert.equal((await run(planOf(target, { flow, http: { cookies: false } }))).code, 0);
    assert.deepEqual(log.slice(4), ["/login", "/api", "/login", "/api"]);
  });

  it("fails at a redirect, and shows where it leads and the lines that follow or expect it", async (t) => {
    const { target } = await shop(t);
    const { code, stdout } = await run(planOf(target, { flow: gets("/account") }));
    assert.equal(code, 99);
    for (const text of ["a redirect to /login", "redirects: 5", "expect: { status: 302 }"])
      assert.ok(stdout.includes(text), stdout);
    assert.ok(!stdout.includes("abcdefgh"));
  });

  for (const [what, scenario, code] of [
    ["it expects", { flow: [{ get: "/account", expect: { status: 302 } }] }, 0],
    ["it follows", { flow: [{ get: "/account", redirects: 5 }] }, 0],
    ["one step does not follow", { http: { redirects: 5 }, flow: [{ get: "/account", redirects: 0 }] }, 0],
    ["is only a 304", { flow: gets("/cached") }, 0],
    ["no step follows", { http: { redirects: 0 }, flow: gets("/account") }, 99],
    ["passes its other checks", { flow: [{ get: "/account", expect: { maxDuration: "1m" } }] }, 99],
  ])
    it(`exits with ${code} for a redirect that ${what}`, async (t) => {
      assert.equal((await run(planOf((await shop(t)).target, scenario))).code, code);
    });

  it("from a URL fails at a redirect, unless --expect-status names it", async (t) => {
    const url = `${(await shop(t)).target}/account`;
    assert.equal((await run(url, "-n", "2")).code, 99);
    assert.equal((await run(url, "-n", "2", "--expect-status", "302")).code, 0);
  });

  for (const load of [
    { executor: "constant-vus", vus: 2 },
    { executor: "constant-arrival-rate", rate: 200 },
  ])
    it(`with ${load.executor} tries a wrong password only a few times`, async (t) => {
      const times = [];
      const server = createServer((_, response) => times.push(performance.now()) && response.writeHead(401).end());
      const scenario = { ...load, duration: "4s", gracefulStop: "0s", vuSetup: gets("/wrong"), flow: gets("/") };
      const { code } = await run({ name: "login", target: await listening(t, server), scenarios: { s: scenario } });
      // Arrivals that come before the first failures are known each try once, and a busy machine has more of them.
      const later = times.filter((atMs) => atMs > times[0] + 1500);
      assert.ok(
        code !== 0 && times.length > 0 && later.length <= 8,
        `${later.length} of ${times.length}, code ${code}`,
      );
    });

  it("does not hold back the other VUs for one whose login fails", async (t) => {
    const { log, target } = await shop(t);
    const data = { users: { fields: ["path"], rows: [["wrong"], ["login"]], order: "per-vu" } };
    const scenario = {
      executor: "per-vu-iterations",
      vus: 2,
      iterations: 3,
      vuSetup: gets("/{{ path }}"),
      flow: gets("/account"),
    };
    const startMs = performance.now();
    await run({ ...planOf(target, scenario), data });
    const count = (path) => log.filter((line) => line.startsWith(path)).length;
    assert.deepEqual([count("/wrong"), count("/login"), count("/account")], [3, 1, 3]);
    assert.ok(performance.now() - startMs > 750 + 1500, "the second delay is twice the first");
  });
});
