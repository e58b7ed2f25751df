// Measures two flows of this checkout in turns against one target, so that a slow minute affects both.

import { flowCommand, ratiosOf } from "./baseline.ts";
import { ROOT } from "./installed.ts";
import { count, readOptions } from "./options.ts";
import { cores, pinSelfToTargetCore } from "./peers/pin.ts";
import { Target } from "./peers/target.ts";

/** Returns the first flow's requests per CPU-second divided by the second's, for each round. */
export async function ratiosOfFlows(flows: readonly object[][], args: string[]): Promise<number[]> {
  const { rounds, seconds } = readOptions(args, { rounds: count(5), seconds: count(10) });
  const pins = cores();
  pinSelfToTargetCore(pins);
  const target = await Target.start(pins.target);
  try {
    const commands = flows.map((flow) => flowCommand(ROOT, flow, target, pins.generator));
    return await ratiosOf(commands, rounds, seconds, target);
  } finally {
    await target.stop();
  }
}
