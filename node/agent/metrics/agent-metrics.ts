// Collects all metrics that an agent exports. They are read on demand, by a scraper or by the periodic push.

import { orElse } from "../../common/or-else.ts";
import { within } from "../../common/within.ts";
import type { MemberShare, Observation, SwarmEvent } from "../../core/events.ts";
import type { SwarmMachine } from "../../core/machine.ts";
import type { Summary } from "../../core/summary-type.ts";
import { hash32 } from "../../core/view/rings.ts";
import type { LoadEngine } from "../../engine/engine.ts";
import type { Measured } from "../../engine/recording/report.ts";
import type { Network } from "../../mesh/network.ts";
import type { Meter } from "../../metrics/catalogue/meter.ts";
import { HEALTH_METERS, RUN_METERS, SWARM_METERS as M, TOTAL_METERS } from "../../metrics/catalogue/meters.ts";
import { ProcessReadings } from "../../metrics/catalogue/process-readings.ts";
import { labelValue, type Reading } from "../../metrics/catalogue/reading.ts";
import { REPORT_METERS } from "../../metrics/catalogue/report-meters.ts";
import { type Detail, LEAN_ABOVE_MEMBERS, readingsOfRun } from "../../metrics/catalogue/run-readings.ts";
import { threadReadings } from "../../metrics/catalogue/thread-readings.ts";
import { totalsOf } from "../../metrics/catalogue/totals.ts";
import { type Folding, byEndpoint, foldingBeyond } from "../../metrics/series/folding.ts";
import { mergeSeries } from "../../metrics/series/merge.ts";
import type { Series } from "../../metrics/series/series.ts";
import { Sketch } from "../../metrics/sketch.ts";
import { curveOf } from "../../plan/schedule/curve.ts";
import { usersOf } from "../../plan/schedule/round-robin.ts";
import { withRates } from "../../plan/schedule/scaling.ts";
import { stripeAt } from "../../plan/schedule/schedule.ts";
import { withStarts } from "../../plan/schedule/sequence.ts";
import { hasVuTime, vusNow } from "../../plan/schedule/vu-time.ts";
import { hasEnded } from "../../summary/state.ts";
import { reportReadings } from "./report-readings.ts";
import { type ExportedRun, SwarmMetrics, type SwarmSources } from "./swarm-metrics.ts";

export interface MetricsSources extends Pick<SwarmSources, "pushMs" | "summary" | "waitingOf"> {
  readonly version: string;
  readonly detail: Detail | "auto";
  readonly machine: SwarmMachine;
  readonly engine: LoadEngine;
  readonly network: Network;
  /** Returns the current swarm time in milliseconds. */
  now(): number;
  /** Returns the time since the agent started, measured on a monotonic clock. */
  uptimeMs(): number;
  clockOffsetMs(): number;
  otherSwarmRuns(): number;
  unmetPerSecond(): number;
  runsRefused(): number;
}

/**
 * A run's final values are exported for this long after it ends, so that every dashboard query window includes them.
 */
const FINISHED_MS = 60_000;

/** A leaving agent waits this long for a run's final results. Waiting longer for a silent member would delay its exit. */
const FINAL_GATHER_MS = 2000;

/** The last scrape of the target is dropped when the next scrape is this late, because another agent has taken over. */
const OBSERVATION_GRACE_MS = 5000;

/**
 * A tag is exported with at most this many distinct values (cardinality.ts). Series with further values are summed into
 * one series. A higher limit would make each push more expensive for a run with many URLs.
 */
const MAX_TAG_VALUES = 500;

const OF_REPORTS: ReadonlySet<Meter> = new Set(Object.values(REPORT_METERS));

/** Holds the metrics that the setup and teardown of one run have recorded on this agent. */
interface PhaseSeries {
  readonly plan: string;
  readonly series: readonly Series[];
  readonly startMs: number;
  readonly endMs: number;
}

