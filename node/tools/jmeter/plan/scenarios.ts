// Converts JMeter's thread groups to loadswarm scenarios.

import { FOREVER_MS } from "../../../plan/syntax/forever.ts";
import type { Scenario } from "../../../plan/types.ts";
import type { Layout, ThreadGroup } from "./types.ts";

/** Samples that are still running at the end are interrupted after this time. JMeter itself would wait forever. */
const GRACEFUL_STOP_MS = 60_000;

/** Returns the start time of each group, or null for a group that waits for an earlier one whose end is unknown. */
export function startsOf({ serial, groups }: Layout): (number | null)[] {
  let atMs: number | null = 0;
  return groups.map(({ loops, endMs, endsEarly }) => {
    const startMs = atMs;
    if (serial) atMs = atMs === null || loops !== undefined || endsEarly || endMs === undefined ? null : atMs + endMs;
    return startMs;
  });
}

export function scenariosOf(layout: Layout): Scenario[] {
  const starts = startsOf(layout);
  const names = new Set<string>();
  return layout.groups.map((group, i) => {
    const { threads, loops, arrivals, endMs, endsEarly } = group;
    const startMs = starts[i] ?? null;
    let name = group.name || "Thread Group";
    while (names.has(name)) name += ` ${i + 1}`;
    names.add(name);
    // Add an unused shared counter if the group may end early. Without a counter, an agent that has run out of work in
    // this run accepts no more from other agents.
    const sequences = Math.max(group.sequences, Number(endsEarly && loops === undefined));
    const common = { name, startTimeMs: 0, gracefulStopMs: GRACEFUL_STOP_MS, flow: [], sequences };
    if (loops !== undefined) {
      const maxDurationMs = startMs === null || endMs === undefined ? FOREVER_MS : startMs + endMs;
      const kind = arrivals === undefined ? "per-vu-iterations" : "shared-iterations";
      return { ...common, executor: { kind, vus: threads, iterations: arrivals ?? loops, maxDurationMs } };
    }
    if (startMs === null)
      return { ...common, executor: { kind: "constant-vus", vus: threads, durationMs: FOREVER_MS } };
    return { ...common, ...timedScenario(group, startMs) };
  });
}

/** Returns the start time and executor for a thread group that runs for a duration instead of a number of loops. */
export function timedScenario(group: ThreadGroup, startMs: number): Pick<Scenario, "startTimeMs" | "executor"> {
  const { curve, threads, endMs = FOREVER_MS + curve.at(-1)![0] } = group;
  const [firstMs, startVUs] = curve[0]!;
  const startTimeMs = startMs + firstMs;
  if (curve.every(([, count]) => count === threads))
    return { startTimeMs, executor: { kind: "constant-vus", vus: threads, durationMs: endMs - firstMs } };
  const stages = [...curve.slice(1), [endMs, curve.at(-1)![1]] as const]
    .map(([atMs, target], i) => ({ durationMs: atMs - curve[i]![0], target }))
    .filter(({ durationMs }) => durationMs > 0);
  return { startTimeMs, executor: { kind: "ramping-vus", startVUs, stages, gracefulRampDownMs: GRACEFUL_STOP_MS } };
}
