// Implements `npm run bench -- traces`, which measures what `trace` adds to the cheapest request, a bare GET. Runs with
// and without it take turns, so that a slow minute affects both.

import { parseArgs } from "node:util";
import { perCpuSecond, ROOT } from "./baseline.ts";
import { positive } from "./peers/command.ts";
import { cores, pinSelfToTargetCore } from "./peers/pin.ts";
import { median } from "./peers/results.ts";
import { Target } from "./peers/target.ts";

/** A traced request may cost this many times as much as a plain one. */
const GOAL = 1.1;
const TRACED = { trace: { sample: 0.01 } };

/** Returns true if the goal is met. */
export async function run(args: string[]): Promise<boolean> {
  const { values } = parseArgs({ args, options: { rounds: { type: "string" }, seconds: { type: "string" } } });
  const rounds = positive(values.rounds ?? "5", "--rounds");
  const seconds = positive(values.seconds ?? "10", "--seconds");
  const pins = cores();
  pinSelfToTargetCore(pins);
  const target = await Target.start(pins.target);
  try {
    const measure = (more: object, runSeconds = seconds) =>
      perCpuSecond(ROOT, [{ get: "/" }], runSeconds, target, pins.generator, more);
    // The first start fills the compile cache.
    await measure(TRACED, 1);
    const ratios: number[] = [];
    for (let round = 0; round < rounds; round++) {
      const before = round % 2 === 0 ? await measure({}) : null;
      const traced = await measure(TRACED);
      const plain = before ?? (await measure({}));
      console.log(`plain ${plain.toFixed(0)}, traced ${traced.toFixed(0)} requests per CPU-second`);
      ratios.push(plain / traced);
    }
    console.log(`A traced request costs ${median(ratios).toFixed(2)} times as much. The goal is at most ${GOAL}.`);
    return median(ratios) <= GOAL;
  } finally {
    await target.stop();
  }
}
