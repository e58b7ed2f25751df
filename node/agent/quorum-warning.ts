// Logs a warning when an agent stops sending load because it cannot reach a majority. Without the warning, this would
// look like a lack of CPU.

import type { SwarmMachine } from "../core/machine.ts";
import { runStateAt } from "../core/runs/run-record.ts";
import type { Logger } from "./log.ts";
import type { SwarmClock } from "./runtime/clock.ts";

/** The warning waits this long, because the permission to send load may lapse briefly, such as after a peer's crash. */
const GRACE_MS = 1000;
const NO_MAJORITY =
  "this agent cannot reach a majority of the swarm and sends no load until it can; a plan with `onMinority: hold` would continue";

export class QuorumWarning {
  readonly #log: Logger;
  readonly #clock: SwarmClock;
  /** The local time at which the lease, this agent's permission to send load, ends or has ended. */
  #untilMs = Number.POSITIVE_INFINITY;
  #isRaised = false;

  constructor(log: Logger, clock: SwarmClock) {
    this.#log = log;
    this.#clock = clock;
  }

  /**
   * Records the lease's new end, the same value that the load threads receive. -Infinity ends the lease immediately.
   */
  setLease(untilMs: number): void {
    const nowMs = this.#clock.localMs();
    this.#untilMs = untilMs > nowMs ? untilMs : Math.min(this.#untilMs, nowMs);
    if (!this.#isRaised || untilMs <= nowMs) return;
    this.#isRaised = false;
    this.#log.info("this agent may send load again");
  }

  /**
   * Logs the warning if the lease has expired during a run. The agent calls this on every report from its load threads.
   */
  check(run: string, machine: SwarmMachine): void {
    if (this.#isRaised || this.#clock.localMs() < this.#untilMs + GRACE_MS) return;
    const record = machine.runs.get(run);
    if (
      record === undefined ||
      record.spec.plan.onMinority === "hold" ||
      runStateAt(record, this.#clock.nowMs()) !== "running"
    )
      return;
    // Do not warn on an agent that is still waiting to join, where having no lease is normal.
    if (!machine.memberShares().some(({ member, share }) => member.id === machine.self && share > 0)) return;
    this.#isRaised = true;
    this.#log.warn({ run }, NO_MAJORITY);
  }
}
