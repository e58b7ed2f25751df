// Checks that today's agents and those of the last release agree on where a script's VUs run and on their numbers.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { startTarget } from "../engine/support.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { checkOutRelease, hasReleasedCommit } from "../support/released-version.ts";
import { until } from "../support/until.ts";

const closed = (vus) => ({ executor: "constant-vus", vus, duration: "4s" });
/** These arrivals need four VUs, so spare ones start. */
const OPEN = { executor: "constant-arrival-rate", rate: 10, duration: "4s", preAllocatedVUs: 1, maxVUs: 8 };
const SCENARIOS = {
  a: OPEN,
  b: closed(1),
  c: closed(1),
  // Five VUs give each of three agents at least one.
  d: closed(5),
  e: { executor: "per-vu-iterations", vus: 1, iterations: 5, maxDuration: "20s" },
  f: { executor: "per-vu-iterations", vus: 3, iterations: 5, maxDuration: "20s" },
  g: { ...OPEN, preAllocatedVUs: 2 },
  h: { executor: "shared-iterations", vus: 2, iterations: 9, maxDuration: "20s" },
  i: closed(1),
};

/** Each copy of a VU draws its own `copy`, by which the target tells the copies apart. */
const scriptOf = (url, scenarios) => `import http from "k6/http"; import { sleep } from "k6";
  import { scenario, vu } from "k6/execution";
  export const options = ${JSON.stringify({ scenarios })};
  let copy;
  export default function () {
    copy ??= crypto.randomUUID();
    http.get(["${url}", scenario.name, vu.idInTest, copy, scenario.iterationInTest].join("/"), { tags: { name: "n" } });
    sleep(0.35);
  }`;

function requestsOf({ seen }) {
  return seen.map((path) => {
    const [, scenario, vu, copy, iteration] = path.split("/");
    return { scenario, vu, copy, iteration: `${scenario} ${iteration}` };
  });
}

const countOf = (requests, key) => new Set(requests.map((request) => request[key])).size;

function assertNothingTwice(requests, scenarios) {
  // A VU may move, also because its agent is short of CPU, but the old copy must then send nothing more.
  for (const [vu, own] of Map.groupBy(requests, (request) => request.vu)) {
    const turns = own.filter(({ copy }, i) => copy !== own[i - 1]?.copy);
    assert.equal(countOf(turns, "copy"), turns.length, `VU ${vu} went on after it had started elsewhere`);
    assert.equal(countOf(own, "scenario"), 1, `the scenarios of VU ${vu}`);
  }
  assert.equal(countOf(requests, "iteration"), requests.length, "an iteration ran twice");
  for (const [name, { executor, vus, iterations, preAllocatedVUs, maxVUs }] of Object.entries(scenarios)) {
    const own = requests.filter(({ scenario }) => scenario === name);
    const count = countOf(own, "vu");
    assert.ok(vus ? count === vus : count > preAllocatedVUs && count <= maxVUs, `${name} had ${count} VUs`);
    if (iterations) assert.equal(own.length, executor === "per-vu-iterations" ? vus * iterations : iterations, name);
  }
}

const skip = process.env["CI"] === undefined && !hasReleasedCommit() && "the last release is not in this clone";

describe("small scenarios beside an agent of the last release run no VU and no iteration twice", { skip }, () => {
  const folder = temporaryFolder();
  const ours = new AgentProcesses();
  const common = { env: { ...process.env, ...PRIVATE_FOLDERS }, flags: ["--workers", "2", "--allow-scripts"] };
  const agents = {};
  let released;

  before(async () => {
    released = new AgentProcesses(checkOutRelease(join(folder, "release")));
    agents.fresh = await ours.start({ ...common, name: "fresh", join: [] });
    agents.other = await ours.start({ ...common, name: "other", join: [agents.fresh.listen] });
    await untilMembers(agents.fresh.apiUrl, 2, 60_000);
  });
  after(async () => {
    await Promise.all([ours.killAll(), released?.killAll()]);
    rmSync(folder, { recursive: true });
  });

  async function addElder() {
    agents.elder ??= await released.start({ ...common, name: "elder", join: [agents.fresh.listen] });
    for (const { apiUrl } of Object.values(agents)) await untilMembers(apiUrl, 3, 60_000);
  }

  function publish({ url }, scenarios, { apiUrl }, ...flags) {
    writeFileSync(join(folder, "script.js"), scriptOf(url, scenarios));
    return loadswarm("publish", join(folder, "script.js"), "--to", apiUrl, ...flags);
  }

  async function hasSent({ apiUrl }, run = "") {
    const metrics = await (await fetch(`${apiUrl}/metrics`)).text();
    return new RegExp(`^loadswarm_requests_total.*${run}.* [1-9]\\d*$`, "m").test(metrics);
  }

  it("if that agent joins during the run", async () => {
    await using target = await startTarget();
    const longer = Object.entries(SCENARIOS).map(([name, one]) => [
      name,
      one.duration ? { ...one, duration: "3m" } : one,
    ]);
    const scenarios = Object.fromEntries(longer);
    const command = publish(target, scenarios, agents.fresh);
    const endsEarly = command.then(({ stderr }) => assert.fail(stderr));
    await Promise.race([endsEarly, until("load", () => target.seen.length > 0, 60_000)]);
    await addElder();
    const count = target.seen.length;
    await until("more load", () => target.seen.length > count + 400, 60_000);
    await loadswarm("stop", "--all", "--to", agents.fresh.apiUrl);
    await command;
    assertNothingTwice(requestsOf(target), scenarios);
    assert.ok(await hasSent(agents.elder), "the agent of the last release got no VU");
    const lasting = requestsOf(target).filter(({ scenario }) => SCENARIOS[scenario].executor === "constant-vus");
    assert.equal(countOf(lasting.slice(-40), "vu"), countOf(lasting, "vu"));
  });

  for (const publisher of ["fresh", "elder"])
    it(`if the ${publisher} agent publishes them`, { timeout: 120_000 }, async () => {
      await addElder();
      await using target = await startTarget();
      const { stdout } = await publish(target, SCENARIOS, agents[publisher], "--min-agents", "3", "--json", "-");
      const { run, iterations } = JSON.parse(stdout);
      assertNothingTwice(requestsOf(target), SCENARIOS);
      assert.deepEqual([iterations.started, iterations.lost], [target.seen.length, 0]);
      for (const [name, agent] of Object.entries(agents)) assert.ok(await hasSent(agent, run), `${name} sent nothing`);
    });
});
