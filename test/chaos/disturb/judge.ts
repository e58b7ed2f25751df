// Judges a disturbed run by the target's log, against docs/guarantees.md and the rule for exit code 111 in docs/results.md.

import type { Summary } from "../../../node/core/summary-type.ts";
import type { Schedule } from "./schedule.ts";
import { plannedOf } from "./workloads.ts";

/** docs/guarantees.md promises that a stall of this length loses nothing. */
export const STALL_LIMIT_MS = 700;

/** After a stall of the machine of this length, agents suspect each other and the command may give up. */
const STARVED_MS = 1000;

/** No lease outlasts a kill by this long, so a later request shows that the swarm has a quorum again. */
const RESUMED_MS = 6000;

export interface Seen {
  /** The number of each request that the target received. */
  readonly numbers: readonly number[];
  /** This is the time from the first request to the last. */
  readonly lastedMs: number;
  readonly code: number | null;
  readonly summary: Summary | null;
  readonly stderr: string;
  readonly machineStallMs: number;
}

/** Returns why iterations may be missing, or null if none may. */
export function excuseOf({ disturbances }: Schedule, machineStallMs: number): "kill" | "stall" | "machine" | null {
  if (disturbances.some(({ kind }) => kind === "kill" || kind === "restart")) return "kill";
  const stalls = disturbances.filter((one) => one.kind === "stall");
  const totals = [...Map.groupBy(stalls, ({ agent }) => agent).values()].map((own) =>
    sum(own.map(({ forMs }) => forMs)),
  );
  const stalledMs = Math.max(0, ...totals);
  return stalledMs > STALL_LIMIT_MS ? "stall" : stalledMs + machineStallMs > STALL_LIMIT_MS ? "machine" : null;
}

/** Returns true if the machine kept the run from ending properly, and nothing was sent twice. The seed is then run again. */
export function isSpoilt({ numbers, code, machineStallMs }: Seen): boolean {
  return machineStallMs > STARVED_MS && code !== 0 && code !== 111 && new Set(numbers).size === numbers.length;
}

/** Returns what is wrong with a run. */
export function faultsOf(schedule: Schedule, seen: Seen): string[] {
  const { numbers, lastedMs, code, summary, stderr, machineStallMs } = seen;
  if (summary === null) return [`there is no summary: ${stderr.slice(-500)}`];
  const { scheduled, started, completed, lost } = summary.iterations;
  const dropped = sum(Object.values(summary.iterations.dropped));
  const isExcused = excuseOf(schedule, machineStallMs) !== null;
  const planned = plannedOf(schedule);
  const distinct = new Set(numbers);
  const received = numbers.length;
  const twice = numbers.toSorted((a, b) => a - b).filter((number, i, sorted) => number === sorted[i - 1]);
  const missing = planned === null ? [] : [...Array(scheduled).keys()].filter((number) => !distinct.has(number));
  const isScaled = schedule.disturbances.some(({ kind }) => kind === "scale");
  // What an agent sent after its last report counts as lost. VUs have no schedule, so nothing bounds it for them.
  const unreported = !isExcused ? 0 : planned === null ? Number.POSITIVE_INFINITY : lost;
  const restart = schedule.disturbances.find(({ kind }) => kind === "restart");
  const checks: [isRight: boolean, fault: string][] = [
    [twice.length === 0, `${twice.length} sent twice: ${twice.slice(0, 10)}`],
    [isExcused || missing.length === 0, `${missing.length} missing: ${missing.slice(0, 10)}`],
    [restart === undefined || lastedMs > restart.atMs + RESUMED_MS, `the load ended after ${lastedMs} ms`],
    [received > 0 && summary.state === "finished", `the run is ${summary.state} after ${received} requests`],
    [planned === null || isScaled || scheduled === planned, `${scheduled} scheduled instead of ${planned}`],
    [planned === null || distinct.size + missing.length === scheduled, "a number beyond the schedule was sent"],
    [scheduled === started + dropped + lost, "the ledger does not add up"],
    [
      received >= (isExcused ? completed : started) && received <= started + unreported,
      "the counts differ from the log",
    ],
    [allowedCodes(summary, missing.length, isExcused).includes(code!), `the exit code is ${code}`],
  ];
  return checks.filter(([isRight]) => !isRight).map(([, fault]) => fault);
}

function allowedCodes({ iterations, vuTime }: Summary, missing: number, isExcused: boolean): number[] {
  if (!isExcused) return [0];
  const { scheduled, started, dropped } = iterations;
  const byPlan = (dropped.max_vus ?? 0) + (dropped.max_duration ?? 0);
  if (missing - byPlan - (started - iterations.completed) > Math.max(4, 0.01 * scheduled)) return [111];
  // The target may have received what a lost agent never reported, and a few drops can fail a saturated generator.
  return scheduled - started - byPlan > 4 || iterations.lost > 0.01 * scheduled || vuTime !== undefined
    ? [0, 111]
    : [0];
}

export function describeSeen({ numbers, code, summary, machineStallMs }: Seen): string {
  const { scheduled = 0, started = 0, lost = 0, dropped = {} } = summary?.iterations ?? {};
  const drops = Object.entries<number>(dropped).flatMap(([reason, count]) =>
    count > 0 ? [`, ${count} ${reason}`] : [],
  );
  const ledger = `${started} started, ${lost} lost${drops.join("")} of ${scheduled}`;
  return `${numbers.length} received; ${ledger}; exit code ${code}; the machine stalled for ${machineStallMs} ms`;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
