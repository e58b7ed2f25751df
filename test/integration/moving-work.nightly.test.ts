// Tests with real agents that iterations, rows and iteration numbers get to the agents that need them, each once.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, beforeEach, describe, it } from "node:test";
import { Swarm } from "../chaos/disturb/swarm.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { MAIN } from "../support/program.ts";
import { until } from "../support/until.ts";

describe("work that moves between four agents", () => {
  const swarm = new Swarm(MAIN);
  const paths = [];
  /** Slow responses make a fixed number of iterations last until the test has seen what it waits for. */
  let isSlow = false;
  const sentTo = (kind) => paths.filter(([first]) => first === kind);
  const server = createServer((request, response) => {
    paths.push(request.url.split("/").slice(1));

    setTimeout(() => response.end(), isSlow ? 400 : 0);
  });
  const target = () => `http://127.0.0.1:${server.address().port}`;

  async function publish(name, content) {
    const file = join(temporaryFolder(), name);
    writeFileSync(
      file,
      typeof content === "string" ? content : JSON.stringify({ name: name.split(".")[0], ...content }),
    );
    const { code, stdout, stderr } = await loadswarm("publish", file, "--to", swarm.agents[0].api, "--json", "-");
    assert.match(stdout, /^\{/, stderr);
    return { code, summary: JSON.parse(stdout) };
  }

  before(() => once(server.listen(0, "127.0.0.1"), "listening"));
  beforeEach(() => {
    paths.length = 0;
    isSlow = false;
    return swarm.restore(1);
  });
  after(() => {
    swarm.kill();
    server.close().closeAllConnections();
  });

  it("a script that is scaled far beyond its one VU gets small numbers on every agent", async () => {
    const published = publish(
      "scaled.js",
      `import { sleep } from "k6";
       import exec from "k6/execution";
       import http from "k6/http";
       export const options = { vus: 1, duration: "2m" };
       export default function () {
         http.get(\`${target()}/\${exec.scenario.iterationInTest}/\${exec.vu.idInTest}\`, { tags: { name: "one" } });
         sleep(0.1);
       }`,
    );
    await until("the load has begun", () => paths.length > 0);
    const [{ run }] = (await (await fetch(`${swarm.agents[0].api}/api/v1/runs`)).json()).runs;
    await loadswarm("scale", run, "--vus", "20", "--to", swarm.agents[0].api);
    const vus = () => new Set(paths.map(([, vu]) => vu)).size;
    await until("all VUs send", () => vus() >= 20);
    const sent = paths.length;
    await until("they have sent for a while", () => paths.length >= sent + 800);
    await fetch(`${swarm.agents[0].api}/api/v1/stop`, { method: "POST" });
    await published;
    const numbers = paths.map(([number]) => Number(number));
    assert.equal(vus(), 20);
    assert.equal(new Set(numbers).size, numbers.length);
    assert.ok(Math.max(...numbers) < 3 * numbers.length + 200, `${Math.max(...numbers)} of ${numbers.length}`);
  });

  it("the VUs of a leaver take their unique rows along and finish their iterations", async () => {
    const only = {
      executor: "per-vu-iterations",
      vus: 12,
      iterations: 50,
      vuSetup: [{ get: "/login/{{ user }}/{{ vu }}", name: "login" }],
      flow: [{ get: "/work/{{ iterationInTest }}", name: "work" }, { think: "100ms" }],
    };
    const users = { fields: ["user"], rows: Array.from({ length: 12 }, (_, i) => [i]), order: "unique" };
    isSlow = true;
    const published = publish("logins.json", { target: target(), data: { users }, scenarios: { only } });
    await until("all VUs have logged in", () => sentTo("login").length >= 12);
    swarm.agents[1].process.kill("SIGTERM");
    await until("a VU has moved", () => sentTo("login").length > 12);
    isSlow = false;
    const { code } = await published;
    const [logins, work] = ["login", "work"].map(sentTo);
    assert.deepEqual([code, work.length, new Set(work.map(String)).size], [0, 600, 600]);

    assert.deepEqual([new Set(logins.map(([, user]) => user)).size, new Set(logins.map(String)).size], [12, 12]);
  });

  it("a crash early in fixed iterations loses only those that the agent had reserved", async () => {
    const flow = [{ get: "/{{ vu }}/{{ iterationInTest }}", name: "work" }];
    const only = { executor: "per-vu-iterations", vus: 12, iterations: 200, flow };
    const countsFrom = (first) =>
      Object.values(Object.groupBy(paths.slice(first), ([vu]) => vu)).map(({ length }) => length);
    const haveAllDone = (count, first) => countsFrom(first).filter((done) => done >= count).length === 12;
    isSlow = true;
    const published = publish("crash.json", { target: target(), scenarios: { only } });
    await until("every VU has done ten iterations", () => haveAllDone(10, 0));
    swarm.signal(swarm.agents[1], "SIGKILL");
    const sent = paths.length;
    await until("every VU goes on", () => haveAllDone(2, sent));
    isSlow = false;
    const { summary } = await published;
    assert.equal(new Set(paths.map(([, number]) => number)).size, paths.length);
    // A VU reserves about seven iterations, and each wait for its backup multiplies that by four.
    assert.ok(haveAllDone(80, 0), `the VUs have done ${countsFrom(0)}`);
    assert.equal(summary.iterations.started + summary.iterations.lost, 2400);
  });
});
