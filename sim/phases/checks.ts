// Judges the order of scenarios and the renewals of a trial, by what the target received and the shells were given.

import { iterationsOf } from "../../node/plan/schedule/load-text.ts";
import { earliestEndMs } from "../../node/plan/schedule/sequence.ts";
import type { Scenario } from "../../node/plan/types.ts";
import { EPOCH_MS } from "../agent/clock.ts";
import { keyOf } from "../agent/target.ts";
import type { Outcome } from "./run.ts";
import { tokenViolationsOf } from "./tokens.ts";
import type { Trial } from "./trial.ts";

/** Without a fault, a dependent starts within this time after its predecessors have ended, or within its `startTime` more. */
const START_WITHIN_MS = 3000;
/** An agreement among several agents takes at least this long. */
const MIN_GAP_MS = 500;
/** The agents' clocks differ from the target's by up to this much. */
const CLOCK_ERROR_MS = 5;
/** A renewed value reaches every engine within this time after its attempt has ended. */
const SPREADS_MS = 700;
/** After a fault has begun, the swarm may need this long until it renews as usual. */
const DISTURBED_MS = 30_000;
/** After a fault has ended, the swarm may need this long to be whole again. */
const REJOIN_MS = 16_000;

/** Returns a description of everything that went wrong. */
export function violationsOf(trial: Trial, outcome: Outcome): string[] {
  const { world, summary } = outcome;
  if (summary === null || summary.endedAt === null) return ["the run has not ended"];
  return [
    ...(world.target.duplicates > 0 ? [`${world.target.duplicates} iterations ran twice`] : []),
    ...trial.plan.scenarios.flatMap((scenario, index) => ofDependent(scenario, index, trial, outcome)),
    ...(trial.coresEach === undefined ? ofRenewals(trial, outcome) : []),
    ...(Number.isFinite(trial.login.tokenLifeMs) ? tokenViolationsOf(trial, outcome) : []),
  ];
}

function ofDependent(dependent: Scenario, index: number, { plan, agents }: Trial, outcome: Outcome): string[] {
  const { world, run, struck, startAtMs: runStartMs } = outcome;
  const { name, after, executor } = dependent;
  if (after === undefined) return [];
  const summary = outcome.summary!;
  const { startSeconds, iterations } = summary.scenarios[name]!;
  if (startSeconds === undefined) return summary.state === "stopped" ? [] : [`${name} never started`];
  const startMs = runStartMs + 1000 * startSeconds;
  const spanOf = (other: string): { firstMs: number; lastMs: number } | undefined =>
    world.target.spans.get(
      keyOf(
        run,
        plan.scenarios.findIndex((one) => one.name === other),
      ),
    );
  const endMs = Math.max(...after.earlier.map((other) => spanOf(other)?.lastMs ?? 0));
  const firstMs = spanOf(name)?.firstMs ?? Number.POSITIVE_INFINITY;
  const received = world.target.distinct(keyOf(run, index));
  const faults = [];
  if (firstMs < endMs) faults.push(`${name} began ${endMs - firstMs} ms before its predecessors had ended`);
  if (firstMs < startMs - CLOCK_ERROR_MS)
    faults.push(`${name} began ${startMs - firstMs} ms before the start in the summary`);
  // The start cuts off what is left of a predecessor, which must happen only to agents that could not be asked.
  if (struck.length > 0 && struck.every(({ kind }) => kind === "leave") && startMs - endMs < MIN_GAP_MS)
    faults.push(`${name} cut a predecessor short`);
  const isLossless = struck.every(({ kind }) => kind !== "crash" && kind !== "unplug");
  if (isLossless && received !== iterations.started) faults.push(`${name} sent ${received} of ${iterations.started}`);
  // A single fault costs no more than the part of the load that its agents had, whichever of them has set the start.
  if (struck.length === 1 && "curve" in executor && !["stop", "scale"].includes(struck[0]!.kind)) {
    const planned = iterationsOf(executor)!;
    const least = Math.floor(planned * (0.95 - struck[0]!.agents.length / agents)) - 2;
    if (received < least) faults.push(`${name} ran ${received} of ${planned}`);
  }
  if (struck.length > 0) return faults;
  // A predecessor with a duration is not over before its time, even if its last iteration is.
  const plannedEndsMs = plan.scenarios
    .filter((one) => after.names.includes(one.name))
    .map((one) => ({ ...one, startTimeMs: 1000 * summary.scenarios[one.name]!.startSeconds! || one.startTimeMs }))
    .map(({ after: _agreed, ...one }) => runStartMs + earliestEndMs(one));
  const gapMs = startMs - Math.max(endMs, ...plannedEndsMs);
  if (gapMs < after.delayMs - CLOCK_ERROR_MS || gapMs > after.delayMs + START_WITHIN_MS)
    faults.push(`${name} waited ${gapMs} ms`);
  const due = iterationsOf(executor) ?? received;
  if (received !== due || iterations.lost > 0)
    faults.push(`${name} ran ${received} of ${due}, ${iterations.lost} lost`);
  if ((summary.vuTime?.lostSeconds ?? 0) > 0.05) faults.push(`${summary.vuTime!.lostSeconds} s of VUs were lost`);
  return faults;
}

function ofRenewals({ plan, login }: Trial, { attempts, assigned, struck, summary, startAtMs }: Outcome): string[] {
  const everyMs = plan.renewEveryMs!;
  const tries = attempts.filter(({ phase }) => phase === "renew");
  const passed = attempts.filter(({ phase, hasPassed }) => phase !== "teardown" && hasPassed);
  const isCalm = (fromMs: number, toMs: number): boolean =>
    struck.every(
      ({ kind, atMs, untilMs }) =>
        kind === "join" ||
        kind === "scale" ||
        atMs > toMs ||
        Math.max(untilMs + REJOIN_MS, atMs + DISTURBED_MS) < fromMs,
    );
  const newestBy = (atMs: number): number =>
    passed.findLast(({ beganMs }) => beganMs + login.takesMs + SPREADS_MS < atMs)?.beganMs ?? 0;
  const faults = [];
  for (const [agent, all] of Map.groupBy(assigned, (one) => one.agent)) {
    if (all.some(({ dataMs }) => !passed.some(({ beganMs }) => beganMs === dataMs)))
      faults.push(`${agent} got a value that no attempt returned`);
    if (all.some(({ atMs, dataMs }) => isCalm(atMs - SPREADS_MS, atMs) && dataMs < newestBy(atMs)))
      faults.push(`${agent} got an old value`);
  }
  for (const { phase, beganMs, givenMs } of attempts)
    if (phase !== "setup" && isCalm(beganMs - SPREADS_MS, beganMs) && givenMs < newestBy(beganMs))
      faults.push(`${phase} got an old value`);
  const endMs = startAtMs + 1000 * summary!.durationSeconds - EPOCH_MS;
  const begunMs = [...attempts.filter(({ phase }) => phase !== "teardown").map(({ beganMs }) => beganMs), endMs];
  const failed = tries.filter(({ hasPassed }) => !hasPassed).length;
  const expected = (Math.max(...begunMs) - begunMs[0]!) / everyMs;
  if (tries.length > expected + failed + 2 * struck.length + 1) faults.push(`${tries.length} renewals for ${expected}`);
  if (struck.length === 0 && summary!.renewals?.passed !== passed.length - 1)
    faults.push(`the summary has ${summary!.renewals?.passed} of ${passed.length - 1} renewals`);
  return faults;
}
