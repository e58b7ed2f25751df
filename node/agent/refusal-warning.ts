// Logs a warning when this agent's allow-list refuses a target of a run that another agent accepted. The summary names
// the agent, and its log is where an operator looks next.

import type { Snapshot } from "../metrics/results.ts";
import type { Logger } from "./log.ts";

export class RefusalWarning {
  readonly #log: Pick<Logger, "warn">;
  /** This holds the positions of the targets that have been logged, for each run that has not ended. */
  readonly #logged = new Map<string, Set<number>>();

  constructor(log: Pick<Logger, "warn">) {
    this.#log = log;
  }

  /** Logs each refusal in one of this agent's own snapshots once. `targets` are those of the run's plan. */
  check({ run, done, totals }: Snapshot, targets: readonly string[]): void {
    for (const { target: position } of totals.refusals ?? []) {
      const logged = this.#logged.get(run) ?? new Set();
      if (logged.has(position)) continue;
      this.#logged.set(run, logged.add(position));
      const target = targets[position];
      this.#log.warn(
        { run, target },
        `this agent may not send load to ${target ?? "a target of the plan"}, so its share is missing; start it with --allow-target for that address`,
      );
    }
    if (done) this.#logged.delete(run);
  }
}
