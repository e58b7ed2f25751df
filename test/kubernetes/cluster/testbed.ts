// Puts a target and a Prometheus beside the cluster, publishes runs with the commands of the manual, and compares their
// summaries with what the target received.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Summary } from "../../../node/core/summary-type.ts";
import { twice } from "../../chaos/figures.ts";
import { type Hit, NginxTarget } from "../../chaos/nginx-log.ts";
import type { Fields } from "../manifest.ts";
import { ADDRESS } from "./address.ts";
import { Cluster, type Result } from "./cluster.ts";
import { documented, type Replacements } from "./manual.ts";

/** The cluster's DNS resolves this name to the target. */
export const TARGET = "http://shop.example.com:8080";
export const RATE = 100;
const NODES = 3;

const PLAN = JSON.stringify({
  name: "hits",
  target: TARGET,
  scenarios: {
    hits: {
      executor: "constant-arrival-rate",
      rate: RATE,
      duration: "forever",
      flow: [{ get: NginxTarget.path, name: "hit" }],
    },
  },
});

/** Pods reach Prometheus through a Service, under the name that the manual uses. */
const PROMETHEUS_SERVICE = `
apiVersion: v1
kind: Namespace
metadata: { name: monitoring }
---
apiVersion: v1
kind: Service
metadata: { name: prometheus, namespace: monitoring }
spec: { ports: [{ port: 9090 }] }
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: prometheus, namespace: monitoring, labels: { kubernetes.io/service-name: prometheus } }
addressType: IPv4
endpoints: [{ addresses: [${ADDRESS}] }]
ports: [{ name: "", port: 9090 }]
`;

export interface Agent {
  readonly name: string;
  readonly node: string;
  readonly ip: string;
  readonly image: string;
}

/** This is a run that has ended, as `loadswarm` reported it and as the target saw it. */
export interface Ended extends Result {
  readonly summary: Summary;
  readonly hits: readonly Hit[];
}

export class Testbed {
  readonly cluster: Cluster;
  readonly target: NginxTarget;

  private constructor(cluster: Cluster, target: NginxTarget) {
    this.cluster = cluster;
    this.target = target;
  }

