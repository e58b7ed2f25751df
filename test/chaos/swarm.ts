// Starts, kills and restarts a swarm of real agents, each in its own network namespace.

import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Host, Netns } from "../support/netns.ts";
import { forwardPort } from "../support/nftables.ts";
import { AgentProcess, API_PORT } from "./agent-process.ts";
import { NginxTarget } from "./nginx-log.ts";

/**
 * This many agents start at once before a run. During a run they start one at a time, so as not to starve the running
 * agents.
 */
const BATCH = 4;
const POLL_MS = 400;
/** A new agent is given this many seed addresses. More would not speed up the join. */
const SEED_COUNT = 3;
/** The planned duration of a run. It is only an upper bound, because each run is stopped when its scenario ends. */
const RUN_MINUTES = 30;

export interface Run {
  readonly id: string;
  /** The due time of arrival 0, in milliseconds since the epoch. */
  readonly startMs: number;
}

export class Swarm {
  /** The live agents, including paused ones, in the order in which they started. */
  agents: readonly AgentProcess[] = [];
  readonly #net: Netns;
  readonly #target: NginxTarget;
  readonly #folder: string;
  #started = 0;

  constructor(net: Netns, target: NginxTarget) {
    this.#net = net;
    this.#target = target;
    this.#folder = mkdtempSync(join(tmpdir(), "loadswarm-chaos-"));
    const key = `/key/swarm/psk/1.0.0/\n/base16/\n${randomBytes(32).toString("hex")}\n`;
    writeFileSync(this.#keyFile, key, { mode: 0o600 });
    for (const host of net.hosts) forwardPort(net, host, API_PORT);
  }

  /** Starts agents in batches of `atOnce` until the swarm has `count` agents. */
  async grow(count: number, atOnce = BATCH): Promise<void> {
    while (this.agents.length < count) {
      const free = this.#net.hosts.filter((host) => !this.agents.some((agent) => agent.host === host));
      const batch = free.slice(0, Math.min(this.agents.length === 0 ? 1 : atOnce, count - this.agents.length));
      if (batch.length === 0) throw new Error(`the testbed has fewer than ${count} hosts`);
      const seeds = this.agents.slice(0, SEED_COUNT).map(({ host }) => host);
      this.agents = [...this.agents, ...(await Promise.all(batch.map((host) => this.#start(host, seeds))))];
    }
  }

  /** Sends SIGKILL to the given agents at once, and resolves when they have exited. */
  async kill(agents: readonly AgentProcess[]): Promise<void> {
    this.agents = this.agents.filter((agent) => !agents.includes(agent));
    await Promise.all(agents.map((agent) => agent.kill()));
  }

  /** Sends SIGTERM to the given agents at once, and resolves when they have exited. */
  async leave(agents: readonly AgentProcess[]): Promise<void> {
    await Promise.all(agents.map((agent) => agent.leave()));
    this.agents = this.agents.filter((agent) => !agents.includes(agent));
  }

  /** Restarts every agent on its own host, one after the other. */
  async restartEach(): Promise<void> {
    for (const agent of this.agents) await this.restart(agent);
  }

  /** Lets an agent leave gracefully and starts a new agent on the same host. */
  async restart(agent: AgentProcess): Promise<void> {
    await this.leave([agent]);
    const seeds = this.agents.slice(-SEED_COUNT).map(({ host }) => host);
    this.agents = [...this.agents, await this.#start(agent.host, seeds)];
  }

  /** Publishes a plan with a constant rate to one agent. */
  async publish(to: AgentProcess, rate: number): Promise<Run> {
    const hits = {
      executor: "constant-arrival-rate",
      rate,
      duration: `${RUN_MINUTES}m`,
      flow: [{ get: NginxTarget.path, name: "hit" }],
    };
    const plan = { name: "chaos", target: this.#target.url, scenarios: { hits } };
    type Published = { run: string; startsAt: string };
    const { run, startsAt } = await to.request<Published>("POST", "/api/v1/runs", JSON.stringify(plan));
    return { id: run, startMs: Date.parse(startsAt) };
  }

  /** Resolves when every agent lists exactly the live agents. @throws if that takes longer than `limitMs` */
  async untilOneView(limitMs: number): Promise<void> {
    for (const sinceMs = performance.now(); !(await this.#isOneView()); await sleep(POLL_MS)) {
      if (performance.now() - sinceMs > limitMs) throw new Error("the agents did not find each other");
    }
  }

  /**
   * Polls the agents for `forMs`. Returns the time after which they agreed on the members for good, or null if they did
   * not.
   */
  async oneViewAfter(forMs: number): Promise<number | null> {
    let afterMs: number | null = null;
    for (const sinceMs = performance.now(); performance.now() - sinceMs < forMs; await sleep(POLL_MS)) {
      const askedMs = performance.now() - sinceMs;
      if (!(await this.#isOneView())) afterMs = null;
      else afterMs ??= askedMs;
    }
    return afterMs;
  }

  async #isOneView(): Promise<boolean> {
    const expected = this.agents.map((agent) => agent.member).sort();
    const seen = await Promise.all(this.agents.map((agent) => agent.members()));
    return seen.every((members) => members === expected.join(" "));
  }

  /** Kills all agents. Their logs are kept only if `CHAOS_LOGS` names a folder. */
  async end(): Promise<void> {
    await this.kill(this.agents);
    rmSync(this.#folder, { recursive: true, force: true });
  }

  get #keyFile(): string {
    return join(this.#folder, "swarm.key");
  }

  async #start(host: Host, seeds: readonly Host[]): Promise<AgentProcess> {
    const name = `agent-${++this.#started}`;
    const logs = process.env["CHAOS_LOGS"] ?? this.#folder;
    mkdirSync(logs, { recursive: true });
    return AgentProcess.start(this.#net, {
      name,
      host,
      join: seeds,
      keyFile: this.#keyFile,
      target: this.#net.outside,
      logFile: join(logs, `${name}.log`),
    });
  }
}
