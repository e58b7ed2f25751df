// Provides pure functions on the part of a run record that holds the starts of scenarios with `startAfter`.

import { type Starts, withStarts } from "../../plan/schedule/sequence.ts";
import type { Plan } from "../../plan/types.ts";
import type { RunControl, RunRecord, ScenarioStart } from "../records.ts";

type Known = RunControl["starts"];

/** Returns the starts that the load may follow. A proposal is not among them. */
export function agreedStartsOf({ spec, control: { starts } }: RunRecord): Starts | undefined {
  if (starts === undefined) return undefined;
  return spec.plan.scenarios.map(
    (_, i) => starts.find((one) => one.scenario === i && one.isAgreed)?.startTimeMs ?? null,
  );
}

/** Returns a run's plan with the times at which its scenarios really start, as far as those are known. */
export function timedPlanOf(run: RunRecord): Plan {
  return withStarts(run.spec.plan, agreedStartsOf(run));
}

export function mergeStarts(a: Known, b: Known): Known {
  if (a === undefined || b === undefined || a === b) return a ?? b;
  const versions = Map.groupBy([...a, ...b], ({ scenario }) => scenario);
  return [...versions.values()].map((all) => all.reduce(preferred)).sort((x, y) => x.scenario - y.scenario);
}

/** An agreed start is final. Of two proposals the later time wins, so that an author can postpone its own. */
function preferred(a: ScenarioStart, b: ScenarioStart): ScenarioStart {
  const order = Number(a.isAgreed ?? false) - Number(b.isAgreed ?? false) || a.startTimeMs - b.startTimeMs;
  return (order === 0 ? a.author <= b.author : order > 0) ? a : b;
}

export function startsText(starts: Known = []): string {
  return starts.map((one) => `|${one.scenario} ${one.startTimeMs} ${one.author} ${one.isAgreed}`).join("");
}
