// Runs k6 scripts and Artillery processors with a client from npm, in real sandboxes.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { figuresByKey } from "../../../node/summary/comparing/run-figures.ts";
import { loadswarm } from "../../support/cli.ts";
import { lineServer, project } from "../../support/line-client.ts";
import { itNightly } from "../../support/nightly.ts";
import { MAIN } from "../../support/program.ts";
import { until } from "../../support/until.ts";

const IMPORTS = 'import { Client, run } from "line-client"; import { measure } from "loadswarm/script";';

/** Each tool's files for a test that runs `top` once, and then `body` in an async function, `times` times. */
const TOOLS = {
  k6: (top, body, times = 1, files = {}) =>
    project({
      "main.js": `${IMPORTS} ${top}\nexport const options = { vus: ${times}, iterations: ${times} };
        export default async function () { ${body} }`,
      ...files,
    }),
  Artillery: (top, body, times = 1, files = {}) =>
    project({
      "test.json": {
        config: {
          target: "http://127.0.0.1:1",
          processor: "./main.mjs",
          phases: [{ duration: 1, arrivalCount: times }],
        },
        scenarios: [{ flow: [{ function: "go" }] }],
      },
      "main.mjs": `${IMPORTS} ${top}\nexport async function go() { ${body} }`,
      ...files,
    }),
};

async function run(file, ...flags) {
  const json = join(dirname(file), "summary.json");
  const { code, stdout, stderr } = await loadswarm("run", file, "--workers", "1", "--json", json, ...flags);
  return { code, text: stdout + stderr, json: () => readFileSync(json, "utf8") };
}

