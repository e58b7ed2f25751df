// Keeps the connection pools that belong to one VU, and closes them when the VU or its iteration ends.

import type { Sink } from "./driver.ts";

export interface Divisible<P> {
  /** Returns a pool for the same destination whose connections no other pool uses. */
  forUser(): P;
  close(): void;
}

interface ScenarioPools {
  readonly isPerIteration: boolean;
  /** For each VU, maps a shared pool to the private pool that the VU uses in its place. */
  readonly users: Map<number, Map<object, { close(): void }>>;
}

/** When a VU has more pools than this, its oldest pool is closed. This limits the VU's idle connections. */
const MAX_POOLS_PER_USER = 1000;

export class UserPools {
  /** True once a scenario has used connections that last for one iteration. */
  hasIterationPools = false;
  readonly #scenarios = new Map<string, ScenarioPools>();

  of<P extends Divisible<P>>(shared: P, { scenarioKey = "", vu = 0 }: Sink, isPerIteration: boolean): P {
    let scenario = this.#scenarios.get(scenarioKey);
    if (scenario === undefined) this.#scenarios.set(scenarioKey, (scenario = { isPerIteration, users: new Map() }));
    this.hasIterationPools ||= isPerIteration;
    let pools = scenario.users.get(vu);
    if (pools === undefined) scenario.users.set(vu, (pools = new Map()));
    let pool = pools.get(shared) as P | undefined;
    if (pool !== undefined) return pool;
    pools.set(shared, (pool = shared.forUser()));
    if (pools.size > MAX_POOLS_PER_USER) {
      const [key, oldest] = pools.entries().next().value!;
      pools.delete(key);
      oldest.close();
    }
    return pool;
  }

  endIteration(scenarioKey: string, vu: number): void {
    if (this.#scenarios.get(scenarioKey)?.isPerIteration === true) this.forget(scenarioKey, [vu]);
  }

  forget(scenarioKey: string, vus: Iterable<number>): void {
    const users = this.#scenarios.get(scenarioKey)?.users;
    if (users === undefined) return;
    for (const vu of vus) {
      const pools = users.get(vu);
      users.delete(vu);
      for (const pool of pools?.values() ?? []) pool.close();
    }
  }

  /** Closes the pools of all scenarios whose key has this prefix. */
  close(prefix = ""): void {
    for (const [key, { users }] of this.#scenarios) {
      if (!key.startsWith(prefix)) continue;
      this.forget(key, users.keys());
      this.#scenarios.delete(key);
    }
  }
}
