// Holds the protocol drivers of one load-generating thread. Each driver is loaded when a plan first needs it.

import { OpenCount } from "../budget/open-count.ts";
import type { TargetGuard } from "../net/guard.ts";
import type { Protocol, Scenario } from "../plan/types.ts";
import type { Driver } from "./contract/driver.ts";
import { UserPools } from "./contract/user-pools.ts";
import { type DriverHost, type Drivers, rowOf } from "./table.ts";

export class Protocols implements DriverHost {
  readonly guard: TargetGuard;
  readonly counts: OpenCount;
  readonly users = new UserPools();
  readonly #drivers = new Map<Protocol, Drivers[Protocol]>();

  /** The drivers that keep state per iteration, and so need `endIteration` calls. */
  readonly #ofIterations: Driver[] = [];

  constructor(guard: TargetGuard, counts = new OpenCount()) {
    this.guard = guard;
    this.counts = counts;
  }

  driverOf<P extends Protocol>(protocol: P): Drivers[P] {
    if (!this.#drivers.has(protocol)) {
      const driver = rowOf(protocol).loadDriver(this);
      this.#drivers.set(protocol, driver);
      if (driver.endIteration !== undefined) this.#ofIterations.push(driver);
    }
    return this.#drivers.get(protocol) as Drivers[P];
  }

  /** Returns a protocol's driver and preloads what the scenario needs, so that no request waits for a module. */
  load<P extends Protocol>(protocol: P, scenario: Scenario): Driver {
    const driver = this.driverOf(protocol);
    rowOf(protocol).preload?.(driver, scenario);
    return driver;
  }

  /** Closes the connections of a scenario's VUs that have moved to another thread or agent. */
  forget(scenarioKey: string, vus: readonly number[]): void {
    this.users.forget(scenarioKey, vus);
    for (const driver of this.#drivers.values()) driver.forget?.(scenarioKey, vus);
  }

  /** Closes the connections that last for one iteration. None of the iteration's requests may be in flight. */
  endIteration(scenarioKey: string, vu: number): void {
    if (this.users.hasIterationPools) this.users.endIteration(scenarioKey, vu);
    for (let i = 0; i < this.#ofIterations.length; i++) this.#ofIterations[i]!.endIteration!(scenarioKey, vu);
  }

  /** Closes the per-VU connections of a run that has ended. */
  end(run: string): void {
    this.users.close(`${run}/`);
    for (const driver of this.#drivers.values()) driver.end?.(run);
  }

  close(): void {
    this.users.close();
    for (const driver of this.#drivers.values()) driver.close();
  }
}
