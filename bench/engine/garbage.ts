// Measures the fraction of a run's CPU time that goes into garbage collection, from V8's own trace.

import { readOptions } from "../options.ts";
import { runOurs, steadyOptions, withTarget } from "./ours.ts";

const SECONDS = 10;
const MAX_PERCENT = 2;

export function run(args: string[]): Promise<boolean> {
  const steady = readOptions(args, steadyOptions(SECONDS));
  let text = "";
  return withTarget(async ({ target, pin }) => {
    const load = { url: target.urls.plain, ...steady };
    const onText = (more: string) => void (text += more);
    const { summary, cost } = await runOurs(load, { target, pin, nodeFlags: ["--trace-gc"], onText });
    const pausesMs = Array.from(
      text.matchAll(/ ms: (?:Scavenge|Mark-Compact|Minor).*?, ([\d.]+) \/ [\d.]+ ms/g),
      ([, ms]) => Number(ms),
    );
    // A run at this rate always collects garbage, so finding no pause means that V8 changed its trace format.
    if (pausesMs.length === 0) throw new Error("The output of --trace-gc could not be parsed.");
    const sumMs = pausesMs.reduce((sum, ms) => sum + ms, 0);
    const percent = sumMs / 10 / (cost.userSeconds + cost.systemSeconds);
    console.log(`${summary.requests.total} requests; garbage collected ${pausesMs.length} times in all threads, in ${sumMs.toFixed(0)} ms:
${percent.toFixed(2)} % of the CPU time (limit ${MAX_PERCENT}), ${((sumMs * 1e6) / summary.requests.total).toFixed(0)} ns a request, ${Math.max(...pausesMs).toFixed(1)} ms at most`);
    return percent < MAX_PERCENT;
  });
}
