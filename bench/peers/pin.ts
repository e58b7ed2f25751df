// Pins the target to the first core and the load generator to the second.

import { execFileSync } from "node:child_process";
import { availableParallelism } from "node:os";
import { allowedCores } from "../../test/support/allowed-cores.ts";

/** A pin is the number of a core. It is null on a machine with one core or without taskset. */
export type Pin = number | null;

export interface Cores {
  readonly target: Pin;
  readonly generator: Pin;
}

export function cores(): Cores {
  if (availableParallelism() < 2) return { target: null, generator: null };
  const [target = null, generator = null] = allowedCores();
  return { target, generator };
}

/** Moves the measuring process to the target's core, so that the generator has a core to itself. */
export function pinSelfToTargetCore({ target }: Cores): void {
  if (target !== null) execFileSync("taskset", ["-acp", String(target), String(process.pid)], { stdio: "ignore" });
}

export function pinned(pin: Pin, command: readonly string[]): readonly string[] {
  return pin === null ? command : ["taskset", "-c", String(pin), ...command];
}
