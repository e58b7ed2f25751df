// Runs a script with a browser and HTTP load on real kubelets, under the policy `restricted` and with a read-only root.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { VERSION } from "../docs/version.ts";
import { REGISTRY } from "./cluster/address.ts";
import { bed, inCluster, step } from "./cluster/steps.ts";
import { TARGET } from "./cluster/testbed.ts";

process.env["BROWSER_IMAGE"] = "1";

const SCRIPT = `
import { check } from "k6";
import { browser } from "k6/browser";
import exec from "k6/execution";
import http from "k6/http";

export const options = {
  scenarios: {
    api: { executor: "shared-iterations", vus: 2, iterations: 20, exec: "api" },
    page: { executor: "per-vu-iterations", vus: 2, iterations: 2, options: { browser: { type: "chromium" } } },
  },
};
const url = () => \`${TARGET}/hit?run=\${exec.scenario.name}&k=\${exec.scenario.iterationInTest}\`;

export const api = () => http.get(url());

export default async function () {
  const page = await browser.newPage();
  await page.goto(url());
  check(await page.locator("body").textContent(), { "has the text": (text) => text === "ok" });
  await page.screenshot({ path: "page.png" });
  await page.close();
}`;

inCluster(() => {
  step("runs a hybrid script in restricted pods of the image's target browser", async (t) => {
    bed.write("hybrid.js", SCRIPT);
    await bed.cluster.run(`kubectl create namespace loadswarm
      kubectl label namespace loadswarm pod-security.kubernetes.io/enforce=restricted`);
    const flags = `--browser --image ${REGISTRY}/loadswarm-browser:${VERSION} --agents 2 --cpu 1`;
    // Each node has to unpack Chromium first.
    const up = await bed.cluster.attempt(
      `loadswarm up k8s://loadswarm ${flags} --allow-target shop.example.com`,
      600_000,
    );
    assert.equal(up.code, 0, up.stderr);
    for (const { spec } of await bed.cluster.list("pods -n loadswarm")) {
      const [{ securityContext, resources }] = spec.containers;
      assert.deepEqual([securityContext.readOnlyRootFilesystem, resources.limits.memory], [true, "1792Mi"]);
    }

    const { stdout, summary, hits } = await bed.follow("loadswarm publish hybrid.js --to k8s://loadswarm", "page");
    t.diagnostic(stdout);
    assert.deepEqual([hits.length, bed.target.hits("api").length, summary.requests.total], [4, 20, 20], stdout);
    assert.deepEqual(summary.checks, { "has the text": { passes: 4, fails: 0 } });
    assert.equal(
      summary.browser!.pages.reduce((sum, { lcp }) => sum + (lcp?.count ?? 0), 0),
      4,
    );
    assert.equal(readFileSync(join(bed.cluster.home, "page.png"), "latin1").slice(1, 4), "PNG");
    // All pods and the control plane share the machine's cores.
    const denials = summary.outcome!.findings.filter(({ claim, topic }) => claim && topic !== "browser short of CPU");
    assert.deepEqual(denials, []);
    await bed.agents(2);
  });
});
