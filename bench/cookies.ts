// Implements `npm run bench -- cookies`, which measures what a plan's cookie jar costs if the target sets a cookie. The
// row `steps` of the benchmark `baseline` measures the same flow if it sets none.

import { flowCommand, ratiosOf } from "./baseline.ts";
import { ROOT } from "./installed.ts";
import { count, readOptions } from "./options.ts";
import { cores, pinSelfToTargetCore } from "./peers/pin.ts";
import { withRange } from "./peers/results.ts";
import { Target } from "./peers/target.ts";

export async function run(args: string[]): Promise<void> {
  const { rounds, seconds } = readOptions(args, { rounds: count(5), seconds: count(10) });
  const pins = cores();
  pinSelfToTargetCore(pins);
  const target = await Target.start(pins.target);
  try {
    const flows = ["/login", "/"].map((first) => [{ get: first }, { get: "/a" }, { get: "/b" }]);
    const commands = flows.map((flow) => flowCommand(ROOT, flow, target, pins.generator));
    const ratios = await ratiosOf(commands, rounds, seconds, target);
    console.log(`With a cookie, three steps keep ${withRange(ratios, 2)} of their requests per CPU-second.`);
  } finally {
    await target.stop();
  }
}
