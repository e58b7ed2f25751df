// Assembles one agent from the core, the network and the load engine. No other file depends on all three.

import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { PlanDiagnostic } from "../common/diagnostic.ts";
import type { LoadswarmError } from "../common/errors.ts";
import { isJoinKey } from "../common/join-key.ts";
import { timeText } from "../common/time-text.ts";
import { ownVersion } from "../common/version.ts";
import { ANY_POINTS } from "../core/aggregation/series-cursor.ts";
import type { Reply, SwarmEvent } from "../core/events.ts";
import type { MemberId, RunRecord } from "../core/records.ts";
import { ownerOf } from "../core/runs/actions.ts";
import { needsPreparation } from "../core/runs/phase-record.ts";
import { isActive, isDraining, runStateAt } from "../core/runs/run-record.ts";
import { factorNow } from "../core/runs/scale-factors.ts";
import type { Summary } from "../core/summary-type.ts";
import { PROTOCOL_LEVEL } from "../core/view/levels.ts";
import { LoadEngine } from "../engine/engine.ts";
import type { Measured } from "../engine/recording/report.ts";
import { NO_INPUTS } from "../engine/resources.ts";
import { ENGINE_TOOLS } from "../engine/threads/tools.ts";
import { vuLimitWarning } from "../engine/threads/vu-limit.ts";
import { type Network, type NetworkEvents, SOLO } from "../mesh/network.ts";
import type { Reading } from "../metrics/catalogue/reading.ts";
import type { Snapshot } from "../metrics/results.ts";
import { Unmet } from "../metrics/unmet-rate.ts";
import { TargetGuard } from "../net/guard.ts";
import { phaseTimeoutMs } from "../plan/phase-limits.ts";
import { requiredLevel } from "../plan/required-level.ts";
import { notRunnable } from "../plan/runnable.ts";
import type { Ramp } from "../plan/schedule/scaling.ts";
import type { Assignment } from "../plan/schedule/schedule.ts";
import { maskUrl } from "../plan/syntax/secrets.ts";
import type { BlobRef, Plan } from "../plan/types.ts";
import { withOutcome } from "../summary/judging/verdict.ts";
import { withoutTables } from "../summary/live-tables.ts";
import { hasEnded } from "../summary/state.ts";
import { allowTimestamps } from "../timing/kernel-timestamps.ts";
import type { Operators } from "../wire/permit.ts";
import { MAX_PLAN_BYTES, planHash } from "../wire/plan-hash.ts";
import { rememberPlan, withLevel } from "../wire/runs.ts";
import type { CheckedConfig } from "./config/config.ts";
import { CostMeter, usageOf } from "./cost-meter.ts";
import type { History } from "./history/history.ts";
import type { Judgement, StoredRun } from "./history/stored-run.ts";
import { createLog, type Logger } from "./log.ts";
import { AgentMetrics } from "./metrics/agent-metrics.ts";
import { type Push, startPushes } from "./metrics/push.ts";
import { AgentSamples } from "./metrics/samples.ts";
import { operatorsOf } from "./operators.ts";
import { PendingLoad } from "./pending-load.ts";
import { checkFactor, checkPublishRequest, factorOf, rampOf } from "./permission.ts";
import type { PhaseWait } from "./phase-wait.ts";
import { QuorumWarning } from "./quorum-warning.ts";
import { readPlan } from "./read-plan.ts";
import { RefusalWarning } from "./refusal-warning.ts";
import {
  KEY_REUSED,
  KEY_SPENT,
  needsUpgrade,
  NoQuorumError,
  notScaled,
  TOO_LARGE,
  TOO_MANY_RUNS,
  unexpected,
  unknownRun,
} from "./refusals.ts";
import { latestFirst, type RunView, targetOf } from "./run-view.ts";
import type { RunLogs } from "./runs/logs.ts";
import { AgentMessages } from "./runs/messages.ts";
import { SharedValues } from "./runs/shared-values.ts";
import type { RunSupport } from "./runs/support.ts";
import { SwarmClock } from "./runtime/clock.ts";
import { Shell, type ShellOptions } from "./runtime/shell.ts";
import type { StateFile } from "./runtime/state-file.ts";
import { type StopOptions, type Stopped, stopRuns } from "./stop.ts";
import { runToJoin, survivingRun } from "./surviving-run.ts";
import { refusedTargets } from "./target-check.ts";
import { zonesRefusal, zoneWarnings } from "./zone-checks.ts";

/** The list of runs waits this long for the members. A higher value would delay `status` while one of them is silent. */
const LIST_WAIT_MS = 2000;

