// Follows the manual with `loadswarm up`, `job` and `down`.

import assert from "node:assert/strict";
import { twice } from "../../chaos/figures.ts";
import { VERSION } from "../../docs/version.ts";
import { ADDRESS, REGISTRY } from "./address.ts";
import { SECURE_TARGET, secureHits } from "./company.ts";
import { blockBelow, documented } from "./manual.ts";
import { bed, step } from "./steps.ts";
import { assertExact, RATE, TARGET } from "./testbed.ts";
import { ARTILLERY_FILE, LOCUSTFILE, SCRIPT_WITH_FILES, scriptOf } from "./users-files.ts";

export const IMAGE = `${REGISTRY}/loadswarm-locust:${VERSION}`;
const [UP, K6, DOWN] = blockBelow("A swarm that stays", { "/loadswarm:": "/loadswarm-locust:" }).trim().split("\n");
const LOCUST = `loadswarm locust -H ${TARGET} -u 30 -r 30 -t 5s --headless --to k8s://loadswarm`;
/** The three nodes claim six cores together, which must hold the agents and some Jobs. */
export const SMALL = "--cpu 200m --memory 768MiB";
/** All pods and the control plane share two real cores, on which many more agents drop load while they start. */
const MOST_AGENTS = 5;

const kubectl = (args: string) => bed.cluster.run(`kubectl -n loadswarm ${args}`);
const writeAll = (files: Record<string, string>) => Object.entries(files).forEach((file) => bed.write(...file));

