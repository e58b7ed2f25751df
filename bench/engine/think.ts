// Implements `npm run bench -- think`. nginx responds within a millisecond, so any longer time that is reported for
// 10,000 VUs on one load thread is loadswarm's own.

import type { Trend } from "../../node/core/summary-type.ts";
import { readOptions, sized } from "../options.ts";
import { IMPORTS } from "../peers/k6-sources.ts";
import { write } from "../peers/scripts.ts";
import { type Result, runFile, runScenario, withTarget } from "./ours.ts";

const VUS = sized(10_000, 10);
const SECONDS = sized(8, 2);
const TRENDS = ["duration", "blocked", "connecting", "sending", "waiting", "receiving"];
const STATISTICS = ["med", "p(90)", "p(99)", "max"] as const;

const THINK = { think: "1s" };
const SCRIPT = `${IMPORTS}
export const options = { vus: ${VUS}, duration: "${SECONDS}s" };
export default function () {
  sleep(1);
  http.get(__ENV.BASE);
}
`;

export function run(args: string[]): Promise<void> {
  readOptions(args, {});
  return withTarget(async (options) => {
    const { folder, urls } = options.target;
    const runFlow = (flow: object[]) => runScenario({ executor: "constant-vus", vus: VUS, flow }, SECONDS, options);
    print("A request and then a pause", await runFlow([{ get: "/" }, THINK]));
    print("A pause and then a request", await runFlow([THINK, { get: "/" }]));
    print(
      "A script",
      await runFile([write(folder, "script.js", SCRIPT), "-e", `BASE=${urls.plain}`], SECONDS, options),
    );
  });
}

function print(title: string, { summary, cost }: Result): void {
  const { total, failed } = summary.requests;
  console.log(`\n${title}: ${total} requests, ${failed} failed, ${cost.peakMB.toFixed(0)} MB`);
  console.log("ms".padEnd(20) + STATISTICS.map((name) => name.padStart(9)).join(""));
  for (const name of TRENDS.map((phase) => `http_req_${phase}`)) {
    const trend = summary.metrics[name] as Trend;
    console.log(name.padEnd(20) + STATISTICS.map((each) => trend[each].toFixed(2).padStart(9)).join(""));
  }
}
