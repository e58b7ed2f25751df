// Builds the summary's list of the slowest sampled requests.

import { MAX_SLOWEST } from "../../metrics/series/traces.ts";
import type { Plan } from "../../plan/types.ts";
import type { Members } from "../membership/members.ts";
import type { Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";
import { round } from "./metrics.ts";

export function slowestOf(
  { trace }: Plan,
  members: Members,
  { readings }: Merged,
): Pick<Summary, "slowest" | "traceLink"> {
  if (trace === undefined) return {};
  const slowest = readings.traces.slice(0, MAX_SLOWEST).map(({ name, durationMs, endMs, member, traceId }) => ({
    name,
    durationMs: round(durationMs),
    atMs: Math.round(endMs - durationMs),
    agent: members.nameOf(member),
    traceId,
  }));
  return { slowest, ...(trace.link !== undefined && { traceLink: trace.link }) };
}