/** A swarm starts a run this long after its publication. A plan reaches 200 agents in well under half a second. */
const START_LEAD_MS = 2000;
/** The longest start delay that slow-starting load threads can cause. It keeps one stall from delaying a run further. */
const MAX_START_LEAD_MS = 10_000;
/**
 * A solo agent starts a run this long after its publication, unless its load threads precompile first. The threads are
 * already running, so a few turns of the event loop are enough.
 */
const SOLO_START_LEAD_MS = 20;
/** The load threads get this long to receive the result of `setup`. A lower value could drop the first iteration. */
const LEAD_AFTER_SETUP_MS = 400;

export type Published =
  | {
      readonly ok: true;
      readonly run: RunRecord;
      readonly created: boolean;
      readonly warnings: readonly PlanDiagnostic[];
    }
  /** `needsUpgrade` is true if the plan is valid, but some members are too old for it. */
  | {
      readonly ok: false;
      readonly faults: readonly PlanDiagnostic[];
      readonly needsZones?: true;
      readonly needsUpgrade?: true;
    };

export interface MemberView {
  readonly id: MemberId;
  readonly name: string;
  readonly zone: string;
  /** "alive", "left" while the member is leaving, or "unreachable" if this agent has not heard from it lately. */
  readonly state: string;
  readonly weight: number;
  readonly share: number;
  readonly api: string;
  /** A member whose `protocolLevel` is below this agent's is `outdated`, and cannot run plans with newer features. */
  readonly protocolLevel: number;
  readonly outdated: boolean;
  /** Set only if the member has been short of CPU in the last 10 s. */
  readonly shortOfCpu?: true;
}

export class Agent {
  readonly member: MemberId;
  readonly log: Logger;
  readonly samples: AgentSamples;
  readonly messages: AgentMessages;
  readonly #values: SharedValues;
  readonly #pending: PendingLoad;
  readonly #operators: Operators;
  readonly #startLeadMs: number;
  readonly #shell: Shell;
  readonly #network: Network;
  readonly #engine: LoadEngine;
  readonly #clock = new SwarmClock();
  readonly #guard: TargetGuard;
  readonly #config: CheckedConfig;
  readonly #stateFile: StateFile | null;
  #support: RunSupport | null = null;
  #loadingSupport: Promise<RunSupport> | null = null;
  #history: History | null = null;
  #loadingHistory: Promise<History> | null = null;
  readonly #unmet = new Unmet();
  readonly #cost = new CostMeter();
  readonly #metrics: AgentMetrics;
  #pushes: readonly Push[] = [];
  readonly #listeners = new Set<(event: SwarmEvent) => void>();
  /** Each promise resolves when this agent's part of the run with that id has ended. */
  readonly #waiting = new Map<string, PromiseWithResolvers<void>>();

