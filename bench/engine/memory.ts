// Checks that memory stays flat at a constant rate, by the slope of resident memory after start-up.

import { GET_AND_CHECK } from "../peers/k6-sources.ts";
import { write } from "../peers/scripts.ts";
import {
  type OursOptions,
  type Result,
  runFile,
  runOurs,
  type Steady,
  type SteadyFlags,
  steadyOf,
  withTarget,
} from "./ours.ts";

const SECONDS = 600;
/**
 * Buffers and compiled code settle in the first minute, or in the first quarter of a shorter run, so that part is left
 * out.
 */
const SETTLING_SECONDS = 60;
const MAX_MB_PER_MINUTE = 1;

type Load = (steady: Omit<Steady, "url">, options: OursOptions) => Promise<Result>;

const LOADS: Readonly<Record<string, Load>> = {
  h1: (steady, options) => runOurs({ ...steady, url: options.target.urls.plain }, options),
  h2: (steady, options) => runOurs({ ...steady, url: options.target.urls.h2 }, options, { http: { version: 2 } }),
  script({ rate, seconds }, options) {
    const { folder, urls } = options.target;
    const one = { executor: "constant-arrival-rate", rate, duration: `${seconds}s`, preAllocatedVUs: 1000 };
    const source = `${GET_AND_CHECK}export const options = ${JSON.stringify({ scenarios: { one } })};\n`;
    return runFile([write(folder, "script.js", source), "-e", `BASE=${urls.plain}`], seconds, options);
  },
};

export async function runMemory(name: string, flags: SteadyFlags): Promise<boolean> {
  if (!Object.hasOwn(LOADS, name)) throw new Error(`memory: ${name} is not one of ${Object.keys(LOADS).join(", ")}`);
  const steady = steadyOf(flags, SECONDS);
  const { rate, seconds } = steady;
  const resident: number[] = [];
  const onMemory = (residentMB: number): void => void resident.push(residentMB);
  const { summary } = await withTarget((options) => LOADS[name]!(steady, { ...options, onMemory }));
  const settled = resident.slice(Math.min(SETTLING_SECONDS, Math.floor(seconds / 4)), seconds);
  const slope = slopeOf(settled) * 60;
  console.log(`${name} at ${rate}/s for ${seconds} s: ${summary.requests.total} requests, verdict ${summary.generator.verdict}
resident, MB, in tenths of the time: ${tenths(resident.slice(0, seconds)).join(" ")}
slope after the settling: ${slope.toFixed(3)} MB/min (limit ${MAX_MB_PER_MINUTE})`);
  return slope < MAX_MB_PER_MINUTE;
}

/** Returns the slope of the least-squares line through the values, per sample. */
function slopeOf(values: readonly number[]): number {
  const middle = (values.length - 1) / 2;
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
  const covariance = values.reduce((sum, value, i) => sum + (i - middle) * (value - mean), 0);
  return covariance / values.reduce((sum, _, i) => sum + (i - middle) ** 2, 0);
}

function tenths(values: readonly number[]): string[] {
  return Array.from({ length: 10 }, (_, i) => (values[Math.floor(((i + 1) * values.length) / 10) - 1] ?? 0).toFixed(1));
}
