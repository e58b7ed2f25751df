// Says which scenarios of a k6 script have a browser, and which metrics that records.

import type { CustomMetricType } from "../../../plan/types.ts";

const TIME = { type: "trend", isTime: true } as const;

export const BROWSER_METRICS = new Map<string, { readonly type: CustomMetricType; readonly isTime: boolean }>([
  ["browser_data_received", { type: "counter", isTime: false }],
  ["browser_data_sent", { type: "counter", isTime: false }],
  ["browser_http_req_duration", TIME],
  ["browser_http_req_failed", { type: "rate", isTime: false }],
  ["browser_web_vital_cls", { type: "trend", isTime: false }],
  ["browser_web_vital_fcp", TIME],
  ["browser_web_vital_inp", TIME],
  ["browser_web_vital_lcp", TIME],
  ["browser_web_vital_ttfb", TIME],
]);

/** Takes a script's options, under k6's names. */
export function browserScenarios({ scenarios }: Readonly<Record<string, unknown>>): string[] {
  const entries = Object.entries(Object(scenarios));
  return entries.filter(([, scenario]) => "browser" in Object(Object(scenario).options)).map(([name]) => name);
}
