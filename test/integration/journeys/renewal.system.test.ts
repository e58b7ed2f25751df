// Tests logins that go wrong in a renewal, and the flags of a test with seeding, by what the target receives.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, beforeEach, describe, it } from "node:test";
import { untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { loadswarm, temporaryFolder } from "../../support/cli.ts";
import { describeNightly } from "../../support/nightly.ts";
import { until } from "../../support/until.ts";

const folder = temporaryFolder();
const processes = new AgentProcesses();

let requests, laterLogin, failsLogin, url, agents;
const to = (path) => requests.filter((one) => one.path === path);
const tokens = () => [...new Set(to("/load").map(({ token }) => token))];
const target = createServer((request, response) => {
  const { pathname: path, searchParams: query } = new URL(request.url, "http://target");
  requests.push({ path, query, token: request.headers.authorization });
  response.setHeader("content-type", "application/json");
  if (path === "/register") response.statusCode = 404;
  if (path === "/create" && to(path).length > 1) response.statusCode = 409;
  if (path === "/login" && failsLogin(to(path).length)) return response.writeHead(503).end("{}");
  if (path === "/login" && to(path).length > 1 && laterLogin !== null) return laterLogin(response);
  response.end(JSON.stringify({ token: `token-${to("/login").length}` }));
});

before(async () => {
  await once(target.listen(0, "127.0.0.1"), "listening");
  url = `http://127.0.0.1:${target.address().port}`;
  agents = [];
  for (const name of ["one", "two"]) {
    const flags = ["--workers", "1", "--log-level", "error", "--allow-scripts"];
    agents.push(await processes.start({ env: process.env, name, join: agents.map(({ listen }) => listen), flags }));
  }
  for (const { apiUrl } of agents) await untilMembers(apiUrl, 2, 60_000);
});

beforeEach(() => {
  requests = [];
  laterLogin = null;
  failsLogin = () => false;
});

after(async () => {
  await processes.end();
  target.close();
  rmSync(folder, { recursive: true });
});

function fileOf(name, text) {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

/** Runs a long test until the target has seen enough, and then stops it. `meanwhile` runs just before that. */
async function runUntil(command, hasEnough, meanwhile = () => {}, every = "1s") {
  const running = loadswarm(
    ...command,
    "--to",
    agents[0].apiUrl,
    "--renew-every",
    every,
    "--json",
    join(folder, "s.json"),
  );
  await Promise.race([
    until("the target has seen enough", hasEnough, 90_000),
    running.then(({ stderr }) => assert.fail(stderr)),
  ]);
  await meanwhile();
  await loadswarm("stop", "--all", "--to", agents[0].apiUrl);
  const { stdout, stderr } = await running;
  return stdout + stderr;
}

const scriptOf = (login) => `import http from "k6/http";
import { check, sleep } from "k6";
import exec from "k6/execution";
export const options = { vus: 2, duration: "5m" };
export function setup() {
  http.post("${url}/register");
  const response = http.post("${url}/login");
  ${login}
}
export default function (data) {
  http.get("${url}/load", { headers: { authorization: data.token } });
  sleep(0.1);
}`;

const answer = (status, body) => (response) => response.writeHead(status).end(body);

describe("a script's renewal keeps the good token, and the run goes on", () => {
  const FAULTS = {
    "a status that the setup did not get": [
      answer(503, "down"),
      "return { token: response.body };",
      /login failed with status 503/,
    ],
    "another shape": [answer(200, "{}"), 'return { token: "Bearer " + response.json("token") };', /lacks token/],
    "a failed check": [
      answer(200, "maintenance"),
      'check(0, { "is JSON": () => response.body[0] === "{" }); return { token: response.body };',
      /check "is JSON" failed/,
    ],
    "an abort": [
      answer(200, "{}"),
      'if (!response.json("token")) exec.test.abort("no login"); return response.json();',
      /no login/,
    ],
  };
  for (const [name, [later, login, reason]] of Object.entries(FAULTS))
    it(`after ${name}`, async () => {
      laterLogin = later;
      const output = await runUntil(
        ["publish", fileOf("script.js", scriptOf(login))],
        () => to("/login").length > 3 && to("/load").length > 3,
      );
      assert.equal(tokens().length, 1, tokens().join());
      assert.match(output.replace(/\s+/g, " "), new RegExp(`the last error, on agent (one|two): .*${reason.source}`));
    });
});

it("a request that failed in the setup too fails no renewal, and a metric has the value's age", async () => {
  const command = ["publish", fileOf("script.js", scriptOf("return response.json();"))];
  await runUntil(
    command,
    () => tokens().length > 2,
    async () => {
      const text = await (await fetch(`${agents[1].apiUrl}/metrics`)).text();
      assert.match(text, /^loadswarm_setup_age_seconds\{.*\} \d/m);
    },
  );
});

describe("a script's renewal takes a good token", () => {
  const LOGINS = {
    "although the user that the setup has created exists": `check(http.post("URL/create"), { created: (one) => one.status === 200 });
      return response.json();`,
    "that its second try has got": `return (response.status === 200 ? response : http.post("URL/login")).json();`,
  };
  for (const [name, login] of Object.entries(LOGINS))
    it(name, async () => {
      if (login.includes("/login")) failsLogin = (count) => count % 2 === 0;
      const file = fileOf("script.js", scriptOf(login.replace("URL", url)));
      assert.doesNotMatch(await runUntil(["publish", file], () => tokens().length > 2), /the last error/);
    });

  it("before the load, if the login of the setup has failed", async () => {
    failsLogin = (count) => count < 3;
    const file = fileOf("script.js", scriptOf('return { token: response.json("token") };'));
    await runUntil(["publish", file], () => tokens().includes("token-3"), undefined, "1h");
    assert.equal(to("/login").length, 3);
  });
});

it("artillery run renews the variables of before, also beside a processor", async () => {
  fileOf("hooks.js", "module.exports = { nothing: (context, events, done) => done() };");
  const file = fileOf(
    "test.yml",
    `config: { target: "${url}", processor: ./hooks.js, phases: [{ duration: 300, arrivalRate: 10 }] }
before: { flow: [{ post: { url: /login, capture: { json: $.token, as: token } } }] }
after: { flow: [{ post: { url: /logout } }] }
scenarios: [{ flow: [{ function: nothing }, { get: { url: /load, headers: { authorization: "{{ token }}" } } }] }]`,
  );
  const output = await runUntil(["artillery", "run", file], () => tokens().length > 2);
  assert.deepEqual([tokens().filter((token) => !/^token-\d+$/.test(token)), to("/logout").length], [[], 1]);
  assert.match(output, /each renewal repeats the whole setup/);
});

describeNightly("a script that seeds", () => {
  const seeding = () =>
    fileOf(
      "seeding.js",
      `import http from "k6/http";
export const options = {
  ext: { loadswarm: { startAfter: { load: "seed" } } },
  scenarios: {
    seed: { executor: "per-vu-iterations", vus: 3, iterations: 2, exec: "seed" },
    load: { executor: "per-vu-iterations", vus: 4, iterations: 2 },
  },
  thresholds: { "iterations{scenario:seed}": ["count==6"] },
};
let hasSeeded = false;
export const seed = () => void http.post("${url}/seed?id=" + __VU + "." + __ITER, String((hasSeeded = true)));
export default () => void http.get("${url}/load?id=" + __VU + "." + __ITER + "&seeded=" + hasSeeded);`,
    );
  const valuesOf = (path, name) => to(path).map(({ query }) => query.get(name));

  it("has other VUs for its load, and each scenario has the rate of its own time", async () => {
    const { stdout } = await loadswarm("publish", seeding(), "--to", agents[0].apiUrl, "--json", "-");
    const ids = [1, 2, 3, 4, 5, 6, 7].flatMap((vu) => [`${vu}.0`, `${vu}.1`]);
    assert.deepEqual([...valuesOf("/seed", "id"), ...valuesOf("/load", "id")].sort(), ids);
    assert.deepEqual([...new Set(valuesOf("/load", "seeded"))], ["false"]);
    const { seed, load } = JSON.parse(stdout).scenarios;
    assert.ok(seed.seconds > 0 && seed.seconds < load.startSeconds, JSON.stringify({ seed, load }));
    assert.ok(Math.abs(seed.rate * seed.seconds - 6) < 1);
  });

  for (const command of [["publish"], ["k6", "run"]])
    it(`seeds as written under the flags of ${command.join(" ")}`, async () => {
      const { code, stderr } = await loadswarm(
        ...command,
        seeding(),
        "--to",
        agents[0].apiUrl,
        "--vus",
        "2",
        "--iterations",
        "5",
      );
      assert.deepEqual([code, to("/seed").length, to("/load").length], [0, 6, 5], stderr);
    });

  it("seeds once before the steps of breakpoint", async () => {
    const range = ["--rate", "5", "--max-rate", "10", "--step-duration", "2s", "--recovery", "0s"];
    const { stdout, stderr } = await loadswarm("breakpoint", seeding(), ...range);
    assert.match(stdout, /^seed: 6 iterations in .*\nstep 1: /s, stderr);
    assert.deepEqual(
      requests.map(({ path }) => path).filter((path, i, all) => path !== all[i - 1]),
      ["/seed", "/load"],
    );
    assert.equal(to("/seed").length, 6);
  });
});
