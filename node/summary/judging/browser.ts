// Finds that the browsers were short of CPU, so that their times are the agents' and not the target's.

import type { Summary } from "../../core/summary-type.ts";
import { counted, trim } from "../format.ts";
import { isFailing } from "../state.ts";
import { advised, type Reason } from "./reason.ts";

/** With a higher share, starved iterations would decide the p(90) of a vital. */
const MAX_STARVED_FRACTION = 0.1;

export function starvedBrowsers({ browser }: Summary): Reason[] {
  if (browser?.shortOfCpu === undefined) return [];
  const { iterations, vus, maxVus } = browser.shortOfCpu;
  if (iterations <= MAX_STARVED_FRACTION * browser.iterations) return [];
  return advised(
    `the browser waited for a CPU in ${iterations} of ${counted(browser.iterations, "iteration")}, so its times are too high`,
    maxVus === 0
      ? "an agent cannot carry even 1 browser VU, so give it more CPU, or less other work"
      : `an agent had ${trim(vus)} browser VUs and can carry about ${maxVus}, so add agents or CPU, or run fewer`,
  );
}

/** Returns true if the run has failed only as a slow browser can by itself: by its times, or by steps that time out. */
export function hasFailedOnlyInBrowser({ thresholds, failedIterations, browser }: Summary): boolean {
  const crossed = thresholds.filter(isFailing);
  if (crossed.length > 0)
    return crossed.every(({ metric }) => /^browser_(?:web_vital_|http_req_duration)/.test(metric));
  const thrown = failedIterations?.exception ?? 0;
  return thrown > 0 && thrown <= (browser?.shortOfCpu?.iterations ?? 0);
}
