// Tests that a real run from which the target received nothing does not pass.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { loadswarm, temporaryFolder } from "../support/cli.ts";

test("a run whose requests are all blocked exits with 111 and fails in JUnit", async (t) => {
  let connections = 0;
  const server = createServer((_request, response) => response.end()).on("connection", () => connections++);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const { port } = server.address();
  const folder = temporaryFolder();
  // This is the same server, but not the origin that the plan names as its target.
  writeFileSync(join(folder, "urls.csv"), `url\nhttp://localhost:${port}/\n`);
  writeFileSync(
    join(folder, "plan.yaml"),
    `name: blocked
target: http://127.0.0.1:${port}
data: { urls: { csv: urls.csv } }
scenarios:
  one: { executor: shared-iterations, vus: 1, iterations: 3, flow: [{ get: "{{ url }}" }] }
thresholds: { http_reqs: ["count==3"] }
`,
  );
  const { code, stdout, stderr } = await loadswarm("run", join(folder, "plan.yaml"), "--workers", "1", "--junit", "-");
  assert.deepEqual([connections, code], [0, 111], stderr);
  assert.match(stdout, /<failure message="the run sent no load/);
});
