// Tests that a real agent which joins a fast run takes its share in steps, and that nginx's log has no arrival twice.
// Kind: real-time, because the steps depend on how well the new agent keeps up.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { RAMP_IN } from "../../node/core/limits.ts";
import { AgentProcesses } from "../support/agents.ts";
import { Nginx, nginxMissing } from "../support/nginx.ts";

const RATE = 2 * RAMP_IN.fromPerSecond;
const TIMEOUT_MS = 40_000;
/** The run outlasts the timeout, because the end of the run would also give the new agent its full weight. */
const SECONDS = 120;

const skip = process.env["CI"] === undefined && nginxMissing !== null ? nginxMissing : false;

it("a new agent begins with a quarter of its weight and rises to more than half", { skip }, async (t) => {
  assert.equal(nginxMissing, null, "CI must have nginx");
  const [processes, nginx] = [new AgentProcesses(), await Nginx.start()];
  t.after(() => Promise.all([processes.killAll(), nginx.stop()]));
  const start = (name: string, join: string[]) =>
    processes.start({ env: process.env, name, join, flags: ["--workers", "1"] });
  const first = await start("first", []);
  const hits = {
    executor: "constant-arrival-rate",
    rate: RATE,
    duration: `${SECONDS}s`,
    flow: [{ get: "/{{ iterationInTest }}" }],
  };
  await fetch(`${first.apiUrl}/api/v1/runs`, {
    method: "POST",
    body: JSON.stringify({ name: "much", target: nginx.url, scenarios: { hits } }),
  });
  await first.untilLogged(/"state":"running"/);
  await start("newcomer", [first.listen]);

  // The test does not wait for the full weight, because on a busy machine the agent may settle for less.
  const weights = new Set<number>();
  for (const endMs = performance.now() + TIMEOUT_MS; Math.max(...weights) <= 0.5; await sleep(100)) {
    assert.ok(performance.now() < endMs, `weights so far: ${[...weights].join(", ")}`);
    const { members } = (await (await fetch(`${first.apiUrl}/api/v1/members`)).json()) as {
      members: { name: string; weight: number }[];
    };
    for (const { name, weight } of members) if (name === "newcomer") weights.add(weight);
  }
  await processes.killAll();
  assert.equal([...weights][0], RAMP_IN.first);
  const came = nginx.log().map(({ uri }) => Number(uri.slice(1)));
  t.diagnostic(
    `weights ${[...weights].join(", ")}; ${came.length} of the first ${came.reduce((a, b) => Math.max(a, b)) + 1} arrivals came`,
  );
  assert.equal(new Set(came).size, came.length);
});
