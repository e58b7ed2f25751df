// Builds the parts of the summary that tell how a run was prepared, set up, aborted and torn down.

import { MAX_REFUSALS, type Unready } from "../../metrics/results.ts";
import { QUERIES_ENDED } from "../../metrics/series/observed.ts";
import { phaseTimeoutMs } from "../../plan/phase-limits.ts";
import { durationMs } from "../../plan/schedule/duration.ts";
import { isForever } from "../../plan/syntax/forever.ts";
import type { Members } from "../membership/members.ts";
import type { MemberId, PhaseRecord, RunRecord } from "../records.ts";
import { needsPreparation, needsTeardown, neverReady } from "../runs/phase-record.ts";
import { needsEndOfQueries, observedUntilMs } from "../runs/query-wait.ts";
import { awaitsTurn } from "../runs/queue-record.ts";
import { closedAtMs, endAtMs, hasEnded, isActive, teardownUntilMs } from "../runs/run-record.ts";
import type { PhaseSummary, Summary } from "../summary-type.ts";
import { canRun, levelOf } from "../view/levels.ts";
import { heldBackOf } from "./held-back.ts";
import type { Merged } from "./merge-reports.ts";
import { round } from "./metrics.ts";

type Phases = Pick<Summary, "state" | "phase" | "setup" | "renewals" | "teardown" | "abort" | "unready" | "heldBack">;

/** `loadState` is the state of the load alone. The returned `state` stays `running` until the teardown and the queries have ended. */
export function phasesOf(
  run: RunRecord,
  members: Members,
  merged: Merged,
  loadState: Summary["state"],
  nowMs: number,
): Phases {
  const { startAtMs, lineage, setup, teardown, abort } = run.control;
  const nameOf = (id: MemberId): string => members.nameOf(id);
  const unready = unreadyOf(run, members, merged).map(({ member, reason }) => ({ agent: nameOf(member), reason }));
  const ofAnyRun = {
    ...(abort && { abort: abort.cause === "ceiling" ? { ...abort, ceiling: true as const } : abort }),
    ...(unready.length > 0 && { unready }),
    ...heldBackOf(run, merged),
  };
  const isLoadOver = hasEnded(loadState);
  const isQuerying =
    isLoadOver &&
    needsEndOfQueries(run) &&
    nowMs < observedUntilMs(run) &&
    merged.readings.read(QUERIES_ENDED) === null;
  const ofQueries = isQuerying ? ({ state: "running", phase: "queries" } as const) : { state: loadState };
  if (!needsPreparation(run.spec)) return { ...ofQueries, ...ofAnyRun };
  const isTearingDown = isLoadOver && nowMs < teardownUntilMs(run);
  const isPreparing = startAtMs === null && lineage !== null && !awaitsTurn(run) && isActive(run, nowMs);
  const phase = isTearingDown ? "teardown" : !isPreparing ? undefined : setup === undefined ? "files" : "setup";
  const setupEndMs = Math.min(nowMs, endAtMs(run));
  const teardownEndMs = Math.min(nowMs, teardownUntilMs(run));
  return {
    ...(isTearingDown ? { state: "running" } : ofQueries),
    ...(phase && { phase }),
    ...(setup && { setup: attemptOf(setup, { outcome: isPreparing ? "running" : "cancelled" }, setupEndMs, nameOf) }),
    ...renewalsOf(run, nameOf),
    ...(isLoadOver &&
      needsTeardown(run) && {
        teardown: attemptOf(teardown, isTearingDown ? { outcome: "running" } : UNFINISHED, teardownEndMs, nameOf),
      }),
    ...ofAnyRun,
  };
}

/** Returns whether a run that has not ended has only its teardown or its last queries left. */
export function isAfterLoad({ phase }: Pick<Summary, "phase">): boolean {
  return phase === "teardown" || phase === "queries";
}

function renewalsOf(
  { spec: { plan }, control: { renewal } }: RunRecord,
  nameOf: (id: MemberId) => string,
): Pick<Summary, "renewals"> {
  if (plan.renewEveryMs === undefined) return {};
  const { passed = 0, failed = 0, error = "", failedOn } = renewal ?? {};
  return {
    renewals: {
      everySeconds: plan.renewEveryMs / 1000,
      passed,
      failed,
      ...(error !== "" && { error }),
      ...(failedOn && { agent: nameOf(failedOn) }),
    },
  };
}

/** Tells a client that watches a run when to stop waiting for its end. */
export function endsWithinOf(run: RunRecord, nowMs: number): Pick<Summary, "endsWithinSeconds"> {
  const { control, spec } = run;
  if (control.stopAtMs === null && (control.startAtMs === null || isForever(durationMs(spec.plan)))) return {};
  const isTeardownAhead = needsTeardown(run) && control.teardown === undefined;
  const teardownMs = isTeardownAhead ? phaseTimeoutMs(spec.plan, "teardown")! : 0;
  const untilMs = Math.max(closedAtMs(run), teardownUntilMs(run) + teardownMs, observedUntilMs(run));
  return { endsWithinSeconds: Math.max(0, Math.ceil((untilMs - nowMs) / 1000)) };
}

const UNFINISHED = { outcome: "failed", error: "no agent finished the teardown in time" } as const;

/** Summarises a setup or teardown. If it has no result, `otherwise` is its outcome and `untilMs` is its end time. */
function attemptOf(
  record: PhaseRecord | undefined,
  otherwise: Pick<PhaseSummary, "outcome" | "error">,
  untilMs: number,
  nameOf: (id: MemberId) => string,
): PhaseSummary {
  if (record === undefined) return { ...otherwise, agent: "", attempts: 0, durationSeconds: 0 };
  const { result, member, attempt, beganAtMs } = record;
  return {
    ...(result === undefined
      ? otherwise
      : { outcome: result.outcome, ...(result.error !== "" && { error: result.error }) }),
    ...(result?.timedOut && { timedOut: true }),
    ...(result?.inPromise && { inPromise: true }),
    agent: nameOf(member),
    attempts: attempt,
    durationSeconds: round(Math.max(0, (result?.endedAtMs ?? untilMs) - beganAtMs) / 1000),
  };
}

/** Returns the members that cannot keep the run's record, and therefore never report. */
export function withoutRecord(run: RunRecord, members: Members): Unready[] {
  const { spec, control } = run;
  // A run that never starts names the members that it was still waiting for at its end.
  // A record without a level only stands in for one that has not arrived.
  const tooOld = members
    .during(control.startAtMs ?? endAtMs(run) - 1, endAtMs(run))
    .filter((member) => levelOf(member) > 0 && !canRun(member, spec));
  return [
    ...tooOld.map(({ id }) => ({ member: id, reason: "it runs an older release" })),
    ...(control.unreadable ?? []).filter(({ member }) => !tooOld.some(({ id }) => id === member)),
  ];
}

/** Lists the members that were not ready: first those whose reason is known, then other live members. */
function unreadyOf(run: RunRecord, members: Members, merged: Merged): Unready[] {
  const known = [...merged.unready, ...withoutRecord(run, members)];
  const isSilent = (id: MemberId): boolean =>
    members.get(id)?.state === "alive" && !known.some(({ member }) => member === id);
  const reason = "it did not respond, or did not accept the plan";
  return [
    ...known,
    ...neverReady(run)
      .filter(isSilent)
      .map((member) => ({ member, reason })),
  ].slice(0, MAX_REFUSALS);
}
