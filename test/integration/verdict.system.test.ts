// Tests that real runs blame the right side: a target that hangs, and a script that keeps the generator from reading.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { startTarget } from "../engine/support.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";

async function run(script) {
  const file = join(temporaryFolder(), "test.js");
  writeFileSync(file, `import http from "k6/http"; import { sleep } from "k6";\n${script}`);
  const { code, stdout, stderr } = await loadswarm("run", file, "--workers", "1", "--json", "-");
  return { code, summary: JSON.parse(stdout), text: stderr };
}

it("a target that stops answering fails the run, and the summary names it", async () => {
  let received = 0;
  await using target = await startTarget((_, response) => ++received <= 5 && response.end());
  const { code, summary, text } = await run(`export const options = {
    scenarios: { s: { executor: "constant-vus", vus: 5, duration: "2s", gracefulStop: "6s" } },
    thresholds: { http_req_failed: ["rate<0.01"] } };
    export default () => { http.get("${target.url}/"); };`);
  assert.deepEqual([code, summary.requests.total, summary.requests.failed, received], [99, 10, 5, 10], text);
  assert.match(text, /\nFAILED: .*the target did not answer 5 of 10 requests\n$/);
  assert.deepEqual(summary.targets, [target.url]);
});

it("the summary says that a script's computing has inflated the timings, and by how much", async () => {
  await using target = await startTarget((_, response) => setTimeout(() => response.end(), 20));
  const { summary, text } = await run(`export const options = { thresholds: { http_req_duration: ["p(99)<300"] },
    scenarios: {
      ask: { executor: "constant-vus", vus: 3, duration: "4s" },
      compute: { executor: "constant-vus", vus: 1, duration: "4s", exec: "compute" } } };
    export default () => { http.get("${target.url}/"); };
    export function compute() { for (const end = Date.now() + 500; Date.now() < end;); sleep(0.3); }`);
  assert.ok(summary.generator.verdict !== "ok" && summary.generator.readDelay.max >= 450, text);
  assert.match(summary.outcome.reasons.join(), /the generator inflated the timings by up to about \d/);
  assert.match(text, /timings inflated: /);
});
