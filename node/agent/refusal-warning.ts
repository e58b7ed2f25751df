// Logs a warning when this agent's allow-list refuses a target of a run that another agent accepted. The run's summary
// names the refusing agent, so an operator will look in this agent's log next.

import type { Snapshot } from "../metrics/results.ts";
import type { Logger } from "./log.ts";

export class RefusalWarning {
  readonly #log: Pick<Logger, "warn">;
  /** For each active run, the indexes in `plan.targets` of the refused targets that have already been logged. */
  readonly #logged = new Map<string, Set<number>>();

  constructor(log: Pick<Logger, "warn">) {
    this.#log = log;
  }

  /** Logs each refused target in this agent's snapshot, once per run. `targets` is the plan's list of targets. */
  check({ run, done, totals }: Snapshot, targets: readonly string[]): void {
    for (const { target: position } of totals.refusals ?? []) {
      const logged = this.#logged.getOrInsert(run, new Set());
      if (logged.has(position)) continue;
      logged.add(position);
      const target = targets[position];
      this.#log.warn(
        { run, target },
        `this agent may not send load to ${target ?? "a target of the plan"}, so its share is missing; start it with --allow-target for that address`,
      );
    }
    if (done) this.#logged.delete(run);
  }
}
