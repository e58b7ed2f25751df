// Formats soak results as a table for docs/internals/limits.md: the worst value of each guarantee under each of its bounds.

import type { Finding } from "./checks/invariants.ts";
import { value } from "./report.ts";
import type { GuaranteeName } from "./scenarios/scenario.ts";
import { failuresOf, inOrder, type Result, worseOf } from "./soak-table.ts";

/** These checks measure a quantity, and this is what the manual calls it. The others only hold or fail. */
const QUANTITIES: Partial<Record<GuaranteeName, string>> = {
  "never more": "never more: the busiest second, less a stall's arrivals",
  "zone shares": "never more: the busiest second of a zone",
  "once again": "never more: two swarms merge their run",
  "takes over": "takeover",
  recovers: "takeover after the last of many faults",
  seamless: "seamless scaling: deviation in a second",
  newcomers: "seamless scaling: a new agent carries load",
  stops: "stop",
  answers: "any peer: time for a summary",
};

interface Measurement {
  readonly result: Result;
  readonly finding: Finding;
}

/**
 * Builds a sentence that says what was run, and a table with one row for each guarantee and bound. A scenario that
 * tests a known limit has a wider bound, so it gets a row of its own and does not hide the usual case.
 */
export function soakSummary(unsorted: readonly Result[]): string {
  const results = unsorted.toSorted(inOrder);
  const measurements = results.flatMap((result) => result.findings.map((finding) => ({ result, finding })));
  const rows = Object.entries(QUANTITIES).flatMap(([guarantee, quantity]) => {
    const measured = measurements.filter(({ finding }) => finding.promise === guarantee && finding.worst !== null);
    return [...Map.groupBy(measured, ({ finding }) => finding.bound)]
      .sort(([a], [b]) => a - b)
      .map(([, group]) => row(quantity, group));
  });
  const failures = [...Map.groupBy(results, ({ scenario }) => scenario).values()].flatMap(failuresOf);
  const lines = [
    scope(results),
    "",
    "| Guarantee | Bound | Scenarios | Worst value | Worst run |",
    "| --- | ---: | ---: | ---: | --- |",
    ...rows,
    ...(failures.length > 0 ? ["", ...failures] : []),
  ];
  return `${lines.join("\n")}\n`;
}

function scope(results: readonly Result[]): string {
  const distinct = (key: "scenario" | "seed" | "agents") => [...new Set(results.map((result) => result[key]))];
  const failed = results.filter(({ held }) => !held).length;
  return (
    `Runs: ${results.length}. Scenarios: ${distinct("scenario").length}. Seeds: ${distinct("seed").length}. ` +
    `Agents: ${distinct("agents").join(", ")}. Runs that failed a check: ${failed}.`
  );
}

function row(quantity: string, group: readonly Measurement[]): string {
  const { result, finding } = group.reduce((a, b) => (worseOf(a.finding, b.finding) === a.finding ? a : b));
  const worst = amount(finding.worst!, finding);
  const cells = [
    quantity,
    amount(finding.bound, finding),
    new Set(group.map((measurement) => measurement.result.scenario)).size,
    finding.held ? worst : `**${worst}**`,
    `\`--scenario ${result.scenario} --agents ${result.agents} --seed ${result.seed}\``,
  ];
  return `| ${cells.join(" | ")} |`;
}

function amount(number: number, { promise, unit }: Finding): string {
  if (promise === "seamless") return `${(100 * number).toFixed(2)} %`;
  return unit === "x" ? `${value(number, unit)} ×` : value(number, unit);
}
