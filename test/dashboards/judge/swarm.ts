// Runs three real agents that push into a real Prometheus, and publishes the tests of the dashboards' judge.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../../support/agents.ts";
import { PRIVATE_FOLDERS } from "../../support/cli.ts";
import { until } from "../../support/until.ts";

/** This name has the characters that are special in PromQL, HTML, links and Grafana's variables. */
export const ODD_NAME = `pay "a\\b" <b>&$run_id|\`x\` (1)`;
const SIZE = 3;
/** Two pushes bring a result to Prometheus. */
const PUSHED_MS = 12_000;

export function shopPlan(name, target, seconds, more = {}, last = "order") {
  const browse = [
    { get: "/home", name: "home" },
    { get: "/search?q=shoes", name: "search" },
    { get: "/item/7", name: "item" },
  ];
  const stages = [
    { duration: "10s", target: 30 },
    { duration: `${seconds - 10}s`, target: 30 },
  ];
  const order = [{ post: "/cart", name: "cart" }, { think: "400ms" }, { post: "/order", name: last }];
  return {
    name,
    target,
    scenarios: {
      browse: { executor: "ramping-arrival-rate", startRate: 5, stages, flow: browse },
      order: { executor: "constant-arrival-rate", rate: 6, duration: `${seconds}s`, flow: order },
    },
    thresholds: { http_req_duration: ["p(95)<500", "p(99)<1000"], http_req_failed: ["rate<0.01"] },
    ...more,
  };
}

export class Swarm {
  agents = [];
  #processes;
  #prometheus;
  #flags;
  #started = 0;

  constructor(prometheus, flags = [], main = undefined) {
    this.#processes = new AgentProcesses(main);
    this.#prometheus = prometheus;
    this.#flags = flags;
  }

  async fill(size = SIZE, prefix = "agent") {
    const env = {
      ...process.env,
      ...PRIVATE_FOLDERS,
      LOADSWARM_REMOTE_WRITE_URL: `${this.#prometheus.url}/api/v1/write`,
    };
    while (this.agents.length < size) {
      const number = ++this.#started;
      const join = this.agents.slice(0, 1).map(({ listen }) => listen);
      const flags = [
        "--workers",
        "1",
        "--zone",
        `zone-${"ab"[number % 2]}`,
        "--node",
        `node-${number}`,
        ...this.#flags,
      ];
      this.agents.push(await this.#processes.start({ env, name: `${prefix}-${number}`, join, flags }));
    }
    await untilMembers(this.agents[0].apiUrl, size, 60_000);
  }

  kill(name) {
    this.agents.find((one) => one.name === name).kill();
    this.agents = this.agents.filter((one) => one.name !== name);
  }

  async publish(plan) {
    const response = await fetch(`${this.agents[0].apiUrl}/api/v1/runs`, {
      method: "POST",
      body: JSON.stringify(plan),
    });
    const body = await response.json();
    assert.ok(response.ok, JSON.stringify(body));
    return body.run;
  }

  async summary(run) {
    return (await fetch(`${this.agents[0].apiUrl}/api/v1/runs/${run}`)).json();
  }

  /** Waits until a run has gone on for so many seconds. */
  async untilSecond(run, seconds) {
    const startedAt = await until(`${run} has started`, async () => (await this.summary(run)).startedAt, 300_000);
    await sleep(Math.max(0, Date.parse(startedAt) + 1000 * seconds - Date.now()));
  }

  /** Returns the final summary, once Prometheus has had time to get it. */
  async untilPushed(run) {
    while ((await this.summary(run)).outcome === undefined) await sleep(1000);
    await sleep(PUSHED_MS);
    return this.summary(run);
  }

  /** Returns the name of the agent that pushes what all agents of a run have measured. */
  async reporterOf(run) {
    const query = `loadswarm_threshold_ok{run_id="${run}"}`;
    return (await until(`${run} has a reporter`, async () => (await this.#prometheus.query(query))[0])).metric.instance;
  }

  leave() {
    return this.#processes.end();
  }

  [Symbol.asyncDispose]() {
    return this.#processes.killAll();
  }
}
