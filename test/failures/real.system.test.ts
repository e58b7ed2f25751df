// Holds the examples of real runs against the log of a real target: for a script, other protocols, a crash and a restart.
// Needs: grpc

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { describe, it } from "node:test";
import { gzipSync } from "node:zlib";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { skip as lacksGrpc, startGrpc, TEST_PROTO } from "../support/servers/grpc.ts";
import { until } from "../support/until.ts";

/** `answer` gets the URL and the number of the request, and returns a status, headers and a body. */
async function startTarget(t, answer) {
  const log = new Map();
  const server = createServer(({ method, url }, response) => {
    const id = `request-${log.size}`;
    const [status, headers = {}, body = ""] = answer(new URL(url, "http://target"), log.size) ?? [
      200,
      {},
      '{"items":[]}',
    ];
    log.set(id, { method, url: origin + url, status });
    response.writeHead(status, { "x-request-id": id, ...headers }).end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const origin = `http://127.0.0.1:${server.address().port}`;
  return { origin, log };
}

async function startSwarm(t, size) {
  const processes = new AgentProcesses();
  t.after(() => processes.killAll());
  const folders = Array.from({ length: size }, temporaryFolder);
  const agents = [];
  const start = async () => {
    await processes.killAll();
    agents.length = 0;
    for (const [i, folder] of folders.entries()) {
      const flags = ["--workers", "1", "--allow-scripts", "--state-dir", folder, "--history-runs", "10"];
      agents.push(
        await processes.start({ env: process.env, name: `a${i}`, join: agents.map((one) => one.listen), flags }),
      );
    }
    await untilMembers(agents[0].apiUrl, size, 60_000);
  };
  await start();
  const get = async (path) => (await fetch(`${agents[0].apiUrl}/api/v1/runs/${path}`)).json();
  const run = async (name, content, ...flags) => {
    const file = join(temporaryFolder(), name);
    writeFileSync(file, typeof content === "string" ? content : JSON.stringify(content));
    const { stdout, stderr } = await loadswarm("publish", file, "--to", agents[0].apiUrl, ...flags);
    assert.notEqual(stdout, "", stderr);
    return stdout;
  };
  const results = async (...args) => {
    const summary = JSON.parse(await run(...args, "--json", "-"));
    return { ...summary, ...(await get(`${summary.run}/exchanges`)) };
  };
  return { agents, start, get, run, results };
}

function assertInLog({ failures, slowestRequests }, log) {
  const all = [...failures.flatMap(({ examples }) => examples), ...slowestRequests].filter(({ url }) => url);
  for (const { requestId, method, url, status } of all) assert.deepEqual({ method, url, status }, log.get(requestId));
}

const scriptFor = (origin) => `import http from "k6/http";
import exec from "k6/execution";
import { check } from "k6";
import { SharedArray } from "k6/data";
const users = new SharedArray("users", () => Array.from({ length: 20 }, (_, i) => ({ name: "u" + i })));
const products = new SharedArray("products", () => Array.from({ length: 50 }, (_, i) => i));
export const options = { scenarios: {
  all: { executor: "shared-iterations", vus: 4, iterations: 200 },
  admin: { executor: "shared-iterations", vus: 4, iterations: 12, exec: "admin" } } };
export const admin = () => void http.get("${origin}/report?name=" + users[0].name, { tags: { name: "report" } });
export const setup = () => void http.get("${origin}/setup");
export default function () {
  const k = exec.scenario.iterationInTest;
  for (let i = 0; i < products.length; i++) products[i];
  http.get("${origin}/user?name=" + users[k % 20].name, { tags: { name: "user" } });
  check(http.get("${origin}/pages/" + (1000 + k)), { "is whole": ({ body }) => body === "whole" });
  if (k !== 5) return;
  http.get("${origin}/moved");
  const [first, second] = [http.get("${origin}/first"), http.get("${origin}/second")];
  check(first.json(), { "has items": ({ items }) => items.length > 0 });
  check(second.status, { "is created": (status) => status === 201 });
}`;

function answerScript({ pathname, search }, number) {
  if (pathname === "/setup") return [502];
  if (pathname === "/report") return [409];
  if (pathname === "/moved") return [302, { location: "/zipped" }];
  if (pathname === "/zipped") return [500, { "content-encoding": "gzip" }, gzipSync("it broke")];
  if (search === "?name=u7") return [403];
  if (!pathname.startsWith("/pages/")) return undefined;
  const pod = `pod-${((number * 2654435761) >>> 16) % 3}`;
  return [200, { "x-pod": pod }, pod === "pod-1" ? "half" : "whole"];
}

describe("the examples of real runs", { concurrency: 2 }, () => {
  it("a script's failures have their requests, rows and instances, which outlast a restart of all agents", async (t) => {
    const [{ origin, log }, swarm] = await Promise.all([startTarget(t, answerScript), startSwarm(t, 2)]);
    const results = await swarm.results("script.js", scriptFor(origin), "--backend-header", "x-pod");
    assertInLog(results, log);
    const of = (part) => results.failures.find(({ reason }) => reason.includes(part));
    const exchangeOf = (part) => results.exchanges[of(part).examples[0].id];
    assert.deepEqual(of("Forbidden").common, { count: 10, row: { file: 'SharedArray "users"[7]', line: 0 } });
    assert.equal(of("Conflict").common?.row, undefined, "every request of that step has the row");
    assert.deepEqual(of("is whole").common, { count: of("is whole").count, instance: "pod-1" });
    assert.equal(results.addresses.find(({ name }) => name === "pod-1").failedChecks, of("is whole").count);
    assert.deepEqual(
      [exchangeOf("is whole").response.body.text, exchangeOf("Internal").response.body.text],
      ["half", "it broke"],
    );
    assert.deepEqual(
      [of("has items").examples[0].url, of("is created").examples[0].url],
      [`${origin}/first`, undefined],
    );
    assert.match(of("Bad Gateway").examples[0].agent, /^a[01]$/);
    await swarm.start();
    assert.deepEqual((await swarm.get(`${results.run}/exchanges`)).exchanges, results.exchanges);

    const bare = await swarm.results("script.js", scriptFor(origin), "--no-samples");
    assertInLog(bare, log);
    assert.deepEqual(bare.exchanges, {});
    assert.doesNotMatch(JSON.stringify(await swarm.get(bare.run)), /it broke|half/);
  });

  it("the examples of a crashed agent survive, and can be read while the run goes on", async (t) => {
    let isFailing = true;
    const [{ origin, log }, swarm] = await Promise.all([
      startTarget(t, () => (isFailing ? [503, {}, "busy"] : [200])),
      startSwarm(t, 3),
    ]);
    const steps = Array.from({ length: 12 }, (_, i) => ({ if: `vu == ${i}`, flow: [{ get: `/vu-${i}` }] }));
    const scenarios = {
      s: { executor: "constant-vus", vus: 12, duration: "1h", flow: [...steps, { think: "200ms" }] },
    };
    const id = (await swarm.run("plan.json", { name: "crash", target: origin, scenarios }, "--detach")).trim();
    const examples = async () => (await swarm.get(id)).failures.flatMap((failure) => failure.examples ?? []);
    await until("each VU has five examples", async () => (await examples()).length === 60, 60_000);
    isFailing = false;
    const before = await examples();
    assert.ok(before.some(({ agent }) => agent === "a2"));
    assert.equal((await swarm.get(`${id}/exchanges`)).exchanges[before[0].id].response.body.text, "busy");
    // The agent's neighbours get its report within a second.
    const { size } = log;
    await until("some seconds have passed", () => log.size > size + 180, 60_000);
    swarm.agents[2].kill();
    await loadswarm("stop", id, "--to", swarm.agents[0].apiUrl);
    await until("the run has ended", async () => (await swarm.get(id)).endedAt !== null, 90_000);
    const { exchanges } = await swarm.get(`${id}/exchanges`);
    assert.deepEqual(new Set(await examples()), new Set(before));
    assert.deepEqual(new Set(before.map((example) => exchanges[example.id].response.body.text)), new Set(["busy"]));
  });

  it("gRPC, WebSocket and TCP failures have the parts that their protocols have", { skip: lacksGrpc }, async (t) => {
    using grpc = await startGrpc();
    const [{ origin }, swarm] = await Promise.all([startTarget(t, () => [403, {}, "no sockets"]), startSwarm(t, 1)]);
    const flow = [
      {
        name: "grpc",
        grpc: `${grpc.origin}/test.Test/Echo`,
        message: { text: "hello" },
        expect: { json: { "$.text": "bye" } },
      },
      { name: "ws", ws: `${origin.replace("http", "ws")}/socket`, send: "hello" },
      { name: "tcp", send: "ping", to: "tcp://127.0.0.1:1" },
    ];
    const scenarios = { s: { executor: "shared-iterations", vus: 1, iterations: 1, flow } };
    const target = [grpc.origin, origin.replace("http", "ws"), "tcp://127.0.0.1:1"];
    const { failures, exchanges } = await swarm.results("plan.json", {
      name: "all",
      target,
      protos: [TEST_PROTO],
      scenarios,
    });
    const shown = failures.map(({ name, examples: [{ id, url }] }) => {
      const { protocol, request, response } = exchanges[id];
      return [name, url, protocol, request.body?.text, response?.body?.text];
    });
    assert.deepEqual(shown, [
      ["grpc", `${grpc.origin}/test.Test/Echo`, "grpc", '{"text":"hello"}', '{"text":"hello","number":0}'],
      ["tcp", "tcp://127.0.0.1:1", "tcp", "ping", undefined],
      ["ws", `${target[1]}/socket`, "ws", "hello", "no sockets"],
    ]);
  });
});
