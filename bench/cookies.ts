// Implements `npm run bench -- cookies`, which measures what a plan's cookie jar costs if the target sets a cookie. The
// row `steps` of the benchmark `baseline` measures the same flow if it sets none.

import { withRange } from "./peers/results.ts";
import { ratiosOfFlows } from "./two-flows.ts";

export async function run(args: string[]): Promise<void> {
  const flows = ["/login", "/"].map((first) => [{ get: first }, { get: "/a" }, { get: "/b" }]);
  const ratios = await ratiosOfFlows(flows, args);
  console.log(`With a cookie, three steps keep ${withRange(ratios, 2)} of their requests per CPU-second.`);
}
