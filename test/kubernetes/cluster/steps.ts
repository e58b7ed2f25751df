// Defines tests that share one cluster and build on each other.

import assert from "node:assert/strict";
import { after, before, describe, it, type TestContext } from "node:test";
import { clusterMissing } from "./cluster.ts";
import { Testbed } from "./testbed.ts";

export let bed: Testbed;
let hasFailed = false;

/** Defines the groups of tests for which a cluster is started. */
export function inCluster(groups: () => void): void {
  const missing = clusterMissing();
  describe("a real cluster", { skip: process.env["CI"] === undefined && (missing ?? false) }, () => {
    before(async () => {
      assert.equal(missing, null);
      bed = await Testbed.start();
    });
    after(() => bed?.stop());
    groups();
  });
}

/** Defines a test that builds on those before it in its group. After a failure, the rest would only time out. */
export function step(name: string, test: (t: TestContext) => Promise<void>): void {
  it(name, async (t) => {
    if (hasFailed) return t.skip("An earlier step has failed.");
    try {
      await test(t);
    } catch (error) {
      hasFailed = true;
      t.diagnostic(await bed.describe());
      throw error;
    }
  });
}

/** Defines a group of steps, which begins with an empty cluster. */
export function group(name: string, steps: () => void): void {
  describe(name, () => {
    before(() => void (hasFailed = false));
    after(async () => {
      if (!hasFailed) return;
      await bed.cluster.run(`kubectl delete namespace loadswarm --ignore-not-found
        kubectl -n my-team delete job --all
        kubectl label node --all loadswarm.io/pool-
        kubectl get nodes -o name | xargs kubectl uncordon`);
    });
    steps();
  });
}
