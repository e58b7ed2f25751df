// Artillery's load phases as stages of a rate.

import { isMap } from "../../plan/syntax/schema-kit.ts";
import type { Notes } from "./notes.ts";
import { durationOf, listOf, numberOf, type Values } from "./values.ts";

export interface Stage {
  readonly duration: string;
  readonly target: number;
}

export interface Load {
  /** Users per second of all scenarios together. */
  readonly stages: readonly Stage[];
  readonly maxVUs: number | null;
}

/** What Artillery does without any. */
const ONE_USER = { duration: 1, arrivalCount: 1 };

export function loadOf(phases: unknown, notes: Notes): Load {
  const list = phases === undefined ? [ONE_USER] : listOf(phases);
  const stages: Stage[] = [];
  const most: number[] = [];
  for (const [i, phase] of list.entries()) {
    const at = notes.below(i);
    if (!isMap(phase)) at.add("is no phase");
    else {
      stages.push(...stagesOf(phase, at));
      const maxVusers = numberOf(phase["maxVusers"]);
      if (maxVusers !== null) most.push(maxVusers);
    }
  }
  if (new Set(most).size > 1 || (most.length > 0 && most.length < list.length))
    notes.add("maxVusers holds for all phases: the highest was taken");
  return { stages, maxVUs: most.length === 0 ? null : Math.max(...most) };
}

function stagesOf(phase: Values, notes: Notes): Stage[] {
  const { arrivalRate = 0, rampTo, arrivalCount, pause } = phase;
  const lasts = durationOf(phase["duration"] ?? pause);
  const from =
    arrivalCount === undefined ? numberOf(arrivalRate) : (numberOf(arrivalCount) ?? Number.NaN) / (lasts?.seconds ?? 1);
  const to = rampTo === undefined ? from : numberOf(rampTo);
  if (lasts === null || from === null || to === null || Number.isNaN(from)) {
    notes.add("has a duration or rate that is no number, and is left out");
    return [];
  }
  // A phase begins with its own rate, whatever the one before ended with.
  return [
    { duration: "0s", target: from },
    { duration: lasts.text, target: to },
  ];
}
