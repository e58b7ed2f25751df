import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { it } from "node:test";
import { loadswarm, temporaryFolder } from "../../support/cli.ts";

it("a VU goes on after an iteration that sends nothing", async (t) => {
  let hits = 0;
  const server = createServer((_, response) => response.end(String(++hits)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const flow = [
    {
      choose: [
        { weight: 1, flow: [{ get: "/" }] },
        { weight: 1, flow: [] },
      ],
    },
  ];
  const load = { executor: "per-vu-iterations", vus: 1, iterations: 200, maxDuration: "20s", flow };
  const plan = join(temporaryFolder(), "plan.json");
  writeFileSync(
    plan,
    JSON.stringify({ name: "p", target: `http://127.0.0.1:${server.address().port}`, scenarios: { load } }),
  );
  const { stdout, stderr } = await loadswarm("run", plan, "--workers", "1", "--json", "-");
  assert.deepEqual([JSON.parse(stdout).iterations.completed, hits], [200, 100], stderr);
});
