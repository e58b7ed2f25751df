// Tests --to k8s:// with real agents behind a stand-in for kubectl. Every command is also checked to leave no kubectl.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { publish } from "../../../node/package/library.mjs";
import { newOperator } from "../../../node/wire/permit.ts";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { until } from "../../support/until.ts";
import { FakeCluster, kubeconfig, pod, TO } from "./fake-cluster.ts";

const [VIEWER, ALICE] = ["viewer-0123456789abcdef", "alice-0123456789abcdef"];
const TOKENS = `# The team\nviewer ${VIEWER} read-only\nalice ${ALICE}\n`;

const processes = new AgentProcesses();
const received = [];
const target = createServer(async (request, response) => {
  received.push({ path: request.url, sizeBytes: Buffer.concat(await request.toArray()).length });
  response.end();
});
const receivedAt = (path) => received.filter((each) => each.path === path);
const urlOf = (path) => `http://127.0.0.1:${target.address().port}${path}`;
/** These two agents form a swarm and need tokens, and the third is alone and serves TLS. */
let a, b, secure;

before(async () => {
  await once(target.listen(0, "127.0.0.1"), "listening");
  const files = new FakeCluster();
  const start = (name, seeds, ...flags) =>
    processes.start({ env: files.env, name, join: seeds, flags: ["--workers", "1", ...flags] });
  const flags = ["--allow-scripts", "--api-token-file", files.write("tokens", TOKENS)];
  const tls = ["--api-cert", files.write("cert", CERTIFICATE), "--api-key", files.write("key", KEY)];
  [a, secure] = await Promise.all([start("a", [], ...flags), start("secure", [], ...tls)]);
  b = await start("b", [a.listen], ...flags);
  for (const { apiUrl } of [a, b]) {
    await until("the swarm has formed", async () => {
      const response = await fetch(`${apiUrl}/api/v1/members`, { headers: { authorization: `Bearer ${ALICE}` } });
      return (await response.json()).members.filter(({ share }) => share > 0).length === 2;
    });
  }
});

after(async () => {
  target.close().closeAllConnections();
  await processes.killAll();
});

/** The client begins with the pod `a`, whose node falls silent once it has received the text `silentAt`. */
function clusterOf(silentAt, more = {}) {
  const pods = [pod("a", a.apiUrl, { tokenSecret: "team", silentAt }), pod("b", b.apiUrl, { tokenSecret: "team" })];
  return new FakeCluster({ pods, secrets: { team: TOKENS }, ...more });
}

function planOf(cluster, name, step = `get: /${name}`) {
  const scenario = `{ executor: shared-iterations, vus: 2, iterations: 6, flow: [{ ${step} }] }`;
  return cluster.write("plan.yaml", `{ name: ${name}, target: "${urlOf("")}", scenarios: { s: ${scenario} } }`);
}

const MOVED = /^agent at pod\/a is gone: .*; continuing with pod\/b$/m;

