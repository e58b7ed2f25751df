// Builds the summary of a run as a pure function of the run, the members and the gathered reports.

import { timeText } from "../../common/time-text.ts";
import { NO_INTERVAL } from "../../metrics/merge.ts";
import {
  DROP_REASONS,
  type Interval,
  intervalMs,
  LAST_INTERVAL,
  nonZero,
  type ScenarioTotals,
  type Snapshot,
} from "../../metrics/results.ts";
import { GENERATOR_VERDICTS, type GeneratorVerdict } from "../../metrics/self-diagnosis.ts";
import { MAX_ORIGINS, NUMBERS_READ, ORIGINS } from "../../metrics/series/series.ts";
import { quantile, type SketchData } from "../../metrics/sketch.ts";
import { curveOf } from "../../plan/schedule/curve.ts";
import { durationMs, executorDurationMs, maxDurationMs, minDurationMs } from "../../plan/schedule/duration.ts";
import { hasFixedIterations, iterationsDue } from "../../plan/schedule/iteration-shares.ts";
import { loadIdOf, loadText } from "../../plan/schedule/load-text.ts";
import { ofPublished, withRates } from "../../plan/schedule/scaling.ts";
import { expectedDurationMs, isWaiting } from "../../plan/schedule/sequence.ts";
import { hasVuTime } from "../../plan/schedule/vu-time.ts";
import { atOwnFactor } from "../../plan/schedule/vu-time.ts";
import { failureRatesOf } from "../../plan/script-settings.ts";
import { isForever } from "../../plan/syntax/forever.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import type { Plan, Scenario } from "../../plan/types.ts";
import { requestOfPlan } from "../../plan/url-test.ts";
import type { RunState } from "../events.ts";
import { DRAIN_MS, LATE_DRAIN_MS, LATE_REPORT_MS } from "../limits.ts";
import type { Members } from "../membership/members.ts";
import type { MemberId, MemberRecord, RunRecord } from "../records.ts";
import { ownerOf } from "../runs/actions.ts";
import { neverReady } from "../runs/phase-record.ts";
import { closedAtMs, endAtMs, hasEnded } from "../runs/run-record.ts";
import { timedPlanOf } from "../runs/sequence-record.ts";
import type { IterationCounts, SeriesPoint, Summary } from "../summary-type.ts";
import { browserOf } from "./browser.ts";
import { countedMsOf, type RateSeconds, rateSecondsOf, scenarioMsOf } from "./counted-time.ts";
import { defaultThresholdsOf, unjudgedOf } from "./default-thresholds.ts";
import { evidenceIn, type EvidenceOf } from "./examples.ts";
import {
  exceptionsIn,
  failedCapturesOf,
  failedIterationsOf,
  failuresOf,
  markedFailedOf,
  throwingFlowsOf,
} from "./failures.ts";
import type { TimelineInput } from "./found-period.ts";
import { generatorOf } from "./generator.ts";
import { withEffectiveStop, withStopAfterEnd } from "./late-stop.ts";
import { type Live, type LiveInput, liveOf } from "./live.ts";
import { type AddedUp, type Merged, merge, NOTHING_ADDED_UP } from "./merge-reports.ts";
import {
  checksByGroupOf,
  checksOf,
  distributionOf,
  groupsOf,
  metricsOf,
  observedOf,
  overflowOf,
  packagesOf,
  requestsOf,
  round,
  trendOf,
} from "./metrics.ts";
import { missesOf } from "./misses.ts";
import { mayBeMoving } from "./moving-work.ts";
import { addressesOf, slowAgentsOf } from "./outliers.ts";
import { endsWithinOf, phasesOf, withoutRecord } from "./phases.ts";
import { countOf } from "./readings.ts";
import { advanceInSeries } from "./series-cursor.ts";
import { slowestOf } from "./slowest.ts";
import { stepsOf } from "./steps.ts";
import { sum } from "./sums.ts";
import { crossedInWindow, type ThresholdInput, evaluateThreshold } from "./thresholds.ts";
import { timelineOf } from "./timeline.ts";
import type { ToolFields } from "./tools.ts";
import { unreportedOf } from "./unreported.ts";
import { type Seen, unseenOf } from "./unseen.ts";
import { type VuLedger, vuLedgerOf } from "./vu-time.ts";
import { intervalsAfterWarmUp } from "./warm-up.ts";
import { zonesOf } from "./zones.ts";

/** The assumed maximum age of a report. Agents report once a second, and a busy agent reports later. */
const REPORT_AGE_MS = 2000;

/** An agent without a member record is no longer awaited once its latest report is this old. */
const SILENT_MS = 3000;

interface Clock {
  readonly startAtMs: number;
  /** The swarm time at which the load ends or ended. */
  readonly endAtMs: number;
  /** The time for which the run has been running so far. */
  readonly elapsedMs: number;
  /** The time that the counts cover, which may go beyond the load. */
  readonly countedMs: number;
  readonly state: RunState;
  readonly isFinal: boolean;
  /** The length of one interval of the time series. */
  readonly widthMs: number;
}

/**
 * Summarises a run. `rest` holds reports that are already summed, which were requested at `askedAtMs`. `snapshots`
 * holds one complete report for each of the other agents.
 */
