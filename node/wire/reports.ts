// Converts result reports to and from their wire form.

import type { Report } from "../core/frame.ts";
import { MAX_REASON_LENGTH } from "../core/limits.ts";
import {
  DROP_REASONS,
  type Interval,
  type MemberLoad,
  nonEmpty,
  nonZero,
  type Point,
  type Refusal,
  type ScenarioTotals,
  type Totals,
  type Unready,
} from "../metrics/results.ts";
import { BUCKETS, onGrid, type SketchData } from "../metrics/sketch.ts";
import {
  count,
  counts,
  identifier,
  invalid,
  type Loose,
  MAX_SUM_MS,
  message,
  messages,
  number,
  text,
  texts,
  timeMs,
} from "./check.ts";
import { seriesFromWire, seriesToWire } from "./series.ts";

/** The wire format leaves these drops out of `scheduled`, so an agent that does not know a reason counts them as lost. */
function newerDropsOf(dropped: readonly number[]): number {
  return (dropped[DROP_REASONS.indexOf("refused_target")] ?? 0) + (dropped[DROP_REASONS.indexOf("vus_elsewhere")] ?? 0);
}

export function reportToWire({ since, snapshot, isSeriesDelta }: Report): Loose {
  const { run, member, sequence, atMs, done, totals, points } = snapshot;
  return {
    since,
    seriesDelta: isSeriesDelta || undefined,
    run,
    member,
    sequence,
    atMs,
    done,
    ...totalsToWire(totals),
    points: points.map(pointToWire),
  };
}

export function totalsToWire(totals: Totals): Loose {
  return {
    scenarios: totals.scenarios.map((scenario) => ({
      ...scenario,
      scheduled: scenario.scheduled - newerDropsOf(scenario.dropped),
      iterationDuration: sketchToWire(scenario.iterationDuration),
      pacing: sketchToWire(scenario.pacing),
      phases: scenario.phases.map(sketchToWire),
    })),
    refusals: totals.refusals,
    unready: totals.unready,
    shortOfCpu: totals.shortOfCpu,
    loads: totals.loads,
    recent: totals.recent?.map(pointToWire),
    series: totals.series && seriesToWire(totals.series),
  };
}

/** Encodes a series point of one agent, or an interval that is summed over several agents. */
export function pointToWire(point: Point): Loose {
  const queried = point.queried && Object.entries(point.queried).map(([name, value]) => ({ name, value }));
  return { ...point, duration: sketchToWire(point.duration), queried };
}

export function reportFromWire(wire: Loose): Report {
  const snapshot = {
    run: identifier(wire, "run"),
    member: identifier(wire, "member"),
    sequence: count(wire, "sequence"),
    atMs: timeMs(wire, "atMs"),
    done: wire["done"] === true,
    totals: totalsFromWire(wire),
    points: messages(wire, "points").map(pointFromWire),
  };
  return { since: count(wire, "since"), snapshot, ...(wire["seriesDelta"] === true && { isSeriesDelta: true }) };
}

export function totalsFromWire(wire: Loose): Totals {
  return {
    scenarios: messages(wire, "scenarios").map(scenarioFromWire),
    ...nonEmpty({ series: seriesFromWire(message(wire, "series")) }),
    ...nonEmpty({ refusals: messages(wire, "refusals").map(refusalFromWire) }),
    ...nonEmpty({ unready: messages(wire, "unready").map(unreadyFromWire) }),
    ...nonEmpty({ shortOfCpu: texts(wire, "shortOfCpu") }),
    ...nonEmpty({ loads: messages(wire, "loads").map(loadFromWire) }),
    ...nonEmpty({ recent: messages(wire, "recent").map(secondFromWire) }),
  };
}

function refusalFromWire(wire: Loose): Refusal {
  const host = text(wire, "host", MAX_REASON_LENGTH);
  return { member: identifier(wire, "member"), target: count(wire, "target"), ...(host === "" ? {} : { host }) };
}

