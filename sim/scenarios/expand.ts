// Expands a scenario and a seed into a concrete list of faults. Each fault gets its own time and seed, so it can be
// omitted without changing the rest.

import { Random } from "../base/random.ts";
import type { Drawn, Fault, HowMany, Planned, Scenario } from "./scenario.ts";

export interface TimedFault {
  /** Faults are numbered from 1 within the scenario, and `--without` refers to these numbers. */
  readonly number: number;
  /** The time of the fault, in milliseconds since the load began. */
  readonly atMs: number;
  readonly fault: Fault;
  /** If not null, the fault is delayed until this long after the next new agent is admitted. */
  readonly afterAdmissionMs: number | null;
  /** The seed for random choices made while the fault is applied, which keeps them independent of other faults. */
  readonly seed: number;
}

export function draw(drawn: Drawn, random: Random): number {
  return typeof drawn === "number" ? drawn : random.between(drawn[0], drawn[1]);
}

/** Returns the scenario's faults for a seed, sorted by time. */
export function expand(scenario: Scenario, seed: number, without: ReadonlySet<number>): TimedFault[] {
  const random = new Random(seed ^ 0x5eed);
  return [...scenario.timeline, ...mixed(scenario, random)]
    .map(({ atS, fault, afterAdmissionMs }, index) => {
      const timed = { number: index + 1, atMs: 1000 * draw(atS, random), fault, seed: random.seed() };
      return { ...timed, afterAdmissionMs: afterAdmissionMs === undefined ? null : draw(afterAdmissionMs, random) };
    })
    .filter(({ number }) => !without.has(number))
    .sort((a, b) => a.atMs - b.atMs || a.number - b.number);
}

function mixed({ mixture }: Scenario, random: Random): Planned[] {
  if (mixture === undefined) return [];
  const { of, count, atS } = mixture;
  const [min, max] = count;
  const some = random.shuffled(of).slice(0, min + random.below(max - min + 1));
  return some.map((fault) => ({ atS, fault }));
}

/** Resolves `who` to a number. `agents` is the scenario's swarm size, and the result is capped at `available`. */
export function howMany(who: HowMany, agents: number, available = Number.POSITIVE_INFINITY): number {
  const wanted =
    who === "all"
      ? available
      : who === "minority"
        ? Math.ceil(agents / 2) - 1
        : "count" in who
          ? who.count
          : Math.max(1, Math.round(who.part * agents));
  return Math.min(wanted, available);
}

/** Divides `available` agents among the sides in proportion to `parts`. No side is empty if there are enough agents. */
export function sides(parts: readonly number[], available: number): number[] {
  const total = parts.reduce((sum, part) => sum + part, 0);
  const sizes: number[] = [];
  let before = 0;
  let until = 0;
  parts.forEach((part, side) => {
    until += part;
    const sidesLeft = parts.length - 1 - side;
    const max = Math.max(0, available - before - sidesLeft);
    const size = Math.min(max, Math.max(Math.min(1, max), Math.round((until / total) * available) - before));
    sizes.push(size);
    before += size;
  });
  return sizes;
}
