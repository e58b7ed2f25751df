// Says in the log that an agent offers nothing because it hears no majority: from outside that looks like too little CPU.

import type { SwarmMachine } from "../core/machine.ts";
import { runStateAt } from "../core/runs/run-record.ts";
import type { Logger } from "./log.ts";
import type { SwarmClock } from "./runtime/clock.ts";

/** A lease may end a moment before it is renewed, as after a crash of others: that is not worth a warning. */
const QUIET_MS = 1000;
const LOST =
  "this agent hears no majority of the swarm and offers no load until it does; a plan with `onMinority: hold` would go on";

export class LeaseAlarm {
  readonly #log: Logger;
  readonly #clock: SwarmClock;
  /** When the lease ends, or has ended; by the agent's own clock. */
  #untilMs = Number.POSITIVE_INFINITY;
  #isRaised = false;

  constructor(log: Logger, clock: SwarmClock) {
    this.#log = log;
    this.#clock = clock;
  }

  /** As the load threads are told: -Infinity ends it now. */
  leased(untilMs: number): void {
    const nowMs = this.#clock.localMs();
    this.#untilMs = untilMs > nowMs ? untilMs : Math.min(this.#untilMs, nowMs);
    if (!this.#isRaised || untilMs <= nowMs) return;
    this.#isRaised = false;
    this.#log.info("this agent may offer load again");
  }

  /** The load threads have reported on a run. */
  look(run: string, machine: SwarmMachine): void {
    if (this.#isRaised || this.#clock.localMs() < this.#untilMs + QUIET_MS) return;
    const record = machine.runs.get(run);
    if (
      record === undefined ||
      record.spec.plan.onMinority === "hold" ||
      runStateAt(record, this.#clock.nowMs()) !== "running"
    )
      return;
    // Who waits to be let in has no lease either.
    if (!machine.memberShares().some(({ member, share }) => member.id === machine.self && share > 0)) return;
    this.#isRaised = true;
    this.#log.warn({ run }, LOST);
  }
}
