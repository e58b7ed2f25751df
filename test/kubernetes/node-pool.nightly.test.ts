// Types the commands of docs/node-pool.md on a real cluster. One run lasts from "Publish" to "Stop", and is judged by
// what nginx received and by what the dashboards' queries find in Prometheus.
// Kind: real-time, because its run must keep its rate while the cluster needs both cores.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { NginxTarget } from "../chaos/nginx-log.ts";
import { read } from "../conventions/repository.ts";
import { queriesOf, resolve } from "../dashboards/queries.ts";
import { blocksOf } from "../docs/samples.ts";
import { VERSION } from "../docs/version.ts";
import { installedPackage } from "../support/installed-package.ts";
import { documentedIn, filledIn, type Replacements } from "./cluster/manual.ts";
import { bed, inCluster, step } from "./cluster/steps.ts";
import { type Agent, assertExact, type Ended, RATE } from "./cluster/testbed.ts";

const PAGE = read("docs/node-pool.md").replace(/\\\n */g, "");
const typed = new Set<string>();

function line(command: string, replacements?: Replacements): string {
  typed.add(command);
  return documentedIn(PAGE, command, replacements);
}

const type = (command: string, replacements?: Replacements) => bed.cluster.run(line(command, replacements));
const label = (nodes: string) => type("kubectl label node NODE… loadswarm.io/pool=true", { "NODE…": nodes });
const nodesOf = (agents: readonly Agent[]) => agents.map(({ node }) => node).sort();

let run: string;
let watched: Promise<Ended>;

/** Waits until each query of a panel has its value. The dashboard is the one in the cluster, where Grafana would find it. */
async function untilShown(dashboard: string, panel: string, ...values: ((value: number) => boolean)[]): Promise<void> {
  const maps = await bed.cluster.list("configmaps -n monitoring -l grafana_dashboard=1");
  const json = maps.find(({ data }) => `${dashboard}.json` in data).data[`${dashboard}.json`];
  const queries = queriesOf(JSON.parse(json)).filter((query) => query.panel === panel);
  for (const [i, isRight] of values.entries()) {
    const query = resolve(queries[i].expr, { run_id: run, __range: "1h", __rate_interval: "20s" });
    await bed.cluster.until(`"${panel}" shows ${isRight}`, async () => isRight(await bed.query(query)));
  }
}

inCluster(() => {
  step("sizes the test", async () => {
    const plan = blocksOf(PAGE).find(({ language }) => language === "yaml").text;
    bed.write("pool.yaml", plan);
    await type("loadswarm plan-capacity pool.yaml --node-cores 16 --nodes 200 --latency 20ms --target-addresses 20");
    const small = { "minAgents: 101": "minAgents: 2", "5m": "2s", 6000000: `${RATE}` };
    bed.write("pool.yaml", filledIn(plan, { ...small, "/api/movies": `"${NginxTarget.path}"` }));
  });

  step("starts an agent on each labelled node, in spite of the taint", async (t) => {
    await label("node1 node2");
    await type("kubectl taint node NODE… loadswarm.io/pool=true:NoSchedule", { "NODE…": "node1 node2 node3" });
    const up = `loadswarm up k8s://loadswarm --daemonset --cpu 15 --image REGISTRY/loadswarm:${VERSION}`;
    const flags = "--allow-target shop.example.com --remote-write-url http://prometheus.monitoring:9090/api/v1/write";
    const printed = await type(`${up} ${flags}`, { "--cpu 15": "--cpu 1" });
    t.diagnostic(printed);
    assert.match(printed, /^2 agents are one swarm/);
    assert.deepEqual(nodesOf(await bed.agents(2)), ["node1", "node2"]);
  });

  step("spreads a test that one agent was given", async () => {
    const agents = await bed.agents(2);
    const status = await type("loadswarm status --to k8s://loadswarm");
    for (const { name } of agents) assert.ok(status.includes(name), status);
    // This agent's node leaves the pool during the run.
    const POD = agents.find(({ node }) => node === "node2").name;
    await type("loadswarm publish pool.yaml --detach --to k8s://loadswarm/POD", { POD });
    run = await bed.cluster.until("the run begins", async () => bed.target.runs()[0]);
    await bed.untilCarriedBy(run, agents);
  });

  step("gives a share to a new node, and to the extra agents", async () => {
    await label("node3");
    await bed.untilCarriedBy(run, await bed.agents(3));
    await type("kubectl -n loadswarm scale deployment/loadswarm-extra --replicas=50", { 50: "2" });
    await bed.untilCarriedBy(run, await bed.agents(5));
  });

  step("shows the swarm and its rate in the dashboards", async () => {
    const prefix = (await installedPackage()).launcher.split("/lib/node_modules/")[0];
    const apply = line('kubectl apply -k "$(npm root -g)/loadswarm/dashboards" -n monitoring');
    await bed.cluster.run(`export npm_config_prefix=${prefix}; ${apply}`);
    watched = bed.follow(line("loadswarm watch --to k8s://loadswarm"), undefined, 600_000);
    // The step that stops the run reports a failure of this command.
    watched.catch(() => {});
    const isTheRate = (rate) => Math.abs(rate / RATE - 1) < 0.02;
    await untilShown("run-overview", "Agents", (agents) => agents === 5);
    await untilShown("run-overview", "Load: iterations per second", isTheRate, isTheRate);
    await untilShown("swarm-health", "Views", (views) => views === 1);
    await untilShown("swarm-health", "Sum of shares", (sum) => Math.abs(sum - 1) < 0.001);
  });

  step("goes on when most agents leave, among them the one that was given the test", async () => {
    const leaving = { "NODE…": "node2" };
    await type("kubectl -n loadswarm scale deployment/loadswarm-extra --replicas=0");
    await type("kubectl label node NODE… loadswarm.io/pool-", leaving);
    const wait = "wait pod -l loadswarm.io/agent --field-selector spec.nodeName=$node --for=delete --timeout=2m";
    await type(`for node in NODE…; do kubectl -n loadswarm ${wait}; done`, leaving);
    assert.deepEqual(await bed.cluster.list("pods -n loadswarm --field-selector spec.nodeName=node2"), []);
    const agents = await bed.agents(2);
    assert.deepEqual(nodesOf(agents), ["node1", "node3"]);
    await bed.untilCarriedBy(run, agents);
  });

  step("stops, and nginx, the summary and the dashboard have each request once", async (t) => {
    await type("loadswarm stop --all --to k8s://loadswarm");
    const ended = await watched;
    t.diagnostic(ended.stdout);
    assertExact(ended, 105);
    assert.equal(new Set(ended.hits.map(({ from }) => from)).size, 5);
    await bed.untilInPrometheus(ended);
    await untilShown("run-overview", "Requests", (requests) => requests === ended.hits.length);

    assert.match(ended.stdout, /^INCOMPLETE/m);
    await type("loadswarm report --to k8s://loadswarm --html report.html");
    assert.ok(readFileSync(join(bed.cluster.home, "report.html"), "utf8").includes(run));
    await type("loadswarm down k8s://loadswarm");
    assert.deepEqual(await bed.cluster.list("namespaces,all -A -l app.kubernetes.io/part-of=loadswarm"), []);
    assert.equal(bed.target.hits(run).length, ended.hits.length);
  });

  step("has typed every command of the page", async () => {
    const commands = blocksOf(PAGE).flatMap(({ language, text }) => (language === "sh" ? text.trim().split("\n") : []));
    assert.deepEqual(new Set(commands), typed);
  });
});
