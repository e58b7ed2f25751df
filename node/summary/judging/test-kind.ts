// Tells the kinds of tests apart, so that advice names only settings and commands that the user's test has.

import type { Summary } from "../../core/summary-type.ts";
import { followsK6 } from "../k6-conventions.ts";

/** A script runs in loadswarm's sandbox. A program, such as Locust or JMeter, sends its requests itself. */
export type TestKind = "plan" | "script" | "program";

export function testKindOf(summary: Summary): TestKind {
  return followsK6(summary) ? "script" : summary.hasCode ? "program" : "plan";
}

/** `loadswarm debug` cannot run every program, but every test has examples. */
export function debugAdvice(summary: Summary, shown = "one iteration step by step"): string {
  return testKindOf(summary) === "program"
    ? "`loadswarm failures` shows examples"
    : `\`loadswarm debug\` shows ${shown}`;
}
