// The entry point for what runs need besides their load: preparation, setup, renewals and teardown, the order of
// scenarios, aborts by scripts, console lines and observations of the target. Any run may also be refused by a member.

import type { Snapshot } from "../../metrics/results.ts";
import { requestsOf } from "../../plan/requests.ts";
import type { Segment } from "../../plan/schedule/schedule.ts";
import { hasDependents } from "../../plan/schedule/sequence.ts";
import { EMPTY_STRIPE } from "../../plan/schedule/stripe.ts";
import type { In } from "../events.ts";
import type { Bitset, Frame, StartQuestion } from "../frame.ts";
import {
  MAX_REASON_LENGTH,
  MIN_DIRECTOR_POLL_MS,
  NEVER,
  PAST_SHARES_MS,
  PHASE_SLACK_MS,
  WINDOW_MS,
} from "../limits.ts";
import type { Membership } from "../membership/membership.ts";
import { zoningOf } from "../membership/run-stripes.ts";
import type { Outbox } from "../outbox.ts";
import type { Abort, LogLine, MemberId, RunControl, RunId, RunRecord } from "../records.ts";
import type { Gather } from "../results/coordinator.ts";
import type { Results } from "../results/results.ts";
import { needsPreparation } from "../runs/phase-record.ts";
import { observedUntilMs } from "../runs/query-wait.ts";
import { awaitsTurn } from "../runs/queue-record.ts";
import { closedAtMs, endAtMs, isActive, isEnding, isUnfinished, needsRenewals } from "../runs/run-record.ts";
import type { Runs } from "../runs/runs.ts";
import { mergeStarts } from "../runs/sequence-record.ts";
import type { Summary } from "../summary-type.ts";
import { EMPTY_BITSET } from "../view/bitset.ts";
import { type Admission, Admissions } from "./admissions.ts";
import { aborted, Director, type Poll } from "./director.ts";
import { Logs } from "./logs.ts";
import type { Problem } from "./own-problems.ts";
import { OwnReport } from "./own-report.ts";
import { Participant } from "./participant.ts";
import { Renewer } from "./renewer.ts";
import { Sequence } from "./sequence.ts";
import { isComputable, segmentsWithout } from "./shares.ts";
import { leadAfter } from "./start-lead.ts";
import { ZoneReport } from "./zone-report.ts";

/** While a member's zone is unknown, the load is reassigned at this interval, because no event says when it becomes known. */
const RECORD_POLL_MS = 50;

export interface Deps {
  readonly self: MemberId;
  readonly node: string;
  readonly startLeadMs: number;
  readonly checksRuns: boolean;
  readonly out: Outbox;
  readonly runs: Runs;
  readonly membership: Membership;
  readonly results: Results;
  /** Changes `run.control` and announces the change. */
  amend(run: RunRecord, change: Partial<RunControl>): void;
  /** Sends the load engine new assignments for all runs. */
  reassign(): void;
  /** Returns true if fixed iterations of the scenario are on their way to or from this agent's engine. */
  isMoving(run: RunRecord, scenario: number): boolean;
  /** Returns how far this agent's swarm time may be from that of any neighbour. */
  clockErrorMs(): number;
}

type InputKind = "prepared" | "phaseEnded" | "abort" | "log" | "observed" | "scenariosEnded";

interface Tracked {
  readonly report: OwnReport;
  readonly zoneReport: ZoneReport;
  readonly logs: Logs;
  readonly director: Director;
  readonly sequence: Sequence;
  readonly renewer: Renewer;
  /** The scenarios that others start after, and that the engine has finished. */
  endedScenarios: readonly number[];
  /** Null before this agent starts to prepare the run, and after the run's files have been released. */
  participant: Participant | null;
  hasReportedRefusal: boolean;
}

