// Records and describes what a run has lost when one of its load threads crashed or was terminated.

import { FAILURES, THREAD_CRASH } from "../../metrics/series/series.ts";
import type { Plan } from "../../plan/types.ts";
import type { Arena, ArenaMemory } from "../recording/arena.ts";
import { Recorder } from "../recording/recorder.ts";
import type { LogLine } from "../resources.ts";
import { reservedTags, seriesKey } from "../session/keys.ts";

/**
 * Makes the iteration counts of an exited thread add up, and records the crash as a failure. In a script, each
 * iteration that the thread had in flight is a failure too.
 */
export function countCrash(plan: Plan, arena: Arena, memory: ArenaMemory, why: string): LogLine {
  const before = arena.totals().scenarios;
  arena.abandon();
  const lost = arena.totals().scenarios.map(({ interrupted }, i) => interrupted - before[i]!.interrupted);
  // A recorder reads the existing series when it is made, so it must be made after the thread has exited.
  const recorder = new Recorder(memory.series);
  // Record the crash, so that the verdict shows lost load. The interrupted iterations still count as started.
  const crash = reservedTags({ name: "load thread", status: "0", kind: THREAD_CRASH, reason: why });
  recorder.failure(recorder.intern(seriesKey(FAILURES, crash), "failures"));
  for (const [i, { name: scenario, exec = "" }] of plan.hasCode ? plan.scenarios.entries() : []) {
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
