// Implements `npm run bench -- growth`, which runs each dimension of a test at its usual size and at ten times that.
// The CPU time per unit of work should stay about the same.

import { readOptions, sized, someOf } from "../options.ts";
import { CATALOG_PATH, LARGE_CATALOG_PATH } from "../peers/bodies.ts";
import { CATALOG_CHECKS } from "../peers/scripts.ts";
import { type OursOptions, runScenario, withTarget } from "./ours.ts";

const SECONDS = sized(10, 1);
const VUS = sized(1000, 10);
const RATE = sized(10_000, 1000);
/** More data fits the processor's caches less well, so a unit of work may cost this many times as much. */
const MAX_RATIO = 1.5;

interface Dimension {
  readonly title: string;
  /** `times` is 1 or 10. */
  scenario(times: number): object;
  seconds?(times: number): number;
  /** A request is this many units of work. */
  units?(times: number): number;
}

function atRate(rate: number, flow: readonly object[]): object {
  return { executor: "constant-arrival-rate", rate, flow };
}

/** Each dimension keeps its request rate, because the cost of a request depends on the rate. */
const DIMENSIONS: Readonly<Record<string, Dimension>> = {
  vus: {
    title: `${VUS} and ${10 * VUS} VUs`,
    scenario: (times) => ({
      executor: "constant-vus",
      vus: VUS * times,
      flow: [{ get: "/" }, { think: `${100 * times}ms` }],
    }),
  },
  steps: {
    title: "100 and 1,000 steps",
    scenario: (times) =>
      atRate(
        RATE / (100 * times),
        Array.from({ length: 100 * times }, (_, i) => ({ get: `/movies/${i}`, expect: { status: 200 } })),
      ),
  },
  series: {
    title: "100 and 1,000 tag values",
    scenario: (times) => atRate(RATE, [{ get: "/", tags: { shard: `{{ iterationInTest % ${100 * times} }}` } }]),
  },
  size: {
    title: "17 and 170 kB of JSON",
    scenario: (times) =>
      atRate(RATE / 10, [{ get: times === 1 ? CATALOG_PATH : LARGE_CATALOG_PATH, expect: CATALOG_CHECKS }]),
    units: (times) => times,
  },
  duration: {
    title: `${SECONDS} and ${10 * SECONDS} seconds`,
    scenario: () => atRate(RATE, [{ get: "/" }]),
    seconds: (times) => SECONDS * times,
  },
};

/** Returns true if no cost grows faster than the work. */
export function run(args: string[]): Promise<boolean> {
  const { only } = readOptions(args, { only: someOf(Object.keys(DIMENSIONS)) });
  return withTarget(async (options) => {
    let isLinear = true;
    for (const dimension of only.map((key) => DIMENSIONS[key]!)) {
      const [usual, large] = [await costOf(dimension, 1, options), await costOf(dimension, 10, options)];
      const ratio = large.micros / usual.micros / (dimension.units?.(10) ?? 1);
      isLinear &&= ratio <= MAX_RATIO;
      const each = [usual, large].map(({ micros, peakMB }) => `${micros.toFixed(0)} µs and ${peakMB.toFixed(0)} MB`);
      const verdict = `${ratio.toFixed(2)} x per unit of work${ratio <= MAX_RATIO ? "" : " MISSED"}`;
      console.log(`${dimension.title.padEnd(25)} ${each.join(", then ")}: ${verdict}`);
    }
    return isLinear;
  });
}

/** Returns the CPU time per request and the peak memory. */
async function costOf(dimension: Dimension, times: number, options: OursOptions) {
  const { summary, cost } = await runScenario(
    dimension.scenario(times),
    dimension.seconds?.(times) ?? SECONDS,
    options,
  );
  if (summary.requests.failed > 0) throw new Error(`${dimension.title}: ${summary.requests.failed} requests failed.`);
  return { micros: ((cost.userSeconds + cost.systemSeconds) * 1e6) / summary.requests.total, peakMB: cost.peakMB };
}