export function summarise(
  record: RunRecord,
  members: Members,
  snapshots: readonly Snapshot[],
  nowMs: number,
  rest: AddedUp = NOTHING_ADDED_UP,
  askedAtMs = nowMs,
  toolFieldsOf?: ToolFields,
): Summary {
  const plan = withRates(timedPlanOf(record), record.control.scaling?.factors);
  const reported = new Set([...rest.reported, ...snapshots.map(({ member }) => member)]);
  const done = doneOf(record, snapshots, rest, reported).union(leftOutOf(record, members));
  const reportedAtMs = Math.max(rest.atMs, ...snapshots.map(({ atMs }) => atMs));
  const merged = merge(plan, snapshots, rest, record.control.stopReason);
  const known = withStopAfterEnd({ ...record, spec: { ...record.spec, plan } }, merged, reportedAtMs);
  const run = withEffectiveStop(known, merged.intervals, reportedAtMs);
  const wait = waitOf(run, members, snapshots, rest, done, nowMs);
  const clock = clockOf(run, members, merged, done, wait, reportedAtMs, nowMs);
  const secondsOf = rateSecondsIn(plan, merged, clock, plan.warmUpMs);
  const agents = agentsOf(run, members, reported, done, clock, wait.isClosed, nowMs);
  const reportedFraction = clock.isFinal ? 1 : reportedFractionOf(plan, clock, agents, nowMs - askedAtMs);
  const evidence = { merged, reportedFraction, isInterrupted: isCut(run, clock), countsAsK6: plan.countsAsK6 };
  const { state, ...phases } = phasesOf(run, members, merged, clock.state, nowMs);
  const scenarios = scenariosOf(atOwnFactor(record.spec.plan), merged, clock);
  const iterations = Object.values(scenarios).reduce((all, one) => addCounts(all, one.iterations), noCounts());
  const ofTool = toolFieldsOf?.(merged, plan, clock.isFinal ? { seconds: secondsOf({}), iterations } : null);
  const thresholds = thresholdsOf(record, evidence, secondsOf, { ...clock, state }, ofTool?.thresholds);
  // In a run without a duration, `LAST_INTERVAL` is open-ended, so it is complete only once the run has ended.
  const complete = Math.min(completeIntervals(clock, askedAtMs), LAST_INTERVAL + Number(clock.isFinal));
  const gaps = unreportedOf(agents.lost > 0 ? silentOf(members, clock, done, rest) : [], snapshots, clock, members);
  const vuLedger = vuLedgerOf(record, merged, clock.elapsedMs, complete, gaps.unreported);
  const marked = markedFailedOf(merged);
  const timeSeries = seriesOf(run, members, during(merged, clock), clock, complete, vuLedger, rest.seriesAfter);
  const facts = { plan, merged, agents, iterations, vuLedger, unreported: gaps.unreported ?? [] };
  return {
    schema: "loadswarm.summary/1",
    ...headOf(run),
    state,
    ...(plan.countsAsK6 && { script: true }),
    verdict: marked.markedFailed === undefined ? verdictOfThresholds(thresholds) : "fail",
    ...timesOf(clock, state),
    ...plannedOf(plan, merged, clock),
    ...missesOf(merged),
    ...((!clock.isFinal || state !== clock.state) && endsWithinOf(run, nowMs)),
    agents: { ...agents, ...shortOfCpuOf(members, merged) },
    ...gaps,
    ...(!clock.isFinal && loadsOf(members, merged)),
    iterations,
    ...(vuLedger === null ? {} : { vuTime: vuTimeOf(vuLedger) }),
    ...actionsOf(run, clock),
    ...phases,
    ...marked,
    ...failedIterationsOf(merged),
    ...refusalsOf(plan, members, merged),
    ...measurementsOf(plan, merged, secondsOf, clock),
    scenarios,
    ...breakdownOf(merged, plan, clock),
    ...observedOf(merged, plan),
    ...failedCapturesOf(merged),
    ...outcomesOf(merged, plan, evidenceIn(merged, members, clock)),
    ...causesOf(facts, members, clock, done),
    ...slowestOf(plan, members, merged),
    ...overflowOf(merged),
    ...(plan.hasCode && { hasCode: plan.hasCode }),
    ...ofTool,
    thresholds,
    ...timeSeries,
    ...(clock.state === "running" && liveFiguresOf(run, members, merged, clock, timeSeries, rest, askedAtMs)),
  };
}

function headOf({ spec: { id, plan } }: RunRecord): Pick<Summary, "run" | "plan" | "label" | "factor"> {
  const { name, label, factor } = plan;
  return { run: id, plan: name, ...(label !== undefined && { label }), ...(factor !== undefined && { factor }) };
}

function thresholdsOf(
  run: RunRecord,
  evidence: Omit<ThresholdInput, "seconds">,
  secondsOf: RateSeconds,
  progress: Pick<Seen, "state" | "elapsedMs">,
  ofTool: Summary["thresholds"] = [],
): Summary["thresholds"] {
  const { spec, control } = run;
  const { crossing } = control;
  const seen = { ...progress, run, readings: evidence.merged.readings };
  const failureRates = failureRatesOf(spec.plan);
  const own = spec.plan.thresholds.map((threshold, index) =>
    index === crossing?.threshold
      ? crossedInWindow(threshold, crossing)
      : {
          ...evaluateThreshold(threshold, { ...evidence, failureRates, seconds: secondsOf(threshold.tags) }),
          ...unseenOf(threshold, seen),
        },
  );
  // A user who has written thresholds expects to see those, so a default one joins them only when it matters.
  const defaults = defaultThresholdsOf(spec.plan.thresholds, evidence.merged.readingsFor({}));
  return [...own, ...ofTool, ...defaults.filter(({ ok }) => !ok || own.length + ofTool.length === 0)];
}

