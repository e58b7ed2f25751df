// Checks the measurements of a chaos phase against its bounds, and formats the table of all phases.

import type { Row } from "./run-scenario.ts";

/** The "never more" guarantee allows at most this multiple of the rate in any second, under any fault. */
const MAX_RATIO = 1.05;
/** The "stop" guarantee allows this many seconds from the stop until the last request of a reachable agent. */
const STOP_S = 1;

/** Describes each guarantee that a phase violated. The list is empty if all guarantees held. */
export function violations(row: Row): string[] {
  const { worst, full, fullAgain, oneViewMs, usefulMs, stop, lostPackets } = row;
  const { bounds } = row.phase;
  const found: string[] = [];
  const within = (what: string, ms: number | null | undefined, limitS: number | undefined): void => {
    if (limitS === undefined || (ms ?? Infinity) <= 1000 * limitS) return;
    found.push(`${what}: ${cell(ms)} (s), but the bound is ${limitS} s`);
  };
  if (worst.excused > MAX_RATIO)
    found.push(`${worst.excused.toFixed(3)} of the rate in a second, but the bound is ${MAX_RATIO}`);
  if (row.twice > 0) found.push(`${row.twice} arrivals were sent twice`);
  if (lostPackets === 0) found.push("the firewall dropped no packets, so the fault had no effect");
  within("99 % of the rate after the start of the fault", full?.ms, bounds.fullS);
  within("99 % of the rate after the end of the fault", fullAgain?.ms, bounds.fullAgainS);
  within("one view", oneViewMs, bounds.oneViewS);
  within("the first request of a new agent", usefulMs, bounds.usefulS);
  if (stop === undefined) return found;
  within("the last request of the reachable agents after the stop", stop.connectedMs, STOP_S);
  within("the last request", stop.anyMs, bounds.stopS);
  return found;
}

const HEADER = [
  "scenario",
  "agents",
  "busiest second, × rate",
  "sent twice",
  "emptiest second",
  "≥ 99 % after the fault, s",
  "≥ 99 % after its end, s",
  "one view, s",
  "new agents' first request, s",
  "last request after stop, s",
  "longest host stall, ms",
  "waiting for a core, %",
  "held",
];

export const TABLE_HEAD = `${line(HEADER)}\n${line(HEADER.map(() => "---"))}`;

/** Formats the measurements of one phase as a Markdown table row. */
export function tableLine(row: Row): string {
  const { worst, full, fullAgain } = row;
  const ratio = worst.ratio.toFixed(2);
  const excused = worst.excused.toFixed(2);
  return line([
    `${row.scenario}: ${row.phase.name}`,
    String(row.agents),
    ratio === excused ? ratio : `${excused} (${ratio})`,
    String(row.twice),
    full === undefined ? "–" : Math.min(full.lowest, fullAgain?.lowest ?? 1).toFixed(2),
    cell(full && full.ms),
    cell(fullAgain && fullAgain.ms),
    cell(row.oneViewMs),
    cell(row.usefulMs),
    cell(row.stop?.anyMs),
    row.stallMs.toFixed(0),
    (100 * row.waited).toFixed(1),
    violations(row).length === 0 ? "yes" : "**no**",
  ]);
}

/**
 * Formats a time in seconds. Undefined means that it does not apply, and null means that the event did not happen in
 * time.
 */
function cell(ms: number | null | undefined): string {
  if (ms === undefined) return "–";
  return ms === null ? "never" : seconds(ms);
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}

function line(cells: readonly string[]): string {
  return `| ${cells.join(" | ")} |`;
}
