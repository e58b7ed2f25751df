// Implements `npm run bench -- limit`, which compares a script at full speed with wrk, and shows what kernel timing costs.

import { installedCommand } from "./installed.ts";
import { count, readOptions, someOf } from "./options.ts";
import { inTurns, type TimedCommand } from "./peers/in-turns.ts";
import { GET_AND_CHECK } from "./peers/k6-sources.ts";
import { measure } from "./peers/measure.ts";
import { cores, pinned, pinSelfToTargetCore } from "./peers/pin.ts";
import { withRange } from "./peers/results.ts";
import { write } from "./peers/scripts.ts";
import { Target } from "./peers/target.ts";
import { CONNECTIONS } from "./peers/tools.ts";

const PORTS = ["plain", "tls"] as const;
const TIMEOUT_MS = 60_000;

export async function run(args: string[]): Promise<void> {
  const { only, rounds, seconds } = readOptions(args, { only: someOf(PORTS), rounds: count(3), seconds: count(4) });
  const pins = cores();
  pinSelfToTargetCore(pins);
  const target = await Target.start(pins.target);
  const options = `export const options = { insecureSkipTLSVerify: true, vus: ${CONNECTIONS} };`;
  const script = write(target.folder, "script.js", GET_AND_CHECK + options);
  const timed =
    (argumentsFor: (duration: string) => string[]): TimedCommand =>
    (testSeconds) => ({ argv: pinned(pins.generator, argumentsFor(`${testSeconds}s`)), cwd: target.folder });
  try {
    for (const port of only) {
      const url = target.urls[port];
      const ours = [...installedCommand(), "run", script, "-e", `BASE=${url}`, "--workers", "1"];
      const commands = [
        timed((duration) => [...ours, "--duration", duration]),
        timed((duration) => [...ours, "--duration", duration, "--timing", "read"]),
        timed((duration) => ["wrk", "-t1", `-c${CONNECTIONS}`, `-d${duration}`, url]),
      ];
      // The first start fills the compile cache.
      await measure(commands[0]!(1), TIMEOUT_MS);
      const speeds = await Array.fromAsync({ length: rounds }, () => inTurns(commands, seconds, target));
      const ratiosTo = (other: number): number[] =>
        speeds.map((round) => round[0]!.perCpuSecond / round[other]!.perCpuSecond);
      const own = withRange(speeds.map(([first]) => first!.perCpuSecond));
      const ratios = `${withRange(ratiosTo(2), 2)} x wrk, ${withRange(ratiosTo(1), 2)} x --timing read`;
      console.log(`${port}: ${own} requests per CPU-second, ${ratios}`);
    }
  } finally {
    await target.stop();
  }
}