/** Returns whether a stop has cut the run short. A run without a duration has its normal end in a stop. */
function isCut({ control }: RunRecord, { state }: Clock): boolean {
  return control.interruptedAtMs !== undefined && state !== "finished";
}

function timesOf(
  clock: Clock,
  state: Summary["state"],
): Pick<Summary, "startedAt" | "endedAt" | "durationSeconds" | "countedSeconds"> {
  return {
    startedAt: clock.elapsedMs > 0 ? timeText(clock.startAtMs) : null,
    endedAt: clock.isFinal && state === clock.state ? timeText(clock.endAtMs) : null,
    durationSeconds: round(clock.elapsedMs / 1000),
    countedSeconds: round(clock.countedMs / 1000),
  };
}

function measurementsOf(
  plan: Plan,
  merged: Merged,
  secondsOf: RateSeconds,
  clock: Clock,
): Pick<Summary, "requests" | "packages" | "distribution" | "responseTimes" | "warmUp" | "wholeRun" | "metrics"> {
  return {
    ...packagesOf(merged),
    requests: requestsOf(merged, secondsOf({})),
    ...distributionOf(merged),
    ...warmUpOf(plan, merged),
    ...wholeRunOf(plan, merged, clock),
    metrics: metricsOf(merged, plan, secondsOf),
  };
}

function warmUpOf({ warmUpMs }: Plan, { readings, wholeReadings, scenarios }: Merged): Pick<Summary, "warmUp"> {
  if (warmUpMs === undefined) return {};
  const early = (field: "count" | "failed"): number =>
    countOf(wholeReadings().requests.all, field) - countOf(readings.requests.all, field);
  const iterations = Math.max(0, sum(scenarios.map(({ totals, measured }) => totals.completed - measured.completed)));
  return { warmUp: { seconds: warmUpMs / 1000, requests: early("count"), failed: early("failed"), iterations } };
}

function wholeRunOf(plan: Plan, measured: Merged, clock: Clock): Pick<Summary, "wholeRun"> {
  if (plan.warmUpMs === undefined) return {};
  const merged = { ...measured, readings: measured.wholeReadings() };
  const secondsOf = rateSecondsIn(plan, measured, clock);
  return {
    wholeRun: {
      requests: requestsOf(merged, secondsOf({})),
      metrics: metricsOf(merged, plan, secondsOf),
      checks: checksOf(merged),
      ...checksByGroupOf(merged),
      ...groupsOf(merged),
      failures: failuresOf(merged),
      ...failedIterationsOf(merged),
      ...packagesOf(merged),
    },
  };
}

function outcomesOf(
  merged: Merged,
  { thresholds }: Plan,
  evidenceOf: EvidenceOf,
): Pick<Summary, "status" | "errors" | "failures" | "throwingFlows" | "unjudged"> {
  return {
    status: Object.fromEntries(merged.status),
    errors: [...merged.errors].map(([kind, count]) => ({ kind, count })).filter(({ count }) => count > 0),
    failures: failuresOf(merged, evidenceOf),
    ...throwingFlowsOf(merged),
    ...unjudgedOf(thresholds, merged.readingsFor({})),
  };
}

/** The timeline needs the zones and the generator's own delay, so the three are made together. */
function causesOf(
  facts: Pick<TimelineInput, "plan" | "merged" | "agents" | "iterations" | "vuLedger" | "unreported">,
  members: Members,
  clock: Clock,
  done: ReadonlySet<MemberId>,
): Pick<Summary, "zones" | "generator" | "timeline" | "timelineOmitted" | "outages"> {
  const { plan, merged, iterations } = facts;
  const taking = takingPart(members, clock);
  const ofZones = zonesOf(plan, merged.readings, taking, clock.isFinal ? done : null);
  const generator = generatorOf(merged, iterations, intervalsAfterWarmUp(plan, during(merged, clock)), clock.elapsedMs);
  const input: TimelineInput = {
    ...facts,
    ...clock,
    hasEmptyZone: Object.values(ofZones.zones ?? {}).some(({ withoutAgents }) => withoutAgents),
    // An agent that was removed and has joined again is known only from its return on, so later members count too.
    membersAt: (atMs) => taking.filter(({ untilMs }) => untilMs > clock.startAtMs + atMs).length,
    nameOf: (id) => members.nameOf(id),
  };
  return { ...ofZones, generator, ...timelineOf(input, generator.addedDelay?.max ?? 0) };
}

function breakdownOf(
  merged: Merged,
  { backendHeader }: Plan,
  { isFinal, elapsedMs }: Clock,
): Pick<
  Summary,
  "steps" | "endpoints" | "addresses" | "slowAgents" | "delivery" | "browser" | "checks" | "checksByGroup" | "groups"
