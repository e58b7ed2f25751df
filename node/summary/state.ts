// Answers the simplest questions about a run: whether it has ended, what it is doing, and whether a threshold fails it.

import type { Summary, ThresholdResult } from "../core/summary-type.ts";

/** Returns true if a threshold was crossed and fails the run. A threshold with the level "warn" never fails a run. */
export function isFailing({ ok, level }: ThresholdResult): boolean {
  return !ok && level !== "warn";
}

/** Returns true if a threshold passes only because it had too little to judge. A count without data is 0, and has held. */
export function lacksData({ ok, value, unseen }: ThresholdResult): boolean {
  return ok && (value === null || unseen !== undefined);
}

/** Returns the thresholds that the test has set itself. */
export function ownThresholds({ thresholds }: Pick<Summary, "thresholds">): ThresholdResult[] {
  return thresholds.filter((one) => !one.default);
}

/** Returns what a report adds to a threshold's expression. */
export function kindText(result: ThresholdResult): string {
  return result.default ? " (default)" : result.level === "warn" ? " (warn)" : "";
}

export function hasHeld(result: ThresholdResult): boolean {
  return result.ok && !lacksData(result);
}

export function hasEnded({ state }: Pick<Summary, "state">): boolean {
  return state !== "scheduled" && state !== "running";
}

/** Marks the last known summary of a run as partial. Thresholds that have held so far do not make it a pass. */
export function asPartial({ outcome: _outcome, ...summary }: Summary): Summary {
  return { ...summary, verdict: summary.verdict === "pass" ? "none" : summary.verdict, partial: true };
}

const PHASES = {
  files: "preparing",
  setup: "running its setup",
  teardown: "running its teardown",
  queries: "waiting for Prometheus",
};

/** Returns the state of a run, or the phase that it is in. */
export function stateText({ state, phase, queued }: Summary): string {
  if (queued !== undefined) return "queued";
  return phase === undefined ? state : PHASES[phase];
}

/** Whether a scenario waits for others to end, or has started after them. */
export function hasSequence(scenarios: Summary["scenarios"]): boolean {
  return Object.values(scenarios).some(({ waitsFor, startSeconds }) => (waitsFor ?? startSeconds) !== undefined);
}
