// Follows docs/kubernetes.md with `loadswarm up --rm`, as a user who has only the role admin in a company's namespace.
// Kind: real-time, because its runs must keep their rates while the cluster needs both cores.

import assert from "node:assert/strict";
import { before, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { twice } from "../chaos/figures.ts";
import { duringOutage, SECURE_TARGET, secureHits, setUpCompany } from "./cluster/company.ts";
import { bed, inCluster, step } from "./cluster/steps.ts";
import { RATE, TARGET } from "./cluster/testbed.ts";
import { leftovers, up } from "./cluster/up-rm.ts";
import { IMAGE, SMALL } from "./cluster/up-steps.ts";
import { scriptOf } from "./cluster/users-files.ts";

/** These agents reserve so little that a light load makes the swarm grow, and their limit still lets them send it. */
const TINY = "--cpu 30m --secret login";
const WITH_LOG = "--json - 2> >(tee ../logs/up.log >&2)";
const asTeam = (words: string) => bed.cluster.run(`KUBECONFIG=team loadswarm ${words} k8s://my-team`);
const untilNothingIsLeft = () => bed.cluster.until("nothing is left", async () => (await leftovers()).length === 0);
const pods = async () =>
  (await bed.cluster.list("pods -n my-team")).filter(({ metadata }) => !metadata.deletionTimestamp);

/**
 * Writes a script that rises from 20 iterations a second to `peak` and stays there, and returns its iterations. Each one
 * computes by the clock, for up to `busyMs`, so that a fast machine needs as many agents as a slow one.
 */
function writeRamp(
  run: string,
  holdSeconds: number,
  { peak = 40, riseSeconds = 30, busyMs = 2, target = TARGET } = {},
): number {
  const script = `
import exec from "k6/execution";
import http from "k6/http";
import secrets from "k6/secrets";

const stages = [{ duration: "${riseSeconds}s", target: ${peak} }, { duration: "${holdSeconds}s", target: ${peak} }];
export const options = { scenarios: { ramp: { executor: "ramping-arrival-rate", startRate: 20, stages, preAllocatedVUs: ${2 * peak} } } };

export default async function () {
  if ((await secrets.get("word")) !== "company") return;
  let hash = 0;
  for (const endMs = Date.now() + ${busyMs}; Date.now() < endMs; )
    for (let i = 0; i < 1e4; i++) hash = Math.imul(hash, 31) ^ i;
  http.get(\`${target}/hit?run=${run}&k=\${exec.scenario.iterationInTest}\`, { headers: { hash: String(hash) } });
}`;
  bed.write(`${run}.js`, script);
  return (riseSeconds * (20 + peak)) / 2 + holdSeconds * peak;
}

/** The outage exceeds the 30 s for which one request is repeated. */
const BAD_DAY = { evictions: 4, outageSeconds: 90, holdSeconds: 160 };

/** Waits until four agents send load, and the PodDisruptionBudget lets one go. */
function untilFourSend() {
  return bed.cluster.until("four agents send load", async () => {
    const senders = new Set(secureHits("bad-day").map(({ from }) => from));
    const [{ status }] = await bed.cluster.list("pdb -n my-team");
    const all = await pods();
    const isWhole =
      all.length === 4 && all.every((pod) => senders.has(pod.status.podIP) && pod.status.containerStatuses[0].ready);
    return isWhole && status.disruptionsAllowed === 1 ? all : null;
  });
}

async function drainAndEvict(t: TestContext): Promise<void> {
  const byNode = [...Map.groupBy(await pods(), ({ spec }) => spec.nodeName)];
  const [node] = byNode.sort((a, b) => a[1].length - b[1].length).at(-1)!;
  await bed.cluster.run(`kubectl drain ${node} --delete-emptydir-data; kubectl uncordon ${node}`);
  for (let i = 0; i < BAD_DAY.evictions; i++) {
    const earlier = await untilFourSend();
    const { name } = earlier[i]!.metadata;
    const eviction = JSON.stringify({ apiVersion: "policy/v1", kind: "Eviction", metadata: { name } });
    await bed.cluster.run(
      `kubectl create --raw /api/v1/namespaces/my-team/pods/${name}/eviction -f - <<<'${eviction}'`,
    );
    const evictedAtMs = Date.now();
    const isNew = ({ metadata }) => earlier.every((pod) => pod.metadata.name !== metadata.name);
    const { metadata, status } = await bed.cluster.until("the successor starts", async () =>
      (await pods()).find((pod) => isNew(pod) && pod.status.podIP),
    );
    const first = await bed.cluster.until("it sends load", async () =>
      secureHits("bad-day").find(({ from }) => from === status.podIP),
    );
    t.diagnostic(`The successor of ${name} sent load after ${Math.round(first.atMs - evictedAtMs)} ms.`);
    // A Job would have waited at least 20 s by now.
    assert.ok(Date.parse(metadata.creationTimestamp) - evictedAtMs < 15_000);
  }
}

async function badDay(t: TestContext): Promise<void> {
  const planned = writeRamp("bad-day", BAD_DAY.holdSeconds, { target: SECURE_TARGET });
  const command = up(TINY, "bad-day.js").replace("--max-agents 50", "--max-agents 4");
  const ended = bed.cluster.attempt(`SSL_CERT_FILE=ca.pem ${command} ${WITH_LOG}`, 480_000);
  const disturb = async () => {
    await bed.cluster.until("the run begins", async () => secureHits("bad-day").length > 0);
    await bed.cluster.until("the swarm grows", async () => (await pods()).length === 4);
    await Promise.all([
      duringOutage(() => sleep(1000 * BAD_DAY.outageSeconds)),
      untilFourSend().then(() => drainAndEvict(t)),
    ]);
    t.diagnostic(`The disturbances ended ${Math.round(Date.now() - secureHits("bad-day")[0]!.atMs)} ms into the run.`);
  };
  const passed = ended.then(({ code, stderr }) => assert.equal(code, 0, stderr));
  await Promise.all([passed, disturb()]);
  const { stdout, stderr } = await ended;
  const hits = secureHits("bad-day");
  t.diagnostic(`${stderr}The target received ${hits.length} of ${planned} requests.`);
  assert.match(stderr, /limit of 0\.5, because the LimitRange small.*growing from 3 to 4.*waiting.* for an agent/s);
  assert.deepEqual(
    [JSON.parse(stdout).requests.total, twice(hits, 0, Infinity), await leftovers()],
    [hits.length, 0, []],
  );
  assert.ok(hits.length >= 0.995 * planned);
}

inCluster(() => {
  before(setUpCompany);

  step("refuses a bad patch and a missing Secret, and stops the run of a swarm that is deleted", async (t) => {
    bed.write(
      "deleted.js",
      `${scriptOf("deleted", "10m")}export const teardown = () => void http.get("${TARGET}/teardown");`,
    );
    bed.write("typo.yaml", "spec: { afinity: {} }");
    const command = up("", "deleted.js");
    const ended = bed.cluster.attempt(command);
    const refusals = {
      "--patch typo.yaml": [104, /afinity.*Nothing was changed/s],
      "--secret nope": [104, /has no Secret nope/],
      "": [112, /every pod needs the label team.*--patch FILE/s],
    } as const;
    for (const [flags, [wanted, reason]] of Object.entries(refusals)) {
      const { code, stderr } = await bed.cluster.attempt(command.replace("--patch pods.yaml", flags));
      assert.match(stderr, reason);
      assert.equal(code, wanted, stderr);
    }
    bed.write("space.yaml", "metadata: { labels: { team: a b } }");
    const inNewNamespace = await bed.cluster.attempt(`loadswarm up k8s://fresh --image ${IMAGE} --patch space.yaml`);
    assert.match(inNewNamespace.stderr, /Invalid value: "a b".*Nothing was changed/s);
    await bed.cluster.until("the run begins", async () => bed.target.hits("deleted").length > 0);
    await bed.cluster.run("kubectl -n my-team delete job --all");
    const { code, stderr } = await ended;
    t.diagnostic(`${stderr}The command exited with ${code}.`);
    assert.match(stderr, /each agent gets 0\.5 CPU.* is removed/s);
    assert.doesNotMatch(stderr, /need a token/);
    assert.deepEqual([code === 0, await leftovers()], [false, []]);
    t.diagnostic(`The teardown ran ${bed.target.count("/teardown")} times.`);
  });

  step("grows, and sends its load through a drain, evictions and an outage of the API server", badDay);

  step("lets a user who knows only the namespace stop and remove a test whose command was killed", async (t) => {
    bed.write("orphan.js", scriptOf("orphan", "10m"));
    const command = `echo $$ >orphan.pid; exec env LOADSWARM_USER=ana ${up(`${SMALL} --agents 1`, "orphan.js")}`;
    const killed = bed.cluster.attempt(command);
    await bed.cluster.until("the run begins", async () => bed.target.hits("orphan").length > 0);
    await bed.cluster.run("kill -KILL $(cat orphan.pid)");
    await killed;
    assert.match(await asTeam("status --to"), /^the swarm k8s:\/\/my-team\/loadswarm-test-\w+ of ana\n.* running /s);
    assert.match(await asTeam("stop --all --to"), /^stopped orphan/);
    const { state, requests } = JSON.parse(
      (await bed.cluster.attempt("loadswarm watch --json - --to k8s://my-team")).stdout,
    );
    t.diagnostic(await asTeam("down"));
    assert.deepEqual([state, requests.total + requests.unanswered], ["stopped", bed.target.hits("orphan").length]);
    await untilNothingIsLeft();
  });

  step(
    "leaves the swarm of a run that it has lost sight of, and prints the command that fetches the result",
    async (t) => {
      bed.write("unseen.js", scriptOf("unseen", "10s").replace("preAllocatedVUs", 'gracefulStop: "2s", $&'));
      const ended = bed.cluster.attempt(up(`${SMALL} --agents 1`, "unseen.js"), 480_000);
      await bed.cluster.until("the run begins", async () => bed.target.hits("unseen").length > 0);
      const { code, stderr } = await duringOutage(() => ended);
      t.diagnostic(stderr);
      const [, until, fetch, remove] = /stays until (.* GMT).*\n.*result: (.*)\n.*remove it: (.*)/.exec(stderr)!;
      assert.ok(Date.parse(until!) > Date.now() + 600_000);
      const { summary, hits } = await bed.follow(`KUBECONFIG=team ${fetch}`, "unseen");
      assert.deepEqual([code, summary.requests.total, hits.length], [112, 10 * RATE, 10 * RATE]);
      await bed.cluster.run(remove!);
      await untilNothingIsLeft();
    },
  );

  step("saves the logs of agents that refuse a script's target beside the report", async () => {
    bed.write("refused.js", scriptOf("refused", "3s"));
    const command = up(`${SMALL} --agents 1`, "refused.js").replace("shop.example.com", "other.example.com");
    const { code, stderr } = await bed.cluster.attempt(`mkdir out; ${command} --json out/summary.json`);
    assert.deepEqual([code, bed.target.hits("refused")], [111, []], stderr);
    assert.match(await bed.cluster.run("cat out/loadswarm-test-*.log"), /^==> loadswarm-test-.*\n\{"level"/m);
  });

  step("grows after a node is lost", async (t) => {
    writeRamp("lost", 90);
    const command = up(TINY, "lost.js").replace("--max-agents 50", "--max-agents 6");
    const ended = bed.cluster.attempt(command, 480_000);
    const senders = () => new Set(bed.target.hits("lost").map(({ from }) => from)).size;
    await bed.cluster.until("the run begins", async () => senders() === 3);
    const [node] = [...Map.groupBy(await pods(), ({ spec }) => spec.nodeName)].find(([, all]) => all.length === 1)!;
    await bed.cluster.silence(node);
    await bed.cluster
      .until("two new agents send load", async () => senders() >= 5)
      .finally(() => bed.cluster.reconnect(node));
    const { stderr } = await ended;
    t.diagnostic(stderr);
    assert.deepEqual([twice(bed.target.hits("lost"), 0, Infinity), await leftovers()], [0, []]);
  });

  step("grows ahead of a ramp that three agents cannot send", async (t) => {
    // At this rate, the iterations and the agents together need about one core.
    const peak = 170;
    const planned = writeRamp("ramp", 20, { peak, riseSeconds: 150, busyMs: 5 });
    const limit = "spec: { containers: [{ name: agent, resources: { limits: { cpu: 300m } } }] }";
    bed.write("limited.yaml", `metadata: { labels: { team: shop } }\n${limit}`);
    const command = `${up("--secret login", "ramp.js").replace("pods.yaml", "limited.yaml")} ${WITH_LOG}`;
    const { code, stdout, stderr } = await bed.cluster.attempt(command, 480_000);
    t.diagnostic(stderr);
    const { generator, agents } = JSON.parse(stdout);
    t.diagnostic(JSON.stringify(generator));
    const hits = bed.target.hits("ramp");
    const needed = Math.ceil((peak * generator.cpuMsPerIteration) / 1000 / (0.3 - generator.cores.base));
    t.diagnostic(`${hits.length} of ${planned} requests, from ${agents.planned} agents where ${needed} were needed`);
    assert.deepEqual([code, twice(hits, 0, Infinity), await leftovers()], [0, 0, []]);
    assert.ok(hits.length >= 0.995 * planned && needed > 3 && agents.planned <= 1.5 * needed);
  });

  step("keeps two tests apart, and removes their swarms after Ctrl-C and after kill -9", async () => {
    const signalled = async (run: string, duration: string, signal: string) => {
      bed.write(`${run}.js`, scriptOf(run, duration));
      const ended = bed.cluster.attempt(`echo $$ >${run}.pid; exec env ${up(`${SMALL} --agents 1`, `${run}.js`)}`);
      await bed.cluster.until("the run begins", async () => bed.target.hits(run).length > 0);
      await bed.cluster.run(`kill -${signal} $(cat ${run}.pid)`);
      return ended;
    };
    const [{ code, stdout }] = await Promise.all([
      signalled("stopped", "10m", "INT"),
      signalled("killed", "15s", "KILL"),
    ]);
    assert.equal(code, 105);
    assert.match(stdout, new RegExp(`on 1 agent.*http_reqs\\W+${bed.target.hits("stopped").length}\\b`, "s"));
    await bed.cluster.until("the run has ended", async () => bed.target.hits("killed").length === 15 * RATE);
    // This brings the deadline forward, which would come a quarter of an hour later.
    await bed.cluster.run(
      `kubectl -n my-team patch $(kubectl -n my-team get job -o name) -p '{"spec":{"activeDeadlineSeconds":1}}'`,
    );
    await untilNothingIsLeft();
  });
});
