// Builds the summary's lists of the slowest requests, and of the slowest among those that were sampled for tracing.

import { slowest as slowestAmong } from "../../metrics/series/example.ts";
import { MAX_SLOWEST } from "../../metrics/series/traces.ts";
import type { Plan } from "../../plan/types.ts";
import type { Members } from "../membership/members.ts";
import type { Summary } from "../summary-type.ts";
import { shownExample } from "./examples.ts";
import type { Merged } from "./merge-reports.ts";
import { round } from "./metrics.ts";

export function slowestOf(
  { trace }: Plan,
  members: Members,
  { readings }: Merged,
): Pick<Summary, "slowestRequests" | "slowest" | "traceLink"> {
  const examples = slowestAmong(readings.slowest).map((one) => ({
    name: one.name ?? "",
    ...shownExample(one, members),
  }));
  const ofAll = examples.length > 0 ? { slowestRequests: examples } : {};
  if (trace === undefined) return ofAll;
  const slowest = readings.traces.slice(0, MAX_SLOWEST).map(({ name, durationMs, endMs, member, traceId }) => ({
    name,
    durationMs: round(durationMs),
    atMs: Math.round(endMs - durationMs),
    agent: members.nameOf(member),
    traceId,
  }));
  return { ...ofAll, slowest, ...(trace.link !== undefined && { traceLink: trace.link }) };
}
