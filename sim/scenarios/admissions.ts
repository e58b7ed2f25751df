// Faults within milliseconds of a new view: some know it already, others have only voted for it.

import { AFTER_HEAL, CLOSED_IN_CHURN_MS, takesOver } from "./bounds.ts";
import type { Drawn, Scenario } from "./scenario.ts";

const MOMENT: Drawn = [0, 300];
/**
 * Nobody is left who could say when the old view ends: it does so twelve seconds after the ballot (`LOCKED_WINDOWS`), and the last lease
 * five seconds later.
 */
const NOBODY_TO_SAY_MS = 20_000;

export const ADMISSIONS: readonly Scenario[] = [
  {
    name: "admission-founders-crash",
    says: "three times as many start, and as the first is let in those who were there before are killed",
    least: 3,
    seconds: 45,
    startWith: 0.25,
    timeline: [
      { atS: 4, fault: { kind: "join", who: { part: 0.75 } } },
      { atS: 4, fault: { kind: "crash", who: { part: 0.25 }, oldestFirst: true }, afterAdmissionMs: MOMENT },
    ],
    guarantees: [takesOver("crash", NOBODY_TO_SAY_MS)],
  },
  {
    name: "admission-crash",
    says: "as many again start, and as the first is let in a quarter is killed",
    least: 4,
    seconds: 40,
    timeline: [
      { atS: 4, fault: { kind: "join", who: { part: 1 } } },
      { atS: 4, fault: { kind: "crash", who: { part: 0.25 } }, afterAdmissionMs: MOMENT },
    ],
    guarantees: [takesOver("crash", CLOSED_IN_CHURN_MS)],
  },
  {
    name: "admission-split",
    says: "as many again start, and as the first is let in 60 | 40 are cut",
    least: 3,
    seconds: 45,
    timeline: [
      { atS: 4, fault: { kind: "join", who: { part: 1 } } },
      { atS: 4, fault: { kind: "cut", parts: [60, 40], style: "silent", forS: [2, 14] }, afterAdmissionMs: MOMENT },
    ],
    guarantees: [AFTER_HEAL],
  },
];
