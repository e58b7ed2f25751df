// Tests renewals and scenarios in sequence, in a plan and in a k6 script, by what the target of three real agents receives.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { loadswarm, temporaryFolder } from "../../support/cli.ts";

const folder = temporaryFolder();
const processes = new AgentProcesses();
const tokenOf = (number) => `token-number-${number}`;
const numberOf = (token = "") => Number(token.split("-").at(-1));

/** Every request and every response to a seed, in order. The second refresh fails. */
let events = [];
const to = (path) => events.filter((one) => one.path === path);
const target = createServer((request, response) => {
  const { pathname: path, searchParams } = new URL(request.url, "http://target");
  const issued = to("/login").length + to("/refresh").length;
  events.push({ path, token: numberOf(request.headers.authorization), issued, query: searchParams, atMs: Date.now() });
  if (path === "/refresh" && issued === 2) response.statusCode = 503;
  if (path !== "/seed")
    return response.end(JSON.stringify(response.statusCode === 200 ? { token: tokenOf(issued) } : {}));
  setTimeout(() => response.end(void events.push({ path: "seeded" })), to("/seed").length === 9 ? 1500 : 100);
});

const TESTS = {
  "plan.yaml": (url) => `name: phases
target: ${url}
setup: [{ post: /login, capture: { token: { json: $.token } } }]
renew: [{ post: /refresh, auth: { bearer: "{{ token }}" }, capture: { token: { json: $.token } } }]
teardown: [{ post: /logout, auth: { bearer: "{{ token }}" } }]
scenarios:
  seed: { executor: shared-iterations, vus: 3, iterations: 9, flow: [{ post: /seed }] }
  load:
    executor: constant-arrival-rate
    rate: 10
    duration: 4s
    lateLimit: 1m
    startAfter: seed
    flow: [{ get: /load, auth: { bearer: "{{ token }}" }, tags: { seen: "{{ token }}" } }]
`,
  "script.js": (url) => `import http from "k6/http";
import { check } from "k6";
import exec from "k6/execution";
export const options = {
  ext: { loadswarm: { startAfter: { load: "seed" } } },
  scenarios: {
    seed: { executor: "shared-iterations", vus: 3, iterations: 9, exec: "seed" },
    load: { executor: "constant-arrival-rate", rate: 10, duration: "4s", preAllocatedVUs: 40 },
  },
};
const send = (path, { token }) => http.post("${url}" + path, null, { headers: { authorization: token } });
export const setup = () => ({ token: http.post("${url}/login").json("token") });
export function renew(data) {
  const response = send("/refresh", data);
  if (response.status !== 200) throw new Error("status " + response.status + " for " + data.token);
  check(response, { ["got " + response.json("token")]: () => true });
  return response.json();
}
export const seed = () => void http.post("${url}/seed");
export default function (data) {
  console.log(data.token);
  send("/load?start=" + exec.scenario.startTime, data);
}
export const teardown = (data) => void send("/logout", data);`,
};

let agents;
before(async () => {
  await once(target.listen(0, "127.0.0.1"), "listening");
  agents = [];
  for (const name of ["one", "two", "three"]) {
    const flags = ["--workers", "1", "--log-level", "error", "--allow-scripts"];
    agents.push(await processes.start({ env: process.env, name, join: agents.map(({ listen }) => listen), flags }));
  }
  for (const { apiUrl } of agents) await untilMembers(apiUrl, 3, 60_000);
});

after(async () => {
  await processes.end();
  target.close();
  rmSync(folder, { recursive: true });
});

for (const [name, textOf] of Object.entries(TESTS))
  describe(name, () => {
    let result, summary;
    before(async () => {
      events = [];
      const file = join(folder, name);
      writeFileSync(file, textOf(`http://127.0.0.1:${target.address().port}`));
      result = await loadswarm("publish", file, "--to", agents[1].apiUrl, "--renew-every", "1s", "--json", "-");
      summary = JSON.parse(result.stdout);
    });

    it("starts the load when the last seed has been answered, and accounts for all of it", () => {
      const paths = events.map(({ path }) => path);
      assert.ok(paths.lastIndexOf("seeded") < paths.indexOf("/load"), paths.join());
      const { startSeconds, iterations } = summary.scenarios.load;
      assert.deepEqual([to("seeded").length, iterations.scheduled, iterations.started], [9, 40, to("/load").length]);
      assert.ok(Math.abs(summary.plannedSeconds - startSeconds - 4) < 0.01, `${summary.plannedSeconds} s are planned`);
      const startMs = Date.parse(summary.startedAt) + 1000 * startSeconds;
      for (const { query } of to("/load"))
        if (query.has("start")) assert.ok(Math.abs(query.get("start") - startMs) <= 2);
    });

    it("logs in once, and gives each renewal, the load and the teardown the value that came before", () => {
      const refreshes = to("/refresh");
      assert.deepEqual([to("/login").length, ...refreshes.slice(0, 3).map(({ token }) => token)], [1, 0, 1, 1]);
      const used = to("/load").map(({ token }) => token);
      assert.ok(new Set(used).size > 1 && !used.includes(2), used.join());
      assert.ok(to("/logout")[0].token >= Math.max(...used));
    });

    it("warns of the renewal that failed, and shows no token", () => {
      assert.deepEqual([summary.renewals.failed, summary.renewals.everySeconds], [1, 1]);
      assert.match(result.stderr, /1 of \d+ attempts to renew .*failed.*503/s);
      assert.doesNotMatch(result.stdout + result.stderr, /token-number/);
    });
  });
