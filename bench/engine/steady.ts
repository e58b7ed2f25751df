// Runs a constant rate, checks that the target counted what was scheduled and reported, and measures how evenly it
// arrived.

import type { Trend } from "../../node/core/summary-type.ts";
import { readOptions } from "../options.ts";
import { binned, pacingOf, variationOf } from "../peers/pacing.ts";
import { runOurs, steadyOptions, withTarget } from "./ours.ts";
import { stolenSeconds } from "./stolen.ts";

const SECONDS = 60;
/** The 99th percentile of the pacing error must stay within these limits, by precision. */
const LIMITS_MS: Readonly<Record<string, number>> = { normal: 1.5, high: 0.9 };

/** Returns true if all counts are equal, nothing was dropped and the pacing error is within its limit. */
export function run(args: string[]): Promise<boolean> {
  const steady = readOptions(args, steadyOptions(SECONDS));
  const { rate, seconds, precision } = steady;
  return withTarget(async ({ target, pin }) => {
    const load = { url: target.urls.logged, ...steady };
    const stolenBefore = stolenSeconds(pin);
    const { summary, cost } = await runOurs(load, { target, pin });
    const stolen = share(stolenBefore, stolenSeconds(pin), seconds);
    const times = target.takeLog();
    const { scheduled, started, dropped } = summary.iterations;
    const lost = Object.values(dropped).reduce((sum, count) => sum + count, 0);
    const pacing = summary.metrics["pacing_error"] as Trend;
    const limitMs = LIMITS_MS[precision] ?? Number.POSITIVE_INFINITY;
    const bins = binned(times);
    const byLog = pacingOf(times, rate);
    console.log(`rate ${rate}/s for ${seconds} s, one worker, precision ${precision}
scheduled ${scheduled}, started ${started}, dropped ${lost}; requests reported ${summary.requests.total}, failed ${summary.requests.failed}; in the access log ${times.length}
pacing error      p(99) ${pacing["p(99)"].toFixed(3)} ms (limit ${limitMs}), median ${pacing.med.toFixed(3)}, max ${pacing.max.toFixed(3)}
10 ms of the log  ${bins.length} of them, ${(rate / 100).toFixed(0)} due in each, min ${Math.min(...bins)}, max ${Math.max(...bins)}, coefficient of variation ${variationOf(bins).toFixed(4)}
late by the log   p(50) ${byLog?.p50Ms.toFixed(2)} ms, p(99) ${byLog?.p99Ms.toFixed(2)} ms, max ${byLog?.maxMs.toFixed(2)} ms
cost              ${(times.length / (cost.userSeconds + cost.systemSeconds)).toFixed(0)} requests/CPU-s, ${cost.peakMB.toFixed(0)} MB at most; verdict ${summary.generator.verdict}
stolen            ${stolen} of the generator's core by the hypervisor: in that time nothing can be sent`);
    const isExact =
      scheduled === rate * seconds &&
      [started, summary.requests.total, times.length].every((count) => count === scheduled);
    console.log(isExact ? "all counts are the same" : "THE COUNTS DIFFER");
    return isExact && pacing["p(99)"] <= limitMs;
  });
}

function share(before: number | null, after: number | null, seconds: number): string {
  return before === null || after === null ? "an unknown part" : `${(((after - before) / seconds) * 100).toFixed(1)} %`;
}