export function firstRuns(): void {
  step("goes from an empty cluster to a k6 run and a Locust run with the manual's commands", async (t) => {
    writeAll({ "script.js": scriptOf("script", "3s"), "locustfile.py": LOCUSTFILE });
    const up = await bed.cluster.attempt(`${UP} --locust ${SMALL}`);
    t.diagnostic(up.stderr + up.stdout);
    assert.equal(up.code, 0);
    assert.match(up.stderr, /^starting 3 agents .* of the context test\n/);

    const k6 = await bed.cluster.run(`${K6} --summary-export summary.json >&2; cat summary.json`);
    const hits = bed.target.hits("script");
    assert.deepEqual([hits.length, JSON.parse(k6).metrics.http_reqs.count], [3 * RATE, 3 * RATE]);
    assert.deepEqual([twice(hits, 0, Infinity), new Set(hits.map(({ from }) => from)).size], [0, 3]);
    assert.match(await bed.cluster.run(`${LOCUST} 2>&1`), /Aggregated +300 +0\(/);
    assert.equal(bed.target.hits("locust").length, 300);
  });

  step("changes no object when up runs again without its flags", async () => {
    const columns = "KIND:.kind,NAME:.metadata.name,VERSION:.metadata.resourceVersion";
    const versions = () => kubectl(`get pods,secrets,configmaps,services -o custom-columns=${columns}`);
    const before = await versions();
    await bed.cluster.run("loadswarm up k8s://loadswarm");
    assert.equal(await versions(), before);
  });
}

export function access(): void {
  step("lets a user run a test with the documented Role, and only look without its last rule", async () => {
    const asUser = (command: string) =>
      bed.cluster.attempt(`kubectl config view --flatten >user; export KUBECONFIG=user
        kubectl config set users.admin.act-as tester >&2; ${command}`);
    const publish = `loadswarm publish ${TARGET}/role --rate 10 --duration 1s --to k8s://loadswarm`;
    assert.match((await asUser(DOWN!)).stderr, /you may not delete serviceaccounts/);
    bed.write("role.yaml", blockBelow("Permissions"));
    await bed.cluster.run("head -n -1 role.yaml | kubectl apply -f -");
    const bind = "kubectl -n loadswarm create rolebinding loadswarm-user --role loadswarm-user --user NAME";
    await bed.type(bind, { NAME: "tester" });
    assert.match((await asUser(publish)).stderr, /only runs plans that an operator has signed.*loadswarm-operator/s);
    await bed.cluster.run("kubectl apply -f role.yaml");
    const { code, stderr } = await asUser(publish);
    assert.deepEqual([code, bed.target.count("/role")], [0, 10], stderr);
    await kubectl("delete role,rolebinding loadswarm-user");
  });

  step("refuses a pod that is not restricted, gives the agents no rights, and serves a command in a pod", async () => {
    const { stderr } = await bed.cluster.attempt("kubectl -n loadswarm run root --image=root --dry-run=server");
    assert.match(stderr, /Forbidden.*violates PodSecurity "restricted/);
    const asAgent = "kubectl -n loadswarm auth can-i get pods --as=system:serviceaccount:loadswarm:loadswarm";
    assert.equal((await bed.cluster.attempt(asAgent)).stdout, "no\n");
    assert.match(await kubectl("exec deployment/loadswarm -- loadswarm status"), /alive/);
  });

  step("lets a stranger's pod reach the agents' metrics, but neither their mesh nor their API", async () => {
    const addresses = (await bed.agents(3)).map(({ ip }) => ip);
    // A closed port proves nothing until the open one responds.
    const probe = `
      const isOpen = (host, port) => new Promise((resolve) => net.connect({ host, port, timeout: 2000 })
        .on("connect", () => resolve(true)).on("error", () => resolve(false)).on("timeout", () => resolve(false)));
      Promise.all(${JSON.stringify(addresses)}.map(async (host) => {
        while (!(await isOpen(host, 7481))) await timers.promises.setTimeout(200);
        console.log("open:", await isOpen(host, 7400), await isOpen(host, 7480));
      })).then(() => process.exit());`;
    const output = await bed.cluster
      .run(`kubectl run stranger --image ${IMAGE} --restart Never --command -- node -e '${probe}' >&2
      kubectl wait pod/stranger --for=jsonpath={.status.phase}=Succeeded --timeout=60s >&2
      kubectl logs stranger; kubectl delete pod stranger --wait=false >&2`);
    assert.equal(output, "open: false false\n".repeat(3));
  });
}

export function scaling(): void {
  step(`loses no request while kubectl scales from 3 agents to ${MOST_AGENTS} and back`, async (t) => {
    const scale = async (replicas: number) => {
      await bed.type("kubectl -n loadswarm scale deployment/loadswarm --replicas=200", { 200: String(replicas) });
      return bed.agents(replicas);
    };
    const change = async () => {
      const { code, stderr } = await bed.cluster.attempt(DOWN!);
      assert.equal(code, 104, stderr);
      assert.match(stderr, /run hits-\S+ is running.*--force/s);
      await bed.untilCarriedBy(bed.target.runs()[0]!, await scale(MOST_AGENTS));
      return scale(3);
    };
    const ended = await bed.during(await bed.agents(3), change);
    const seconds = Map.groupBy(ended.hits, ({ atMs }) => Math.floor((atMs - ended.hits[0]!.atMs) / 1000));
    t.diagnostic(`Requests in each second: ${Array.from(seconds.values(), ({ length }) => length).join(" ")}`);
    assertExact(ended);
  });
}

export function restarts(): void {
  step("resumes a run after two of three containers are killed", async () => {
    const agents = await bed.agents(3);
    const killed = agents.slice(1).map(({ name }) => name);
    const kill = async () => {
      // An agent is the first process of its container, so only a signal from outside can kill it. This shell sees the
      // processes of the cluster and no others.
      const patterns = killed.map((name) => `-e LOADSWARM_NAME=${name}`).join(" ");
      await bed.cluster.run(`kill -9 $(grep -lszx ${patterns} /proc/[0-9]*/environ | cut -d/ -f3)`);
      // Requests that the killed agents had sent must not pass for those of the restarted ones.
      await bed.cluster.until("both containers have restarted", async () => {
        const pods = await bed.cluster.list("pods -n loadswarm -l loadswarm.io/agent");
        return pods.filter(({ status }) => status.containerStatuses[0].restartCount === 1).length === 2;
      });
      return agents;
    };
    const { code, stdout, summary, hits } = await bed.during(agents, kill);
    assert.deepEqual([code, summary.agents.lost, twice(hits, 0, Infinity)], [111, 2, 0], stdout);
    assert.deepEqual(summary.unreported?.map(({ agent }) => agent).sort(), killed.toSorted());
    await kubectl(`wait --for=condition=Ready --timeout=60s pod/${killed[0]}`);
    const status = await bed.cluster.run(`loadswarm status --to k8s://loadswarm/${killed[0]}`);
    assert.match(status, new RegExp(`^\\* ${killed[0]} `, "m"));
    // The later steps expect pods that have never restarted.
    await kubectl(`delete pod ${killed.join(" ")}`);
    await bed.agents(3);
  });
}

const [CREATE, ...VERDICT] = blockBelow("Tests as Jobs").trim().split("\n") as [string, ...string[]];

export const startJob = (args: string) => bed.cluster.run(`SSL_CERT_FILE=ca.pem ${CREATE.replace("script.js", args)}`);

/** Runs the manual's commands that wait for a Job, and returns their exit code and the Job's log. */
export const verdictOf = (name: string) =>
  bed.cluster.attempt(VERDICT.join("\n").replaceAll("job/script", `job/${name}`).replace("=5s", "=2s"));

export function jobs(): void {
  step("gives the verdict of Jobs with a k6 script, a locustfile and an Artillery file", async () => {
    writeAll({
      ...SCRIPT_WITH_FILES,
      ...ARTILLERY_FILE,
      "fails.js": scriptOf("fails", "1s", { http_reqs: ["count<1"] }).replace(TARGET, SECURE_TARGET),
    });
    await kubectl("create secret generic words --from-literal=RUN=secret");
    const cases = [
      { name: "passes", args: "tests/passes.js --env-from words", run: "module-file-secret", hits: 2 * RATE, code: 0 },
      { name: "fails", args: "fails.js --patch pods.yaml", run: "fails", hits: RATE, code: 1 },
      {
        name: "users",
        args: `locustfile.py --name users --target ${TARGET} -u 3 -d 3s --env-from words`,
        run: "secret",
        hits: 30,
        code: 0,
      },
      { name: "visits", args: "tests/visits.yml", run: "artillery", hits: 10, code: 0 },
    ];
    // A Job's run goes on while the next is printed and its pod starts.
    for (const { args } of cases) await startJob(args);
    for (const { name, run, hits, code } of cases) {
      const verdict = await verdictOf(name);
      assert.deepEqual(
        [verdict.code, bed.target.hits(run).length + secureHits(run).length],
        [code, hits],
        verdict.stdout + verdict.stderr,
      );
      assert.match(verdict.stdout, new RegExp(`http_reqs\\W+${hits}\\b`));
    }
    assert.equal(await kubectl("get pods -l job-name=fails -o jsonpath={..exitCode}"), "99");
  });

  step("sends the load of a killed Job once, stops its run with the Job, and runs a CronJob twice", async () => {
    bed.target.clearLog();
    await startJob("plan.yaml --name killed");
    const run = await bed.cluster.until("the run begins", async () => bed.target.runs()[0]);
    const kill = "kill -9 $(grep -l bundles/mai[n] /proc/[0-9]*/cmdline | cut -d/ -f3)";
    // The shell ends with the container, so its exit code says nothing.
    await bed.cluster.attempt(`kubectl -n loadswarm exec job/killed -- sh -c '${kill}'`);
    await bed.cluster.until("the second pod follows the run", async () => {
      const { stdout } = await bed.cluster.attempt("kubectl -n loadswarm logs -l job-name=killed --tail=-1");
      return stdout.includes(`run ${run} of this plan is already running`);
    });
    await bed.untilCarriedBy(run, await bed.agents(3));
    await kubectl("delete job killed --cascade=foreground");
    const ended = await bed.follow(`loadswarm watch ${run} --to k8s://loadswarm`);
    // The plan has no end, so only a stop finishes it.
    assert.deepEqual([bed.target.runs(), ended.summary.state], [[run], "finished"]);
    assertExact(ended);

    await startJob(`${TARGET}/cron --name cron --rate 10 -d 1s --schedule '@every 10s'`);
    await kubectl(`patch cronjob cron -p '{"spec":{"successfulJobsHistoryLimit":100}}'`);
    const cronJobs = async () =>
      (await bed.cluster.list("jobs -n loadswarm")).filter(({ metadata }) => metadata.ownerReferences);
    await bed.cluster.until("the CronJob has two Jobs", async () => (await cronJobs()).length >= 2);
    await kubectl(`patch cronjob cron -p '{"spec":{"suspend":true}}'`);
    const count = await bed.cluster.until("its Jobs have passed", async () => {
      const all = await cronJobs();
      return all.every(({ status }) => status.succeeded === 1) ? all.length : null;
    });
    assert.equal(bed.target.count("/cron"), 10 * count);
  });
}

export function otherSite(): void {
  step("shares a run by zone with an agent outside the cluster, which joins through a node's host port", async () => {
    const { cluster } = bed;
    const flags = `--agents 1 --zone inside --mesh node --mesh-from ${ADDRESS}/32 --allow-target ${ADDRESS}`;
    const printed = await cluster.run(`loadswarm up k8s://sites --image ${IMAGE} ${SMALL} ${flags}`);
    const [, join] = /--join (10\.99\.0\.1\d:7400) --keys-from test\n/.exec(printed) ?? assert.fail(printed);
    // The agent ends with the cluster.
    await cluster.run(`umask 077
      kubectl -n sites get secret loadswarm-swarm-key -o 'jsonpath={.data.swarm\\.key}' | base64 -d >outside.key
      setsid --fork loadswarm agent --zone outside --listen ${ADDRESS}:7400 --advertise none --join ${join} \\
        --workers 1 --swarm-key outside.key --allow-target ${ADDRESS} &>../logs/outside.log`);
    await cluster.until("both agents have a share", async () => {
      const { stdout } = await cluster.attempt("loadswarm status");
      return /inside +alive\D+[\d.]+ +[1-9]/.test(stdout) && /outside +alive\D+[\d.]+ +[1-9]/.test(stdout);
    });
    const load = `'${bed.target.url}/hit?run=sites&k=0' --rate 20 --duration 5s --zones inside=3,outside=1`;
    const { code, stdout, summary, hits } = await bed.follow(`loadswarm publish ${load} --to k8s://sites`, "sites");
    const outside = hits.filter(({ from }) => from === ADDRESS).length;
    assert.deepEqual([code, hits.length, summary.zones?.["outside"]?.requests.total], [0, 100, outside], stdout);
    assert.ok(Math.abs(outside - 25) <= 3, stdout);
  });
}

export function removal(): void {
  step("says why pods do not come up, and takes such swarms down without touching what others made", async () => {
    await bed.cluster.run("kubectl create namespace quota; kubectl -n quota create quota none --hard=pods=0");
    const cases = {
      pull: [`--image ${REGISTRY}/missing:1 ${SMALL}`, /the image \S+missing:1 cannot be pulled: .*not found/],
      room: [
        `--image ${IMAGE} --cpu 64 --timeout 8s`,
        /no node has room for another agent with 64 CPU.*Insufficient cpu/,
      ],
      quota: [`--image ${IMAGE}`, /a quota refuses the pods: exceeded quota: none/],
    } as const;
    const tries = Object.entries(cases).map(async ([namespace, [flags, reason]]) => {
      const { code, stderr } = await bed.cluster.attempt(`loadswarm up k8s://${namespace} --agents 1 ${flags}`);
      assert.match(stderr, reason);
      assert.equal(code, 112);
      await bed.cluster.run(`loadswarm down k8s://${namespace}`);
    });
    await Promise.all(tries);
    await bed.cluster.run("kubectl -n quota get quota none");
  });

  step("keeps a namespace that holds Jobs, and leaves nothing behind once they are gone", async () => {
    assert.match(await bed.cluster.run(DOWN!), /namespace loadswarm .* stays, because it holds configmap\//);
    await kubectl("delete cronjobs,jobs,configmaps -l app.kubernetes.io/name=loadswarm-job");
    await kubectl("delete secret words");
    await bed.cluster.run(documented(DOWN!));
    const kinds = "namespaces,all,configmaps,secrets,serviceaccounts,networkpolicies,poddisruptionbudgets";
    assert.deepEqual(await bed.cluster.list(`${kinds} -A -l app.kubernetes.io/part-of=loadswarm`), []);
  });
}