> {
  return {
    ...stepsOf(merged, isFinal),
    ...addressesOf(merged, backendHeader !== undefined),
    ...slowAgentsOf(merged),
    ...(merged.delivery && { delivery: merged.delivery }),
    ...browserOf(merged.readings, elapsedMs),
    checks: checksOf(merged),
    ...checksByGroupOf(merged),
    ...groupsOf(merged),
  };
}

function plannedOf(
  plan: Plan,
  { readings }: Merged,
  clock: Clock,
): Pick<Summary, "plannedSeconds" | "targets" | "request"> {
  const used = [...readings.tableOf(ORIGINS).by("origin").keys()].sort().slice(0, MAX_ORIGINS);
  const targets = (used.length > 0 ? used : plan.targets).map(maskUrl);
  const plannedMs = expectedDurationMs(plan, clock.elapsedMs);
  const planned = isForever(plannedMs) ? {} : { plannedSeconds: round(plannedMs / 1000) };
  return { ...planned, ...(targets.length > 0 && { targets }), ...requestOfPlan(plan) };
}

/** Returns the members that have finished. A member that never got any load counts as finished even without a report. */
function doneOf(
  run: RunRecord,
  snapshots: readonly Snapshot[],
  rest: AddedUp,
  reported: ReadonlySet<MemberId>,
): Set<MemberId> {
  const silent = neverReady(run).filter((id) => !reported.has(id));
  return new Set([...rest.done, ...silent, ...snapshots.filter(({ done }) => done).map(({ member }) => member)]);
}

interface Wait {
  /** True if the reports show that an agent has not finished, even if the member records do not. */
  readonly isAwaited: boolean;
  /** True once the deadline for final reports has passed. */
  readonly isClosed: boolean;
}

function waitOf(
  run: RunRecord,
  members: Members,
  snapshots: readonly Snapshot[],
  rest: AddedUp,
  done: ReadonlySet<MemberId>,
  nowMs: number,
): Wait {
  const fresh = snapshots.filter(({ atMs }) => nowMs - atMs < SILENT_MS).map(({ member }) => member);
  // After this agent leaves a swarm, it has no records of that swarm's members. Only reports show that they still run.
  const isStranger = [...rest.reported, ...fresh].some((id) => !done.has(id) && members.get(id) === undefined);
  const isLiving = (id: MemberId): boolean => {
    const member = members.get(id);
    if (member?.state === "left") return fresh.includes(id) && nowMs < member.untilMs + LATE_DRAIN_MS;
    return rest.living?.has(id) === true;
  };
  const reported = [...rest.reported, ...snapshots.map(({ member }) => member)];
  const isWorking = reported.some((id) => !done.has(id) && isLiving(id));
  const dueMs = closedAtMs(run) + (isWorking ? LATE_REPORT_MS : 0);
  // If the deadline passed during a pause, the load threads were paused too and have yet to report.
  const resumedMs = rest.stall !== undefined && rest.stall.fromMs < dueMs ? rest.stall.untilMs : -Infinity;
  return { isAwaited: isStranger || isWorking, isClosed: nowMs >= Math.max(dueMs, resumedMs + SILENT_MS) };
}

function verdictOfThresholds(thresholds: Summary["thresholds"]): Summary["verdict"] {
  if (thresholds.every((one) => one.default && one.ok)) return "none";
  const deciding = thresholds.filter(({ level }) => level !== "warn");
  return deciding.some(({ ok }) => !ok) ? "fail" : deciding.some(({ unseen }) => unseen) ? "none" : "pass";
}

/** Returns the number of series intervals on which every working agent had reported by `askedAtMs`. */
function completeIntervals(clock: Clock, askedAtMs: number): number {
  const { widthMs } = clock;
  if (clock.isFinal) return Math.ceil(clock.elapsedMs / widthMs);
  return Math.max(0, Math.floor(Math.min(clock.elapsedMs, askedAtMs - REPORT_AGE_MS - clock.startAtMs) / widthMs));
}

function vuTimeOf({ plannedMs, lostMs }: VuLedger): NonNullable<Summary["vuTime"]> {
  return { plannedSeconds: round(sum(plannedMs) / 1000), lostSeconds: round(sum(lostMs) / 1000) };
}

/** Returns the changes of the load, except those that were due only after the run had been stopped. */
function changesOf({ control, spec: { plan } }: RunRecord, clock: Clock): NonNullable<Summary["changes"]> {
  const factors = control.scaling?.factors ?? [];
  // A run begins with the factor 1 unless a step says otherwise, and to begin as it was published is no change.
  return (factors[0]?.fromMs === 0 ? factors : [{ fromMs: 0, factor: 1 }, ...factors])
    .filter(({ factor, ramp }, i) => i > 0 || ramp !== undefined || factor !== (plan.factor ?? 1))
    .filter(({ fromMs }) => fromMs === 0 || clock.startAtMs + fromMs < clock.endAtMs)
    .map(({ fromMs, factor, ramp }) => ({
      atSeconds: round(fromMs / 1000),
      factor: ofPublished(plan, factor),
      ...(ramp && { vus: sum(ramp.to), spawnRate: ramp.spawnRate }),
    }));
}

function actionsOf(run: RunRecord, clock: Clock): Pick<Summary, "changes" | "owner" | "actions"> {
  const actions = (run.control.actions ?? [])
    .toSorted((a, b) => a.atMs - b.atMs)
    .flatMap(({ kind, by, atMs }) =>
      kind === "started" ? [] : { kind, by, atSeconds: round(Math.max(0, atMs - clock.startAtMs) / 1000) },
    );
  return { changes: changesOf(run, clock), ...ownerOf(run.control), ...(actions.length > 0 && { actions }) };
}

