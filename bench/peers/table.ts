// Formats a comparison as text for the terminal, and as Markdown for docs/benchmarks.md.

import { GOALS } from "./goals.ts";
import { type Comparison, type Figure, figuresOf, OURS } from "./results.ts";
import { type Column, COLUMNS } from "./task.ts";

export const TITLES: Readonly<Record<Column, string>> = {
  bare: "GET, closed loop, HTTP/1.1",
  tls: "GET, closed loop, HTTP/1.1 over TLS",
  open: "open loop, a template in every request, every body checked",
  h2: "GET, closed loop, HTTP/2 over TLS",
};

export function textTable(column: Column, figures: readonly Figure[]): string {
  const header = [
    "",
    "requests/CPU-s",
    "ours is",
    "(range)",
    "goal",
    "user us",
    "sys us",
    "requests/s",
    "MB",
    "late p50/p99 ms",
    "CV of 10 ms",
  ];
  const rows = [header, ...figures.map((figure) => cells(column, figure))];
  const widths = header.map((_, i) => Math.max(...rows.map((row) => row[i]!.length)));
  const lines = rows.map((row) =>
    row.map((cell, i) => (i === 0 ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!))).join("  "),
  );
  return `\n${TITLES[column]}\n${lines.join("\n")}`;
}

function cells(column: Column, figure: Figure): string[] {
  const { tool, perCpuSecond, ratio, userMicros, systemMicros, perSecond, peakMB, pacing } = figure;
  return [
    tool,
    whole(perCpuSecond),
    ratio === null ? "" : times(ratio.median),
    ratio === null ? "" : `(${times(ratio.min)}–${times(ratio.max)})`,
    goal(column, figure),
    userMicros.toFixed(1),
    systemMicros.toFixed(1),
    whole(perSecond),
    whole(peakMB),
    pacing === null ? "" : `${pacing.p50Ms.toFixed(1)} / ${pacing.p99Ms.toFixed(1)}`,
    pacing === null ? "" : pacing.variation.toFixed(3),
  ];
}

/** Returns the generated part of docs/benchmarks.md. */
export function documentOf(comparison: Comparison): string {
  const { machine, settings, startedAt, missing, tools } = comparison;
  const columns = COLUMNS.filter((column) => figuresOf(comparison, column).length > 0);
  const absent = missing.length === 0 ? "" : ` These were not installed: ${missing.join(", ")}.`;
  const versions = tools.filter(({ name }) => name !== OURS).map(({ name, version }) => `${name} ${version}`.trim());
  const rounds = settings.rounds === 1 ? "one round" : `${settings.rounds} rounds`;
  const cores = machine.pinned ? "each had a core to themselves" : "**shared their cores**";
  return `${columns.map((column) => section(comparison, column)).join("\n")}
## Hardware and versions

- Measured on ${startedAt.slice(0, 10)} on ${machine.cpu} with ${machine.cores} cores, Linux ${machine.kernel}, Node ${machine.node.slice(1)} and ${machine.nginx}.
- The load average was ${machine.loadBefore.toFixed(2)} beforehand, and the target and the generator ${cores}.
- The figures are medians of ${rounds} of ${settings.seconds} s with ${settings.connections} connections.
- The tools were ${versions.join(", ")}.${absent}
`;
}

function section(comparison: Comparison, column: Column): string {
  const figures = figuresOf(comparison, column);
  const paced = column === "open";
  const head = ["", "requests/CPU-s", "ours is", "range", "user µs", "system µs", "requests/s", "memory"];
  const rows = figures.map((figure) => {
    const [tool, perCpu, ours, range, , user, system, perSecond, memory, late, variation] = cells(column, figure);
    return [
      tool,
      perCpu,
      ours,
      range!.replace(/[()]/g, ""),
      user,
      system,
      perSecond,
      `${memory} MB`,
      ...(paced ? [late, variation] : []),
    ];
  });
  const header = paced ? [...head, "late p50 / p99", "CV"] : head;
  const lines = [header, header.map((_, i) => (i === 0 ? "---" : "---:")), ...rows].map(
    (row) => `| ${row.join(" | ")} |`,
  );
  return `## ${TITLES[column][0]!.toUpperCase()}${TITLES[column].slice(1)}\n\n${lines.join("\n")}\n${paced ? openNote(comparison) : ""}`;
}

/** Returns our goal against a tool, and whether it was reached. */
function goal(column: Column, { tool, ratio }: Figure): string {
  const min = GOALS[column][tool];
  if (min === undefined || ratio === null) return "";
  return `${min} ${ratio.median >= min ? "reached" : "missed"}`;
}

/**
 * Notes the rate that each tool was given and the work that it leaves out, since not every tool supports the open-loop
 * workload.
 */
function openNote({ tools }: Comparison): string {
  const paced = tools
    .filter(({ rate }) => rate !== null && rate > 0)
    .map(({ name, rate }) => `${name} ${whole(rate!)}`);
  const less = tools.filter(({ without }) => without !== "").map(({ name, without }) => `${name}: ${without}`);
  return `\nThe tools were asked for these rates per second: ${paced.join(", ")}. ${less.length > 0 ? `Some do less work than loadswarm here. ${less.join("; ")}.` : ""}\n`;
}

function whole(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}

function times(value: number): string {
  return value < 10 ? `${value.toFixed(2)}x` : `${value.toFixed(0)}x`;
}