describe("finding the swarm", { concurrency: 2 }, () => {
  it("takes the address and the context from flags, variables or a config file", async () => {
    const cluster = clusterOf();
    const config = cluster.write("config.yaml", "to: k8s://load\nkube-context: prod\n");
    assert.match(await cluster.output(["status", "--config", config]), /^\* a /m);
    assert.match(
      await cluster.output(["status"], { LOADSWARM_TO: "k8s://load/", LOADSWARM_KUBE_CONTEXT: "prod" }),
      /^\* a /m,
    );
    const inCluster = cluster.calls.filter(({ args }) => args[0] !== "config");
    assert.deepEqual([...new Set(inCluster.map(({ args }) => args[0]))], ["--context=prod"]);
  });

  it("asks the pod that the address names", async () => {
    assert.match(await clusterOf().output(["status", "--to", "k8s://load/b"]), /^\* b /m);
  });

  it("uses the service account inside a pod", async () => {
    const cluster = clusterOf(undefined, { config: { contexts: null } });
    assert.match(await cluster.output(["status", ...TO], { KUBERNETES_SERVICE_HOST: "127.0.0.1" }), /^\* a /m);
  });

  it("skips pods that are not ready or are leaving, and one whose agent is gone", async () => {
    const pods = [pod("starting", a.apiUrl, { status: {} }), pod("leaving", a.apiUrl), pod("gone", "")];
    pods[1].object.metadata.deletionTimestamp = "2026-01-01T00:00:00Z";
    const cluster = new FakeCluster({ pods: [...pods, pod("secure", secure.apiUrl)] });
    assert.match(await cluster.output(["status", ...TO]), /^\* secure /m);
    const forwarded = cluster.calls.flatMap(({ args }) => args.filter((each) => each.startsWith("pod/")));
    assert.deepEqual(forwarded, ["pod/gone", "pod/secure"]);
  });

  it("chooses one of two swarms by its workload", async () => {
    const other = pod("blue-5d4f-x", secure.apiUrl, { keySecret: "blue", owner: "blue-5d4f" });
    other.object.metadata.labels["pod-template-hash"] = "5d4f";
    const cluster = new FakeCluster({ pods: [pod("a", a.apiUrl), other] });
    assert.match(await cluster.output(["status", "--to", "k8s://load/blue"]), /^\* secure /m);
  });

  it("shows what a plug-in asks of the user, and ends it with a command that is killed", async () => {
    const command = new FakeCluster({ hangs: "To sign in, enter the code ABC" }).start(["status", ...TO]);
    await until("the prompt is shown", () => command.stderr.includes("enter the code ABC"));
    command.child.kill("SIGKILL");
    await command.finished;
  });

  it("leaves no forward behind a command that is killed", async () => {
    const cluster = clusterOf();
    const command = cluster.start(["console", ...TO]);
    await until("the console is served", () => command.stdout);
    command.child.kill("SIGKILL");
    await command.finished;
  });
});

describe("the token", { concurrency: 2 }, () => {
  it("is the Secret's first that may change things, and reaches no output and no kubectl", async () => {
    const cluster = clusterOf();
    const output = await cluster.output(["stop", "--all", ...TO], { LOADSWARM_DEBUG: "1" });
    assert.doesNotMatch(output + JSON.stringify(cluster.calls), /0123456789abcdef/);
  });

  it("is the one named kubernetes if the Secret has that", async () => {
    const cluster = clusterOf(undefined, { secrets: { team: `alice ${ALICE}\nkubernetes ${VIEWER} read-only` } });
    assert.match((await cluster.run(["stop", "--all", ...TO])).stderr, /the token "viewer" is read-only/);
  });

  it("is the user's own if there is one, and the Secret is then not read", async () => {
    const cluster = clusterOf();
    const { stderr } = await cluster.run(["stop", "--all", ...TO], { LOADSWARM_TOKEN: VIEWER });
    assert.match(stderr, /the token "viewer" is read-only/);
    assert.doesNotMatch(JSON.stringify(cluster.calls), /"secret"|0123456789abcdef/);
  });
});