function refusalsOf({ targets }: Plan, members: Members, merged: Merged): Pick<Summary, "refusals"> {
  const refusals = merged.refusals
    .filter(({ target, host }) => host !== undefined || target < targets.length)
    .map(({ member, target, host }) => ({
      agent: members.nameOf(member),
      target: host ?? targets[target]!,
    }));
  return refusals.length === 0 ? {} : { refusals };
}

/** Lists the load of each live agent. Lost agents are filtered out, since their last reports still contain a load. */
function loadsOf(members: Members, { loads }: Merged): Pick<Summary, "members"> {
  const listed = loads
    .filter(({ member }) => members.get(member)?.state === "alive")
    .map(({ member, percent, verdict }) => ({
      id: member,
      load: percent / 100,
      generator: GENERATOR_VERDICTS[verdict] ?? "bottleneck",
    }));
  return listed.length === 0 ? {} : { members: listed };
}

/** `written` is the plan as the user wrote it, without the rate changes made during the run. */
function scenariosOf(written: Plan, merged: Merged, clock: Clock): Summary["scenarios"] {
  return Object.fromEntries(
    merged.scenarios.map(({ scenario, totals, measured }, i) => [
      scenario.name,
      {
        executor: scenario.executor.kind,
        load: loadText(written.scenarios[i]!),
        loadId: loadIdOf(written.scenarios[i]!),
        ...startOf(scenario),
        ...ownRateOf(scenario, totals, merged, clock),
        ...maxVusOf(scenario),
        ...(clock.isFinal && unusedNumbersOf(merged, scenario.name, totals.started)),
        progress: progressOf(scenario, totals, clock),
        target: targetOf(scenario, clock.elapsedMs),
        iterations: countsOf(scenario, totals, clock),
        iteration_duration: trendOf(measured.iterationDuration),
        ...nonZero({ exceptions: exceptionsIn(merged, scenario.name) }),
        ...(clock.isFinal && hasSentNothing(scenario, totals, merged) && { sentNothing: true as const }),
      },
    ]),
  );
}

/** Returns true if every iteration of a scenario was interrupted before it had sent anything. */
function hasSentNothing({ name }: Scenario, { started, completed }: ScenarioTotals, merged: Merged): boolean {
  if (started === 0 || completed > 0) return false;
  const readings = merged.wholeReadings();
  const tables = [
    readings.steps,
    readings.failures,
    ...["ws_sessions", "grpc_streams"].map((one) => readings.tableOf(one)),
  ];
  return tables.every((table) => table.select({ scenario: name }).length === 0);
}

function startOf(scenario: Scenario): { waitsFor?: string[]; startSeconds?: number } {
  const { after, startTimeMs } = scenario;
  if (after === undefined) return {};
  return isWaiting(scenario) ? { waitsFor: [...after.names] } : { startSeconds: round(startTimeMs / 1000) };
}

function ownRateOf(
  scenario: Scenario,
  totals: ScenarioTotals,
  merged: Merged,
  clock: Clock,
): { seconds: number; rate: number } {
  const seconds = lengthMsOf(scenario, totals, merged, clock) / 1000;
  return { seconds: round(seconds), rate: seconds === 0 ? 0 : round(totals.started / seconds) };
}

function lengthMsOf(scenario: Scenario, totals: ScenarioTotals, { readings }: Merged, clock: Clock): number {
  const isDone = clock.isFinal || progressOf(scenario, totals, clock) === 1;
  return scenarioMsOf(readings, scenario, isDone, clock.elapsedMs);
}

function rateSecondsIn(plan: Plan, merged: Merged, clock: Clock, warmUpMs = 0): RateSeconds {
  const lengthsMs = merged.scenarios.map(({ scenario, totals }) => lengthMsOf(scenario, totals, merged, clock));
  return rateSecondsOf(plan, merged.readings, lengthsMs, clock.elapsedMs, warmUpMs);
}

function maxVusOf({ executor }: Scenario): { maxVUs?: number } {
  const hasLimit = "curve" in executor && executor.preAllocatedVUs !== undefined;
  return hasLimit && executor.maxVUs !== null ? { maxVUs: executor.maxVUs } : {};
}

/** Each iteration has a number of its own, so those that are missing up to the highest were never used. */
function unusedNumbersOf({ readings }: Merged, scenario: string, started: number): { unusedNumbers?: number } {
  const series = readings.tableOf(NUMBERS_READ).select({ scenario });
  const highest = Math.max(-1, ...series.map(({ value }) => (value.type === "gauge" ? value.max : -1)));
  return highest < started ? {} : { unusedNumbers: Math.round(highest + 1 - started) };
}

/**
 * Computes a run's state and times. `reportedAtMs` is the time of the newest report. A run that finished early ends at
 * that time, so every agent gives the same end whenever it is queried.
 */