  static async start(): Promise<Testbed> {
    const cluster = await Cluster.start(NODES);
    try {
      const testbed = new Testbed(cluster, await NginxTarget.start(ADDRESS, cluster.enter));
      testbed.write("plan.yaml", PLAN);
      testbed.write("prometheus.yaml", PROMETHEUS_SERVICE);
      await cluster.run(`kubectl apply -f prometheus.yaml
        setsid --fork prometheus --config.file=/dev/null --storage.tsdb.path=prometheus --web.listen-address=${ADDRESS}:9090 \
          --web.enable-remote-write-receiver --enable-feature=native-histograms &>../logs/prometheus.log`);
      return testbed;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  async stop(): Promise<void> {
    await this.target.stop();
    await this.cluster.stop();
  }

  write(file: string, text: string): void {
    const path = join(this.cluster.home, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  /** Runs a command of the manual and returns its stdout. It throws if the command fails. */
  type(command: string, replacements?: Replacements): Promise<string> {
    return this.cluster.run(documented(command, replacements));
  }

  /** Waits until the namespace has this many agents, all of them ready, and no other. */
  agents(count: number): Promise<Agent[]> {
    const isReady = ({ metadata, status }: Fields) =>
      !metadata.deletionTimestamp && status.conditions?.some((each) => each.type === "Ready" && each.status === "True");
    return this.cluster.until(`${count} agents are ready`, async () => {
      const pods = await this.cluster.list("pods -n loadswarm -l loadswarm.io/agent");
      if (pods.length !== count || !pods.every(isReady)) return null;
      return pods.map(({ metadata, spec, status }) => {
        assert.equal(status.containerStatuses[0].restartCount, 0, `${metadata.name} has restarted.`);
        return { name: metadata.name, node: spec.nodeName, ip: status.podIP, image: spec.containers[0].image };
      });
    });
  }

  /**
   * Waits until the newest second has the whole rate, from all of these agents alone. It goes by the time of the requests
   * and not by their numbers, because an agent sends a late arrival in the place of a newer one.
   */
  async untilCarriedBy(run: string, agents: readonly Agent[]): Promise<void> {
    const sinceMs = Date.now();
    await this.cluster.until(`${agents.map(({ name }) => name).join(", ")} carry the whole rate`, async () => {
      const hits = this.target.hits(run).filter(({ atMs }) => atMs > sinceMs);
      const second = hits.filter(({ atMs }) => atMs >= hits.at(-1)!.atMs - 1000);
      const senders = new Set(second.map(({ from }) => from));
      return second.length >= RATE && senders.size === agents.length && agents.every(({ ip }) => senders.has(ip));
    });
  }

  /** Runs a command that follows a run to its end. Its requests have `label` in place of the run's id, if given. */
  async follow(command: string, label?: string, timeoutMs?: number): Promise<Ended> {
    const file = join(this.cluster.home, "summary.json");
    rmSync(file, { force: true });
    const result = await this.cluster.attempt(`${command} --json summary.json`, timeoutMs);
    assert.match(result.stdout, /http_reqs/, `\`${command}\` exited with ${result.code}:\n${result.stderr}`);
    const summary: Summary = JSON.parse(readFileSync(file, "utf8"));
    return { ...result, summary, hits: this.target.hits(label ?? summary.run) };
  }

  /**
   * Publishes a run without an end, and calls `change` once these agents carry it. `change` returns the agents that
   * should carry it afterwards, and when they do, the run is stopped. One `loadswarm publish` follows it all along.
   */
  async during(
    agents: readonly Agent[],
    change: () => Promise<readonly Agent[]>,
    program = "loadswarm",
  ): Promise<Ended> {
    // A node that was silent can still retransmit a request of the run before.
    const earlier = this.target.runs();
    this.target.clearLog();
    const ended = this.follow(
      documented("loadswarm publish plan.yaml --to k8s://loadswarm").replace("loadswarm", program),
    );
    const endedEarly = ended.then(({ stdout, stderr }) => assert.fail(`publish ended early:\n${stderr}${stdout}`));
    const changed = (async () => {
      const isNew = (id: string): boolean => !earlier.includes(id);
      const run = await this.cluster.until("the run begins", async () => this.target.runs().find(isNew));
      await this.untilCarriedBy(run, agents);
      await this.untilCarriedBy(run, await change());
    })();
    await Promise.race([changed, endedEarly]);
    await this.type("loadswarm stop --all --to k8s://loadswarm");
    return ended;
  }

  /** Waits until Prometheus counts as many requests of the run as the target does. */
  async untilInPrometheus({ summary, hits }: Ended): Promise<void> {
    const query = `sum(max_over_time(loadswarm_requests_total{run_id="${summary.run}"}[1h]))`;
    const isComplete = async () => (await this.query(query)) === hits.length;
    await this.cluster.until(`Prometheus counts ${hits.length} requests`, isComplete);
  }

  /** Returns the present value of a query's first series in Prometheus, or NaN if it has none. */
  async query(query: string): Promise<number> {
    const response = await this.cluster.run(`curl -s ${ADDRESS}:9090/api/v1/query --data-urlencode 'query=${query}'`);
    return Number(JSON.parse(response).data.result[0]?.value[1]);
  }

  /** Returns what helps to explain a failure: the pods, and the warnings of Kubernetes and of the agents. */
  async describe(): Promise<string> {
    const { stdout, stderr } = await this.cluster.attempt(`set +e
      kubectl get pods -A -o wide
      tail -n 30 ../logs/up.log loadswarm-test-*.log
      kubectl events -A --types Warning | tail
      kubectl -n loadswarm logs -l app.kubernetes.io/name=loadswarm-job --prefix --tail 20
      kubectl -n loadswarm logs -l loadswarm.io/agent --prefix --tail 200 | grep -v '"level":30' | tail -n 30`);
    return stdout + stderr;
  }
}

/** Checks that the target received each arrival of a run at `RATE` once, and that the summary has the same count. */
export function assertExact({ code, stdout, summary, hits }: Ended, exitCode = 0): void {
  const { started, lost } = summary.iterations;
  assert.deepEqual(
    { code, started, requests: summary.requests.total, lost, lostAgents: summary.agents.lost },
    { code: exitCode, started: hits.length, requests: hits.length, lost: 0, lostAgents: 0 },
    `${JSON.stringify(summary.iterations)}\n${stdout}`,
  );
  assert.equal(twice(hits, 0, Infinity), 0, "Arrivals were sent twice.");
  const missed = missedIn(hits);
  assert.deepEqual(missed, [], `The target missed the arrivals ${missed.slice(0, 50)}.\n${stdout}`);
}

/** A stop may take a second to reach all agents, so only the arrivals before the last second must be complete. */
function missedIn(hits: Ended["hits"], newest = RATE): number[] {
  const received = new Set(hits.map(({ k }) => k));
  const due = Array.from({ length: Math.max(...received) - newest }, (_, k) => k);
  return due.filter((k) => !received.has(k));
}
