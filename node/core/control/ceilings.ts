// Holds every run to the lowest ceilings of the swarm's agents.
//
// Each agent writes its ceilings into a run's record if they are lower than those there. Every agent then aborts the run
// if its plan or its length passes one. The engines hold back the load that the plan does not show
// (plan/schedule/allowance.ts).

import { MAX_MISSED_FRACTION } from "../../metrics/self-diagnosis.ts";
import { type Ceiling, ceilingText, lowestOf, plannedExcesses } from "../../plan/schedule/ceilings.ts";
import { NEVER } from "../limits.ts";
import type { RunControl, RunId, RunRecord } from "../records.ts";
import { endAtMs } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";
import { agreedStartsOf, timedPlanOf } from "../runs/sequence-record.ts";
import type { Summary } from "../summary-type.ts";

export class Ceilings {
  readonly #own: readonly Ceiling[];
  readonly #runs: Runs;
  /** For each run, the ceilings, the scaling and the starts with which its plan was last checked. */
  readonly #checked = new Map<RunId, string>();

  constructor(own: readonly Ceiling[], runs: Runs) {
    this.#own = own;
    this.#runs = runs;
  }

  /** Returns the run with those of this agent's ceilings that are lower than its own. */
  lowered(run: RunRecord): RunRecord {
    const { ceilings = [] } = run.control;
    const lower = this.#own.filter(
      ({ kind, limit }) => limit < (ceilings.find((one) => one.kind === kind)?.limit ?? Infinity),
    );
    if (lower.length === 0) return run;
    return { ...run, control: { ...run.control, ceilings: lowestOf([...ceilings, ...lower]) } };
  }

  /** Returns the active runs that get lower ceilings or are aborted now. */
  changes(nowMs: number): RunRecord[] {
    return this.#runs.active(nowMs).flatMap((known) => {
      const run = this.lowered(known);
      const abort = this.#abortOf(run, nowMs);
      if (abort !== null) return { ...run, control: { ...run.control, ...abort } };
      return run === known ? [] : run;
    });
  }

  nextMs(nowMs: number): number {
    return Math.min(...this.#runs.active(nowMs).map(cutAtMs));
  }

  forget(run: RunId): void {
    this.#checked.delete(run);
  }

  #abortOf(run: RunRecord, nowMs: number): Partial<RunControl> | null {
    const { ceilings, scaling, startAtMs, stopAtMs } = run.control;
    if (ceilings === undefined || stopAtMs !== null) return null;
    // All agents write the same time and reason, so their records do not compete.
    if (nowMs >= cutAtMs(run))
      return abortedAt(cutAtMs(run), `the run had not ended at ${ceilingText(durationOf(run)!)}`);
    const key = `${ceilings.map(ceilingText).join()} ${scaling?.orderedAtMs} ${agreedStartsOf(run)?.join()}`;
    if (this.#checked.get(run.spec.id) === key) return null;
    this.#checked.set(run.spec.id, key);
    const { fromMs, ...last } = scaling?.factors.at(-1) ?? { fromMs: 0, factor: 1 };
    const scaled = { ...last, fromMs: Math.max(fromMs, nowMs - (startAtMs ?? nowMs)) };
    const [excess] = plannedExcesses(timedPlanOf(run), ceilings, scaled);
    return excess === undefined ? null : abortedAt(nowMs, `the run asks for ${excess}`);
  }
}

/** Returns whether the ceiling on the VUs can drop arrivals of the run. */
export function mayLackVus({ spec, control }: RunRecord): boolean {
  const hasCeiling = control.ceilings?.some(({ kind }) => kind === "vus") === true;
  return hasCeiling && spec.plan.scenarios.some(({ executor }) => "curve" in executor);
}

/** Returns the abort of a run that can no longer pass, because that ceiling has dropped so much of it. Otherwise returns null. */
export function abortForVus(summary: Summary, nowMs: number): Partial<RunControl> | null {
  const { heldBack, agents, iterations, durationSeconds, plannedSeconds = durationSeconds } = summary;
  const held = heldBack?.find(({ kind }) => kind === "vus");
  if (held === undefined) return null;
  const planned = iterations.scheduled * Math.max(1, plannedSeconds / durationSeconds);
  if (!(held.iterations > MAX_MISSED_FRACTION * planned)) return null;
  // Not every arrival can be passed on, so other agents may have had VUs to spare.
  const what = agents.reported > 1 ? "an agent needed more VUs than its part of" : "the run needed more VUs than";
  const dropped = `${held.iterations} ${held.iterations === 1 ? "iteration" : "iterations"}`;
  return abortedAt(nowMs, `${what} ${ceilingText(held)}, which dropped ${dropped}`);
}

function durationOf({ control }: RunRecord): Ceiling | undefined {
  return control.ceilings?.find(({ kind }) => kind === "duration");
}

/** Returns when the ceiling on the duration ends a run, or Infinity if the run ends by itself until then. */
function cutAtMs(run: RunRecord): number {
  const atMs = (run.control.startAtMs ?? NEVER) + (durationOf(run)?.limit ?? NEVER);
  return atMs < endAtMs(run) ? atMs : NEVER;
}

function abortedAt(stopAtMs: number, reason: string): Partial<RunControl> {
  return { stopAtMs, stopReason: "aborted", abort: { cause: "ceiling", reason } };
}