  private constructor(
    config: CheckedConfig,
    apiUrl: string,
    network: Network,
    member: MemberId,
    log: Logger,
    operators: Operators,
    stateFile: StateFile | null = null,
  ) {
    this.#stateFile = stateFile;
    this.member = member;
    this.log = log;
    this.#config = config;
    this.#operators = operators;
    this.#startLeadMs = config.listen === null ? SOLO_START_LEAD_MS : START_LEAD_MS;
    this.#network = network;
    this.#guard = new TargetGuard(config.guard);
    const [quorumWarning, refusalWarning] = [new QuorumWarning(log, this.#clock), new RefusalWarning(log)];
    this.#engine = new LoadEngine({
      member,
      workers: config.workers,
      hasMesh: config.listen !== null,
      clockBaseMs: this.#clock.baseMs,
      guard: config.guard,
      scriptMemoryBytes: config.scriptMemoryBytes ?? undefined,
      programs: config.programs,
      inputsOf: (run) => this.#support?.preparations.inputsOf(run) ?? NO_INPUTS,
      wantsSamples: (plan) => this.samples.areWantedFor(plan),
      onSamples: (run, batch) => this.samples.take(run, batch),
      onAbort: (run, reason, isException) => this.#shell.input({ kind: "abort", run, reason, isException }),
      onHolds: (run, holds) => this.#shell.input({ kind: "holds", run, holds }),
      onVuEvent: (event) => this.#shell.input(event),
      gather: (run) => this.#gather(run, undefined, ANY_POINTS),
      share: (run, request) => this.#values.share(run, request),
      mailboxOf: (run) => this.messages.mailboxOf(run),
      onQuit: (run) => this.#shell.input({ kind: "abort", run, reason: "", isFinished: true }),
      onLog: (run, lines) => this.#shell.input({ kind: "log", run, lines }),
      onSnapshot: (snapshot) => {
        this.#unmet.take(snapshot);
        this.#shell.input({ kind: "report", snapshot: this.#withCost(snapshot) });
        quorumWarning.check(snapshot.run, this.#shell.machine);
        refusalWarning.check(snapshot, this.#shell.machine.runs.get(snapshot.run)?.spec.plan.targets ?? []);
      },
      onReleasing: (released) => this.#shell.holdFrames(released),
      onFinished: (measured) => this.#finished(measured),
      onError: (error) => log.error({ err: error }, "a load thread failed and was replaced"),
    });
    this.#shell = new Shell({
      self: this.#describeSelf(apiUrl),
      clock: this.#clock,
      network,
      log,
      assign: (assignment) => this.#whenComplete(assignment.run, () => this.#assign(assignment)),
      pass: (pass) => this.#engine.takePass(pass),
      lease: (untilMs, shareKeptSinceMs) => {
        this.#engine.setLease(untilMs, shareKeptSinceMs);
        quorumWarning.setLease(untilMs);
      },
      clockOffset: (offsetMs) => this.#setClockOffset(offsetMs),
      event: (event) => this.#event(event),
      store: (state) => stateFile?.write(state),
      runEffect: (effect) => void this.support().then(({ work }) => work.take(effect)),
      broken: (error) => this.#broken(error),
    });
    this.#metrics = this.#createMetrics(config);
    this.samples = new AgentSamples(network.samples, this.#shell.machine);
    this.messages = new AgentMessages(network.messages, this.#shell.machine);
    this.#values = new SharedValues(network.values, this.#shell.machine);
    this.#pending = this.#createPendingLoad(config);
  }

  #createPendingLoad({ name, planAtStart }: CheckedConfig): PendingLoad {
    const { machine } = this.#shell;
    const others = () =>
      machine
        .memberShares()
        .filter(({ member }) => member.id !== this.member)
        .map(({ member }) => ({ id: member.id, name: member.name || member.id }));
    const hasLeft = (id: MemberId) => machine.members.get(id)?.state === "left";
    const peer = (id: MemberId) => (this.#shell.isMember(id) && !hasLeft(id) ? machine.members.get(id) : undefined);
    return new PendingLoad({ agent: this, name, planAtStart, network: this.#network.stops, others, peer, hasLeft });
  }

  /**
   * Starts an agent, which listens for peers and joins the swarm. `apiUrl` is advertised to the other members. Throws
   * ADDRESS_IN_USE and configuration errors.
   */
  static async start(config: CheckedConfig, apiUrl: string): Promise<Agent> {
    const log = createLog(config.logLevel, config.name, config.node);
    const operators = operatorsOf(config, log);
    if (config.workersWarning !== null) log.warn(config.workersWarning);
    allowTimestamps(config.usesTimestamps);
    if (config.listen === null) {
      const solo = new Agent(config, apiUrl, SOLO, `solo-${randomBytes(8).toString("hex")}`, log, operators);
      // A solo agent starts its only run immediately, so start the load threads now. A script needs a sandbox instead;
      // if the sandbox fails to start, the error is reported later, when the run is prepared. A test that runs in an
      // external program, such as Python, needs neither.
      if (config.allowScripts && Object.keys(config.programs).length === 0)
        solo.#engine.prepare("script").catch(() => {});
      else if (!config.allowScripts) await solo.#engine.prepare();
      await solo.#startPushes(config);
      solo.#shell.start();
      return solo;
    }
    const { Mesh } = await import("../mesh/mesh.ts");
    const { listen, advertise, join, joinNames, swarmKey } = config;
    const mesh = await Mesh.create({ listen, advertise, join, joinNames, swarmKey, log, operators });
    const { StateFile } = await import("./runtime/state-file.ts");
    const owner = { id: mesh.self, key: mesh.key, boundTo: mesh.boundTo };
    const stateFile = config.stateDir === null ? null : StateFile.open(config.stateDir, owner, log);
    const agent = new Agent(config, apiUrl, mesh, mesh.self, log, operators, stateFile);
    const services = [agent.samples, agent.messages, agent.#values, agent.#pending];
    await Promise.all([agent.support(), agent.#loadHistory(), ...services.map((one) => one.serve())]).catch(
      async (cause: unknown) => {
        await agent.close();
        throw cause;
      },
    );
    await mesh.start(agent.#shell satisfies NetworkEvents);
    await agent.#startPushes(config);
    agent.#shell.start();
    log.info({ member: mesh.self, listen: mesh.addresses, api: apiUrl }, "agent is up");
    return agent;
  }

  /** Returns the libp2p addresses (multiaddrs) at which other agents can reach this agent. */
  get addresses(): readonly string[] {
    return this.#network.addresses;
  }

  /** Returns the current values of all metrics that this agent exports. */
  readings(): Reading[] {
    return this.#metrics.read();
  }

  /** Returns the name that identifies this swarm in permits, which operators sign to allow a run. */
  get swarm(): string {
    return this.#operators.swarm;
  }

  get asksOperators(): boolean {
    return this.#operators.areRequired;
  }

  /**
   * Publishes a plan (YAML or JSON) to the swarm, or returns all of its errors. Publishing again with the same
   * idempotency `key` returns the same run. Throws KEY_MISSING if this agent requires a permit and has no valid one,
   * and a NoQuorumError if the run would be new and no quorum responds. `origins` lists the origins that a script is
   * known to send requests to. Throws TARGET_REFUSED if one of them is not allowed. `after` is the run that this one
   * continues, so that a stop between the two holds.
   */
  async publish(
    text: string,
    key: string | null,
    permit: string | null = null,
    origins: readonly string[] = [],
    by?: string,
    after: string | null = null,
  ): Promise<Published> {
    const parsed = await readPlan(text);
    if (!parsed.ok) return parsed;
    const refused = await refusedTargets(parsed.plan, origins, this.#guard, this.#config.zone);
    const faults = [...notRunnable(parsed.plan), ...refused];
    if (faults.length > 0) return { ok: false, faults };
    const { level, features } = requiredLevel(parsed.plan);
    if (Buffer.byteLength(withLevel(parsed.document, level)) > MAX_PLAN_BYTES)
      return { ok: false, faults: [TOO_LARGE] };
    const warnings = [
      ...parsed.warnings,
      ...this.#overVuLimit(parsed.plan),
      ...zoneWarnings(parsed.plan, this.members()),
    ];
    const hash = planHash(parsed.document);
    const request = { plan: parsed.plan, planHash: hash, key, permit };
    checkPublishRequest(request, this.#operators, this.#clock.nowMs(), this.#startLeadMs);
    const hasNeeds = needsPreparation({ ...parsed, level });
    const unready = hasNeeds ? await (await this.support()).preparations.beforePublishing(request) : [];
    if (unready.length > 0) return { ok: false, faults: unready };
    const threadsLeadMs = await this.#preload(parsed.plan);
    // Check the permit again: copying files and loading libraries took time, and the permit must outlast the run.
    const nowMs = this.#clock.nowMs();
    const hashOfKey = checkPublishRequest(request, this.#operators, nowMs, this.#startLeadMs);
    const joins = permit === null && isJoinKey(key);
    const active = runToJoin(this.#shell.machine.runs.active(nowMs), request);
    if (active !== undefined) return { ok: true, run: active, created: false, warnings };
    const reply = await this.#shell.request({
      kind: "publish",
      joins,
      by,
      plan: parsed.plan,
      document: parsed.document,
      planHash: hash,
      keyHash: hashOfKey,
      leadMs: Math.max(
        threadsLeadMs,
        this.#engine.leadMs(parsed.plan),
        phaseTimeoutMs(parsed.plan, "setup") === null ? 0 : LEAD_AFTER_SETUP_MS,
      ),
      needsQuorum: true,
      level,
      ...(permit === null ? {} : { permit }),
    });
    if (reply.kind !== "published") return this.#refusalOf(reply, features);
    if (reply.run.spec.planHash !== hash) return { ok: false, faults: [KEY_REUSED] };
    rememberPlan(hash, reply.run.spec.plan);
    if (after !== null && reply.created) await this.#pending.follow(after, reply.run.spec.id);
    const askMembers = () => this.#gather(reply.run.spec.id);
    const { run, created } = joins
      ? await survivingRun(reply, this.#shell.machine.runs, askMembers, () => this.#clock.nowMs())
      : reply;
    return { ok: true, run, created, warnings };
  }

  #refusalOf(reply: Reply, features: readonly string[]): Published {
    if (reply.kind === "noQuorum") throw new NoQuorumError("the plan was not published");
    if (reply.kind === "tooManyRuns") return { ok: false, faults: [TOO_MANY_RUNS] };
    if (reply.kind === "keySpent") return { ok: false, faults: [KEY_SPENT] };
    if (reply.kind === "missingZones")
      return { ok: false, faults: [zonesRefusal(reply.zones, this.members())], needsZones: true };
    if (reply.kind !== "needsUpgrade") throw unexpected(reply);
    const names = reply.members.map((id) => this.#shell.machine.members.get(id)?.name || id);
    return { ok: false, faults: [needsUpgrade(features, names)], needsUpgrade: true };
  }

  /**
   * Starts this agent's load threads and loads the plan's libraries in them, so that the first iterations start on
   * time. Returns how long the other members need to do the same. On a busy machine that exceeds `START_LEAD_MS`.
   */
  async #preload(plan: Plan): Promise<number> {
    const beforeMs = this.#clock.localMs();
    await this.#engine.preloadFlows(plan);
    const othersMs = this.#shell.machine.view().members.length > 1 ? 2 * (this.#clock.localMs() - beforeMs) : 0;
    return Math.min(MAX_START_LEAD_MS, othersMs);
  }

  /** Stores a file for a plan that is about to be published. Throws PLAN_TOO_LARGE, or UNREACHABLE if there is no room. */
  async addBlob(bytes: Uint8Array): Promise<BlobRef> {
    return (await this.support()).store.add(bytes);
  }

  /** Returns the part of the agent that handles files, scripts, secrets and phases. It is loaded when first needed. */
  support(): Promise<RunSupport> {
    return (this.#loadingSupport ??= import("./runs/support.ts").then(async ({ RunSupport }) => {
      this.#support = new RunSupport({
        config: this.#config,
        shell: this.#shell,
        engine: this.#engine,
        network: this.#network,
        metrics: this.#metrics,
        log: this.log,
        nowMs: () => this.#clock.nowMs(),
        released: (run) => this.#released(run),
      });
      await this.#support.start();
      return this.#support;
    }));
  }

  /** Returns the lines that a run has logged in the whole swarm, oldest first. Throws RUN_UNKNOWN. */
  async logs(run: string, after = 0): Promise<RunLogs> {
    const { LOG_DELAY_MS, pageOfLogs } = await import("./runs/logs.ts");
    const { machine } = this.#shell;
    const nowMs = this.#clock.nowMs();
    const state = runStateAt(this.#recordOf(run), nowMs);
    const mayGrow = machine.view().members.length > 1 && !hasEnded({ state });
    const untilMs = mayGrow ? nowMs - LOG_DELAY_MS : Number.POSITIVE_INFINITY;
    return pageOfLogs(machine.logs(run), after, untilMs, (id) => machine.members.get(id)?.name || id);
  }

  /**
   * Waits until this agent knows the run, or until news of the run should have arrived. Behind a load balancer, a
   * request about a run can reach an agent before the run's record does.
   */
  async untilKnown(run: string): Promise<void> {
    const { machine } = this.#shell;
    if (run === "all" || machine.view().members.length <= 1) return;
    for (let waitedMs = 0; waitedMs < START_LEAD_MS / 2 && machine.runs.get(run) === undefined; waitedMs += 50)
      await sleep(50);
  }

  /** Returns the JSON text that a run's setup returned, or null. Throws RUN_UNKNOWN. */
  async setupData(run: string): Promise<string | null> {
    if (this.#shell.machine.runs.get(run) === undefined) throw this.#unknownRun(run);
    return (await this.support()).setupResults.read(run);
  }

  /**
   * Returns a run's summary, gathered from the whole swarm or read from the history. While the run is live, the
   * per-step tables may be omitted if the caller already has those of `tablesAtSeconds`, and so may the points of
   * the time series that the cursor `seriesAfter` covers. Throws RUN_UNKNOWN.
   */
  async summary(run: string, tablesAtSeconds?: number, seriesAfter?: string): Promise<Summary> {
    const summary = await this.#bestSummary(run, tablesAtSeconds, seriesAfter);
    return summary.outcome === undefined ? withOutcome(summary) : summary;
  }

  /**
   * Stores a command's verdict on an ended run, or that the run is accepted, and returns its summary. The first verdict
   * stays. Throws RUN_UNKNOWN, or RUN_FIXED if the run has not ended or cannot be a baseline.
   */
  async judge(run: string, added: Judgement): Promise<Summary> {
    const [history, { checkJudgement }] = await Promise.all([this.#loadHistory(), import("./history/judgements.ts")]);
    const summary = await this.#bestSummary(run);
    checkJudgement(summary, added);
    if (added.outcome === undefined || summary.outcome === undefined) {
      const record = this.#shell.machine.runs.get(run);
      await history.judge(record === undefined ? await this.#stored(run) : { record, summary }, added);
      if (added.baseline !== undefined) this.#metrics.compared(summary.run, added.baseline.result);
    }
    return this.summary(run);
  }

  async #bestSummary(run: string, tablesAtSeconds?: number, seriesAfter?: string): Promise<Summary> {
    const record = this.#shell.machine.runs.get(run);
    if (record === undefined) return this.#stored(run).then(({ summary, judgement }) => ({ ...summary, ...judgement }));
    const summary = await this.#gather(run, tablesAtSeconds, seriesAfter).catch(async (error: unknown) => {
      // Fall back to the history: an agent can know a run of an earlier swarm without having any of its results.
      const stored = await this.#history?.readOf(record);
      if (!stored) throw error;
      return stored.summary;
    });
    if (!hasEnded(summary)) return summary;
    return this.#history?.settle(record, summary) ?? summary;
  }

  /** Returns the plan of a run with its credentials masked. Throws RUN_UNKNOWN. */
  async plan(run: string): Promise<unknown> {
    const record = this.#shell.machine.runs.get(run);
    return record === undefined ? (await this.#stored(run)).plan : (await this.#loadHistory()).planOf(record);
  }

  async storedStates(run: string): Promise<RunView["state"][]> {
    return (await this.#loadHistory()).statesOf(run);
  }

  async #stored(run: string): Promise<StoredRun> {
    const stored = await this.#history?.read(run);
    if (!stored) throw this.#unknownRun(run);
    return stored;
  }

  /** A solo agent loads the history only to list its runs, so that a plain run starts sooner. */
  #loadHistory(): Promise<History> {
    return (this.#loadingHistory ??= import("./history/history.ts").then(async ({ History }) => {
      const { machine } = this.#shell;
      this.#history = new History({
        config: this.#config.history,
        self: this.member,
        network: this.#network.calls,
        log: this.log,
        members: () => machine.memberShares().flatMap(({ member, state }) => (state === "alive" ? [member] : [])),
        record: (run) => machine.runs.get(run),
        // The history needs only the final summary. Infinity leaves out the per-step tables while the run is still
        // live.
        gather: (run) => this.#gather(run, Number.POSITIVE_INFINITY),
      });
      await this.#history.start();
      return this.#history;
    }));
  }

  async #gather(run: string, tablesAtSeconds?: number, seriesAfter?: string): Promise<Summary> {
    const tables = tablesAtSeconds !== undefined && { tablesAtMs: 1000 * tablesAtSeconds };
    const reply = await this.#shell.request({ kind: "summarise", run, seriesAfter, ...tables });
    if (reply.kind === "unknownRun") throw this.#unknownRun(run);
    if (reply.kind !== "summary") throw unexpected(reply);
    const isLive = !hasEnded(reply.summary);
    if (reply.isFolded && !isLive) return this.#gather(run);
    const summary = reply.isFolded ? withoutTables(reply.summary, tablesAtSeconds!) : reply.summary;
    // Add `noQuorum` only while the run is live, because a final summary must be the same on every agent.
    return isLive && !this.hasQuorum() ? { ...summary, noQuorum: true } : summary;
  }

  /** Stops one run, or every run if `run` is "all". Throws RUN_UNKNOWN. */
  async stop(run: string, options: StopOptions = {}): Promise<Stopped> {
    const [ofRuns, pending] = await Promise.all([
      stopRuns(this.#shell, run, options, this.#clock.nowMs()),
      run === "all" ? this.#pending.stop(options) : null,
    ]);
    if (ofRuns === null) throw this.#unknownRun(run);
    const both = (key: "stopped" | "unreached"): string[] => [
      ...ofRuns[key],
      ...new Set(pending?.[key]).difference(new Set(ofRuns[key])),
    ];
    return { ...ofRuns, stopped: both("stopped"), unreached: both("unreached") };
  }

  /** The last stop of all runs that came while the plan of `--publish` had no run. */
  get stopOfOwnPlan(): StopOptions | undefined {
    return this.#pending.stopOfOwnPlan;
  }

  /**
   * Sets the rate of a run to `factor` times its planned rate. Resolves to the time at which the change takes effect,
   * or null if the run is still waiting for agents. Throws RUN_UNKNOWN, RUN_FIXED, USAGE, KEY_MISSING or UNREACHABLE.
   */
  async scale(
    run: string,
    factor: number,
    by?: string,
    ramp?: Omit<Ramp, "from">,
  ): Promise<{ readonly fromMs: number | null }> {
    checkFactor(this.#recordOf(run), factor, this.#operators);
    const reply = await this.#shell.request({ kind: "scale", run, factor, ramp, by });
    if (reply.kind === "unknownRun") throw this.#unknownRun(run);
    if (reply.kind === "noQuorum") throw new NoQuorumError("the rate was not changed");
    if (reply.kind === "notScaled") throw notScaled(run, reply.because);
    if (reply.kind !== "scaled") throw unexpected(reply);
    this.log.info({ run, factor }, "the rate of a run was changed");
    return reply;
  }

  /** Ramps a run to `vus` VUs in the whole swarm and keeps it there. Throws the same errors as `scale`. */
  async ramp(
    run: string,
    vus: number,
    spawnRate: number,
    by?: string,
  ): Promise<{ factor: number; fromMs: number | null }> {
    const { factor, ramp } = rampOf(this.#recordOf(run), vus, spawnRate, this.#clock.nowMs());
    return { factor, fromMs: (await this.scale(run, factor, by, ramp)).fromMs };
  }

  /** Returns a run's plan document as published, or null if the run is unknown or remains only in the history. */
  documentOf(run: string): string | null {
    return this.#shell.machine.runs.get(run)?.spec.document ?? null;
  }

  /**
   * Returns the factor that brings a run to a number of VUs, or of iterations per second, in the whole swarm. Throws
   * RUN_UNKNOWN or RUN_FIXED.
   */
  factorFor(run: string, level: Parameters<typeof factorOf>[1]): number {
    return factorOf(this.#recordOf(run), level, this.#clock.nowMs());
  }

  /** Resolves when this agent's part of a newly published run has ended, including the run's teardown. */
  untilOver(run: string): Promise<void> {
    return this.#waiting.getOrInsert(run, Promise.withResolvers()).promise;
  }

  /** Returns the members of the agreed view, each with its current share of the load. */
  members(): MemberView[] {
    const { machine } = this.#shell;
    return machine.memberShares().map(({ member: { id, name, zone, weight, api }, share, state, isShortOfCpu }) => ({
      id,
      name,
      zone,
      state,
      weight,
      share,
      api,
      protocolLevel: machine.levelOf(id),
      outdated: machine.levelOf(id) < PROTOCOL_LEVEL,
      ...(isShortOfCpu && { shortOfCpu: true as const }),
    }));
  }

  /** Returns false while this agent cannot reach a quorum of its swarm. Returns true if it is alone or still joining. */
  hasQuorum(): boolean {
    return this.#shell.machine.hasQuorum();
  }

  /** Counts the active runs of another swarm. This agent cannot join that swarm, or waits until one swarm is idle. */
  otherSwarmRuns(): number {
    return this.runs().filter(({ otherSwarm }) => otherSwarm).length;
  }

  /** Returns the factor by which this agent extends its timeouts while a member is, or recently was, short of CPU. */
  slowdown(): number {
    return this.#shell.slowdown().factor;
  }

  /** Returns the runs that this agent knows, newest first. */
  runs(): RunView[] {
    const now = this.#clock.nowMs();
    const views = this.#shell.machine.runs.all().map((run): [RunView, number] => [
      {
        run: run.spec.id,
        plan: run.spec.plan.name,
        state: runStateAt(run, now),
        startsAt: timeText(run.control.startAtMs),
        factor: factorNow(run, now),
        ...ownerOf(run.control),
        ...targetOf(run.spec.plan.targets.map(maskUrl)),
        ...(this.#shell.machine.runsInOtherSwarm(run) && isActive(run, now) && { otherSwarm: true as const }),
      },
      run.spec.publishedAtMs,
    ]);
    return latestFirst(views);
  }

  /** Like `runs()`, but asks the members, so that a run whose iterations outlast its end is listed as running. */
  gatheredRuns(): Promise<RunView[]> {
    const checked = async (view: RunView): Promise<RunView> => {
      const record = this.#shell.machine.runs.get(view.run)!;
      if (!hasEnded(view) || !isDraining(record, this.#clock.nowMs())) return view;
      const gathered = this.#gather(view.run, Infinity).catch(() => view);
      const { state } = await Promise.race([gathered, sleep(LIST_WAIT_MS, view, { ref: false })]);
      return state === "running" ? { ...view, state } : view;
    };
    return Promise.all(this.runs().map(checked));
  }

  /** Returns the result of `gatheredRuns()` with verdicts added, and runs from the history, up to `limit` in total. */
  async runsWithHistory(limit: number): Promise<RunView[]> {
    return (await this.#loadHistory()).list(await this.gatheredRuns(), limit);
  }

  /** Subscribes to future swarm events and returns a function that unsubscribes. */
  listen(listener: (event: SwarmEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Returns whether this agent is running a setup or a teardown. */
  isInPhase(): boolean {
    return this.#shell.machine.isInPhase();
  }

  /**
   * Leaves the swarm gracefully: other agents take over this agent's load, running iterations finish, and the results
   * are replicated. An agent without peers closes immediately. Without `phase`, a setup or teardown is abandoned.
   */
  async leave(phase?: PhaseWait): Promise<void> {
    await this.#history?.handOver();
    await phase?.untilOver();
    if (this.#shell.machine.memberShares().length > 1) {
      this.#shell.input({ kind: "leave" });
      await this.#shell.left;
    }
    await this.close();
  }

  /** Shuts this agent down immediately, without handing its share of the load over to other agents. */
  async close(): Promise<void> {
    this.#shell.stop();
    this.#stateFile?.close();
    this.#support?.close();
    this.#history?.close();
    await this.#engine.close();
    await Promise.all([...this.#pushes.map((push) => push.leave()), this.samples.drain(), this.messages.drain()]);
    this.#metrics.stop();
    await this.#network.stop();
  }

  #setClockOffset(offsetMs: number): void {
    this.#clock.setOffset(offsetMs);
    this.#engine.setClockOffset(offsetMs);
  }

  #describeSelf(api: string): ShellOptions["self"] {
    const { name, zone, workers: weight } = this.#config;
    const { addresses } = this.#network;
    return {
      id: this.member,
      name,
      zone,
      node: this.#config.node,
      addresses,
      api,
      weight,
      startLeadMs: this.#startLeadMs,
      startsCold: true,
      level: PROTOCOL_LEVEL,
      ...(this.#stateFile?.inherited && { inherited: this.#stateFile.inherited }),
    };
  }

  /** Calls `action` once this agent has the result of the run's setup, which may still be downloading. */
  #whenComplete(run: string, action: () => void): void {
    if (this.#support?.preparations.has(run) === true) this.#support.setupResults.whenHeld(run, action);
    else action();
  }

  #assign(assignment: Assignment): void {
    const { run, plan } = assignment;
    this.#engine.assign(assignment);
    if (plan.observe !== undefined)
      void this.support().then((support) => this.#isInEngine(run) && support.observe(run, plan));
  }

  /**
   * Stops the load and exits after a failed assertion, because sending the wrong load is worse than a restart. Ending
   * the lease (the permission to send load) is not enough, because a plan with `onMinority: hold` ignores the lease.
   * The other members take over as they do after a crash.
   */
  #broken(error: Error): void {
    this.log.error({ invariant: error.message }, "an assertion has failed, so this agent stops its load and exits");
    void this.#engine.close();
    // Throw on the next tick, where no caller can catch the error, so that the process exits with code 1.
    process.nextTick(() => {
      throw error;
    });
  }

  #withCost(snapshot: Snapshot): Snapshot {
    const plan = this.#shell.machine.runs.get(snapshot.run)?.spec.plan;
    const processes = plan && ENGINE_TOOLS.of(plan).cost?.processes?.maxPerAgent(plan);
    return this.#cost.addTo(snapshot, usageOf(this.#engine, plan?.hasCode === true), processes ?? this.#config.workers);
  }

  #isInEngine(run: string): boolean {
    return this.#engine.measure().some(({ assignment }) => assignment.run === run);
  }

  #finished(measured: Measured): void {
    this.#metrics.finished(measured);
    const { run } = measured.assignment;
    this.#support?.stopObserving(run);
    if (this.#support?.preparations.has(run) !== true) this.#waiting.get(run)?.resolve();
  }

  /** Resolves `untilOver` for a run that is not in the engine, such as a run whose setup failed. */
  #released(run: string): void {
    if (!this.#isInEngine(run)) this.#waiting.get(run)?.resolve();
  }

  #createMetrics(config: CheckedConfig): AgentMetrics {
    return new AgentMetrics({
      version: ownVersion(),
      detail: config.metricsDetail,
      machine: this.#shell.machine,
      engine: this.#engine,
      network: this.#network,
      now: () => this.#clock.nowMs(),
      uptimeMs: () => process.uptime() * 1000,
      clockOffsetMs: () => this.#clock.nowMs() - this.#clock.localMs(),
      otherSwarmRuns: () => this.otherSwarmRuns(),
      unmetPerSecond: () => this.#unmet.perSecond(this.#clock.nowMs()),
      summary: (run, tablesAtSeconds) => this.#gather(run, tablesAtSeconds, ANY_POINTS),
      runsRefused: () => this.#shell.machine.runs.refused + this.#operators.refused,
    });
  }

  async #startPushes(config: CheckedConfig): Promise<void> {
    const { name, node, zone } = config;
    const identity = { name, node, zone, version: ownVersion() };
    const now = (): number => this.#clock.sampleMs();
    const members = () =>
      this.#shell.machine
        .memberShares()
        .flatMap(({ member, state }) => (state === "alive" && member.id !== this.member ? [member] : []));
    const peers = config.listen === null ? undefined : { network: this.#network.pushes, members };
    this.#pushes = await startPushes(config, {
      identity,
      metrics: this.#metrics,
      samples: this.samples,
      peers,
      now,
      log: this.log,
    });
  }

  #event(event: SwarmEvent): void {
    this.#metrics.event(event);
    this.#history?.event(event);
    if (event.type === "apart")
      this.log.warn(
        event,
        "found another swarm that also has active runs; the two stay separate and merge when one of them is idle",
      );
    else this.log.info(event, event.type);
    for (const listener of this.#listeners) listener(event);
  }

  /** Warns if the plan has more VUs than the members can hold. Skips the check while `minAgents` is not yet reached. */
  #overVuLimit(plan: Plan): PlanDiagnostic[] {
    const members = this.members();
    if (members.length < plan.start.minAgents) return [];
    const message = vuLimitWarning(
      plan,
      members.reduce((threads, { weight }) => threads + Math.ceil(weight), 0),
    );
    return message === null ? [] : [{ path: "scenarios", line: 1, column: 1, message }];
  }

  /** Throws RUN_UNKNOWN. */
  #recordOf(run: string): RunRecord {
    const record = this.#shell.machine.runs.get(run);
    if (record === undefined) throw this.#unknownRun(run);
    return record;
  }

  #unknownRun(run: string): LoadswarmError {
    return unknownRun(
      run,
      this.runs().map((one) => one.run),
    );
  }
}