function clockOf(
  run: RunRecord,
  members: Members,
  merged: Merged,
  done: ReadonlySet<MemberId>,
  { isAwaited, isClosed }: Wait,
  reportedAtMs: number,
  nowMs: number,
): Clock {
  const startAtMs = run.control.startAtMs ?? Number.POSITIVE_INFINITY;
  const taking = members.during(startAtMs, Math.min(nowMs, endAtMs(run)));
  const isBusy = taking.some((member) => !done.has(member.id) && mayReport(member, nowMs));
  const isWaiting = isAwaited || isBusy || mayBeMoving(run, members, merged, reportedAtMs, nowMs);
  const state = stateOf(
    run,
    taking.some((member) => member.state === "alive"),
    isWaiting && !isClosed,
    nowMs,
  );
  const isAllReported = state === "finished" && !isWaiting && reportedAtMs > 0;
  const doneAtMs = isAllReported
    ? Math.max(reportedAtMs, startAtMs + minDurationMs(run.spec.plan))
    : Number.POSITIVE_INFINITY;
  const end = Math.min(doneAtMs, endAtMs(run));
  const elapsedMs = Math.max(0, Math.min(nowMs, end) - startAtMs);
  const widthMs = intervalMs(maxDurationMs(run.spec.plan));
  const countedMs = countedMsOf(merged.readings, elapsedMs);
  return { startAtMs, endAtMs: end, elapsedMs, countedMs, state, isFinal: hasEnded(state), widthMs };
}

/**
 * Returns true if a member may still send a report. A leaving member finishes its iterations and then sends a last one.
 */
function mayReport({ state, untilMs }: MemberRecord, nowMs: number): boolean {
  return state === "alive" || (state === "left" && nowMs < untilMs + DRAIN_MS);
}

/**
 * Returns the state of a run. It is running until every remaining agent has reported that nothing is in flight. That
 * can happen before the planned end if there is no work left.
 */
function stateOf(run: RunRecord, isTaken: boolean, isWaiting: boolean, nowMs: number): RunState {
  const { control, spec } = run;
  const end = endAtMs(run);
  // Stopping is the normal end of a run without a duration, so such a run counts as `finished`, not `stopped`.
  const isDue =
    control.stopReason === "stopped" && isForever(durationMs(spec.plan)) && end > (control.startAtMs ?? end);
  const ended = isDue ? "finished" : (control.stopReason ?? "finished");
  if (control.startAtMs === null || nowMs < control.startAtMs || end <= control.startAtMs)
    return nowMs < end ? "scheduled" : ended;
  const mayBeOver = isTaken && nowMs >= control.startAtMs + minDurationMs(spec.plan);
  if (nowMs < end) return mayBeOver && !isWaiting ? "finished" : "running";
  return isWaiting ? "running" : ended;
}

function leftOutOf(run: RunRecord, members: Members): Set<MemberId> {
  return new Set(withoutRecord(run, members).map(({ member }) => member));
}

/**
 * Counts the agents that took part in a run. An agent that left counts as lost if its final report is overdue, because
 * up to a second of its work is missing. After the deadline for final reports (`isClosed`), any agent without one
 * counts as lost, since without a quorum no view can declare that. If this agent has left the run's swarm, only reports
 * are used.
 */
function agentsOf(
  run: RunRecord,
  members: Members,
  reported: ReadonlySet<MemberId>,
  done: ReadonlySet<MemberId>,
  clock: Clock,
  isClosed: boolean,
  nowMs: number,
): Summary["agents"] {
  const leftOut = leftOutOf(run, members);
  const taking = takingPart(members, clock).filter(({ id }) => !leftOut.has(id));
  const planned = new Set([...taking.map((member) => member.id), ...reported]);
  const isLost = (member: MemberRecord): boolean =>
    (member.state === "lost" && member.untilMs < clock.endAtMs) ||
    ((isClosed || !mayReport(member, nowMs)) && !done.has(member.id));
  const isForgotten = (id: MemberId): boolean => clock.isFinal && !done.has(id) && members.get(id) === undefined;
  return {
    planned: planned.size,
    reported: reported.size,
    lost: taking.filter(isLost).length + [...reported].filter(isForgotten).length,
    coverage: planned.size === 0 ? 1 : round(reported.size / planned.size),
  };
}

function takingPart(members: Members, { startAtMs, elapsedMs }: Clock): MemberRecord[] {
  return elapsedMs > 0 ? members.during(startAtMs, startAtMs + elapsedMs) : [];
}

function silentOf(members: Members, clock: Clock, done: ReadonlySet<MemberId>, rest: AddedUp): MemberRecord[] {
  return takingPart(members, clock).filter(({ id }) => !done.has(id) && !rest.reported.has(id));
}

function shortOfCpuOf(members: Members, { shortOfCpu }: Merged): Pick<Summary["agents"], "shortOfCpu"> {
  return shortOfCpu.length === 0 ? {} : { shortOfCpu: shortOfCpu.map((id) => members.nameOf(id)).sort() };
}

/**
 * Returns the fraction of the run so far that the reports certainly cover, given that they were requested `askedMs`
 * ago.
 */
function reportedFractionOf(plan: Plan, clock: Clock, { coverage }: Summary["agents"], askedMs: number): number {
  const measuredMs = clock.elapsedMs - (plan.warmUpMs ?? 0);
  return measuredMs <= 0 ? 0 : Math.max(0, coverage - (REPORT_AGE_MS + askedMs) / measuredMs);
}