function loadFromWire(wire: Loose): MemberLoad {
  return { member: identifier(wire, "member"), percent: count(wire, "percent", 100), verdict: count(wire, "verdict") };
}

function unreadyFromWire(wire: Loose): Unready {
  return { member: identifier(wire, "member"), reason: text(wire, "reason", MAX_REASON_LENGTH) };
}

export function intervalFromWire(wire: Loose): Interval {
  return { ...pointFromWire(wire), agents: count(wire, "agents") };
}

/** Decodes a per-second interval. It bypasses the limit on `index`, which the seconds of a long run can exceed. */
function secondFromWire(wire: Loose): Interval {
  return { ...intervalFromWire(Object.create(wire, { index: { value: 0 } })), index: count(wire, "index") };
}

function scenarioFromWire(wire: Loose): ScenarioTotals {
  const dropped = counts(wire, "dropped");
  const newer = newerDropsOf(dropped);
  return {
    scheduled: count(wire, "scheduled", Number.MAX_SAFE_INTEGER - newer) + newer,
    started: count(wire, "started"),
    completed: count(wire, "completed"),
    interrupted: count(wire, "interrupted"),
    dropped,
    iterationDuration: sketchFromWire(message(wire, "iterationDuration")),
    pacing: sketchFromWire(message(wire, "pacing")),
    phases: messages(wire, "phases").map(sketchFromWire),
    ...nonZero({ madeUp: count(wire, "madeUp") }),
  };
}

function pointFromWire(wire: Loose): Point {
  return {
    index: count(wire, "index", 100_000),
    started: count(wire, "started"),
    dropped: count(wire, "dropped"),
    requests: count(wire, "requests"),
    failed: count(wire, "failed"),
    duration: sketchFromWire(message(wire, "duration")),
    judged: count(wire, "judged"),
    strained: count(wire, "strained"),
    bottleneck: count(wire, "bottleneck"),
    ...nonZero({ vuMs: count(wire, "vuMs"), missedVuMs: count(wire, "missedVuMs"), vus: count(wire, "vus") }),
    ...(wire["targetCpu"] !== null && { targetCpu: number(wire, "targetCpu", 0, Number.MAX_SAFE_INTEGER) }),
    ...(wire["targetMemory"] !== null && { targetMemory: number(wire, "targetMemory", 0, Number.MAX_SAFE_INTEGER) }),
    ...queriedFromWire(messages(wire, "queried")),
  };
}

function queriedFromWire(list: readonly Loose[]): Pick<Point, "queried"> {
  if (list.length === 0) return {};
  const valueOf = (one: Loose): number => number(one, "value", -Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
  return { queried: Object.fromEntries(list.map((one) => [identifier(one, "name"), valueOf(one)])) };
}

function sketchToWire(sketch: SketchData): Loose {
  const { index, count: times, sum, min, max } = sketch;
  const gap = index.slice();
  for (let i = 1; i < index.length; i++) gap[i]! -= index[i - 1]!;
  return { gap, count: times, sum, min, max };
}

function sketchFromWire(wire: Loose | null): SketchData {
  if (wire === null) return { index: [], count: [], sum: 0, min: 0, max: 0 };
  const index = counts(wire, "gap");
  const times = counts(wire, "count");
  let isRising = true;
  for (let i = 1; i < index.length; i++) {
    isRising &&= index[i]! > 0;
    index[i]! += index[i - 1]!;
  }
  if (!isRising || (index.at(-1) ?? 0) >= BUCKETS || times.length !== index.length)
    throw invalid("a sketch has impossible buckets");
  return {
    index,
    count: times,
    // Round a peer's sum to the fixed precision of histograms (`onGrid`), because only such sums add up exactly.
    sum: onGrid(number(wire, "sum", 0, MAX_SUM_MS)),
    min: number(wire, "min", 0, MAX_SUM_MS),
    max: number(wire, "max", 0, MAX_SUM_MS),
  };
}
