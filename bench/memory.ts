// Checks that memory stays flat at a constant rate, by the slope of resident memory after start-up.

import { runOurs, type SteadyFlags, steadyOf } from "./ours.ts";
import { cores, pinSelfToTargetCore } from "./peers/pin.ts";
import { Target } from "./peers/target.ts";

const SECONDS = 600;
/**
 * Buffers and compiled code settle in the first minute, or in the first quarter of a shorter run, so that part is left
 * out.
 */
const SETTLING_SECONDS = 60;
const MAX_MB_PER_MINUTE = 1;

export async function runMemory(flags: SteadyFlags): Promise<boolean> {
  const steady = steadyOf(flags, SECONDS);
  const { rate, seconds } = steady;
  const pins = cores();
  pinSelfToTargetCore(pins);
  const target = await Target.start(pins.target);
  const resident: number[] = [];
  try {
    const load = { url: target.urls.plain, ...steady };
    const { summary } = await runOurs(load, { target, pin: pins.generator, onMemory: (value) => resident.push(value) });
    const settled = resident.slice(Math.min(SETTLING_SECONDS, Math.floor(seconds / 4)), seconds);
    const slope = slopeOf(settled) * 60;
    console.log(`rate ${rate}/s for ${seconds} s: ${summary.requests.total} requests, verdict ${summary.generator.verdict}
resident, MB, in tenths of the time: ${tenths(resident.slice(0, seconds)).join(" ")}
slope after the settling: ${slope.toFixed(3)} MB/min (limit ${MAX_MB_PER_MINUTE})`);
    return slope < MAX_MB_PER_MINUTE;
  } finally {
    await target.stop();
  }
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