function countsOf(scenario: Scenario, totals: ScenarioTotals, clock: Clock): IterationCounts {
  const dropped: Record<string, number> = { late: 0 };
  DROP_REASONS.forEach((reason, index) => {
    const count = totals.dropped[index] ?? 0;
    if (count > 0) dropped[reason] = count;
  });
  // While the run is running, agents' reports are up to a second apart, so a shortfall counts as lost only at the end.
  const due = clock.isFinal ? Math.max(totals.scheduled, dueBy(scenario, clock)) : totals.scheduled;
  return {
    scheduled: due,
    started: totals.started,
    ...nonZero({ madeUp: totals.madeUp ?? 0 }),
    completed: totals.completed,
    dropped,
    lost: due - totals.scheduled,
  };
}

/** Returns how many iterations the plan scheduled before the run's end, or 0 for executors whose VUs loop freely. */
function dueBy(scenario: Scenario, clock: Clock): number {
  if (hasFixedIterations(scenario.executor))
    return clock.elapsedMs > scenario.startTimeMs ? iterationsDue(scenario.executor) : 0;
  if (!("curve" in scenario.executor)) return 0;
  return curveOf(scenario.executor).firstAtOrAfter(clock.elapsedMs - scenario.startTimeMs);
}

function noCounts(): IterationCounts {
  return { scheduled: 0, started: 0, completed: 0, dropped: { late: 0 }, lost: 0 };
}

function addCounts(a: IterationCounts, b: IterationCounts): IterationCounts {
  const dropped = { ...a.dropped };
  for (const [reason, count] of Object.entries(b.dropped)) dropped[reason] = (dropped[reason] ?? 0) + count;
  return {
    scheduled: a.scheduled + b.scheduled,
    started: a.started + b.started,
    ...nonZero({ madeUp: (a.madeUp ?? 0) + (b.madeUp ?? 0) }),
    completed: a.completed + b.completed,
    dropped,
    lost: a.lost + b.lost,
  };
}

/** Returns a scenario's progress from 0 to 1: by iterations if their number is fixed, and otherwise by elapsed time. */
function progressOf(scenario: Scenario, totals: ScenarioTotals, clock: Clock): number {
  if (hasFixedIterations(scenario.executor)) {
    return round(Math.min(1, (totals.completed + totals.interrupted) / iterationsDue(scenario.executor)));
  }
  const lasts = executorDurationMs(scenario.executor);
  return round(Math.max(0, Math.min(1, (clock.elapsedMs - scenario.startTimeMs) / lasts)));
}

/** Returns the planned iterations per second at a point in the run, or 0 for closed-model executors. */
function targetOf(scenario: Scenario, elapsedMs: number): number {
  if (!("curve" in scenario.executor)) return 0;
  return round(curveOf(scenario.executor).rateAt(elapsedMs - scenario.startTimeMs));
}

/**
 * Returns the time series. It has at least `complete` points, and more if later intervals have been reported. Until the
 * load has ended, the points that the client's `cursor` covers are left out.
 */
function seriesOf(
  run: RunRecord,
  members: Members,
  intervals: readonly Interval[],
  clock: Clock,
  complete: number,
  vuLedger: VuLedger | null,
  cursor: string | undefined,
): LiveInput["timeSeries"] {
  const { widthMs } = clock;
  const memberChanges = memberChangesOf(members, clock);
  const eventsBefore = (end: number): unknown => [
    [...memberChanges].filter(([index]) => index < end).sort(([a], [b]) => a - b),
    (run.control.scaling?.factors ?? []).filter(({ fromMs }) => fromMs < end * widthMs),
  ];
  const sources = { intervals, vuLedger, eventsBefore };
  const { known, next } = advanceInSeries(cursor, sources, clock.isFinal ? 0 : complete, widthMs);
  const later = intervals.slice(intervals.findLastIndex(({ index }) => index < known) + 1);
  const byIndex = new Map(later.map((point) => [point.index, point]));
  const length = Math.min(LAST_INTERVAL, Math.max(complete, (intervals.at(-1)?.index ?? -1) + 1)) - known;
  const mean = (vuMs: number | undefined, index: number): number => meanVus(vuMs ?? 0, index * widthMs, widthMs, clock);
  const points = Array.from({ length }, (_, i) => byIndex.get(known + i) ?? { ...NO_INTERVAL, index: known + i });
  const membersIn = memberCounter(members, clock);
  const series = points.map((point) => ({
    ...pointOf(run, point, widthMs, clock, membersIn),
    ...(vuLedger !== null && { plannedVUs: mean(vuLedger.plannedMs[point.index], point.index) }),
    ...memberChanges.get(point.index),
    ...(byIndex.has(point.index) ? { generator: verdictOf(point) } : {}),
    ...nonZero({ lostVUs: mean(vuLedger?.lostMs[point.index], point.index) }),
    ...(point.targetCpu !== undefined && { targetCpu: round(point.targetCpu) }),
    ...(point.targetMemory !== undefined && { targetMemory: point.targetMemory }),
    ...(point.queried !== undefined && { queried: point.queried }),
  }));
  return { series, ...nonZero({ seriesOmitted: known }), ...(next !== null && { seriesCursor: next }) };
}

/** A client without a cursor gets every point each time, and reading a packed histogram is the costly part of one. */
const percentiles = new WeakMap<SketchData, Readonly<Record<"p50" | "p95" | "p99", number>>>();

