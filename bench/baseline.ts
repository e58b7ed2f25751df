// Implements `npm run bench -- baseline DIR`, which compares this checkout's requests per CPU-second with those of
// another checkout. The two take turns, so that a slow minute of the machine affects both.

import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { positive } from "./peers/command.ts";
import { K6_SOURCES } from "./peers/k6-sources.ts";
import { measure } from "./peers/measure.ts";
import { cores, type Pin, pinned, pinSelfToTargetCore } from "./peers/pin.ts";
import { median } from "./peers/results.ts";
import { THREE_STEPS, write } from "./peers/scripts.ts";
import { Target } from "./peers/target.ts";
import { CONNECTIONS } from "./peers/tools.ts";

export const ROOT = fileURLToPath(new URL("..", import.meta.url));
const GRACE_MS = 30_000;

/** The steps of a flow, or the source of a script without its options. */
type Work = readonly object[] | string;

const FLOWS: Readonly<Record<string, Work>> = {
  "bare GET": [{ get: "/" }],
  "three steps": THREE_STEPS,
  script: K6_SOURCES["script-typical"]!,
};

export async function runBaseline(folder: string, flags: { rounds?: string; seconds?: string }): Promise<void> {
  const rounds = positive(flags.rounds ?? "5", "--rounds");
  const seconds = positive(flags.seconds ?? "10", "--seconds");
  const other = resolve(process.env["INIT_CWD"] ?? ".", folder);
  const pins = cores();
  pinSelfToTargetCore(pins);
  const target = await Target.start(pins.target);
  try {
    for (const [name, flow] of Object.entries(FLOWS)) {
      const run = (root: string, runSeconds = seconds) => perCpuSecond(root, flow, runSeconds, target, pins.generator);
      // The first start of each checkout fills its compile cache.
      for (const root of [ROOT, other]) await run(root, 1);
      const ratios: number[] = [];
      for (let round = 0; round < rounds; round++) {
        const isOursFirst = round % 2 === 0;
        const first = await run(isOursFirst ? ROOT : other);
        const second = await run(isOursFirst ? other : ROOT);
        ratios.push(isOursFirst ? first / second : second / first);
      }
      const each = ratios.map((ratio) => ratio.toFixed(2)).join(" ");
      console.log(`${name.padEnd(12)} ${median(ratios).toFixed(2)} x the baseline's requests per CPU-second (${each})`);
    }
  } finally {
    await target.stop();
  }
}

export async function perCpuSecond(
  root: string,
  flow: Work,
  seconds: number,
  target: Target,
  pin: Pin,
): Promise<number> {
  const scenario = { executor: "constant-vus", vus: CONNECTIONS, duration: `${seconds}s` };
  const plan = { name: "baseline", target: target.urls.plain, scenarios: { one: { ...scenario, flow } } };
  const options = `export const options = ${JSON.stringify({ scenarios: { one: scenario } })};`;
  const source =
    typeof flow === "string"
      ? [write(target.folder, "script.js", flow + options), "-e", `BASE=${target.urls.plain}`]
      : [write(target.folder, "plan.json", JSON.stringify(plan))];
  const argv = pinned(pin, [process.execPath, join(root, "node/main.ts"), "run", ...source, "--workers", "1"]);
  const env = { NODE_COMPILE_CACHE: join(root, "node_modules/.cache/node") };
  const before = await target.counted();
  const cost = await measure({ argv, env, cwd: target.folder }, seconds * 1000 + GRACE_MS);
  const requests = (await target.counted()) - before - 1;
  if (requests === 0) throw new Error(`${root} sent no request: ${cost.output}`);
  return requests / (cost.userSeconds + cost.systemSeconds);
}
