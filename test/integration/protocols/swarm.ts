// Runs plans on a swarm of three real agents, which the protocol cases share.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { untilMembers } from "../../../node/cli/local/spawn-agents.ts";
import type { Summary } from "../../../node/core/summary-type.ts";
import { AgentProcesses } from "../../support/agents.ts";

export class Swarm {
  readonly #processes = new AgentProcesses();
  readonly #apiUrls: string[] = [];
  #publishing = Promise.resolve();
  /** This is the API of one of the agents. */
  apiUrl = "";

  async start(): Promise<void> {
    const agents = [];
    const flags = ["--workers", "1", "--log-level", "error"];
    for (const name of ["one", "two", "three"])
      agents.push(
        await this.#processes.start({ env: process.env, name, join: agents.map(({ listen }) => listen), flags }),
      );
    for (const { apiUrl } of agents) await untilMembers(apiUrl, 3, 60_000);
    this.#apiUrls.push(...agents.map(({ apiUrl }) => apiUrl));
    this.apiUrl = agents[1].apiUrl;
  }

  /** Publishes a plan, and returns the id of its run. Plans go out one by one, so that preparing them starves no agent. */
  publish(plan: object): Promise<string> {
    const published = this.#publishing.then(() => this.#post(JSON.stringify(plan)));
    this.#publishing = published.catch(() => {}).then(() => sleep(100));
    return published;
  }

  /** On a busy machine the agents may lose sight of each other for a moment, and then publish nothing. */
  async #post(body: string): Promise<string> {
    const seen = [];
    for (let attempt = 1; ; attempt++) {
      const headers = { "content-type": "application/json" };
      const response = await fetch(`${this.apiUrl}/api/v1/runs`, { method: "POST", headers, body });
      const reply = await response.json();
      if (response.ok) return reply.run;
      seen.push(`${new Date().toISOString()} ${(await Promise.all(this.#apiUrls.map(membersAt))).join(" | ")}`);
      assert.ok(reply.code === "UNREACHABLE" && attempt < 5, [JSON.stringify(reply), ...seen].join("\n"));
      await sleep(1000);
    }
  }

  async summary(run: string): Promise<Summary> {
    const response = await fetch(`${this.apiUrl}/api/v1/runs/${run}`);
    const summary = await response.json();
    assert.ok(response.ok, JSON.stringify(summary));
    return summary;
  }

  async stop(run: string): Promise<Summary> {
    const response = await fetch(`${this.apiUrl}/api/v1/runs/${run}/stop`, { method: "POST" });
    assert.ok(response.ok, await response.text());
    return this.ended(run);
  }

  /** Resolves to the summary of a run once it has ended. */
  async ended(run: string): Promise<Summary> {
    for (;;) {
      await sleep(500);
      const summary = await this.summary(run);
      if (summary.state !== "scheduled" && summary.state !== "running") return summary;
    }
  }

  async run(plan: object): Promise<Summary> {
    return this.ended(await this.publish(plan));
  }

  end(): Promise<void> {
    return this.#processes.end();
  }
}

/** Returns what an agent says about its swarm, which tells an agent that has stalled from one that has lost its links. */
async function membersAt(apiUrl: string): Promise<string> {
  try {
    const response = await fetch(`${apiUrl}/api/v1/members`, { signal: AbortSignal.timeout(500) });
    const { members, quorum } = await response.json();
    return `quorum ${quorum}: ${members.map(({ name, state }) => `${name} ${state}`).join(", ")}`;
  } catch (error) {
    return error.message;
  }
}

export async function until(condition: () => unknown, what: string, timeoutMs = 60_000): Promise<void> {
  const endMs = Date.now() + timeoutMs;
  while (!(await condition())) {
    assert.ok(Date.now() < endMs, `timed out waiting until ${what}`);
    await sleep(20);
  }
}

/** Returns the failures of a run as lines of the form `kind: reason`. */
export function failuresOf({ failures }: Summary): string[] {
  return [...new Set(failures.map(({ kind, reason }) => `${kind}: ${reason}`))].sort();
}
