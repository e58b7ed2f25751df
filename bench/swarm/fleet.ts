// Starts agents of the installed package as the manifests do: all at once, each with an address of its own and the same
// list of seeds, which has the addresses of all.

import { type ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { newOperator } from "../../node/wire/permit.ts";
import { AgentProcess, API_PORT } from "../../test/chaos/agent-process.ts";
import { sameTime } from "../../test/support/dilation.ts";
import type { Host, Netns } from "../../test/support/netns.ts";
import { forwardPort } from "../../test/support/nftables.ts";
import { install, installedCommand, PASS_VARIABLES, ROOT } from "../installed.ts";

const POLL_MS = 500;
const FORMING_MS = 180_000;

export class Fleet {
  /** The living processes, in the order in which they were started. Each serves the API of its first agent. */
  processes: readonly AgentProcess[] = [];
  readonly perProcess: number;
  readonly #net: Netns;
  readonly #folder: string;
  /** These variables let agents run scripts that the commands have signed. */
  readonly #scriptVariables: readonly string[] = [];
  #started = 0;

  /** The key and the agents' logs are written to `folder`. */
  constructor(net: Netns, folder: string, perProcess: number, runsScripts: boolean) {
    if (perProcess > 1) install(ROOT, allowSeveralAgents);
    if (runsScripts) {
      const { pem, operator } = newOperator();
      const keyFile = join(folder, "operator.key");
      writeFileSync(keyFile, pem, { mode: 0o600 });
      this.#scriptVariables = [
        "LOADSWARM_ALLOW_SCRIPTS=true",
        `LOADSWARM_OPERATORS=${operator}`,
        `LOADSWARM_OPERATOR_KEY=${keyFile}`,
        `NODE_OPTIONS=${PASS_VARIABLES}`,
      ];
    }
    this.perProcess = perProcess;
    this.#net = net;
    this.#folder = folder;
    const key = `/key/swarm/psk/1.0.0/\n/base16/\n${randomBytes(32).toString("hex")}\n`;
    writeFileSync(join(folder, "swarm.key"), key, { mode: 0o600 });
    for (const host of net.hosts) forwardPort(net, host, API_PORT);
  }

  /** Lets one agent run the plan and leave, so that the others start from a filled compile cache. */
  async fillCompileCache(planFile: string): Promise<void> {
    const host = this.#net.hosts[0]!;
    const agent = await this.#start(host, [], 1);
    await once(this.command(host, ["publish", planFile, "--rate", "1", "--duration", "1s"], "ignore"), "exit");
    await agent.leave();
  }

  /** Starts more agents at once, and resolves when each new process has one that is ready. */
  async add(agents: number): Promise<void> {
    const count = agents / this.perProcess;
    const seeds = this.#net.hosts.slice(0, (this.#started += count));
    const added = await Promise.all(seeds.slice(-count).map((host) => this.#start(host, seeds, this.perProcess)));
    this.processes = [...this.processes, ...added];
  }

  /** Sends SIGKILL to the agents that were started last. */
  async kill(agents: number): Promise<void> {
    const count = agents / this.perProcess;
    const killed = this.processes.slice(this.processes.length - count);
    this.processes = this.processes.slice(0, this.processes.length - count);
    await Promise.all(killed.map((agent) => agent.kill()));
  }

  /** Asks one process after the other until it lists as many members as there are agents. Asking all in each round would load them. */
  async untilOneView(): Promise<void> {
    const expected = this.processes.length * this.perProcess;
    const untilMs = Date.now() + FORMING_MS;
    for (const agent of this.processes) {
      while ((await agent.members())?.split(" ").length !== expected) {
        if (Date.now() > untilMs) throw new Error(`the agents are not one swarm after ${FORMING_MS / 1000} s`);
        await sleep(POLL_MS);
      }
    }
  }

  /** Runs a command on a host, where it finds that host's agent. */
  command(host: Host, args: readonly string[], output: number | "ignore"): ChildProcess {
    const [program, ...first] = this.#program();
    const env = { PATH: process.env["PATH"], ...sameTime() };
    return this.#net.spawn(host, program, [...first, ...args], { env, stdio: ["ignore", output, output] });
  }

  #program(): [string, ...string[]] {
    return ["env", ...this.#scriptVariables, ...installedCommand()];
  }

  #start(host: Host, seeds: readonly Host[], perProcess: number): Promise<AgentProcess> {
    const name = `agent-${this.#net.hosts.indexOf(host) + 1}`;
    const [keyFile, logFile] = [join(this.#folder, "swarm.key"), join(this.#folder, `${name}.log`)];
    const options = { name, host, join: seeds, keyFile, target: this.#net.outside, logFile, perProcess };
    return AgentProcess.start(this.#net, { ...options, command: this.#program(), readyMs: FORMING_MS });
  }
}

/** Gives an installed copy the entry point that runs several agents. */
function allowSeveralAgents(root: string): void {
  cpSync(join(import.meta.dirname, "several-agents.ts"), join(root, "bench", "swarm", "several-agents.ts"));
  writeFileSync(join(root, "node", "main.ts"), 'import "../bench/swarm/several-agents.ts";');
}
