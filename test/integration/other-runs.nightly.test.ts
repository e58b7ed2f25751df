// Tests with a real agent that a run's summary names the other runs that overlapped it, and what they took from it.
//
// Kind: real-time, because a run is blamed by the CPU time that it gets.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { describe, it } from "node:test";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { COMMAND } from "../support/program.ts";
import { until } from "../support/until.ts";

/** Starts a target that never answers /hang, and closes each connection, so that every request needs a new one. */
async function startTarget(t) {
  const paths = new Set();
  const server = createServer(({ url }, response) => {
    paths.add(url);
    if (url !== "/hang") response.setHeader("connection", "close").end(`"${"a".repeat(url === "/long" ? 60 : 22)}!"`);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${server.address().port}`, paths };
}

/** Runs a sound plan on an agent with one load thread and few descriptors, and `other` beside it. */
async function beside(t, otherOf, seconds = 12) {
  const [own, elsewhere] = [await startTarget(t), await startTarget(t)];
  const flags = "--workers 1 --api 127.0.0.1:0 --listen 127.0.0.1:0 --allow-scripts --json";
  const agent = spawn("bash", ["-c", `ulimit -n 400; exec ${COMMAND} agent ${flags}`], {
    env: { ...process.env, ...PRIVATE_FOLDERS },
    stdio: ["ignore", "pipe", "ignore"],
  });
  t.after(() => agent.kill("SIGKILL"));
  const { api } = JSON.parse(String(await once(agent.stdout, "data")));
  const cli = (...args) => loadswarm(...args, "--to", api);
  const json = join(temporaryFolder(), "summary.json");
  const sound = cli("publish", `${own.url}/sound`, "--rate", "20", "--duration", `${seconds}s`, "--json", json);
  await until("the sound run sends", () => own.paths.size > 0);
  const other = otherOf(elsewhere.url, own.url);
  const file = join(temporaryFolder(), typeof other === "string" ? "colleague.js" : "colleague.json");
  writeFileSync(file, typeof other === "string" ? other : JSON.stringify({ name: "colleague", ...other }));
  const published = await cli("publish", file, "--detach");
  assert.equal(published.code, 0, published.stderr);
  const { code, stdout } = await sound;
  const { default: summary } = await import(json, { with: { type: "json" } });
  const culprit = published.stdout.trim();
  const overlaps = summary.timeline.filter(({ side }) => side === "other_run");
  assert.deepEqual(
    overlaps.map(({ kind, names, owner }) => [kind, names, owner]),
    [["overlap", [culprit], summary.owner]],
  );
  const text = stdout.slice(stdout.search(/^[A-Z]{6,}: /m)).replace(/\s+/g, " ");
  return { code, text, summary, overlap: overlaps[0], culprit, cli };
}

const WRONG_ADVICE = /regular expression|ulimit|raise (that|its) |late-limit|more (agents|cores|CPU)|add agents/i;
const backtracking = (path) => [{ get: path, capture: { title: { regex: String.raw`"((?:\w+ ?)*)"` } } }];
const planOf = (target, scenario) => ({ target, scenarios: { s: scenario } });

describe("a run beside another", () => {
  it("names the plan that made their thread hang, and only that plan's author hears of its expression", async (t) => {
    const single = { executor: "shared-iterations", vus: 1, iterations: 1, flow: backtracking("/long") };
    const { code, text, culprit, cli } = await beside(t, (target) => planOf(target, single), 16);
    assert.equal(code, 111);
    assert.match(text, new RegExp(`run ${culprit} shared the thread`));
    assert.doesNotMatch(text, WRONG_ADVICE);
    assert.match((await cli("report", culprit)).stdout.replace(/\s+/g, " "), /regular expression of a capture/);
  });

  it("names the plan that took the connections", async (t) => {
    const hanging = { executor: "constant-arrival-rate", rate: 200, duration: "20s", flow: [{ get: "/hang" }] };
    const { code, text, overlap, culprit } = await beside(t, (target) => planOf(target, hanging));
    assert.equal(code, 111);
    assert.deepEqual(overlap.took, ["connections"]);
    assert.match(text, new RegExp(`run ${culprit} of .* took most of the agents' connections`));
    assert.doesNotMatch(text, WRONG_ADVICE);
  });

  it("names the script that took the CPU", async (t) => {
    const script = `export const options = { duration: "20s" };
      export default () => { for (const until = Date.now() + 200; Date.now() < until; ); };`;
    const { overlap, text } = await beside(t, () => script, 16);
    assert.deepEqual([overlap.took, overlap.sameTarget], [["cpu"], undefined]);
    assert.doesNotMatch(text, WRONG_ADVICE);
  });

  it("blames no harmless run, and is a baseline if that had another target", async (t) => {
    const light = { executor: "constant-arrival-rate", rate: 5, duration: "2s", flow: [{ get: "/" }] };
    const { code, overlap, summary, cli } = await beside(t, (target) => planOf(target, light), 7);
    assert.deepEqual([code, overlap.took, overlap.sameTarget], [0, undefined, undefined]);
    assert.ok(Math.abs(overlap.seconds - 2) < 0.5, `${overlap.seconds} s`);
    assert.doesNotMatch((await cli("accept", summary.run)).stderr, /shared its target/);
  });

  it("is no baseline if a script had the same target", async (t) => {
    const script = (_, same) => `import http from "k6/http";\nexport default () => http.get("${same}/other");`;
    const { code, overlap, summary, culprit, cli } = await beside(t, script, 10);
    assert.deepEqual([code, overlap.sameTarget], [0, true]);
    const accepted = await cli("accept", summary.run);
    assert.notEqual(accepted.code, 0);
    assert.match(accepted.stderr, new RegExp(`cannot be a baseline, because it shared its target with run ${culprit}`));
  });
});
