// Formats a comparison as text for the terminal, and as Markdown for docs/benchmarks.md.

import { type Comparison, type Figure, figuresOf, OURS, withRange } from "./results.ts";
import { DESCRIPTIONS, type Workload } from "./workloads.ts";

export function textTable(workload: Workload, figures: readonly Figure[]): string {
  const header = [
    "",
    "requests/CPU-s",
    "ours is",
    "(range)",
    "goal",
    "after start-up",
    "ours is",
    "user us",
    "sys us",
    "requests/s",
    "MB",
    "late p50/p99 ms",
    "CV of 10 ms",
  ];
  const rows = [header, ...figures.map((figure) => cells(workload, figure))];
  const widths = header.map((_, i) => Math.max(...rows.map((row) => row[i]!.length)));
  const lines = rows.map((row) =>
    row.map((cell, i) => (i === 0 ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!))).join("  "),
  );
  return `\n${DESCRIPTIONS[workload].title}\n${lines.join("\n")}`;
}

function cells(workload: Workload, figure: Figure): string[] {
  const { tool, perCpuSecond, ratio, userMicros, systemMicros, perSecond, peakMB, pacing } = figure;
  return [
    tool,
    whole(perCpuSecond),
    ratio === null ? "" : times(ratio.median),
    ratio === null ? "" : `(${times(ratio.min)}–${times(ratio.max)})`,
    goal(workload, figure),
    Number.isNaN(figure.steadyPerCpuSecond) ? "" : whole(figure.steadyPerCpuSecond),
    Number.isNaN(figure.steadyRatio) ? "" : times(figure.steadyRatio),
    userMicros.toFixed(1),
    systemMicros.toFixed(1),
    whole(perSecond),
    whole(peakMB),
    pacing === null ? "" : `${pacing.p50Ms.toFixed(1)} / ${pacing.p99Ms.toFixed(1)}`,
    pacing === null ? "" : pacing.variation.toFixed(3),
  ];
}

/** The page has tables for these, on which docs/sizing.md rests. Its chart has all workloads. */
const ON_PAGE: readonly Workload[] = ["flow", "script-long", "locustfile", "artillery-file"];

const MIN_ROUNDS = 3;

/** Returns the generated part of docs/benchmarks.md. */
export function documentOf(comparison: Comparison): string {
  const { machine, settings, startedAt, missing, tools } = comparison;
  if (settings.rounds < MIN_ROUNDS) throw new Error(`The page needs at least ${MIN_ROUNDS} rounds.`);
  const workloads = ON_PAGE.filter((workload) => figuresOf(comparison, workload).length > 0);
  const absent = missing.length === 0 ? "" : ` These were not installed: ${missing.join(", ")}.`;
  const versions = tools.filter(({ name }) => name !== OURS).map(({ name, version }) => `${name} ${version}`.trim());
  const cores = machine.pinned ? "each had a core to themselves" : "**shared their cores**";
  return `${workloads.map((workload) => section(comparison, workload)).join("\n")}
### Hardware and versions

- Measured on ${startedAt.slice(0, 10)} on ${machine.cpu} with ${machine.cores} cores, Linux ${machine.kernel}, Node ${machine.node.slice(1)} and ${machine.nginx}.
- The load average was ${machine.loadBefore.toFixed(2)} beforehand, and the target and the generator ${cores}.
- The figures are medians of ${settings.rounds} rounds of ${settings.seconds} s with ${settings.connections} connections.
- The tools were ${versions.join(", ")}.${absent}
`;
}

/** The page has fewer columns than the terminal, so that its tables fit a laptop's screen. */
function section(comparison: Comparison, workload: Workload): string {
  const figures = figuresOf(comparison, workload);
  const header = ["Tool", "Requests/CPU-s", "Our ratio", "After start-up", "Memory in MB"];
  const rows = figures.map(({ tool, ratio, each }) => [
    tool,
    withRange(each.perCpuSecond),
    ratio === null ? "" : withRange(each.ratio, ratio.median < 10 ? 2 : 0),
    withRange(each.steadyPerCpuSecond),
    withRange(each.peakMB),
  ]);
  const lines = [header, header.map((_, i) => (i === 0 ? "---" : "---:")), ...rows].map(
    (row) => `| ${row.join(" | ")} |`,
  );
  return `### ${DESCRIPTIONS[workload].title}\n\n${lines.join("\n")}\n${noteOf(comparison, workload)}`;
}

/** Returns our goal against a tool, and whether it was reached. */
function goal(workload: Workload, { tool, ratio }: Figure): string {
  const min = DESCRIPTIONS[workload].goals[tool];
  if (min === undefined || ratio === null) return "";
  return `${min} ${ratio.median >= min ? "reached" : "missed"}`;
}

/** Not every tool can do everything. */
function noteOf({ tools }: Comparison, workload: Workload): string {
  const less = tools.flatMap(({ name, without }) => (without[workload] ? `${name}: ${without[workload]}` : []));
  return less.length === 0 ? "" : `\nSome tools do less work than loadswarm here (${less.join("; ")}).\n`;
}

function whole(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}

function times(value: number): string {
  return value < 10 ? `${value.toFixed(2)}x` : `${value.toFixed(0)}x`;
}
