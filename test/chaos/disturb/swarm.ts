// Keeps real agents on loopback for one seed after another, and replaces those that have gone.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { withoutSettings } from "../../../node/cli/local/spawn-agents.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../../support/cli.ts";
import { freePort } from "../../support/free-port.ts";
import { signalFamily } from "../../support/process-family.ts";
import { until } from "../../support/until.ts";
import { AGENTS } from "./schedule.ts";

export interface Agent {
  readonly process: ChildProcess;
  readonly api: string;
  readonly listen: string;
}

/** This is long, because other work may starve the machine for minutes. */
export const PATIENCE_MS = 300_000;

export class Swarm {
  agents: Agent[] = [];
  #workers = 0;
  readonly #main: string;
  /** All agents share one state directory, as pods do that share a volume. */
  readonly #stateDir = temporaryFolder();
  readonly #children = new Set<ChildProcess>();

  /** `main` is the program's bundle. */
  constructor(main: string) {
    this.#main = main;
    process.once("exit", () => {
      this.kill();
      rmSync(this.#stateDir, { recursive: true, force: true, maxRetries: 3 });
    });
  }

  get pids(): number[] {
    return [...this.#children].map(({ pid }) => pid!);
  }

  /** Starts `loadswarm ARGS`. An agent leaves when its IPC channel closes, so none outlives this process. */
  spawn(...args: string[]): ChildProcess {
    const env = { ...withoutSettings(process.env), ...PRIVATE_FOLDERS };
    const stdio = args[0] === "agent" ? (["ignore", "ipc"] as const) : (["pipe"] as const);
    const child = spawn(process.execPath, [this.#main, ...args], { env, stdio: ["ignore", "pipe", ...stdio] });
    this.#children.add(child);
    return child.once("exit", () => this.#children.delete(child));
  }

  signal({ process: child }: Pick<Agent, "process">, signal: NodeJS.Signals): void {
    if (this.#children.has(child)) signalFamily(child.pid!, signal);
  }

  /** Kills an agent, and starts another one at its address. */
  async restart(agent: Agent, afterMs: number): Promise<Agent> {
    const exited = once(agent.process, "exit");
    this.signal(agent, "SIGKILL");
    await Promise.all([exited, sleep(afterMs)]);
    return this.join(agent.listen);
  }

  async join(listen?: string): Promise<Agent> {
    const join = this.agents.length === 0 ? [] : ["--join", this.agents[0]!.listen];
    const addresses = ["--listen", listen ?? `127.0.0.1:${await freePort()}`, "--api", "127.0.0.1:0"];
    const child = this.spawn(
      "agent",
      ...addresses,
      "--workers",
      String(this.#workers),
      "--json",
      "--allow-scripts",
      "--state-dir",
      this.#stateDir,
      ...join,
    );
    const lines = createInterface(child.stdout!);
    const [line] = await Promise.race([once(lines, "line"), once(lines, "close")]);
    if (line === undefined) throw new Error("an agent ended before it was ready");
    this.agents.push({ ...JSON.parse(line), process: child });
    return this.agents.at(-1)!;
  }

  /** Resolves when exactly `AGENTS` agents with this many workers are left, and each sees a share for all of them. */
  async restore(workers: number): Promise<void> {
    if (workers !== this.#workers) this.kill();
    this.#workers = workers;
    const staying = this.agents.filter(({ process: child }) => this.#children.has(child) && !child.killed);
    for (const agent of staying.splice(AGENTS)) agent.process.kill("SIGTERM");
    this.agents = staying;
    if (staying.length === 0) await this.join();
    await Promise.all(Array.from({ length: AGENTS - this.agents.length }, () => this.join()));
    for (const { api } of this.agents) await until("the swarm is complete", () => isComplete(api), PATIENCE_MS);
  }

  kill(): void {
    for (const child of this.#children) this.signal({ process: child }, "SIGKILL");
    this.agents = [];
  }
}

async function isComplete(api: string): Promise<boolean> {
  await new Promise((resolve) => setTimeout(resolve, 100));
  const { members, quorum } = await (await fetch(`${api}/api/v1/members`)).json();
  const present = members.filter(({ state }) => state !== "left");
  const isWhole = Math.abs(present.reduce((sum, { share }) => sum + share, 0) - 1) < 0.01;
  return (
    quorum &&
    isWhole &&
    present.length === AGENTS &&
    present.every(({ state, share }) => state === "alive" && share > 0)
  );
}