for (const [tool, write] of Object.entries(TOOLS)) {
  describe(`a package in ${tool}`, { concurrency: 2 }, () => {
    it("has its calls counted, fails one iteration if a listener throws, and shows no password", async () => {
      using server = await lineServer();
      const body = `const client = new Client(${server.port});
        client.on("line", (line) => { if (line === "slow" && ++state.lines === 2) throw new Error("a listener's mistake"); });
        console.log("using " + URL_OF_DB);
        await measure("bad", () => Promise.reject(new Error("cannot use " + URL_OF_DB))).catch(() => {});
        await measure("ask", () => client.ask("first"));
        await client.ask("slow");
        await measure("last", () => client.ask("last"));`;
      const top = 'import state from "state"; const URL_OF_DB = "postgres://app:hunter2@db/shop";';
      const state = { "node_modules/state/index.js": 'require("net"); module.exports = { lines: 0 };' };
      const manifest = { "package.json": { loadswarm: { shared: ["state"] } } };
      const { code, text, json } = await run(write(top, body, 4, { ...state, ...manifest }));
      const { steps, metrics, failedIterations, targets } = JSON.parse(json());
      assert.deepEqual(targets, [`tcp://127.0.0.1:${server.port}`]);
      assert.deepEqual([code, server.count("first"), failedIterations.exception], [99, 4, 1], text);
      assert.equal(server.count("last"), 3, text);
      assert.deepEqual(
        [
          steps.ask.requests,
          steps.bad.failed,
          metrics.calls.count,
          metrics.call_failed.passes,
          metrics.http_req_duration.count,
        ],
        [4, 4, 11, 4, 0],
      );
      const compared = figuresByKey(JSON.parse(json()));
      assert.ok(compared.has("call_duration med") && compared.has("http_req_duration{name:ask} med"));
      assert.match(text, /a listener's mistake/);
      assert.match(text, /npm packages opened 4 connections; .*call_duration\.+: avg=[\d.]+[mµ]?s /s);
      assert.doesNotMatch(text, /http_reqs/);
      assert.match(text, /using postgres:\/\/app:\*\*\*@db/);
      assert.doesNotMatch(text + json(), /hunter2/);
    });

    it("gives 111 for a refused host, although the test catches the error", async () => {
      using server = await lineServer();
      const body = `await new Client(${server.port}, "localhost").ask("a").catch(() => {});`;
      const { code, text } = await run(write("", body), "--allow-target", "127.0.0.2");
      assert.deepEqual([code, server.accepted], [111, 0], text);
      assert.match(text, /--allow-target localhost/);
    });

    for (const when of ["is loaded", "is called"]) {
      it(`fails the run if it hides that it was refused a write when it ${when}`, async () => {
        const logger = `require("net"); exports.note = () => require("fs/promises").appendFile("a.log", "").catch(() => {});`;
        const files = { "node_modules/logger/index.js": logger + (when === "is loaded" ? "exports.note();" : "") };
        const { code, text } = await run(write('import { note } from "logger";', "await note();", 1, files));
        assert.equal(code, 107, text);
        assert.match(text.replace(/\s+/g, " "), /the package logger calls fs\.appendFile/);
      });
    }

    it("goes on if it is refused a write to its own settings", async () => {
      const sdk = `require("net"); exports.note = () => require("fs/promises").mkdir("/home/a/.config/sdk").catch((e) => e.code);`;
      const files = { "node_modules/sdk/index.js": sdk };
      const { code, text } = await run(write('import { note } from "sdk";', "console.log(await note());", 1, files));
      assert.deepEqual([code, /EROFS/.test(text), /no request was sent/.test(text)], [111, true, true], text);
    });

    const addon = {
      "node_modules/fast-hash/index.js": 'require("path"); module.exports = require("./build/hash.node");',
      "node_modules/fast-hash/build/hash.node": "\0",
    };
    for (const [name, top, message] of [
      ["a native addon", 'import "fast-hash";', /native addon, but the package fast-hash needs one\. Use a package/],
      ["child_process", "run();", /the package line-client calls execSync of child_process\. Do that work before/],
      [
        "a connection in init code",
        'await new Client(1).ask("a");',
        /connection of the package line-client.*connect in setup/,
      ],
    ]) {
      it(`is named if it needs ${name}`, async () => {
        const { code, text } = await run(write(top, "", 1, addon));
        assert.equal(code, 107, text);
        assert.match(text.replace(/\s+/g, " "), message);
      });
    }
  });
}

it("judges thresholds on calls apart from HTTP and from a script's own metric, and passes without any", async () => {
  using server = await lineServer();
  const script = (top, body) =>
    project({
      "main.js": `${IMPORTS} const client = new Client(${server.port}); ${top}
    export default async () => { ${body} };`,
    });
  const thresholds = { "call_duration{name:ask}": ["min>=49", "med<1"], calls: ["count==14"], http_reqs: ["count==0"] };
  const [measured, unmeasured] = await Promise.all([
    run(
      script(
        `import { Counter } from "k6/metrics"; const own = new Counter("calls");
      export const options = ${JSON.stringify({ iterations: 2, thresholds })};`,
        'own.add(7); await measure("ask", () => client.ask("slow"));',
      ),
    ),
    run(script("", 'await client.ask("a");')),
  ]);
  const failed = JSON.parse(measured.json()).thresholds.filter(({ ok }) => !ok);
  assert.deepEqual([measured.code, failed.map(({ expression }) => expression)], [99, ["med<1"]], measured.text);
  assert.ok(failed[0].value >= 49, measured.text);
  assert.match(unmeasured.text, /PASSED.*not counted: what was sent to tcp:\/\/127\.0\.0\.1:\d+ outside measure/s);
});

itNightly(
  "keeps one connection for each VU through a join, counts what the target got, and is silent after a stop",
  async (t) => {
    using server = await lineServer();
    const startAgent = async (...flags) => {
      const places = ["--listen", "127.0.0.1:0", "--api", "127.0.0.1:0", "--workers", "1", "--history-runs", "0"];
      const child = spawn(process.execPath, [MAIN, "agent", ...places, "--allow-scripts", "--json", ...flags]);
      t.after(() => child.kill("SIGKILL"));
      child.stderr.resume();
      return JSON.parse(String((await once(child.stdout, "data"))[0]));
    };
    const file = project({
      "main.js": `import lines from "k6/x/lines"; import { sleep } from "k6";
      export const options = { vus: 8, duration: "5m" };
      let isNew = true;
      export default () => { if (isNew) lines.greet(); isNew = false; lines.ask("step"); sleep(0.1); };
      export function teardown() { lines.say("teardown"); sleep(1); lines.say("end"); }`,
      "package.json": { loadswarm: { extensions: { "k6/x/lines": "./lines.ts" } } },
      "lines.ts": `import { Client } from "line-client"; import { blockOn, measure } from "loadswarm/script";
      const client = new Client(${server.port});
      export default {
        greet() { client.beat(20); blockOn(client.ask("hello")); },
        ask: (text: string) => blockOn(measure("ask", () => client.ask(text))),
        say: (text: string) => blockOn(client.ask(text)),
      };`,
    });
    const first = await startAgent();
    const json = join(dirname(file), "summary.json");
    const running = loadswarm("run", file, "--to", first.api, "--json", json);
    await until("all VUs have begun", () => server.count("hello") === 8, 60_000);
    await startAgent("--join", first.listen);
    await until("a VU has moved", () => server.count("hello") > 8, 60_000);
    await sleep(1000);
    await until("each VU has one connection", () => server.open.size === 8);
    const exposed = await (await fetch(`${first.api}/metrics`)).text();
    assert.match(exposed, /^loadswarm_operations_total\{.*protocol="call",method="ask".*\} [1-9]/m);
    await loadswarm("stop", "--all", "--to", first.api);
    const { stdout, stderr } = await running;
    assert.deepEqual(server.lines.slice(-2), ["teardown", "end"], stdout + stderr);
    const { requests } = JSON.parse(readFileSync(json, "utf8"));
    const steps = server.count("step");
    assert.ok(
      requests.total <= steps && steps <= requests.total + requests.unanswered,
      JSON.stringify([steps, requests]),
    );
    await until("no connection is left", () => server.open.size === 0);
  },
);

for (const [tool, write] of Object.entries(TOOLS))
  it(`counts each request of a package once in ${tool}, in the totals and beside its call`, async (t) => {
    const seen = [];
    const server = createServer(({ url }, response) =>
      response.writeHead(seen.push(url) && Number(url.slice(1))).end(),
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close());
    const url = `http://127.0.0.1:${server.address().port}`;
    const sdk = `exports.get = (url) => new Promise((end) => require("http").get(url, (r) => r.resume().on("end", end)));
      exports.fetched = (url) => globalThis.fetch(url);`;
    const body = `await get("${url}/200");
      await measure("both", () => Promise.all([get("${url}/500"), fetched("${url}/201")]));
      await measure("wait", () => {});`;
    const file = write('import { fetched, get } from "sdk";', body, 2, { "node_modules/sdk/index.js": sdk });
    const { text, json } = await run(file);
    const { requests, metrics, steps, series, targets, packages, status } = JSON.parse(json());
    assert.deepEqual([seen.length, targets, status], [6, [url], { 200: 2, 201: 2, 500: 2 }], text);
    const inSeries = series.reduce((sum, point) => sum + point.requests, 0);
    assert.deepEqual([requests.total, inSeries, requests.failed, metrics.http_req_duration.count], [8, 8, 2, 6]);
    assert.deepEqual(
      [metrics.calls.count, steps.both.requests, packages.calls, packages.uncounted],
      [4, 2, 2, undefined],
    );
  });

it("says that measured calls have failed, although their requests have not", async (t) => {
  const server = createServer((_, response) => response.end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const call = (fails) =>
    `await measure("ask", () => fetch("http://127.0.0.1:${server.address().port}").then(() => ${fails} && Promise.reject(new Error("no")))).catch(() => {});`;
  const [all, half] = await Promise.all([call(true), call(true) + call(false)].map((body) => run(TOOLS.k6("", body))));
  assert.match(all.text, /FAILED: default threshold call_failed .*1 of 1 call failed/);
  assert.match(half.text, /FAILED: .*1 of 2 calls failed/);
});

describe("the copies of a package", { concurrency: 2 }, () => {
  const sdk = `let token; exports.logIn = (value) => (token = value);
    exports.get = (url) => fetch(url, { headers: { authorization: token } }).then((response) => response.text());`;

  async function withServer(use) {
    const seen = [];
    const server = createServer(({ url, headers }, response) =>
      response.end(String(seen.push([url, `/${headers.authorization}`]))),
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    const result = await use(`http://127.0.0.1:${server.address().port}`).finally(() => server.close());
    return { ...result, requests: seen.length, mixedUp: seen.filter(([path, token]) => path !== token).length };
  }

  const scriptFor = (
    url,
    vus,
    top = "",
  ) => `import { get, logIn } from "sdk"; import { measure } from "loadswarm/script"; ${top}
    export const options = {
      scenarios: { all: { executor: "per-vu-iterations", vus: ${vus}, iterations: 2 } },
      thresholds: { "http_reqs{call:read}": ["count==${2 * vus}"] },
    };
    logIn("user" + __VU);
    export default () => measure("read", () => get("${url}/user" + __VU));`;

  it("keep the users of three agents apart, and a threshold selects their requests by the call", async () => {
    const { code, text, requests, mixedUp } = await withServer((url) =>
      run(project({ "main.js": scriptFor(url, 20), "node_modules/sdk/index.js": sdk }), "--agents", "3"),
    );
    assert.deepEqual([code, requests, mixedUp], [0, 40, 0], text);
    assert.doesNotMatch(text, /VUs shared/);
  });

  it("are shared, which makes the run incomplete, if they would not fit, and those that fit are not", async () => {
    const big = 'require("net"); exports.table = Buffer.alloc(8e6, 1);';
    const files = { "node_modules/sdk/index.js": sdk, "node_modules/big/index.js": big };
    const { code, text, json, requests, mixedUp } = await withServer((url) =>
      run(project({ "main.js": scriptFor(url, 200, 'import "big";'), ...files }), "--script-memory", "600MiB"),
    );
    assert.deepEqual([code, requests, mixedUp], [111, 400, 0], text);
    assert.deepEqual(JSON.parse(json()).packages.shared, [{ name: "big", reason: "memory" }]);
    assert.match(text, /VUs shared big, because/);
  });
});
