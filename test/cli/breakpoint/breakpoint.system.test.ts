// Searches for the limit of a real server, and checks the result against what that server has received.
// Kind: real-time, because it measures the rate of each step.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { withoutSettings } from "../../../node/cli/local/spawn-agents.ts";
import { startTarget } from "../../engine/support.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { loadswarm, temporaryFolder } from "../../support/cli.ts";
import { measure } from "../../support/measure.ts";

const LIMIT = 370;

/** Returns the median rate over all spans of half a step, which a few late requests do not change. */
function rateOf(timesMs) {
  const half = Math.floor(timesMs.length / 2);
  const spansMs = timesMs
    .slice(half)
    .map((atMs, i) => atMs - timesMs[i])
    .sort((a, b) => a - b);
  return (1000 * half) / spansMs[Math.floor(spansMs.length / 2)];
}

describe("breakpoint", () => {
  const folder = temporaryFolder();

  it("finds a target's limit within 5 % in at most ten steps, and sends each rate that it reports", () =>
    measure(async (timed) => {
      const timesByRun = new Map();
      let refused = 0;
      // The target goes by a request's number in its step. With a clock, it would refuse the burst after any stall.
      await using target = await startTarget(({ headers }, response) => {
        timesByRun.getOrInsert(headers["x-run"], []).push(performance.now());
        const isRefused = Number(headers["x-number"]) >= LIMIT;
        if (isRefused) refused++;
        response.writeHead(isRefused ? 503 : 200).end();
      });
      const request = [target.url, "-H", "X-Number: {{ iterationInTest }}", "-H", "X-Run: {{ run }}"];
      const timing = ["--step-duration", "1s", "--recovery", "200ms"];
      const flags = ["--rate", "200", "--max-rate", "1000", ...timing, "--workers", "1"];
      const html = join(folder, "report.html");
      const { code, stdout, stderr } = await loadswarm("breakpoint", ...request, ...flags, "--html", html, "--json");
      const { schema, sustainedRate, firstFailingRate, limitedBy, steps } = JSON.parse(stdout);
      timed(() => {
        assert.deepEqual([code, limitedBy, timesByRun.size], [0, "target", steps.length], stderr);
        assert.match(stderr, /The target was the limit/);
        for (const [i, timesMs] of [...timesByRun.values()].entries()) {
          const [{ rate }, measured] = [steps[i], rateOf(timesMs)];
          assert.ok(Math.abs(measured / rate - 1) <= 0.03, `the step of ${rate}/s sent ${measured}/s`);
        }
      });
      assert.equal(schema, "loadswarm.breakpoint/1");
      assert.ok(Math.abs(sustainedRate / LIMIT - 1) <= 0.05 && steps.length <= 10, stderr);
      assert.ok(firstFailingRate > LIMIT, stderr);
      assert.equal(Math.round(steps.reduce((sum, step) => sum + step.requests * step.failedFraction, 0)), refused);
      assert.match(stderr, /RATE +P95 +FAILED[^]*mostly status 503/);
      assert.equal(readFileSync(html, "utf8").match(/against the rate/g).length, 2);
    }));

  it("judges the steps of a plan on a swarm by its thresholds, and keeps the proportions of its scenarios", async (t) => {
    await using target = await startTarget();
    const agents = new AgentProcesses();
    t.after(() => agents.end());
    const { apiUrl } = await agents.start({
      env: withoutSettings(process.env),
      name: "one",
      join: [],
      flags: ["--workers", "1"],
    });
    const paced = (rate, get) => ({ executor: "constant-arrival-rate", rate, duration: "1h", flow: [{ get }] });
    const thresholds = { http_reqs: ["rate>1000"], http_req_failed: ["rate==0"] };
    const plan = join(folder, "plan.json");
    writeFileSync(
      plan,
      JSON.stringify({
        name: "p",
        target: target.url,
        scenarios: { a: paced(3, "/a"), b: paced(1, "/b") },
        thresholds,
      }),
    );
    const flags = ["--rate", "20", "--max-rate", "40", "--step-duration", "1s", "--to", apiUrl, "--json", "-"];
    await measure(async (timed) => {
      target.seen.length = 0;
      const { code, stdout, stderr } = await loadswarm("breakpoint", plan, ...flags);
      const { sustainedRate, firstFailingRate, limitedBy } = JSON.parse(stdout);
      assert.match(stderr, /http_reqs rate>1000 is left out/);
      const count = (path) => target.seen.filter((url) => url === path).length;
      timed(() => assert.deepEqual([count("/a"), count("/b")], [45, 15], stderr));
      assert.deepEqual([code, sustainedRate, firstFailingRate, limitedBy], [0, 40, null, "max-rate"], stderr);
    });
  });
});
