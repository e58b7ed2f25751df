// Converts Artillery's load phases to the stages of an arrival rate.

import { isMap } from "../../plan/syntax/schema-kit.ts";
import type { Notes } from "./notes.ts";
import { durationOf, listOf, numberOf, type Values } from "./values.ts";

export interface Stage {
  readonly duration: string;
  readonly target: number;
}

export interface Load {
  /** The stage targets are new users per second, summed over all scenarios. */
  readonly stages: readonly Stage[];
  readonly maxVUs: number | null;
}

/** Artillery runs a single user if a script has no phases. */
const ONE_USER = { duration: 1, arrivalCount: 1 };

export function loadOf(phases: unknown, notes: Notes): Load {
  const list = phases === undefined ? [ONE_USER] : listOf(phases);
  const stages: Stage[] = [];
  const maxVUsValues: number[] = [];
  for (const [i, phase] of list.entries()) {
    const at = notes.below(i);
    if (!isMap(phase)) at.add("is not a phase and was omitted");
    else {
      stages.push(...stagesOf(phase, at));
      const maxVusers = numberOf(phase["maxVusers"]);
      if (maxVusers !== null) maxVUsValues.push(maxVusers);
    }
  }
  if (new Set(maxVUsValues).size > 1 || (maxVUsValues.length > 0 && maxVUsValues.length < list.length))
    notes.add("maxVusers cannot differ between phases; the highest value applies to all of them");
  return { stages, maxVUs: maxVUsValues.length === 0 ? null : Math.max(...maxVUsValues) };
}

function stagesOf(phase: Values, notes: Notes): Stage[] {
  const { arrivalRate = 0, rampTo, arrivalCount, pause } = phase;
  const lasts = durationOf(phase["duration"] ?? pause);
  const from =
    arrivalCount === undefined ? numberOf(arrivalRate) : (numberOf(arrivalCount) ?? Number.NaN) / (lasts?.seconds ?? 1);
  const to = rampTo === undefined ? from : numberOf(rampTo);
  if (lasts === null || from === null || to === null || Number.isNaN(from)) {
    notes.add("has a duration or rate that is not a number and was omitted");
    return [];
  }
  // A zero-length stage jumps to the phase's starting rate, regardless of where the previous phase ended.
  return [
    { duration: "0s", target: from },
    { duration: lasts.text, target: to },
  ];
}