describe("when the node falls silent", { concurrency: true }, () => {
  it("during an upload, the file goes to another pod", async () => {
    const cluster = clusterOf("PUT /api/v1/blobs/");
    // An upload of this size is allowed 215 s, so only the probes can end it sooner.
    cluster.write("body.bin", Buffer.alloc(20_000_000, "x"));
    const plan = planOf(cluster, "upload", "post: /upload, bodyFile: body.bin");
    assert.match(await cluster.output(["publish", plan, ...TO]), /within 10 s\); continuing with pod\/b$/m);
    assert.deepEqual(
      receivedAt("/upload").map(({ sizeBytes }) => sizeBytes),
      Array(6).fill(20_000_000),
    );
  });

  it("after it took the plan, the plan runs once", async () => {
    const cluster = clusterOf('"scenarios"');
    assert.match(await cluster.output(["publish", planOf(cluster, "once"), ...TO]), MOVED);
    assert.equal(receivedAt("/once").length, 6);
  });

  for (const [when, silentAt] of [
    ["while samples are read", "&after=0"],
    ["before the last samples are read", "&over=true"],
  ]) {
    it(`${when}, k6's output has each of them once`, async () => {
      const cluster = clusterOf(silentAt);
      const path = `/samples/${silentAt.length}`;
      const script = `import http from "k6/http"; export default () => http.get("${urlOf(path)}");`;
      const args = ["k6", "run", "-u", "2", "-i", "40", "--out", "json=out.json", cluster.write("s.js", script), ...TO];
      const output = await cluster.output(args);
      assert.doesNotMatch(output, /lack|missing/);
      const samples = readFileSync(join(cluster.folder, "out.json"), "utf8")
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line));
      const requests = samples.filter(({ type, metric }) => type === "Point" && metric === "http_reqs");
      assert.deepEqual([requests.length, receivedAt(path).length], [40, 40]);
    });
  }

  it("while a run is followed, a pod that came later in the same context gives the whole summary", async () => {
    const cluster = clusterOf(undefined, { pods: [pod("a", a.apiUrl, { tokenSecret: "team" })] });
    const command = cluster.start([
      "publish",
      urlOf("/followed"),
      "--rate",
      "5",
      "--duration",
      "10m",
      "--json",
      "-",
      ...TO,
    ]);
    await until("the load has begun", () => receivedAt("/followed").length > 0);
    const pods = ["a", "neighbour"].map((name) => pod(name, a.apiUrl, { tokenSecret: "team", node: "one" }));
    cluster.change({
      pods: [...pods, pod("b", b.apiUrl, { tokenSecret: "team" })],
      config: kubeconfig("prod", "dev", "prod"),
    });
    cluster.silence("neighbour");
    cluster.silence("a");
    await until("the client has moved", () => MOVED.test(command.stderr));
    // A terminal sends Ctrl-C to the whole group, and the forward is still needed to stop the run.
    process.kill(-command.child.pid, "SIGINT");
    const { code, stdout } = await command.finished;
    assert.deepEqual([code, JSON.parse(stdout).requests.total], [105, receivedAt("/followed").length]);
    assert.doesNotMatch(JSON.stringify(cluster.calls), /--context=prod|pod\/neighbour/);
  });

  it("the console goes on with another pod", async () => {
    const cluster = clusterOf();
    const command = cluster.start(["console", ...TO]);
    const [url] = await until("the console is served", () => /http:\S+/.exec(command.stdout));
    const agent = async () => (await (await fetch(`${url}api/v1/status`)).json()).name;
    assert.equal(await agent(), "a");
    cluster.silence("a");
    assert.deepEqual(await Promise.all([agent(), agent(), agent()]), ["b", "b", "b"]);
    command.child.kill("SIGINT");
    const { code, stderr } = await command.finished;
    assert.deepEqual([code, stderr.trim().split("\n").length], [0, 1], stderr);
  });
});

it("the library and Artillery's command line reach the swarm", async (t) => {
  const cluster = clusterOf();
  const test = `{ config: { target: "${urlOf("")}", phases: [{ duration: 1, arrivalCount: 2 }] }, scenarios: [{ flow: [{ get: { url: /artillery } }] }] }`;
  await cluster.output(["artillery", "run", cluster.write("test.yml", test), ...TO, "--kube-context", "prod"]);
  t.mock.property(process, "env", cluster.env);
  const summary = await publish(planOf(cluster, "library"), { to: "k8s://load", kubeContext: "prod", onMessage() {} });
  assert.deepEqual([summary.requests.total, receivedAt("/library").length, receivedAt("/artillery").length], [6, 6, 2]);
  assert.doesNotMatch(JSON.stringify(cluster.calls), /--context=dev/);
});

it("signs with the operator's Secret, and says so to a user who may not read it", async () => {
  const { pem, operator } = newOperator();
  const env = new FakeCluster().env;
  const { apiUrl } = await processes.start({
    env,
    name: "c",
    join: [],
    flags: ["--workers", "1", "--operators", operator],
  });
  const secrets = { "loadswarm-operator": { "operator.key": pem } };
  const cluster = new FakeCluster({ pods: [pod("c", apiUrl)], secrets, forbidden: ["get secrets"] });
  const args = ["publish", planOf(cluster, "signed"), ...TO];
  assert.match((await cluster.run(args)).stderr, /operator has signed.*Secret loadswarm-operator/s);
  cluster.change({ forbidden: [] });
  await cluster.output(args);
  assert.equal(receivedAt("/signed").length, 6);
});