function pointOf(
  { spec: { plan } }: RunRecord,
  point: Interval,
  widthMs: number,
  clock: Clock,
  membersIn: MemberCounter,
): SeriesPoint {
  const [fromMs, perSecond] = [point.index * widthMs, 1000 / widthMs];
  // `vuMs` is exact, but only some executors record it. For the others, use the sampled number of busy VUs.
  const isSampled = point.vuMs === undefined || !plan.scenarios.every(({ executor }) => hasVuTime(executor));
  const { p50, p95, p99 } = percentiles.getOrInsertComputed(point.duration, (duration) => ({
    p50: quantile(duration, 0.5),
    p95: quantile(duration, 0.95),
    p99: quantile(duration, 0.99),
  }));
  return {
    t: fromMs / 1000,
    target: sum(plan.scenarios.map((scenario) => meanTarget(scenario, fromMs, widthMs, clock))),
    started: round(point.started * perSecond),
    failed: round(point.failed * perSecond),
    p50: round(p50),
    p95: round(p95),
    p99: round(p99),
    // An agent that has left the run's swarm has no records of its members, and knows only who has started iterations.
    agents: Math.max(point.agents, membersIn(fromMs + widthMs)),
    requests: round(point.requests * perSecond),
    vus: Math.max(meanVus(point.vuMs ?? 0, fromMs, widthMs, clock), isSampled ? (point.vus ?? 0) : 0),
  };
}

function liveFiguresOf(
  run: RunRecord,
  members: Members,
  { recent }: Merged,
  clock: Clock,
  timeSeries: LiveInput["timeSeries"],
  { seriesAfter }: AddedUp,
  askedAtMs: number,
): Live {
  const membersIn = memberCounter(members, clock);
  return liveOf({
    run,
    members,
    timeSeries,
    seriesAfter,
    widthMs: clock.widthMs,
    recent,
    reportedMs: Math.max(0, Math.min(clock.elapsedMs, askedAtMs - REPORT_AGE_MS - clock.startAtMs)),
    nowMs: clock.startAtMs + clock.elapsedMs,
    pointOf: (second) => ({ ...pointOf(run, second, 1000, clock, membersIn), generator: verdictOf(second) }),
  });
}

/** Returns how many agents were members at the end of a period of the run, or at the run's end if that is earlier. */
type MemberCounter = (untilMs: number) => number;

function memberCounter(members: Members, clock: Clock): MemberCounter {
  const { startAtMs, elapsedMs } = clock;
  const taking = takingPart(members, clock);
  const passing = taking.filter(({ fromMs, untilMs }) => fromMs > startAtMs || untilMs < startAtMs + elapsedMs);
  return (endMs) => {
    const atMs = startAtMs + Math.min(endMs, elapsedMs);
    return taking.length - passing.filter(({ fromMs, untilMs }) => fromMs >= atMs || untilMs < atMs).length;
  };
}

type MemberChanges = Pick<SeriesPoint, "joined" | "left" | "lost">;

/** Counts, for each interval, the members that joined, left or were lost. The times come from the agreed views. */
function memberChangesOf(members: Members, { startAtMs, elapsedMs, widthMs }: Clock): Map<number, MemberChanges> {
  const changes = new Map<number, MemberChanges>();
  const add = (kind: keyof MemberChanges, atMs: number): void => {
    if (atMs <= startAtMs || atMs >= startAtMs + elapsedMs) return;
    const index = Math.floor((atMs - startAtMs) / widthMs);
    const { joined = 0, left = 0, lost = 0 } = changes.get(index) ?? {};
    const counts = { joined, left, lost };
    counts[kind]++;
    changes.set(index, nonZero(counts));
  };
  for (const { state, fromMs, untilMs } of members.during(startAtMs, startAtMs + elapsedMs)) {
    add("joined", fromMs);
    add(state === "left" ? "left" : "lost", untilMs);
  }
  return changes;
}

function verdictOf({ bottleneck, strained }: Interval): GeneratorVerdict {
  return bottleneck > 0 ? "bottleneck" : strained > 0 ? "strained" : "ok";
}

/** Converts VU time to a mean number of VUs. The last interval of a run may be shorter than the others. */
function meanVus(vuMs: number, fromMs: number, widthMs: number, clock: Clock): number {
  const lastsMs = Math.min(widthMs, clock.elapsedMs - fromMs);
  return lastsMs <= 0 ? 0 : round(vuMs / lastsMs);
}

/** Returns the series intervals that began before the end of the run. */
function during({ intervals }: Merged, { startAtMs, endAtMs, widthMs }: Clock): readonly Interval[] {
  const length = intervals.findLastIndex(({ index }) => index * widthMs < endAtMs - startAtMs) + 1;
  return length === intervals.length ? intervals : intervals.slice(0, length);
}

/** Returns the planned arrivals per second within a series interval, for comparison with the `started` rate. */
function meanTarget(scenario: Scenario, fromMs: number, widthMs: number, clock: Clock): number {
  if (!("curve" in scenario.executor)) return 0;
  const curve = curveOf(scenario.executor);
  const lastMs = Math.min(fromMs + widthMs, clock.endAtMs - clock.startAtMs);
  const due = curve.firstAtOrAfter(lastMs - scenario.startTimeMs) - curve.firstAtOrAfter(fromMs - scenario.startTimeMs);
  return round((due * 1000) / widthMs);
}
