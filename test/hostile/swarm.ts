// Starts three agents with the least memory that `up` gives, and reads their state over the API. They load a small local
// server, which counts requests.

import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { MIB } from "../../node/budget/sizes.ts";
import { MIN_MEMORY_MIB } from "../../node/cli/cluster/settings.ts";
import { MALLOC } from "../../node/cli/heap.ts";
import { temporaryFolder } from "../support/cli.ts";
import { MemoryCgroup } from "../support/memory-cgroup.ts";
import { MAIN } from "../support/program.ts";

/** The rate of the test load, in arrivals per second. */
export const RATE = 300;
const AGENTS = 3;

/** The target has its own thread, because an attack can keep the test's event loop from turning for many seconds. */
const TARGET = `
  const { parentPort, workerData: hits } = require("node:worker_threads");
  const server = require("node:http").createServer((_request, response) => {
    Atomics.add(hits, 0, 1);
    response.end();
  });
  server.listen(0, "127.0.0.1", () => parentPort.postMessage(server.address().port));
`;

export interface Metrics {
  /** The total time in which a main-thread timer that fell due would have fired over 100 ms late. */
  readonly lateMs: number;
  readonly framesRefused: number;
  readonly framesUnheard: number;
  readonly membersRefused: number;
  readonly runsRefused: number;
  readonly peersRefused: number;
}

interface Victim {
  readonly cgroup: MemoryCgroup;
  readonly apiUrl: string;
  readonly listen: string;
}

export class VictimSwarm {
  readonly key: Uint8Array;
  readonly agents: Victim[] = [];
  readonly #cgroups: MemoryCgroup[] = [];
  readonly #folder = temporaryFolder();
  readonly #hits = new Int32Array(new SharedArrayBuffer(4));
  readonly #target = new Worker(TARGET, { eval: true, execArgv: [], workerData: this.#hits });
  run = "";

  private constructor() {
    this.key = new TextEncoder().encode(`/key/swarm/psk/1.0.0/\n/base16/\n${randomBytes(32).toString("hex")}`);
  }

  get hits(): number {
    return Atomics.load(this.#hits, 0);
  }

  /**
   * Starts the swarm and a run of the given duration. Resolves when all three agents have a share and the load has
   * begun.
   */
  static async start(seconds: number): Promise<VictimSwarm> {
    const swarm = new VictimSwarm();
    const { agents } = swarm;
    const [port] = await once(swarm.#target, "message");
    const keyFile = join(swarm.#folder, "swarm.key");
    writeFileSync(keyFile, swarm.key, { mode: 0o600 });
    agents.push(await swarm.#startAgent(0, "--swarm-key", keyFile));
    for (let i = 1; i < AGENTS; i++)
      agents.push(await swarm.#startAgent(i, "--swarm-key", keyFile, "--join", agents[0]!.listen));
    await swarm.#until("all agents have a share", async () => {
      const lists = await Promise.all(agents.map((_, i) => swarm.members(i)));
      return lists.every((list) => list.length === AGENTS && list.every(({ share }) => share > 0.3));
    });
    const plan = `name: victim
target: http://127.0.0.1:${port}
scenarios:
  hits: { executor: constant-arrival-rate, rate: ${RATE}, duration: ${seconds}s, flow: [{ get: / }] }
`;
    const published = await fetch(`${agents[0]!.apiUrl}/api/v1/runs`, { method: "POST", body: plan });
    if (!published.ok) throw new Error(await published.text());
    swarm.run = ((await published.json()) as { run: string }).run;
    await swarm.#until("the run has started", async () => swarm.hits > RATE);
    return swarm;
  }

  async #startAgent(i: number, ...flags: string[]): Promise<Victim> {
    const cgroup = new MemoryCgroup(MIN_MEMORY_MIB * MIB);
    this.#cgroups.push(cgroup);
    const args = `agent --name agent-${i} --listen 127.0.0.1:0 --api 127.0.0.1:0 --workers 1 --history-runs 0 --log-level error --json`;
    const NODE_OPTIONS = `--import=${new URL("late-timers.mjs", import.meta.url)}`;
    // An agent leaves when its IPC channel closes, so none outlives a test that is killed.
    const child = spawn(...cgroup.command([process.execPath, MAIN, ...args.split(" "), ...flags], 20_000), {
      env: { ...process.env, ...MALLOC, NODE_OPTIONS, LATE_TIMERS_FILE: this.#lateFileOf(i) },
      stdio: ["ignore", "pipe", "inherit", "ipc"],
    });
    const { api, listen } = JSON.parse((await once(createInterface(child.stdout), "line"))[0]);
    return { cgroup, apiUrl: api, listen };
  }

  /** Returns the requests that the agents have given up or not started, as they do when their memory is short. */
  async shed(): Promise<number> {
    const { requests, iterations } = await this.#get(0, `/api/v1/runs/${this.run}`);
    return requests.failed + (iterations.dropped.no_connection ?? 0);
  }

  async members(agent: number): Promise<{ id: string; name: string; state: string; weight: number; share: number }[]> {
    return (await this.#get<{ members: [] }>(agent, "/api/v1/members")).members;
  }

  async runs(agent: number): Promise<{ run: string; plan: string; state: string; startsAt: string }[]> {
    return (await this.#get<{ runs: [] }>(agent, "/api/v1/runs")).runs;
  }

  /** Returns the state that an attack must not change, as each agent reports it. */
  async visibleState(): Promise<unknown[]> {
    return Promise.all(
      this.agents.map(async (_, i) => ({
        members: (await this.members(i)).map(({ id, name, state, weight, share }) => ({
          id,
          name,
          state,
          weight,
          share,
        })),
        run: (await this.runs(i)).find(({ run }) => run === this.run),
      })),
    );
  }

  /** Returns each agent's metrics. The counters are cumulative since the agent started. */
  async metrics(): Promise<Metrics[]> {
    return Promise.all(
      this.agents.map(async ({ apiUrl }, i) => {
        const text = await (await fetch(`${apiUrl}/metrics`)).text();
        const read = (name: string) => {
          const line = text.split("\n").find((one) => one.startsWith(`${name} `));
          if (line === undefined) throw new Error(`there is no ${name}`);
          return Number(line.split(" ")[1]);
        };
        return {
          lateMs: readFileSync(this.#lateFileOf(i), "utf8")
            .split("\n")
            .reduce((sum, line) => sum + Number(line), 0),
          framesRefused: read("loadswarm_frames_refused_total"),
          framesUnheard: read("loadswarm_frames_unheard_total"),
          membersRefused: read("loadswarm_members_refused_total"),
          runsRefused: read("loadswarm_runs_refused_total"),
          peersRefused: read("loadswarm_peers_refused_total"),
        };
      }),
    );
  }

  /** Returns an agent's multiaddr without its peer id. */
  address(agent: number): string {
    const [host, port] = this.agents[agent]!.listen.split(":");
    return `/ip4/${host}/tcp/${port}`;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#cgroups.map((cgroup) => cgroup.remove()));
    await this.#target.terminate();
  }

  #lateFileOf(agent: number): string {
    return join(this.#folder, `late-${agent}`);
  }

  async #get<T>(agent: number, path: string): Promise<T> {
    return (await fetch(`${this.agents[agent]!.apiUrl}${path}`)).json() as Promise<T>;
  }

  async #until(what: string, isSo: () => Promise<boolean>): Promise<void> {
    for (const deadline = performance.now() + 60_000; !(await isSo()); await sleep(100)) {
      if (performance.now() > deadline) throw new Error(`not within a minute: ${what}`);
    }
  }
}
