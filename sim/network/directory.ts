// Keeps all simulated agents by id, and simulates the DNS records through which the agents of a realm find each other.

import type { MemberId } from "../../node/core/records.ts";
import type { Agent } from "../agent/agent.ts";
import type { Random } from "../base/random.ts";

export class Directory {
  /**
   * All agents in the order in which they started, including those that have exited. An agent's index is its position
   * here.
   */
  readonly agents: Agent[] = [];
  readonly #byId = new Map<MemberId, Agent>();
  /**
   * The agents that DNS lists for each realm. An agent whose host lost power stays listed, as nothing has noticed the
   * failure.
   */
  readonly #realms = new Map<number, Agent[]>();

  add(agent: Agent): void {
    this.agents.push(agent);
    this.#byId.set(agent.id, agent);
    this.#realm(agent.realm).push(agent);
  }

  get(id: MemberId): Agent | undefined {
    return this.#byId.get(id);
  }

  /** Removes an agent's address from DNS. */
  forget(agent: Agent): void {
    const realm = this.#realm(agent.realm);
    const index = realm.indexOf(agent);
    if (index >= 0) realm.splice(index, 1);
  }

  /** Merges all realms, so that every agent can discover every other agent. */
  merge(): void {
    const all = this.#realm(0);
    for (const [realm, agents] of this.#realms) {
      if (realm === 0) continue;
      for (const agent of agents) agent.realm = 0;
      all.push(...agents);
      this.#realms.delete(realm);
    }
  }

  /** Returns up to `count` distinct random agents from the realm of `agent` to which it has no link. */
  sample(agent: Agent, count: number, random: Random): Agent[] {
    const realm = this.#realm(agent.realm);
    const found = new Set<Agent>();
    // The loop allows extra tries, because a draw may hit the agent itself, a linked peer or a duplicate.
    for (let tries = 0; tries < 2 * count + 2 && found.size < count && realm.length > 1; tries++) {
      const other = random.pick(realm);
      if (other !== agent && !agent.links.has(other.id)) found.add(other);
    }
    return [...found];
  }

  #realm(realm: number): Agent[] {
    const agents = this.#realms.get(realm) ?? [];
    this.#realms.set(realm, agents);
    return agents;
  }
}