export class Phases {
  readonly admissions: Admissions;
  readonly #deps: Deps;
  readonly #tracked = new Map<RunId, Tracked>();
  #nextMs = Number.POSITIVE_INFINITY;
  #reassignAtMs = Number.POSITIVE_INFINITY;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.admissions = new Admissions(deps.out, deps.checksRuns);
  }

  /** Records the minimum delay before the start that the engines need for a run that was published on this agent. */
  published({ spec }: RunRecord, leadMs: number): void {
    this.admissions.checked(spec.id, spec.planHash, null);
    const { director } = this.#track(spec.id);
    director.leadMs = Math.max(director.leadMs, leadMs);
  }

  handle(input: Extract<In, { kind: InputKind }>, nowMs: number): void {
    const { runs, membership, amend } = this.#deps;
    const run = runs.get(input.run);
    if (run === undefined) return;
    const { participant, report, logs, director } = this.#track(input.run);
    switch (input.kind) {
      case "prepared":
        if (participant === null || participant.isReady) return;
        if (participant.prepared(run, input.refusal, nowMs) && isActive(run, nowMs)) this.#report(run);
        director.hurry(nowMs);
        return this.#deps.reassign();
      case "phaseEnded": {
        // Send the logs and results first, so that an agent that sees the phase end already has them.
        logs.flush(nowMs);
        report.addPhase(run, input.phase, input.result.series);
        const change = participant?.ended(run, input.phase, input.result, nowMs) ?? null;
        if (input.result.series.length > 0) this.#report(run);
        return change === null ? undefined : amend(run, change);
      }
      case "abort":
        if (run.control.stopAtMs !== null || !(isActive(run, nowMs) || isEnding(run, nowMs))) return;
        if (input.isFinished)
          return isActive(run, nowMs) ? amend(run, { stopAtMs: nowMs, stopReason: "finished" }) : undefined;
        return amend(run, aborted(abortByScript(input), nowMs));
      case "log": {
        const { size } = membership.agreement.view;
        return logs.write(input.lines, participant?.isInPhase === true ? 1 : size, size, nowMs);
      }
      case "scenariosEnded":
        this.#track(input.run).endedScenarios = input.scenarios;
        return;
      case "observed":
        if (nowMs >= observedUntilMs(run)) return;
        report.observe(run, input, nowMs);
        // Report now, because an engine that has run out of iterations sends no more snapshots to carry the
        // observation.
        if (report.isDone) this.#report(run);
    }
  }

  /** Stores a snapshot of this agent's engine as its newest report. */
  report(run: RunRecord, snapshot: Snapshot, problems: readonly Problem[], nowMs: number): void {
    const subscribes = requestsOf(run.spec.plan).some(({ step }) => step.method === "SUBSCRIBE");
    const { report, logs, director, zoneReport, renewer } = this.#track(run.spec.id);
    zoneReport.noteEmptyZones(run, nowMs);
    if (snapshot.done) {
      logs.flush(nowMs);
      director.hurry(nowMs);
    }
    if (subscribes) report.noteClockError(this.#deps.clockErrorMs(), nowMs);
    report.take(run, snapshot);
    report.noteProblems(run, [...problems, ...renewer.problems]);
    this.#report(run);
  }

  /** Takes a peer's console lines. Only members may write them. */
  hear({ logs }: Frame, from: MemberId, nowMs: number): void {
    const { runs, membership } = this.#deps;
    if (logs === undefined || runs.get(logs.run) === undefined || membership.members.get(from) === undefined) return;
    const known = { ...logs, lines: logs.lines.filter(({ member }) => membership.members.get(member) !== undefined) };
    this.#track(logs.run).logs.hear(known, from, membership.agreement.view.size, nowMs);
  }

  logs(run: RunId): LogLine[] {
    return this.#tracked.get(run)?.logs.all() ?? [];
  }

  /** Returns what this agent answers when a query asks whether it is ready. */
  isReady(id: RunId, nowMs: number): boolean {
    const run = this.#deps.runs.get(id);
    if (run !== undefined && !needsPreparation(run.spec)) return this.admissions.isAccepted(run);
    return run !== undefined && this.#tracked.get(id)?.participant?.answer(run, nowMs) === true;
  }

  answer(id: RunId, question: StartQuestion, nowMs: number): boolean {
    const { runs } = this.#deps;
    const run = runs.get(id);
    return run !== undefined && runs.isOurs(run) && this.#track(id).sequence.answer(run, question, nowMs);
  }

  /** Returns true once this agent is ready for a run or has refused it. */
  isPrepared(run: RunId): boolean {
    return this.#tracked.get(run)?.participant?.isPrepared ?? false;
  }

  isInPhase(): boolean {
    return this.#tracked.values().some(({ participant }) => participant?.isInPhase === true);
  }

  /** Returns this agent's share of a run, or null while it is not ready. `isFirst` is true if the engine knows no earlier one. */
  segmentsOf(run: RunRecord, isFirst: boolean, nowMs: number): Segment[] | null {
    const { agreement, members } = this.#deps.membership;
    const zoning = zoningOf(run.spec, members);
    if (!agreement.steps().every((step) => isComputable(step, zoning)))
      this.#reassignAtMs = Math.min(this.#reassignAtMs, nowMs + RECORD_POLL_MS);
    if (this.admissions.of(run).state !== "accepted") return null;
    if (!needsPreparation(run.spec)) return this.#shareOf(run, Number.NEGATIVE_INFINITY, isFirst, nowMs);
    const participant = this.#tracked.get(run.spec.id)?.participant;
    if (participant?.isReady !== true || participant.planHash !== run.spec.planHash) return null;
    return this.#shareOf(run, participant.readyFromMs(run), isFirst, nowMs);
  }

  /** Returns the share that this agent has had before it was left out, or null unless it refuses the run for good. */
  refusedShareOf(run: RunRecord, nowMs: number): Segment[] | null {
    if (needsPreparation(run.spec) || this.admissions.of(run).state !== "refused") return null;
    return this.#shareOf(run, Number.NEGATIVE_INFINITY, true, nowMs);
  }

  /**
   * A first segment also stands for all earlier times, and fixed iterations are divided by the stripes at their start. So a
   * first share reaches back to the run's start, and is empty for the time that the agreement has forgotten.
   */
  #shareOf({ spec, control }: RunRecord, readyFromMs: number, isFirst: boolean, nowMs: number): Segment[] {
    const { self, membership } = this.#deps;
    const { agreement, members } = membership;
    const neededMs = isFirst ? (control.startAtMs ?? NEVER) : NEVER;
    const sinceMs = Math.min(nowMs - PAST_SHARES_MS, neededMs);
    const known = segmentsWithout(
      control.absences ?? [],
      self,
      readyFromMs,
      agreement,
      sinceMs,
      zoningOf(spec, members),
    );
    const isForgotten = neededMs < known[0]!.fromMs && known[0]!.stripe.width > 0;
    return isForgotten ? [{ fromMs: neededMs, stripe: EMPTY_STRIPE }, ...known] : known;
  }

  /** Returns whether this agent scrapes the target now. That is the task of the first ready member in hash order. */
  isObserver(run: RunRecord, nowMs: number): boolean {
    const { self, runs, membership } = this.#deps;
    const { startAtMs, absences = [] } = run.control;
    if (!runs.isOurs(run) || startAtMs === null || nowMs < startAtMs || nowMs >= observedUntilMs(run)) return false;
    const { director, report } = this.#track(run.spec.id);
    const atMs = Math.min(nowMs, endAtMs(run));
    const absent = new Set(absences.filter(({ untilMs }) => atMs < untilMs).map(({ member }) => member));
    if (isActive(run, nowMs))
      return membership.agreement.hasLease(nowMs) && director.first(run, (id) => !absent.has(id)) === self;
    // An idle swarm renews no leases, and a member that has joined since the end never gets the run into its engine.
    const tookPart = (id: MemberId): boolean => !absent.has(id) && (membership.members.get(id)?.fromMs ?? NEVER) < atMs;
    return !report.hasEndedQueries && director.first(run, tookPart) === self;
  }

  /** Prepares new runs, runs the phases assigned to this agent, directs the runs that it leads, and releases ended runs. */
  turn(nowMs: number): void {
    const { runs } = this.#deps;
    this.#nextMs = Number.POSITIVE_INFINITY;
    if (nowMs >= this.#reassignAtMs) {
      this.#reassignAtMs = Number.POSITIVE_INFINITY;
      this.#deps.reassign();
    }
    for (const run of runs.all()) {
      const { id, planHash } = run.spec;
      const known = this.#tracked.get(id)?.participant ?? null;
      const isWanted = this.#isDirected(run) && runs.isOurs(run) && isUnfinished(run, nowMs);
      if (known !== null && (known.planHash !== planHash || !isWanted)) this.#wind(run, known, nowMs);
      if (!isWanted) continue;
      const admission = this.admissions.of(run);
      if (admission.state === "refused") this.#reportRefusal(run, admission);
      this.#direct(run, nowMs);
      if (!needsPreparation(run.spec)) continue;
      if (hasDependents(run.spec.plan)) this.#order(runs.get(id)!, nowMs);
      if (needsRenewals(run, nowMs)) this.#renew(runs.get(id)!, nowMs);
      if (admission.state === "accepted") this.#takePart(runs.get(id)!, nowMs);
    }
  }

  nextMs(): number {
    return Math.min(this.#nextMs, this.#reassignAtMs);
  }

  /** Passes collected results to `Director`, which schedules the run's phases. The results show which members are ready. */
  gathered(run: RunRecord, gather: Gather, summary: Summary, nowMs: number): void {
    const { self, results, membership, amend } = this.#deps;
    if (!this.#isDirected(run)) return;
    // These results may have ended the run, and then its teardown or its release is due.
    if (!isActive(run, nowMs)) this.#nextMs = nowMs;
    if (!this.#directs(run, nowMs) || !results.hasQuorum(gather)) return;
    const { view, collected } = gather.pendingQuery;
    if (view !== membership.agreement.view) return;
    const idsOf = (set: Bitset, hasSelf: boolean): Set<MemberId> =>
      new Set([...view.idsOf(set), ...(hasSelf ? [self] : [])]);
    const poll: Poll = {
      view,
      heard: idsOf(collected.heard, true),
      ready: idsOf(collected.ready ?? EMPTY_BITSET, this.isReady(run.spec.id, nowMs)),
      reported: idsOf(collected.reported, results.hasReported(run.spec.id, self)),
      // Start the teardown after a while even if a report is missing, or the teardown's deadline would pass first.
      isDrained: summary.phase === "teardown" || nowMs >= closedAtMs(run) + PHASE_SLACK_MS / 3,
      leadMs: leadAfter(gather, membership, nowMs),
      zoneOf: (id) => membership.members.get(id)?.zone,
      isLeaving: (id) => membership.members.get(id)?.state === "left",
    };
    const change = this.#track(run.spec.id).director.polled(run, poll, nowMs);
    if (change === null) return;
    amend(run, change);
    this.#nextMs = nowMs;
  }

  forget(run: RunId): void {
    this.#release(run);
    this.#tracked.delete(run);
    this.admissions.forget(run);
  }

  #isDirected(run: RunRecord): boolean {
    return needsPreparation(run.spec) ? !awaitsTurn(run) : this.#deps.checksRuns && run.control.startAtMs !== null;
  }

  #reportRefusal(run: RunRecord, { reason }: Extract<Admission, { state: "refused" }>): void {
    const tracked = this.#track(run.spec.id);
    if (tracked.hasReportedRefusal) return;
    tracked.hasReportedRefusal = true;
    tracked.report.setUnready(reason);
    this.#report(run);
  }

  #track(run: RunId): Tracked {
    const { self, out, membership, results, startLeadMs } = this.#deps;
    return this.#tracked.getOrInsertComputed(run, () => {
      const director = new Director(() => membership.agreement, startLeadMs);
      return {
        report: new OwnReport(self),
        zoneReport: new ZoneReport(membership, this.#deps.node),
        logs: new Logs(self, run, out),
        director,
        sequence: new Sequence({ membership, results, hasEnded: (...which) => this.#hasEnded(...which) }),
        renewer: new Renewer(membership, director),
        endedScenarios: [],
        participant: null,
        hasReportedRefusal: false,
      };
    });
  }

  #hasEnded(run: RunRecord, scenario: number): boolean {
    const { participant, report, endedScenarios } = this.#track(run.spec.id);
    const isInEngine = participant?.isReady === true && !report.isDone && !endedScenarios.includes(scenario);
    return !isInEngine && !this.#deps.isMoving(run, scenario);
  }

  #order(run: RunRecord, nowMs: number): void {
    if (run.control.startAtMs === null || !isActive(run, nowMs)) return;
    const { sequence } = this.#track(run.spec.id);
    const changed = sequence.turn(run, this.#directs(run, nowMs), nowMs);
    if (changed.length > 0) this.#deps.amend(run, { starts: mergeStarts(run.control.starts, changed)! });
    this.#nextMs = Math.min(this.#nextMs, changed.length > 0 ? nowMs : sequence.nextMs());
  }

  #renew(run: RunRecord, nowMs: number): void {
    const { renewer, participant } = this.#track(run.spec.id);
    const dueMs = renewer.dueMs(run);
    if (nowMs < dueMs) this.#nextMs = Math.min(this.#nextMs, dueMs);
    renewer.noteAge(run, nowMs);
    const renewal = participant?.isReady === true ? renewer.attempt(run, nowMs) : null;
    if (renewal !== null) this.#deps.amend(run, { renewal });
  }

  #report(run: RunRecord): void {
    const { report, participant, zoneReport } = this.#track(run.spec.id);
    const snapshot = report.next(
      run,
      participant?.isReady ?? (!needsPreparation(run.spec) && this.admissions.isAccepted(run)),
    );
    this.#deps.results.own(zoneReport.addTo(snapshot, run));
  }

  #takePart(run: RunRecord, nowMs: number): void {
    const { self, out, membership } = this.#deps;
    const tracked = this.#track(run.spec.id);
    const participant = (tracked.participant ??= new Participant(self, out, tracked.report, run));
    participant.follow(run, nowMs);
    const { startAtMs } = run.control;
    if (participant.isReady || startAtMs === null || !isActive(run, nowMs)) return;
    const missesAtMs = Math.max(startAtMs, membership.own().fromMs);
    if (nowMs < missesAtMs) this.#nextMs = Math.min(this.#nextMs, missesAtMs);
    else if (participant.missed()) this.#report(run);
  }

  #directorOf(run: RunRecord): MemberId | undefined {
    return this.#track(run.spec.id).director.first(run);
  }

  #directs(run: RunRecord, nowMs: number): boolean {
    const { self, runs, membership } = this.#deps;
    if (run.control.lineage !== runs.lineage || this.#directorOf(run) !== self) return false;
    return membership.agreement.hasLease(nowMs) && runs.duplicateToEnd(run, nowMs) !== run;
  }

  #direct(known: RunRecord, nowMs: number): void {
    const { self, runs, results, amend } = this.#deps;
    const { id } = known.spec;
    const { director } = this.#track(id);
    if (!this.#directs(known, nowMs)) {
      // Poll, because no event signals that this agent has gained a lease or that the member directing the run is lost.
      const waitMs = this.#directorOf(known) === self ? MIN_DIRECTOR_POLL_MS : WINDOW_MS;
      this.#nextMs = Math.min(this.#nextMs, nowMs + waitMs);
      return;
    }
    const change = director.decide(known, nowMs);
    if (change !== null) amend(known, change);
    const run = runs.get(id)!;
    if (director.shouldPoll(run, nowMs) && !results.shouldSkipGather(id, nowMs)) results.gather(run, false, nowMs);
    this.#nextMs = Math.min(this.#nextMs, change === null ? director.nextMs(run, nowMs) : nowMs, nowMs + WINDOW_MS);
  }

  /** Ends this agent's part in a run that is over. The run's files are kept while iterations may still be in flight. */
  #wind(run: RunRecord, participant: Participant, nowMs: number): void {
    const { id, planHash } = run.spec;
    participant.cancel(id);
    const hasEngine = participant.isReady && participant.planHash === planHash && run.control.startAtMs !== null;
    if (hasEngine && !this.#track(id).report.isDone && nowMs < closedAtMs(run))
      this.#nextMs = Math.min(this.#nextMs, closedAtMs(run));
    else this.#release(id);
  }

  #release(run: RunId): void {
    const tracked = this.#tracked.get(run);
    if (tracked === undefined || tracked.participant === null) return;
    tracked.participant = null;
    this.#deps.out.push({ kind: "release", run });
  }
}

function abortByScript({ reason, why }: Extract<In, { kind: "abort" }>): Abort {
  const cause = why === "unsent" ? why : "script";
  return { cause, reason: reason.slice(0, MAX_REASON_LENGTH), ...(why === "exception" && { exception: true }) };
}
