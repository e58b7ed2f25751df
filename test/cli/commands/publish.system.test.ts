// Tests how publish tells its own run from one that it joins, and what it says about the swarm before a run.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { fullSummary } from "../../summary/summaries.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { FakeAgent } from "../fake-agent.ts";
import { FakeIo, runCli } from "../fake-io.ts";

function planFile(vus: number): string {
  const file = join(temporaryFolder(), "plan.yaml");
  const scenario = `{ executor: constant-vus, vus: ${vus}, duration: 1m, flow: [{ get: / }] }`;
  writeFileSync(file, `{ name: p, target: "http://127.0.0.1:9", scenarios: { s: ${scenario} } }`);
  return file;
}

/** Makes an agent list `runs` and respond to publications with `responses` in turn, repeating the last one. */
function script(agent: FakeAgent, runs: object[], responses: { status: number; body: unknown }[]): void {
  Object.defineProperty(agent, "override", {
    get() {
      const { method, path } = agent.received.at(-1)!;
      if (path !== "/api/v1/runs") return null;
      if (method === "GET") return { status: 200, body: { runs } };
      return responses.length > 1 ? responses.shift() : responses[0];
    },
  });
}

const published = (created?: boolean) => ({ status: 201, body: { run: "r1", members: 1, startsAt: null, created } });
const LOST = { status: 502, body: "a proxy lost the response" };
const RUNNING = [{ run: "r1", state: "running" }];

const ROWS = [
  ["a new run", [], [published(true)], true],
  ["its own run after a lost response", [], [LOST, published(false)], true],
  ["an existing run after a lost response", RUNNING, [LOST, published(false)], false],
  ["a run that was published a moment earlier", [], [published(false)], false],
] as const;

for (const [what, runs, responses, isOurs] of ROWS) {
  it(`Ctrl-C in publish ${isOurs ? "stops" : "detaches from"} ${what}`, async (t) => {
    const agent = await new FakeAgent().start(t);
    script(agent, [...runs], [...responses]);
    const io = new FakeIo();
    agent.summaryOf = (asked) => {
      if (asked === 0) io.interrupt();
      return fullSummary({ state: agent.stopped ? "stopped" : "running" });
    };
    const { code, err } = await runCli(["publish", planFile(1), "--to", agent.url], io);
    assert.deepEqual([code, agent.stopped, /no new run was started/.test(err)], [isOurs ? 105 : 130, isOurs, !isOurs]);
  });
}

it("publish says that a key whose run has ended sends no load", async (t) => {
  const agent = await new FakeAgent().start(t);
  script(agent, [{ run: "r1", state: "finished" }], [published(false)]);
  const { out, err } = await runCli(["publish", planFile(1), "--to", agent.url, "--key", "k", "--detach"]);
  assert.equal(out, "r1\n");
  assert.match(err, /run r1 has already ended, so no load is sent/);
});

it("a refusal for lack of a quorum reaches the user, although the other agents are dead", async (t) => {
  const [agent, dead] = [await new FakeAgent().start(t), await new FakeAgent().start(t)];
  agent.peers = [agent, dead];
  dead.die();
  script(agent, [], [{ status: 503, body: { code: "UNREACHABLE", error: "no quorum", hint: "restart the agents" } }]);
  const { code, err } = await runCli(["publish", planFile(1), "--to", `${dead.url},${agent.url}`]);
  assert.equal(code, 112);
  assert.ok(err.endsWith(`loadswarm: ${agent.url}: no quorum\n  restart the agents\n`), err);
});

it("publish warns about more VUs than the load threads of the whole swarm can hold", async (t) => {
  const agent = await new FakeAgent().start(t);
  const publish = () => runCli(["publish", planFile(100_000), "--to", agent.url, "--detach"]);
  assert.match((await publish()).err, /^warning: .*VUs/);
  agent.peers = Array.from({ length: 100 }, () => agent);
  assert.equal((await publish()).err, "");
});

it("publish signs with an operator key that was saved as UTF-16", async (t) => {
  const agent = await new FakeAgent().start(t);
  const body = { swarm: "s", members: [], runs: [], run: "r1" };
  agent.override = { status: 200, body };
  const key = join(temporaryFolder(), "operator.key");
  writeFileSync(key, `\ufeff${(await runCli(["keygen", "--operator"])).out.replaceAll("\n", "\r\n")}`, "utf16le");
  const { code, err } = await runCli(["publish", planFile(1), "--to", agent.url, "--operator-key", key, "--detach"]);
  assert.equal(code, 0, err);
  assert.ok(agent.received.at(-1).headers["loadswarm-permit"]);
});