export class AgentMetrics {
  readonly #sources: MetricsSources;
  /** The ids of the runs that are scheduled or running. */
  readonly #activeRuns = new Set<string>();
  readonly #process = new ProcessReadings(() => this.#activeRuns.size > 0);
  readonly #startMs: number;
  readonly #finished = new Map<string, { readonly measured: Measured; readonly atMs: number }>();
  /** For each run that a reporter exports, this is the last time at which it was known to go on. */
  readonly #reported = new Map<string, number>();
  /** These are the readings of the runs that a command has judged through this agent. */
  readonly #judged = new Map<string, { readonly readings: readonly Reading[]; readonly atMs: number }>();
  readonly #phases = new Map<string, PhaseSeries>();
  /** Each run has its newest scrape and its newest answers to queries. */
  readonly #observations = new Map<string, Observation[]>();
  /** A run keeps the detail level of its first export, because changing labels would start new series. */
  readonly #details = new Map<string, Detail>();
  readonly #foldings = new Map<string, readonly Folding[]>();
  /** The number of swarm events of each type. */
  readonly #events = new Map<string, number>();
  readonly #delivery = Sketch.create();
  readonly #swarmMetrics: SwarmMetrics;
  /** Each exporter adds a function here that returns the exporter's own metrics. */
  readonly exporterReadings: (() => readonly Reading[])[] = [];

  constructor(sources: MetricsSources) {
    this.#sources = sources;
    this.#startMs = sources.now();
    this.#swarmMetrics = new SwarmMetrics({ ...sources, self: sources.machine.self, agentStartMs: this.#startMs });
  }

