// Starts three agent processes that load a small local server, which counts requests, and reads their state over the
// API.

import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type AgentProcess } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { temporaryFolder } from "../support/cli.ts";

/** The rate of the test load, in arrivals per second. */
export const RATE = 30;
const AGENTS = 3;

export interface Metrics {
  readonly rssBytes: number;
  /** The total time in which a main-thread timer that fell due would have fired over 100 ms late. */
  readonly lateMs: number;
  readonly framesRefused: number;
  readonly framesUnheard: number;
  readonly membersRefused: number;
  readonly runsRefused: number;
  readonly peersRefused: number;
}

export class VictimSwarm {
  readonly key: Uint8Array;
  readonly agents: AgentProcess[] = [];
  readonly #processes = new AgentProcesses();
  readonly #folder = temporaryFolder();
  readonly #server: Server;
  hits = 0;
  run = "";

  private constructor() {
    this.key = new TextEncoder().encode(`/key/swarm/psk/1.0.0/\n/base16/\n${randomBytes(32).toString("hex")}`);
    this.#server = createServer((_request, response) => {
      this.hits++;
      response.end();
    });
  }

  /**
   * Starts the swarm and a run of the given duration. Resolves when all three agents have a share and the load has
   * begun.
   */
  static async start(seconds: number): Promise<VictimSwarm> {
    const swarm = new VictimSwarm();
    const { agents } = swarm;
    await new Promise<void>((resolve) => swarm.#server.listen(0, "127.0.0.1", resolve));
    const { port } = swarm.#server.address() as AddressInfo;
    const keyFile = join(swarm.#folder, "swarm.key");
    writeFileSync(keyFile, swarm.key, { mode: 0o600 });
    const flags = ["--workers", "1", "--log-level", "error", "--swarm-key", keyFile];
    const NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ""} --import=${new URL("late-timers.mjs", import.meta.url)}`;
    const envOf = (i: number) => ({ ...process.env, NODE_OPTIONS, LATE_TIMERS_FILE: swarm.#lateFileOf(i) });
    const start = (i: number, join: string[]) =>
      swarm.#processes.start({ env: envOf(i), name: `agent-${i}`, join, flags });
    agents.push(await start(0, []));
    const others = Array.from({ length: AGENTS - 1 }, (_, i) => start(i + 1, [agents[0]!.listen]));
    agents.push(...(await Promise.all(others)));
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
          rssBytes: read("process_resident_memory_bytes"),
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
    await this.#processes.killAll();
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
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
