// Shares a lasting swarm on a real cluster between Jobs that take turns, and judges them by nginx's log.
// Kind: real-time, because its runs must keep their rates while the cluster needs both cores.

import assert from "node:assert/strict";
import { before } from "node:test";
import { twice } from "../chaos/figures.ts";
import { setUpCompany } from "./cluster/company.ts";
import { bed, inCluster, step } from "./cluster/steps.ts";
import { RATE, TARGET } from "./cluster/testbed.ts";
import { IMAGE, SMALL, startJob, verdictOf } from "./cluster/up-steps.ts";
import { scriptOf } from "./cluster/users-files.ts";

const UP = "loadswarm up k8s://loadswarm";
const SECONDS = { first: 45, second: 25 };
/** With these preferences, a `kubectl delete` without a terminal deletes nothing and exits with 0. */
const KUBERC = `apiVersion: kubectl.config.k8s.io/v1beta1
kind: Preference
defaults: [{ command: delete, options: [{ name: interactive, default: "true" }] }]
`;

const untilSent = (run: string) => bed.cluster.until(`${run} sends`, async () => bed.target.hits(run).length > 0);
const timesMs = (run: string): number[] => bed.target.hits(run).map(({ atMs }) => atMs);

inCluster(() => {
  before(setUpCompany);

  step("refuses a run above the ceiling that up has set", async () => {
    await bed.cluster.run(
      `${UP} --image ${IMAGE} ${SMALL} --agents 2 --allow-target shop.example.com --allow-rate ${RATE}`,
    );
    const typo = `loadswarm run ${TARGET}/typo --rate ${10 * RATE} --duration 1s --to k8s://loadswarm`;
    const { code, stderr } = await bed.cluster.attempt(typo);
    assert.deepEqual(
      [code, stderr.includes(`--allow-rate ${RATE}`), bed.target.count("/typo")],
      [104, true, 0],
      stderr,
    );
  });

  step("runs two queued Jobs in turn while the swarm grows and shrinks", async (t) => {
    for (const [run, seconds] of Object.entries(SECONDS)) bed.write(`${run}.js`, scriptOf(run, `${seconds}s`));
    await startJob("first.js --queue");
    await untilSent("first");
    await startJob("second.js --queue");
    await bed.cluster.until("the second run is published", async () =>
      /^second-/m.test(await bed.cluster.run("loadswarm status --to k8s://loadswarm")),
    );
    const publishedMs = Date.now();
    await bed.cluster.run(`${UP} --agents 3`);
    await untilSent("second");
    await bed.cluster.run(`${UP} --agents 2`);

    for (const [run, seconds] of Object.entries(SECONDS)) {
      const { code, stdout, stderr } = await verdictOf(run);
      const hits = bed.target.hits(run);
      const senders = new Set(hits.map(({ from }) => from)).size;
      assert.deepEqual(
        [code, hits.length, twice(hits, 0, Infinity), senders],
        [0, seconds * RATE, 0, 3],
        stdout + stderr,
      );
    }
    const endedMs = Math.max(...timesMs("first"));
    const gapMs = Math.min(...timesMs("second")) - endedMs;
    t.diagnostic(`The second run began ${Math.round(gapMs)} ms after the first had ended.`);
    assert.ok(publishedMs < endedMs, "The second run never had to wait.");
    assert.ok(gapMs > 0 && gapMs < 8000, `The gap between the runs was ${gapMs} ms.`);
  });

  step("leaves nothing after down, although the user's kubectl asks before it deletes", async () => {
    await bed.cluster.run("kubectl -n loadswarm delete jobs,configmaps -l app.kubernetes.io/name=loadswarm-job");
    bed.write(".kube/kuberc", KUBERC);
    await bed.cluster.attempt("kubectl -n loadswarm delete deployment loadswarm </dev/null");
    assert.equal((await bed.cluster.list("deployments -n loadswarm")).length, 1, "kubectl has ignored its kuberc.");
    assert.match(await bed.cluster.run("loadswarm down k8s://loadswarm"), /the swarm and .* are removed/);
    const kinds = "namespaces,all,configmaps,secrets,serviceaccounts,networkpolicies,poddisruptionbudgets";
    assert.deepEqual(await bed.cluster.list(`${kinds} -A -l app.kubernetes.io/part-of=loadswarm`), []);
  });
});
