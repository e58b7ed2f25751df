// Prepares the results by instance and by agent for display. core/aggregation/outliers.ts decides which of them stand out.

import type { Part, Summary } from "../../core/summary-type.ts";
import { rowText } from "../examples.ts";
import { mainRequestFailure } from "../failures.ts";
import { duration, percent } from "../format.ts";
import { agentCheckFor, WRONG_ANSWERS } from "./common-hints.ts";

/** A warning names this many, so that it stays short if a whole rack is slow. The tables have the others. */
const MAX_NAMED = 3;

export interface PartRow extends Part {
  /** The name, with the node of an agent, or with the origin if instances of several origins are listed. */
  readonly label: string;
  /** Says how it stands out, as in "has a med of 210ms, where the others have 4ms". It is null if it does not. */
  readonly finding: string | null;
}

export interface PartColumn {
  readonly title: string;
  value(row: Part): number;
  text(row: Part): string;
}

function shareColumn(title: string, countOf: (row: Part) => number): PartColumn {
  const value = (row: Part): number => countOf(row) / (row.requests || 1);
  return { title, value, text: (row) => (countOf(row) === 0 ? "-" : percent(value(row))) };
}

const FAILED_CHECKS = shareColumn("failed checks", (row) => row.failedChecks ?? 0);

const PART_COLUMNS: readonly PartColumn[] = [
  { title: "count", value: (row) => row.requests, text: (row) => String(row.requests) },
  shareColumn("failed", (row) => row.failed),
  FAILED_CHECKS,
  ...(["med", "p(95)", "p(99)"] as const).map((title) => ({
    title,
    value: (row: Part) => row.duration[title],
    text: (row: Part) => (row.duration.count === 0 ? "-" : duration(row.duration[title])),
  })),
];

function contrastOf({ problem, failedChecks }: Part): string | null {
  if (problem === undefined) return null;
  if (problem.kind === "unreached") return "got no load, because no connection to it could be opened";
  const where = problem.scenario === undefined ? "" : ` in the scenario ${problem.scenario}`;
  if (problem.kind === "failing")
    return `failed ${percent(problem.own)} of its requests${failedChecks ? " or their checks" : ""}${where}, where the others failed ${percent(problem.others)}`;
  return `has a ${problem.statistic} of ${duration(problem.own)}${where}, where the others have ${duration(problem.others)}`;
}

export function instanceRows({ addresses = [] }: Summary): PartRow[] {
  const hasOrigins = addresses.some(({ origin }) => origin !== addresses[0]!.origin);
  return addresses.map((row) => ({
    ...row,
    label: hasOrigins ? `${row.name} of ${row.origin}` : row.name,
    finding: contrastOf(row),
  }));
}

export function agentRows({ slowAgents = [] }: Summary): PartRow[] {
  return slowAgents.map((row) => {
    const { med, "p(95)": p95, "p(99)": p99 } = row.durationWithout;
    const without = `without it the run has med ${duration(med)}, p(95) ${duration(p95)} and p(99) ${duration(p99)}`;
    const label = row.node === undefined ? row.name : `${row.name} on node ${row.node}`;
    return { ...row, label, finding: `${contrastOf(row)}; ${without}` };
  });
}

/** A status is the target's answer, so the machine and the network of an agent that gets one have worked. */
export function agentAdvice({ name, problem }: Part, summary: Summary): string {
  const own = summary.failures?.find(({ common }) => common?.agent === name) ?? mainRequestFailure(summary);
  if (problem?.kind !== "failing" || own === undefined || !WRONG_ANSWERS.has(own.kind))
    return "check that agent's machine and network";
  const { row, instance } = own.common ?? {};
  if (row !== undefined) return `check the values in ${rowText(row)}`;
  if (instance !== undefined) return `check the instance ${instance}, which answered it`;
  return agentCheckFor(own.status, "that agent");
}

/** Returns the warnings about the rows that stand out. */
export function outlierTexts(rows: readonly PartRow[], adviceOf: (row: PartRow) => string): string[] {
  const named = rows
    .filter(({ finding }) => finding !== null)
    .map((row) => `${row.label} ${row.finding}; ${adviceOf(row)}`);
  return named.length > MAX_NAMED + 1
    ? [...named.slice(0, MAX_NAMED), `${named.length - MAX_NAMED} more stand out, which the table lists`]
    : named;
}

/** Returns the tables that have rows, each with its title and the heading of its first column. */
export function partTables(
  summary: Summary,
): { title: string; noun: string; rows: PartRow[]; columns: PartColumn[] }[] {
  const tables = [
    { title: "Instances", noun: "instance", rows: instanceRows(summary) },
    { title: "Agents that stand out", noun: "agent", rows: agentRows(summary) },
  ];
  return tables
    .filter(({ rows }) => rows.length > 0)
    .map((table) => {
      const hasChecks = table.rows.some(({ failedChecks }) => failedChecks);
      return { ...table, columns: PART_COLUMNS.filter((column) => hasChecks || column !== FAILED_CHECKS) };
    });
}
