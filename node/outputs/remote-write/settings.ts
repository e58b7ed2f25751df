// Defines the settings of remote write, once an agent or a command has checked them.

import type { TrendStat } from "../../metrics/samples/trend-stats.ts";
import type { Cloud } from "../../plan/types.ts";
import type { Protocol } from "./receiver-response.ts";
import type { ReceiverSettings } from "./receiver-settings.ts";
import type { HistogramMode } from "./series-table.ts";

export interface CheckedRemoteWrite {
  readonly receiver: Omit<ReceiverSettings, "userAgent">;
  /** Where the receiver's identity comes from, if it has one. */
  readonly auth?: { readonly cloud: Cloud; readonly role: string | null };
  readonly intervalMs: number;
  readonly protocol: Protocol | "auto";
  readonly histograms: HistogramMode;
  readonly names: "loadswarm" | "k6" | "both";
  /** When metrics are pushed under k6's names, each trend metric gets one gauge per statistic in this list. */
  readonly trendStats: readonly TrendStat[];
  readonly maxAgeMs: number;
}