  event(event: SwarmEvent): void {
    const what = event.type === "run" ? `run_${event.state}` : event.type;
    this.#events.set(what, (this.#events.get(what) ?? 0) + 1);
    if (event.type !== "run") return;
    if (event.state === "scheduled") this.#recordDelivery(event.run, event.atMs);
    if (!hasEnded(event) || this.#activeRuns.has(event.run)) this.#reported.set(event.run, this.#sources.now());
    if (!hasEnded(event)) this.#activeRuns.add(event.run);
    else if (this.#activeRuns.delete(event.run)) this.#observations.delete(event.run);
  }

  /** Stores this agent's latest scrape of a run's target. */
  observed(run: string, observation: Observation): void {
    if (!this.#activeRuns.has(run)) return;
    const all = this.#observations.getOrInsert(run, []);
    const at = all.findIndex(({ isQueried }) => isQueried === observation.isQueried);
    if (at < 0) all.push(observation);
    else if (observation.atMs >= all[at]!.atMs) all[at] = observation;
  }

  /**
   * Gathers the final results of the runs that have ended. `read` returns cached results, so an agent that exits right
   * after a run would otherwise push an outdated verdict, or none.
   */
  async gatherFinal(): Promise<void> {
    if (this.exporterReadings.length === 0) return;
    const ended = this.#exportedRuns([]).filter((run) => run.hasEnded);
    if (ended.length === 0) return;
    // The read finds out which runs this agent reports. If it fails, the last push hits the same error and logs it.
    orElse(() => this.read(), []);
    const gathers = ended.map(({ record }) => this.#swarmMetrics.gatherFinal(record, this.#sources.now()));
    await within(FINAL_GATHER_MS, Promise.all(gathers));
  }

  /**
   * Records how long a run published by another agent took to arrive. Runs published before this agent started are
   * skipped, because this agent fetched those runs when it joined the swarm.
   */
  #recordDelivery(run: string, atMs: number): void {
    const { machine, uptimeMs } = this.#sources;
    const spec = machine.runs.get(run)?.spec;
    if (spec === undefined || spec.author === machine.self) return;
    const tookMs = atMs - spec.publishedAtMs;
    if (tookMs <= uptimeMs()) this.#delivery.record(tookMs);
  }

  /** Stores the final measurements of a run, so that they can still be exported after its end. */
  finished(measured: Measured): void {
    const atMs = this.#sources.now();
    // Old runs are also pruned here, because they would pile up in memory if the metrics were never read.
    this.#forgetFinished(atMs);
    this.#finished.set(measured.assignment.run, { measured, atMs });
    this.#reported.set(measured.assignment.run, atMs);
  }

  /** Stores the summary of a run that a command has judged, for example by its baselines. Only this agent may know it. */
  judged(summary: Summary): void {
    const { machine, now, pushMs } = this.#sources;
    const atMs = now();
    this.#forgetFinished(atMs);
    const { run, baseline } = summary;
    const record = machine.runs.get(run);
    const moment = { nowMs: atMs, pushMs, noQuorumSinceMs: null };
    const readings = record === undefined ? [] : reportReadings(record, summary, moment);
    if (baseline !== undefined && baseline.result !== "none") {
      const value = Number(baseline.result === "passed");
      readings.push({ meter: RUN_METERS.baselineOk, labels: [run], value, startMs: atMs });
    }
    this.#judged.set(run, { readings, atMs });
  }

  /** Stores what a setup or teardown that began at `startMs` has recorded. It is exported as a part of its run. */
  phaseEnded(run: string, series: readonly Series[], startMs: number): void {
    const endMs = this.#sources.now();
    this.#forgetFinished(endMs);
    const before = this.#phases.get(run) ?? { series: [], startMs };
    const plan = this.#sources.machine.runs.get(run)?.spec.plan.name ?? "";
    this.#phases.set(run, {
      plan,
      series: mergeSeries(before.series, byEndpoint().of(series)),
      startMs: before.startMs,
      endMs,
    });
  }

  #forgetFinished(nowMs: number): void {
    for (const [run, { atMs }] of this.#finished) if (nowMs - atMs > FINISHED_MS) this.#finished.delete(run);
    for (const [run, { atMs }] of this.#judged) if (nowMs - atMs > FINISHED_MS) this.#judged.delete(run);
    for (const [run, atMs] of this.#reported) {
      const isKnown = this.#sources.machine.runs.get(run) !== undefined;
      if (isKnown && (this.#activeRuns.has(run) || this.#swarmMetrics.awaitsEnd(run))) this.#reported.set(run, nowMs);
      else if (nowMs - atMs > FINISHED_MS) this.#reported.delete(run);
    }
    for (const [run, { endMs }] of this.#phases) {
      const isExported = this.#activeRuns.has(run) || this.#finished.has(run);
      if (!isExported && nowMs - endMs > FINISHED_MS) this.#phases.delete(run);
    }
  }

  stop(): void {
    this.#process.stop();
  }

  read(): Reading[] {
    const { machine, engine, now } = this.#sources;
    const nowMs = now();
    this.#forgetFinished(nowMs);
    const running = engine.measure();
    const ended = [...this.#finished.values()].map(({ measured }) => measured);
    const measured = [...ended, ...running];
    const isMeasured = (run: string) => measured.some((one) => one.assignment.run === run);
    for (const run of this.#details.keys()) if (!isMeasured(run) && !this.#phases.has(run)) this.#details.delete(run);
    for (const run of this.#foldings.keys()) if (!isMeasured(run)) this.#foldings.delete(run);
    const all = machine.memberShares();
    const share = all.find(({ member }) => member.id === machine.self)?.share ?? 0;
    const ofRuns = [
      ...measured.flatMap((one) => this.#runReadings(one, all.length)),
      ...[...this.#phases].flatMap(([run, { plan, series, startMs }]) =>
        isMeasured(run)
          ? []
          : readingsOfRun({ run, plan, scenarios: [] }, [], series, startMs, this.#detailOf(run, all.length)),
      ),
      ...running.flatMap(({ assignment }) => targetRates(assignment, share, nowMs)),
      ...running.flatMap(({ assignment }) => plannedVus(assignment, nowMs)),
      ...running.flatMap(({ assignment }) => setupAge(assignment, nowMs)),
      ...running.flatMap(({ assignment }) => this.#observedReadings(assignment, nowMs)),
      ...running.flatMap(({ assignment, threads }) => threadReadings(assignment.run, threads, assignment.startAtMs)),
      ...running.flatMap(({ assignment: { run, startAtMs } }) => this.#versionOf(run, startAtMs)),
    ];
    const judged = [...this.#judged.values()].flatMap(({ readings }) => readings);
    const ofSwarm = this.#swarmMetrics
      .read(this.#exportedRuns(running), { members: all, hasQuorum: machine.hasQuorum() }, nowMs)
      .filter(({ meter, labels }) => !(OF_REPORTS.has(meter) && this.#judged.has(labels[0]!)));
    return [
      ...ofRuns,
      ...totalsOf(ofRuns),
      ...ofRuns.filter(({ meter }) => meter === RUN_METERS.runInfo).flatMap((one) => this.#publicationOf(one)),
      ...ofSwarm,
      ...judged,
      ...this.#swarmReadings(all, share),
      ...this.#processReadings(),
      ...this.exporterReadings.flatMap((read) => read()),
    ];
  }

  /** Returns the runs that wait, go on or have just ended. This agent need not take part in them. */
  #exportedRuns(running: readonly Measured[]): ExportedRun[] {
    const { runs } = this.#sources.machine;
    const own = new Map(running.map((one) => [one.assignment.run, one]));
    return [...new Set([...this.#reported.keys(), ...own.keys()])].flatMap((run) => {
      const record = runs.get(run);
      const measured = own.get(run) ?? this.#finished.get(run)?.measured;
      // Agents that have lost their quorum form a new swarm after the run, and must still report how it ended.
      if (record === undefined || (measured === undefined && !runs.isOurs(record))) return [];
      const series = measured?.series.length ?? 0;
      const isOver = this.#finished.has(run) || !this.#activeRuns.has(run);
      return { record, series, isLean: this.#details.get(run) === "lean", hasEnded: isOver };
    });
  }

  #processReadings(): Reading[] {
    // The CPU time and memory of the script processes are added to the agent's own usage.
    const { cpuSeconds, residentBytes } = this.#sources.engine.sandboxUsage();
    return this.#process.read().map((reading) => {
      const { meter, value } = reading;
      const more =
        meter === HEALTH_METERS.cpu ? cpuSeconds : meter === HEALTH_METERS.residentMemory ? residentBytes : 0;
      return typeof value === "number" ? { ...reading, value: value + more } : reading;
    });
  }

  #runReadings({ assignment, totals, series }: Measured, members: number): Reading[] {
    const { run, plan, startAtMs } = assignment;
    const names = { run, plan: plan.name, scenarios: plan.scenarios.map(({ name }) => name) };
    const phases = this.#phases.get(run);
    const foldings = this.#foldings.getOrInsertComputed(run, () => [byEndpoint(), foldingBeyond(MAX_TAG_VALUES)]);
    const folded = foldings.reduce((list, folding) => folding.of(list), series);
    const all = phases === undefined ? folded : mergeSeries(folded, phases.series);
    // If setup ran on this agent, the counters started then. A later start time would look like a counter reset.
    const startMs = Math.min(startAtMs, phases?.startMs ?? startAtMs);
    return readingsOfRun(names, totals.scenarios, all, startMs, this.#detailOf(run, members));
  }

  #detailOf(run: string, members: number): Detail {
    const wanted =
      this.#sources.detail === "auto" ? (members > LEAN_ABOVE_MEMBERS ? "lean" : "full") : this.#sources.detail;
    return this.#details.getOrInsert(run, wanted);
  }

  #observedReadings({ run, plan, startAtMs }: Measured["assignment"], nowMs: number): Reading[] {
    const sinceMs = nowMs - (plan.observe?.intervalMs ?? 0) - OBSERVATION_GRACE_MS;
    const fresh = (this.#observations.get(run) ?? []).filter(({ atMs }) => atMs >= sinceMs);
    const common = { labels: [run], startMs: startAtMs };
    return fresh.flatMap(({ isQueried, values }) =>
      Object.entries(values).map(([name, value]): Reading => {
        if (isQueried) return { ...common, meter: RUN_METERS.observedQuery, labels: [run, name], value };
        if (name === "cpu") return { ...common, meter: RUN_METERS.observedCpu, value: value / 100 };
        return { ...common, meter: RUN_METERS.observedMemory, value };
      }),
    );
  }

  #publicationOf({ labels: [run], startMs }: Reading): Reading[] {
    const atMs = this.#sources.machine.runs.get(run!)?.spec.publishedAtMs;
    if (atMs === undefined) return [];
    return [{ meter: TOTAL_METERS.runPublish, labels: [run!], value: Math.round(atMs) / 1000, startMs }];
  }

  #versionOf(run: string, startMs: number): Reading[] {
    const record = this.#sources.machine.runs.get(run);
    return record === undefined
      ? []
      : [{ meter: RUN_METERS.planVersion, labels: [run], value: record.control.sequence, startMs }];
  }

  #swarmReadings(memberShares: readonly MemberShare[], share: number): Reading[] {
    const { version, machine, engine, network, clockOffsetMs, unmetPerSecond, runsRefused } = this.#sources;
    const counters = network.counters();
    const connections = engine.openCounts();
    const states = new Map<string, number>();
    for (const { state } of memberShares) states.set(state, (states.get(state) ?? 0) + 1);
    const reading = (meter: Meter, value: number, ...labels: string[]): Reading => ({
      meter,
      labels,
      value,
      startMs: this.#startMs,
    });
    return [
      reading(M.agentInfo, 1, version),
      ...[...states].map(([state, count]) => reading(M.members, count, state)),
      reading(M.quorum, machine.hasQuorum() ? 1 : 0),
      reading(M.otherSwarmRuns, this.#sources.otherSwarmRuns()),
      reading(M.share, share),
      reading(M.view, machine.view().number, hash32(machine.runs.lineage, 0).toString(16)),
      reading(M.resplits, this.#events.get("resplit") ?? 0),
      ...[...this.#events].map(([what, count]) => reading(M.events, count, what)),
      reading(M.clockOffset, clockOffsetMs() / 1000),
      reading(M.unmetRate, unmetPerSecond()),
      reading(M.connectionsOpen, connections.open),
      reading(M.connectionsOpened, connections.made),
      reading(M.requestsInFlight, connections.requests),
      ...counters.traffic.flatMap(({ carrier, direction, messages, bytes }) => [
        reading(M.gossipMessages, messages, carrier, direction),
        reading(M.gossipBytes, bytes, carrier, direction),
      ]),
      reading(M.gossipDuplicates, counters.gossip.duplicates),
      reading(M.gossipPeers, counters.gossip.listeners, "topic"),
      reading(M.gossipPeers, counters.gossip.mesh, "mesh"),
      { meter: M.gossipDelivery, labels: [], value: this.#delivery.extract(), startMs: this.#startMs },
      reading(M.links, counters.links),
      reading(M.framesDropped, counters.framesDropped),
      reading(M.framesRefused, counters.framesRefused),
      reading(M.membersRefused, counters.membersRefused),
      reading(M.framesUnheard, machine.untrustedFrames),
      reading(M.runsRefused, runsRefused()),
      reading(M.connectionsRefused, counters.connectionsRefused),
      reading(M.peersRefused, counters.peersRefused),
      ...Object.entries(machine.dropped).map(([what, count]) => reading(M.dropped, count, what)),
    ];
  }
}

/** Returns the swarm-wide number of VUs that is planned now, for each closed-model scenario with a duration. */
function plannedVus(assignment: Measured["assignment"], nowMs: number): Reading[] {
  const { run, plan, startAtMs, endAtMs, factors, starts } = assignment;
  return withStarts(plan, starts).scenarios.flatMap((scenario) => {
    const { name, executor } = scenario;
    if (!hasVuTime(executor)) return [];
    const value = nowMs < endAtMs ? vusNow(scenario, factors ?? [], nowMs - startAtMs) : 0;
    return [{ meter: RUN_METERS.plannedVus, labels: [run, labelValue(name)], value, startMs: startAtMs }];
  });
}

function setupAge({ run, startAtMs, setupDataAtMs }: Measured["assignment"], nowMs: number): Reading[] {
  if (setupDataAtMs === undefined) return [];
  return [{ meter: RUN_METERS.setupAge, labels: [run], value: (nowMs - setupDataAtMs) / 1000, startMs: startAtMs }];
}

/** Returns this agent's current target rate for each arrival-rate scenario. Closed-model scenarios have no rate. */
function targetRates(
  { run, plan, startAtMs, endAtMs, factors, segments, starts }: Measured["assignment"],
  share: number,
  nowMs: number,
): Reading[] {
  return withRates(withStarts(plan, starts), factors).scenarios.flatMap(
    ({ name, executor, startTimeMs, firstPlace }) => {
      if (!("curve" in executor)) return [];
      const isRunning = nowMs >= startAtMs && nowMs < endAtMs;
      const { connections } = executor;
      const part =
        connections === undefined
          ? share
          : usersOf(stripeAt(segments, nowMs), connections, firstPlace).length / connections;
      const value = isRunning ? part * curveOf(executor).rateAt(nowMs - startAtMs - startTimeMs) : 0;
      return [{ meter: RUN_METERS.targetRate, labels: [run, labelValue(name)], value, startMs: startAtMs }];
    },
  );
}
