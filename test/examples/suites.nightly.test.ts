// Runs the model-serving and shop examples briefly against the demo target, and compares them with its own counts.

import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { DEFAULT_OPTIONS } from "../../examples/target/options.ts";
import { startTarget } from "../../examples/target/target.ts";
import { loadswarm } from "../support/cli.ts";

const EXAMPLES = join(import.meta.dirname, "../../examples");

async function run(example, basePath, duration) {
  const target = await startTarget({ ...DEFAULT_OPTIONS, port: 0 });
  try {
    const flags = ["--target", target.url + basePath, "--vus", "10", "--duration", duration, "--workers", "1"];
    const { code, stdout, stderr } = await loadswarm("run", join(EXAMPLES, example), ...flags, "--json", "-");
    assert.notEqual(stdout, "", stderr);
    return { code, summary: JSON.parse(stdout), stats: await (await fetch(`${target.url}/stats`)).json() };
  } finally {
    await target.close();
  }
}

const failedChecks = ({ checks }) => Object.keys(checks).filter((name) => checks[name].fails > 0);

const LEVELS = [
  ["http_req_duration", "p(50)<10", "p(50)<50"],
  ["http_req_duration", "p(95)<50", "p(95)<200"],
  ["http_req_duration", "p(99)<100", "p(99)<500"],
  ["http_req_failed", "rate<0.001", "rate<0.01"],
  ["http_reqs", "rate>1000", "rate>500"],
  ["target_cpu", "max<70", "max<90"],
  ["target_memory", "max<1e9", "max<2e9"],
].flatMap(([metric, warn, fail]) => [`${metric} ${warn} warn`, `${metric} ${fail} fail`]);

describe("the examples", { concurrency: 3 }, () => {
  for (const name of ["baseline", "stress", "spike", "endurance"]) {
    it(`the ${name} of model serving has three user classes and observes the target`, async () => {
      // The CPU use needs two scrapes, of which each may take 5 s.
      const { code, summary, stats } = await run(`model-serving/${name}.yaml`, "", "12s");
      const { thresholds, requests, steps } = summary;
      const levels = thresholds.map(({ metric, expression, level = "fail" }) => `${metric} ${expression} ${level}`);
      assert.deepEqual(levels.toSorted(), LEVELS.toSorted());
      assert.deepEqual([requests.total, requests.failed, failedChecks(summary)], [stats.predictions, 0, []]);
      for (const name of ["normal", "high-load", "burst"]) assert.ok(steps[name].requests > 0, name);
      const memory = thresholds.find(({ metric }) => metric === "target_memory").value;
      assert.ok(memory > 1e7 && memory < 2e9, `${memory}`);
      assert.ok(thresholds.find(({ metric }) => metric === "target_cpu").value > 0);
      // Ten users cannot reach the throughput that the suite asks for.
      assert.deepEqual([code, thresholds.find(({ expression }) => expression === "rate>500").ok], [99, false]);
    });
  }

  it("the chat measures the first token, and not the event before it", async () => {
    const { summary, stats } = await run("model-serving/chat.yaml", "", "4s");
    const { llm_time_to_first_token: first, llm_output_tokens: tokens } = summary.metrics;
    assert.deepEqual(
      [summary.requests.failed, first.count, tokens.count],
      [0, stats.shop.logins, 9 * stats.shop.logins],
    );
    assert.ok(first.min >= 190, `${first.min} ms`);
  });

  it("the shop's customers log in once, search and upload", async () => {
    const { summary, stats } = await run("shop/shop.yaml", "/shop", "8s");
    const { logins, searches, views, uploads, uploadedBytes } = stats.shop;
    assert.deepEqual([summary.requests.failed, failedChecks(summary), summary.failedIterations], [0, [], undefined]);
    assert.deepEqual([logins, searches, views], [10, summary.iterations.completed, 3 * searches]);
    assert.ok(uploads > 0 && Math.abs(uploads - searches / 4) <= 3, `${uploads} of ${searches}`);
    assert.equal(uploadedBytes, uploads * statSync(join(EXAMPLES, "shop/photo.svg")).size);
  });
});
