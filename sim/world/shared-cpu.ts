// Simulates a host whose cores are too few for its agents.
//
// Every input costs CPU time. Like Node's event loop, an agent handles all inputs that are waiting, and is then busy for
// their cost, stretched by the competition for the cores. More frames thus make every agent later, which is the feedback
// that can make a swarm collapse.

import type { Effect, In } from "../../node/core/events.ts";
import type { Agent } from "../agent/agent.ts";
import type { Random } from "../base/random.ts";

/** These costs have the proportions of real agents. A new link is expensive because of its handshake. */
const INPUT_COST_MS = 0.3;
const SEND_COST_MS = 0.15;
const LINK_COST_MS = 10;
/** A member record has a signature to check. */
const RECORD_COST_MS = 0.1;

export class SharedCpu {
  readonly #agents: readonly Agent[];
  readonly #cores: number;
  readonly #random: Random;
  /** The CPU time that each agent has used and not yet waited for. */
  readonly #usedMs = new Map<Agent, number>();

  /** `cores` is what the load threads and other programs leave to the main threads, and may be a small fraction. */
  constructor(agents: readonly Agent[], cores: number, random: Random) {
    this.#agents = agents;
    this.#cores = cores;
    this.#random = random;
  }

  /** Adds the cost of an input and its effects. Returns true if it is the agent's first since `takeBusyMs`. */
  charge(agent: Agent, input: In, effects: readonly Effect[]): boolean {
    let costMs = input.kind === "linkUp" ? LINK_COST_MS : INPUT_COST_MS;
    if (input.kind === "frame") costMs += RECORD_COST_MS * (input.frame.members?.length ?? 0);
    for (const { kind } of effects) if (kind === "send") costMs += SEND_COST_MS;
    const usedMs = this.#usedMs.get(agent);
    this.#usedMs.set(agent, (usedMs ?? 0) + costMs);
    return usedMs === undefined;
  }

  /** Returns how long the agent needs for the work that it has been charged, with a fair but uneven part of the cores. */
  takeBusyMs(agent: Agent): number {
    const usedMs = this.#usedMs.get(agent) ?? 0;
    this.#usedMs.delete(agent);
    const busy = this.#agents.filter((one) => one === agent || (one.isRunning && one.isStalled)).length;
    return usedMs * Math.max(1, busy / this.#cores) * this.#random.between(0.5, 1.5);
  }
}
