// Directs a run that needs preparation: decides who runs its setup, when its load starts, which members are left out as
// not ready, and who runs its teardown. Of other runs it only leaves out the members that refuse them. Only the first member in the run's hash order decides, and only under a lease.
// Every decision is stored in the run's record, so the next member can continue if the director is lost.

import { setupFileOf } from "../../common/setup-file.ts";
import { phaseTimeoutMs } from "../../plan/phase-limits.ts";
import { maxDurationMs } from "../../plan/schedule/duration.ts";
import type { Agreement } from "../agreement/agreement.ts";
import type { ViewMember } from "../frame.ts";
import {
  ABSENCE_LEAD_MS,
  MAX_DIRECTOR_POLL_MS,
  MAX_PHASE_ATTEMPTS,
  MIN_DIRECTOR_POLL_MS,
  NEVER,
  PHASE_SLACK_MS,
  PREPARE_TIMEOUT_MS,
  RETURN_LEAD_MS,
  STRAGGLER_MS,
} from "../limits.ts";
import type { Abort, Absence, MemberId, Phase, PhaseRecord, RunControl, RunRecord, RunSpec } from "../records.ts";
import { toAcknowledge } from "../runs/decision-record.ts";
import { mergeAbsences, needsPreparation } from "../runs/phase-record.ts";
import { awaitsFirstRenewal } from "../runs/renewal-record.ts";
import { endAtMs, isActive, teardownUntilMs } from "../runs/run-record.ts";
import { cannotRead } from "../runs/unreadable-record.ts";
import { canRead, canRun } from "../view/levels.ts";
import { firstInHashOrder } from "../view/rings.ts";
import type { AgreedView } from "../view/view.ts";

const CAUSE_OF_OUTCOME = { failed: "setup", aborted: "script", incomplete: "unsent" } as const;

/** The members' responses to a readiness poll. A member that is in `reported` but not in `ready` has refused the run. */
export interface Poll {
  readonly view: AgreedView;
  readonly heard: ReadonlySet<MemberId>;
  readonly ready: ReadonlySet<MemberId>;
  readonly reported: ReadonlySet<MemberId>;
  /** True if the load has ended and drained on all members. */
  readonly isDrained: boolean;
  /** The lead that a start needs, going by this poll's round trip. */
  readonly leadMs: number;
  readonly zoneOf: (id: MemberId) => string | undefined;
  readonly isLeaving: (id: MemberId) => boolean;
}

/** What `Director` waits for: enough ready members ("start"), late members ("absences"), or the end of the load ("drain"). */
type Awaited = "start" | "absences" | "drain";

/** The phases that a run has once. */
type OncePhase = Exclude<Phase, "renew">;

/** Makes the hash order begin at a member, or with `skips` after it, and go round. */
interface From {
  readonly member: MemberId;
  readonly skips: boolean;
}

export type Change = Partial<RunControl> | null;

export class Director {
  /** The load starts this long after the decision, unless a poll allows less. */
  leadMs: number;
  readonly #agreement: () => Agreement;
  #order: { readonly view: AgreedView; readonly spec: RunSpec; readonly ids: readonly MemberId[] } | null = null;
  #awaited: { readonly what: Awaited; readonly sinceMs: number } | null = null;
  #pollAtMs = NEVER;
  /** When `hurry` was last called. Polls are frequent right after that, and then slow down. */
  #hurriedAtMs = 0;
  #polledView: AgreedView | null = null;
  /** A view in which every member is either ready or unable to run the plan, so that no more polling is needed. */
  #settledView: AgreedView | null = null;
  #hasQuorumSinceMs = NEVER;

  constructor(agreement: () => Agreement, leadMs: number) {
    this.#agreement = agreement;
    this.leadMs = leadMs;
  }

  /** Returns the first member, ordered by a hash with the run's id, that can run the plan, is not lost and satisfies `fits`. */
  first({ spec, control }: RunRecord, fits: (id: MemberId) => boolean = () => true, from?: From): MemberId | undefined {
    const agreement = this.#agreement();
    const { view } = agreement;
    if (this.#order?.view !== view || this.#order.spec !== spec) {
      const able = view.members.filter((member) => canRun(member, spec)).map(({ id }) => id);
      this.#order = { view, spec, ids: firstInHashOrder(spec.id, able, able.length) };
    }
    const { ids } = this.#order;
    const start = from === undefined ? 0 : Math.max(0, ids.indexOf(from.member) + Number(from.skips));
    return (start === 0 ? ids : [...ids.slice(start), ...ids.slice(0, start)]).find(
      (id) => !agreement.isExcluded(id) && !cannotRead(control, id) && fits(id),
    );
  }

