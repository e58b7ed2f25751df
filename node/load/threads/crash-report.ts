// Counts and explains what a script has lost when one of its threads had to be ended.

import { FAILURES } from "../../metrics/series/series.ts";
import type { Plan } from "../../plan/types.ts";
import type { LogLine } from "../base/resources.ts";
import type { Arena, ArenaMemory } from "../recording/arena.ts";
import { Recorder } from "../recording/recorder.ts";
import { reservedTags, seriesKey } from "../session/keys.ts";

/** Balances the ledger of a thread that has exited, and records each iteration that it had in flight as a failure. */
export function countCrash(plan: Plan, arena: Arena, memory: ArenaMemory, why: string): LogLine {
  const before = arena.totals().scenarios;
  arena.abandon();
  const lost = arena.totals().scenarios.map(({ interrupted }, i) => interrupted - before[i]!.interrupted);
  // A recorder reads the existing series when it is made, so it must be made after the thread has exited.
  const recorder = new Recorder(memory.series);
  for (const [i, { name: scenario, exec = "" }] of plan.scenarios.entries()) {
    const tags = reservedTags({ scenario, name: exec, status: "0", kind: "exception", reason: why });
    const slot = recorder.intern(seriesKey(FAILURES, tags), "failures");
    for (let n = 0; n < lost[i]!; n++) recorder.failure(slot);
  }
  const cost = interruptedText(lost.reduce((sum, count) => sum + count, 0));
  return { level: "error", text: `a load thread was replaced, which interrupted ${cost}: ${why}` };
}

export function interruptedText(iterations: number): string {
  return iterations === 1 ? "1 iteration" : `${iterations} iterations`;
}
