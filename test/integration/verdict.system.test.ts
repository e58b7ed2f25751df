// Tests that real runs blame the right side: a target that hangs, and a script that computes.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { it } from "node:test";
import { mayHaveTimestamps } from "../../node/timing/kernel-timestamps.ts";
import { startTarget } from "../engine/support.ts";
import { loadswarmWith, temporaryFolder } from "../support/cli.ts";

async function run(script, env = {}) {
  const file = join(temporaryFolder(), "test.js");
  writeFileSync(file, `import http from "k6/http"; import { sleep } from "k6";\n${script}`);
  const { code, stdout, stderr } = await loadswarmWith(env, "run", file, "--workers", "1", "--json", "-");
  return { code, summary: JSON.parse(stdout), text: stderr };
}

it("a target that stops answering fails the run, and the summary names it", async () => {
  let received = 0;
  await using target = await startTarget((_, response) => ++received <= 5 && response.end());
  const { code, summary, text } = await run(`export const options = {
    scenarios: { s: { executor: "constant-vus", vus: 5, duration: "4s", gracefulStop: "6s" } },
    thresholds: { http_req_failed: ["rate<0.01"] } };
    export default () => { http.get("${target.url}/"); };`);
  assert.deepEqual([code, summary.requests.total, summary.requests.failed, received], [99, 10, 5, 10], text);
  assert.match(text, /\n {2}- the target did not answer 5 of 10 requests\n/);
  assert.match(
    text,
    /\nFAILED: threshold http_req_failed .* \(50.00%\); the target did not answer for \d+s, starting at \ds, until the end\n$/,
  );
  assert.deepEqual(summary.targets, [target.url]);
});

const computing = (target) => `export const options = { thresholds: { http_req_duration: ["p(99)<300"] },
    scenarios: {
      ask: { executor: "constant-vus", vus: 6, duration: "4s" },
      compute: { executor: "constant-vus", vus: 1, duration: "4s", exec: "compute" } } };
    export default () => { http.get("${target.url}/"); };
    export function compute() { for (const end = Date.now() + 500; Date.now() < end;); sleep(0.3); }`;

it("without the kernel's timestamps, the summary says by how much a script's computing has inflated the timings", async () => {
  await using target = await startTarget((_, response) => setTimeout(() => response.end(), 20));
  const { summary, text } = await run(computing(target), { NODE_OPTIONS: "--no-experimental-ffi" });
  assert.ok(summary.generator.verdict !== "ok" && summary.generator.readDelay.max >= 450, text);
  assert.match(summary.outcome.reasons.join(), /the generator inflated the timings: it added up to .*\d+ms to p\(99\)/);
  assert.match(text, /timings inflated: /);
});

it("with them, a script's computing is no part of the durations", { skip: !mayHaveTimestamps() }, async () => {
  await using target = await startTarget((_, response) => setTimeout(() => response.end(), 20));
  const stalls = monitorEventLoopDelay();
  stalls.enable();
  const { summary, text } = await run(computing(target));
  stalls.disable();
  // The target runs in this process, so a stall of this process really is part of a duration.
  const limitMs = 300 + stalls.max / 1e6;
  assert.ok(summary.metrics.http_req_duration["p(99)"] < limitMs && summary.metrics.read_delay.max >= 450, text);
  assert.doesNotMatch(text, /timings inflated: /);
});