  /** Returns a change that needs no poll: it fails an overdue setup or teardown, or aborts after a failed setup. */
  decide(run: RunRecord, nowMs: number): Change {
    const phase = isActive(run, nowMs) ? "setup" : "teardown";
    const record = run.control[phase];
    if (record === undefined) return null;
    if (record.result !== undefined) {
      const { outcome, error } = record.result;
      if (phase === "teardown" || outcome === "passed") return null;
      return aborted({ cause: CAUSE_OF_OUTCOME[outcome], reason: error }, nowMs);
    }
    const failed = (error: string): Change => ({
      [phase]: { ...record, result: { outcome: "failed", endedAtMs: nowMs, data: null, error } },
    });
    if (record.attempt >= MAX_PHASE_ATTEMPTS && this.#isAbandoned(record))
      return failed(`${record.attempt} agents were lost, each while it ran the ${phase}`);
    return nowMs >= deadlineMs(run, phase) ? failed(`the agent that ran the ${phase} gave no result in time`) : null;
  }

  /** Makes the next poll due at once, because its result has probably changed. */
  hurry(nowMs: number): void {
    this.#hurriedAtMs = nowMs;
    this.#pollAtMs = nowMs;
  }

  /** Returns whether the members must be polled now. If so, the next poll is scheduled. */
  shouldPoll(run: RunRecord, nowMs: number): boolean {
    const { view } = this.#agreement();
    const what = this.#awaitedBy(run, nowMs);
    if (what !== (this.#awaited?.what ?? null)) {
      this.#awaited = what === null ? null : { what, sinceMs: nowMs };
      this.hurry(nowMs);
    } else if (view !== this.#polledView) this.hurry(nowMs);
    this.#polledView = view;
    if (what === null || nowMs < this.#pollAtMs) return false;
    const waitMs = Math.max(MIN_DIRECTOR_POLL_MS, (nowMs - this.#hurriedAtMs) / 4);
    this.#pollAtMs = nowMs + Math.min(MAX_DIRECTOR_POLL_MS, waitMs);
    return true;
  }

  nextMs(run: RunRecord, nowMs: number): number {
    const times = [deadlineMs(run, "setup"), endAtMs(run), this.#awaited === null ? NEVER : this.#pollAtMs];
    return Math.min(...times.filter((atMs) => atMs > nowMs));
  }

  /** Returns the change that follows from a poll to which a quorum has responded. */
  polled(run: RunRecord, poll: Poll, nowMs: number): Change {
    switch (this.#awaitedBy(run, nowMs)) {
      case "start":
        return this.#begin(run, poll, nowMs);
      case "absences":
        return this.#reviseAbsences(run, poll, nowMs);
      case "drain":
        return poll.isDrained ? this.#attempt(run, "teardown", poll, nowMs) : null;
      case null:
        return null;
    }
  }

  #awaitedBy(run: RunRecord, nowMs: number): Awaited | null {
    const { startAtMs, setup, teardown } = run.control;
    const isOpen = (record?: PhaseRecord): boolean =>
      record === undefined || (record.attempt < MAX_PHASE_ATTEMPTS && this.#isAbandoned(record));
    if (!isActive(run, nowMs)) return nowMs < teardownUntilMs(run) && isOpen(teardown) ? "drain" : null;
    if (startAtMs === null) return isOpen(setup) || setup?.result?.outcome === "passed" ? "start" : null;
    return this.#settledView === this.#agreement().view ? null : "absences";
  }

  #isAbandoned({ member, result }: PhaseRecord): boolean {
    return result === undefined && !this.#agreement().view.has(member);
  }

  /** Begins the setup or the load once most of the members that have not refused the run are ready. */
  #begin(run: RunRecord, poll: Poll, nowMs: number): Change {
    const { spec, control } = run;
    const { plan } = spec;
    const { view, ready, reported } = poll;
    const preparing = view.members.filter(
      (one) =>
        canRead(one, run) && !ready.has(one.id) && !reported.has(one.id) && !this.#agreement().isExcluded(one.id),
    ).length;
    if (ready.size + preparing === 0) return aborted({ cause: "unready", reason: "no agent can run it" }, nowMs);
    const lacking = plan.zones?.find(({ name }) => !ready.values().some((id) => poll.zoneOf(id) === name));
    if (lacking !== undefined && preparing === 0)
      return aborted({ cause: "unready", reason: `no agent of the zone ${lacking.name} can run it` }, nowMs);
    if (ready.size <= preparing || lacking !== undefined) {
      const reason = `only ${ready.size} of ${view.size} agents had its files after ${PREPARE_TIMEOUT_MS / 60_000} minutes`;
      const isLate = nowMs >= (this.#awaited?.sinceMs ?? nowMs) + PREPARE_TIMEOUT_MS;
      return isLate ? aborted({ cause: "unready", reason }, nowMs) : null;
    }
    if (ready.size < plan.start.minAgents) {
      // A queued run does not wait for agents that have refused it, because that would hold up the next.
      const reason = `only ${ready.size} agents can run it, and it needs ${plan.start.minAgents}`;
      const isHopeless = plan.start.queue === true && preparing === 0 && view.size >= plan.start.minAgents;
      return isHopeless ? aborted({ cause: "unready", reason }, nowMs) : null;
    }
    this.#hasQuorumSinceMs = Math.min(this.#hasQuorumSinceMs, nowMs);
    if (preparing > 0 && nowMs < this.#hasQuorumSinceMs + (plan.stragglerMs ?? STRAGGLER_MS)) return null;
    if (phaseTimeoutMs(plan, "setup") !== null && control.setup?.result === undefined)
      return this.#attempt(run, "setup", poll, nowMs);
    if (awaitsFirstRenewal(run, nowMs)) return null;
    // A ready member has loaded a script's code. But it may still have to precompile a plan's steps, or to fetch a setup's
    // result that travels as a file, and the poll does not show how long that takes.
    const mayStartSoon = plan.hasCode && setupFileOf(control.setup?.result?.data) === null;
    const leadMs = mayStartSoon ? Math.min(this.leadMs, poll.leadMs) : this.leadMs;
    const startAtMs = nowMs + Math.max(leadMs, plan.start.delayMs);
    if (startAtMs + maxDurationMs(plan) > spec.notAfterMs) return null;
    // Include members that were just removed, because they keep their part of the load while their lease may last.
    const sharing = new Set([...view.ids, ...(this.#agreement().followed(nowMs)?.ids ?? [])]);
    const absent = [...sharing].filter((id) => !ready.has(id)).map((member) => ({ member, fromMs: 0, untilMs: NEVER }));
    if (absent.length === 0) this.#settledView = view;
    return { startAtMs, ...withAbsences(control, absent) };
  }

  /** Returns the member that should run a phase, or undefined if none is ready. */
  runnerOf(
    run: RunRecord,
    isReady: (id: MemberId) => boolean,
    { zoneOf, isLeaving }: Pick<Poll, "zoneOf" | "isLeaving">,
    from?: From,
  ): MemberId | undefined {
    // Prefer an agent in one of the plan's zones, because other agents may have no route to the target.
    const hasWeight = (id: MemberId): boolean => run.spec.plan.zones?.some(({ name }) => name === zoneOf(id)) ?? true;
    // A member that has announced its leave would be removed in the middle of the phase.
    const stays = (id: MemberId): boolean => isReady(id) && !isLeaving(id);
    const first = (fits: (id: MemberId) => boolean): MemberId | undefined => this.first(run, fits, from);
    return first((id) => stays(id) && hasWeight(id)) ?? first(stays) ?? first(isReady);
  }

  #attempt(run: RunRecord, phase: OncePhase, poll: Poll, nowMs: number): Change {
    const member = this.runnerOf(run, (id) => poll.ready.has(id), poll);
    const attempt = (run.control[phase]?.attempt ?? 0) + 1;
    return member === undefined ? null : { [phase]: { attempt, member, beganAtMs: nowMs } };
  }

  /** Updates which members are left out as not ready. Nothing changes for a silent member, because it may be sending load. */
  #reviseAbsences(run: RunRecord, { view, heard, ready, reported }: Poll, nowMs: number): Change {
    const { spec, control } = run;
    // Without a preparation, a member is ready a moment after it gets the run, unless it reports a refusal, which is final.
    const isPlain = !needsPreparation(spec);
    const answered = isPlain ? reported : heard;
    const known = new Map(control.absences?.map((absence) => [absence.member, absence]));
    const changed = view.members.flatMap((one): Absence[] => {
      const [member, absence] = [one.id, known.get(one.id)];
      const isUnready = !canRead(one, run) || (answered.has(member) && !ready.has(member));
      if (absence === undefined)
        return isUnready ? [{ member, fromMs: Math.ceil(nowMs + ABSENCE_LEAD_MS), untilMs: NEVER }] : [];
      const returns = ready.has(member) && absence.untilMs === NEVER;
      return returns ? [{ ...absence, untilMs: Math.ceil(nowMs + RETURN_LEAD_MS) }] : [];
    });
    const isSettled = (one: ViewMember): boolean =>
      ready.has(one.id) || !canRead(one, run) || (isPlain && reported.has(one.id));
    if (view.members.every(isSettled)) this.#settledView = view;
    if (changed.length === 0) return null;
    const fromMs = Math.min(...changed.map((one) => (one.untilMs === NEVER ? one.fromMs : one.untilMs)));
    const decision = { decidedAtMs: Math.ceil(nowMs), fromMs };
    return { ...withAbsences(control, changed), ...toAcknowledge(spec.plan, decision) };
  }
}

export function aborted(abort: Abort, nowMs: number): Partial<RunControl> {
  return { stopAtMs: nowMs, stopReason: "aborted", abort };
}

function withAbsences({ absences = [] }: RunControl, changed: readonly Absence[]): Pick<RunControl, "absences"> {
  return changed.length === 0 ? {} : { absences: mergeAbsences(absences, changed)! };
}

/** Returns when the result of a phase that is under way is overdue, or Infinity if it is not under way. */
function deadlineMs({ spec, control }: RunRecord, phase: OncePhase): number {
  const record = control[phase];
  if (record === undefined || record.result !== undefined) return NEVER;
  return record.beganAtMs + (phaseTimeoutMs(spec.plan, phase) ?? 0) + PHASE_SLACK_MS;
}
