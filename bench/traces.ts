// Implements `npm run bench -- traces`, which measures what `trace` adds to the cheapest request, a bare GET. Each run
// sends the same number of requests, and its start-up is subtracted, which would otherwise hide a difference. The
// runs of a round share one core at the same time, because the speed of a shared machine changes within seconds.

import { join, resolve } from "node:path";
import { ROOT } from "./installed.ts";
import { anyText, count, readOptions } from "./options.ts";
import { measure } from "./peers/measure.ts";
import { cores, type Pin, pinned, pinSelfToTargetCore } from "./peers/pin.ts";
import { median } from "./peers/results.ts";
import { write } from "./peers/scripts.ts";
import { Target } from "./peers/target.ts";
import { CONNECTIONS } from "./peers/tools.ts";

/** A traced request may cost this many times as much as a plain one. */
const GOAL = 1.1;
const TIMEOUT_MS = 300_000;

interface Variant {
  readonly name: string;
  readonly root: string;
  readonly trace?: object;
}

/** Returns true if the goal is met. */
export async function run(args: string[]): Promise<boolean> {
  const { rounds, requests, from } = readOptions(args, {
    rounds: count(5),
    requests: count(500_000, 100),
    from: anyText,
  });
  const variants: Variant[] = [
    { name: "traced", root: ROOT, trace: { sample: 0.01 } },
    { name: "plain", root: ROOT },
    ...(from ? [{ name: "other checkout", root: resolve(process.env["INIT_CWD"] ?? ".", from) }] : []),
  ];
  const pins = cores();
  pinSelfToTargetCore(pins);
  const target = await Target.start(pins.target);
  try {
    const cpuOfAll = async (count: number): Promise<number[]> => {
      const before = await target.counted();
      const seconds = await Promise.all(variants.map((one) => cpuSecondsOf(one, count, target, pins.generator)));
      if ((await target.counted()) - before < count * variants.length) throw new Error("requests are missing");
      return seconds;
    };
    // The first start fills the compile cache.
    await cpuOfAll(CONNECTIONS);
    const startUp = median(await cpuOfAll(CONNECTIONS));
    const costsUs: number[][] = [];
    for (let round = 0; round < rounds; round++) {
      const row = (await cpuOfAll(CONNECTIONS + requests)).map((seconds) => (1e6 * (seconds - startUp)) / requests);
      console.log(variants.map(({ name }, i) => `${name} ${row[i]!.toFixed(2)} µs`).join(", "));
      costsUs.push(row);
    }
    const ratioOf = (i: number): number => median(costsUs.map((row) => row[i]! / row[i + 1]!));
    console.log(`A traced request costs ${ratioOf(0).toFixed(2)} x a plain one. The goal is at most ${GOAL}.`);
    if (from) console.log(`A plain request costs ${ratioOf(1).toFixed(2)} x that of the other checkout.`);
    return ratioOf(0) <= GOAL;
  } finally {
    await target.stop();
  }
}

async function cpuSecondsOf(
  { name, root, trace }: Variant,
  iterations: number,
  target: Target,
  pin: Pin,
): Promise<number> {
  const scenarios = { one: { executor: "shared-iterations", vus: CONNECTIONS, iterations, flow: [{ get: "/" }] } };
  const file = write(
    target.folder,
    `${name}.json`,
    JSON.stringify({ name: "traces", target: target.urls.plain, trace, scenarios }),
  );
  const argv = pinned(pin, [process.execPath, join(root, "node/main.ts"), "run", file, "--workers", "1"]);
  const env = { NODE_COMPILE_CACHE: join(root, "node_modules/.cache/node") };
  const cost = await measure({ argv, env, cwd: target.folder }, TIMEOUT_MS);
  return cost.userSeconds + cost.systemSeconds;
}
