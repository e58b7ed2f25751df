// Runs real agents at three sites, each in a network namespace. Others reach eu directly, and us only at the public
// address that its router translates. asia is behind NAT and accepts no connection, and all that it dials is delayed.

import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { newSwarmKey } from "../../node/cli/swarm-key.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import type { Testbed } from "../chaos/run-scenario.ts";
import { ROOT } from "../conventions/repository.ts";
import { PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { sameTime } from "../support/dilation.ts";
import { forwardPort } from "../support/nftables.ts";
import { MAIN } from "../support/program.ts";
import { until } from "../support/until.ts";
import { startDelayRelay } from "./delay-relay.ts";

export const ZONES = ["eu", "us", "asia"];
/** With three agents in eu, a quorum is left when one agent of each zone is killed. */
const AGENTS = ["eu", "eu", "eu", "us", "us", "asia", "asia"].map((zone, i) => ({
  zone,
  port: 7400 + i,
  apiPort: 7480 + i,
}));
const ENV = {
  ...PRIVATE_FOLDERS,
  ...sameTime(),
  PATH: process.env["PATH"],
  NODE_COMPILE_CACHE: join(ROOT, "node_modules/.cache/node/agent"),
};

type Agent = (typeof AGENTS)[number] & { readonly child: ChildProcess };

export class Sites {
  agents: Agent[] = [];
  /** This is what all agents have logged. */
  log = "";
  readonly #testbed: Testbed;
  readonly #folder = temporaryFolder();

  constructor(testbed: Testbed) {
    this.#testbed = testbed;
  }

  /** Returns the source address that the zone's requests have at the target. For asia it is that of the relay. */
  sourceOf(zone: string): string {
    return zone === "asia" ? this.#testbed.net.outside : this.#hostOf(zone).ip;
  }

  async connect(): Promise<void> {
    const { net, target } = this.#testbed;
    const [us, asia] = [this.#hostOf("us").ip, this.#hostOf("asia").ip];
    const delayed = async (host: string, port: number, isBothWays: boolean) =>
      `ip saddr ${asia} ip daddr ${host} tcp dport ${port} dnat to ${net.outside}:${await startDelayRelay(net.outside, { host, port }, isBothWays)}`;
    const rules = await Promise.all([
      ...AGENTS.filter(({ zone }) => zone !== "asia").map(({ zone, port }) =>
        delayed(this.#publicIp(zone), port, true),
      ),
      // Only the responses of the target are delayed, so that its log tells when a request was sent.
      delayed(net.outside, Number(new URL(target.url).port), false),
    ]);
    const table = `table ip sites {
      chain prerouting {
        type nat hook prerouting priority -100
        ${rules.join("\n")}
        ip daddr ${this.#publicIp("us")} dnat to ${us}
      }
      chain forward {
        type filter hook forward priority 0
        ct status dnat accept
        ct state new ip saddr != ${net.outside} ip daddr { ${us}, ${asia} } drop
      }
      chain postrouting {
        type nat hook postrouting priority 100
        ip saddr ${asia} masquerade
        ip saddr ${us} ip daddr ${us} masquerade
      }
    }\n`;
    net.onRouter("nft", ["-f", "-"], table);
    for (const { zone, apiPort } of AGENTS) forwardPort(net, this.#hostOf(zone), apiPort);
  }

  /** Starts all agents, and resolves when each of them sees all with a share. */
  async start(): Promise<void> {
    writeFileSync(join(this.#folder, "swarm.key"), newSwarmKey(), { mode: 0o600 });
    this.log = "";
    this.agents = AGENTS.map(({ zone, port, apiPort }) => {
      const child = this.#spawn(zone, [
        ["agent", "--name", `${zone}-${port}`, "--zone", zone, "--workers", "1", "--history-runs", "0", "--json"],
        ["--listen", `${this.#hostOf(zone).ip}:${port}`, "--api", `127.0.0.1:${apiPort}`],
        ["--advertise", zone === "asia" ? "none" : `${this.#publicIp(zone)}:${port}`],
        // The agent that all join through is among those that are killed.
        ["--join", `${this.#publicIp("eu")}:${AGENTS[0]!.port}`],
        ["--swarm-key", "swarm.key", "--allow-target", this.#testbed.net.outside],
      ]);
      child.stderr!.on("data", (chunk) => (this.log += chunk));
      return { zone, port, apiPort, child };
    });
    const isOneSwarm = async () => {
      await sleep(400);
      const views = await this.views().catch(() => null);
      return views?.every(
        (view) => view?.filter(({ state, share }) => state === "alive" && share > 0).length === AGENTS.length,
      );
    };
    await until("the sites form one swarm", isOneSwarm).catch((error) => {
      throw new Error(`${error.message}\n${this.log.slice(-5000)}`);
    });
  }

  /** Returns the members that each agent lists. */
  views(): Promise<{ state: string; share: number }[][]> {
    return Promise.all(this.agents.map(async (agent) => (await this.askForMembers(agent)).members));
  }

  async askForMembers({ zone, apiPort: port } = this.agents[0]!) {
    const path = "/api/v1/members";
    const request = get({ host: this.#hostOf(zone).ip, port, path, headers: { host: "127.0.0.1" }, agent: false });
    return JSON.parse(await text((await once(request, "response"))[0]));
  }

  /** Runs `loadswarm publish` beside the last agent of eu. */
  async publish(plan: object): Promise<{ code: number; output: string; summary: Summary; page: string }> {
    writeFileSync(join(this.#folder, "plan.json"), JSON.stringify(plan));
    const to = `127.0.0.1:${AGENTS.findLast(({ zone }) => zone === "eu")!.apiPort}`;
    const child = this.#spawn("eu", [["publish", "plan.json", "--to", to, "--json", "-", "--html", "report.html"]]);
    const [json, output, [code]] = await Promise.all([text(child.stdout!), text(child.stderr!), once(child, "exit")]);
    if (json === "") throw new Error(output);
    return { code, output, summary: JSON.parse(json), page: readFileSync(join(this.#folder, "report.html"), "utf8") };
  }

  /** Kills the first living agent of each of these zones at once. */
  async kill(zones = this.agents.map(({ zone }) => zone)): Promise<void> {
    const killed = zones.flatMap((zone) =>
      this.agents.splice(
        this.agents.findIndex((each) => each.zone === zone),
        1,
      ),
    );
    await Promise.all(killed.map(async ({ child }) => child.kill("SIGKILL") && once(child, "exit")));
  }

  #spawn(zone: string, args: readonly string[][]): ChildProcess {
    return this.#testbed.net.spawn(this.#hostOf(zone), process.execPath, [MAIN, ...args.flat()], {
      env: ENV,
      cwd: this.#folder,
    });
  }

  #hostOf(zone: string) {
    return this.#testbed.net.hosts[ZONES.indexOf(zone)]!;
  }

  #publicIp(zone: string): string {
    return zone === "us" ? this.#testbed.net.outside.replace(".255.", ".254.") : this.#hostOf(zone).ip;
  }
}
