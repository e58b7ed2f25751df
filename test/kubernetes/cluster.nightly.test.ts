// Runs the manual's `up --rm` on real kubelets, with the image that the Dockerfile builds. The files beside this one
// follow the rest of the manual.
// Kind: real-time, because its run must keep its rate while the cluster needs both cores.

import assert from "node:assert/strict";
import { before } from "node:test";
import { twice } from "../chaos/figures.ts";
import { measure } from "../support/measure.ts";
import { setUpCompany } from "./cluster/company.ts";
import { bed, inCluster, step } from "./cluster/steps.ts";
import { RATE } from "./cluster/testbed.ts";
import { BUILD, leftovers, up } from "./cluster/up-rm.ts";
import { IMAGE, SMALL } from "./cluster/up-steps.ts";
import { scriptOf } from "./cluster/users-files.ts";

inCluster(() => {
  before(setUpCompany);

  step("runs the manual's command for one test, exits with the test's code and leaves nothing", async () => {
    // The cluster's registry already has the image, which buildah has built from the package in Docker's place.
    assert.equal(BUILD, `docker buildx build --target locust -t ${IMAGE} --push "$(npm root -g)/loadswarm"`);
    bed.write("once.js", scriptOf("once", "3s", { http_reqs: ["count<1"] }));
    await measure(async (timed) => {
      bed.target.clearLog();
      const { code, stdout, summary, hits } = await bed.follow(up(SMALL, "once.js"), "once");
      assert.deepEqual([code, summary.requests.total, twice(hits, 0, Infinity)], [99, hits.length, 0], stdout);
      assert.deepEqual(await leftovers(), []);
      timed(() => assert.deepEqual([hits.length, new Set(hits.map(({ from }) => from)).size], [3 * RATE, 3], stdout));
    });
  });
});
