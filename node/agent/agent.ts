// Assembles one agent from the core, the network and the load engine, and starts and ends it.

import { randomBytes } from "node:crypto";
import { ownVersion } from "../common/version.ts";
import { ANY_POINTS } from "../core/aggregation/series-cursor.ts";
import type { SwarmEvent } from "../core/events.ts";
import { MAX_CLOCK_OFFSET_MS } from "../core/gossip/time-sync.ts";
import type { MemberId } from "../core/records.ts";
import { unstoppedRuns } from "../core/runs/unstopped.ts";
import { PROTOCOL_LEVEL } from "../core/view/levels.ts";
import { LoadEngine } from "../engine/engine.ts";
import type { Measured } from "../engine/recording/report.ts";
import { NO_INPUTS } from "../engine/resources.ts";
import { ENGINE_TOOLS } from "../engine/threads/tools.ts";
import { type Network, type NetworkEvents, SOLO } from "../mesh/network.ts";
import type { Reading } from "../metrics/catalogue/reading.ts";
import type { Snapshot } from "../metrics/results.ts";
import { Unmet } from "../metrics/unmet-rate.ts";
import { TargetGuard } from "../net/guard.ts";
import type { Assignment } from "../plan/schedule/schedule.ts";
import type { BlobRef } from "../plan/types.ts";
import { grafanaHomeOf } from "../summary/grafana-link.ts";
import { allowTimestamps } from "../timing/kernel-timestamps.ts";
import type { Operators } from "../wire/permit.ts";
import { Checks, clockText } from "./checks.ts";
import { Commands, startLeadMsOf } from "./commands.ts";
import type { CheckedConfig } from "./config/config.ts";
import { pushMsOf } from "./config/grafana-config.ts";
import { CostMeter, usageOf } from "./cost-meter.ts";
import { createLog, type Logger } from "./log.ts";
import { type MemberView, memberViews } from "./member-view.ts";
import { AgentMetrics } from "./metrics/agent-metrics.ts";
import { PushFailures } from "./metrics/push-failures.ts";
import { type Push, startPushes } from "./metrics/push.ts";
import { AgentSamples } from "./metrics/samples.ts";
import { operatorsOf } from "./operators.ts";
import { ownCodeOf } from "./own-script.ts";
import { PendingLoad } from "./pending-load.ts";
import type { PhaseWait } from "./phase-wait.ts";
import { QuorumWarning } from "./quorum-warning.ts";
import { RefusalWarning } from "./refusal-warning.ts";
import { Results } from "./results.ts";
import { refusalOfRun } from "./run-check.ts";
import { AgentMessages } from "./runs/messages.ts";
import { SharedValues } from "./runs/shared-values.ts";
import type { RunSupport } from "./runs/support.ts";
import { SwarmClock } from "./runtime/clock.ts";
import { Shell, type ShellOptions } from "./runtime/shell.ts";
import type { StateFile } from "./runtime/state-file.ts";

/** An agent that is told to leave exits within this time, because Kubernetes kills it after 30 s. */
const GRACE_MS = 27_000;

export class Agent {
  readonly member: MemberId;
  readonly log: Logger;
  readonly commands: Commands;
  readonly results: Results;
  readonly samples: AgentSamples;
  readonly messages: AgentMessages;
  readonly checks: Checks;
  readonly #values: SharedValues;
  readonly #pending: PendingLoad;
  readonly #operators: Operators;
  readonly #shell: Shell;
  readonly #network: Network;
  readonly #engine: LoadEngine;
  readonly #clock = new SwarmClock();
  readonly #config: CheckedConfig;
  readonly #stateFile: StateFile | null;
  #support: RunSupport | null = null;
  #loadingSupport: Promise<RunSupport> | null = null;
  readonly #unmet = new Unmet();
  readonly #cost = new CostMeter();
  readonly #metrics: AgentMetrics;
  #pushes: readonly Push[] = [];
  readonly #pushFailures = new PushFailures();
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
    this.#network = network;
    const quorumWarning = new QuorumWarning(log, this.#clock);
    this.#engine = this.#createEngine(config, quorumWarning);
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
    this.checks = this.#createChecks(config);
    this.results = this.#createResults(config);
    this.commands = this.#createCommands(config);
  }

  #createEngine(config: CheckedConfig, quorumWarning: QuorumWarning): LoadEngine {
    const { member, log } = this;
    const refusalWarning = new RefusalWarning(log);
    return new LoadEngine({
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
      onAbort: (run, reason, why) => this.#shell.input({ kind: "abort", run, reason, why }),
      onHolds: (run, holds) => this.#shell.input({ kind: "holds", run, holds }),
      onVuEvent: (event) => this.#shell.input(event),
      gather: (run) => this.results.gather(run, undefined, ANY_POINTS),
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
  }

  #createResults({ history }: CheckedConfig): Results {
    return new Results({
      member: this.member,
      shell: this.#shell,
      clock: this.#clock,
      history,
      network: this.#network.calls,
      log: this.log,
      support: () => this.support(),
      judged: (summary) => this.#metrics.judged(summary),
    });
  }

  #createCommands(config: CheckedConfig): Commands {
    return new Commands({
      config,
      shell: this.#shell,
      clock: this.#clock,
      engine: this.#engine,
      guard: new TargetGuard(config.guard),
      operators: this.#operators,
      pending: this.#pending,
      results: this.results,
      log: this.log,
      support: () => this.support(),
      ceilings: async () => (this.members().length > 1 ? (await this.checks.ofSwarm()).ceilings : config.ceilings),
    });
  }

  #createChecks(config: CheckedConfig): Checks {
    return new Checks({
      self: this.member,
      config,
      network: this.#network.checks,
      members: () => this.members(),
      peer: (id) => (this.#shell.isMember(id) ? this.#shell.machine.members.get(id) : undefined),
      wallOffsetMs: () => Date.now() - this.#clock.nowMs(),
      pushFailures: () => this.#pushFailures.texts(),
    });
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
    const nowMs = () => this.#clock.nowMs();
    return new PendingLoad({
      agent: this,
      name,
      planAtStart,
      network: this.#network.stops,
      others,
      peer,
      hasLeft,
      nowMs,
      unstopped: (order) => unstoppedRuns(machine.runs, order, nowMs()),
    });
  }

  /**
   * Starts an agent, which listens for peers and joins the swarm. `apiUrl` is advertised to the other members. Throws
   * ADDRESS_IN_USE and configuration errors.
   */
  static async start(config: CheckedConfig, apiUrl: string): Promise<Agent> {
    const log = createLog(config.logLevel, config.name, config.node, config.logFormat);
    const operators = operatorsOf(config, log);
    if (config.workersWarning !== null) log.warn(config.workersWarning);
    if (config.grafanaWarning !== null) log.warn(config.grafanaWarning);
    allowTimestamps(config.usesTimestamps);
    if (config.listen === null) {
      const solo = new Agent(config, apiUrl, SOLO, `solo-${randomBytes(8).toString("hex")}`, log, operators);
      // A solo agent starts its only run immediately, so start the load threads now. A script needs a sandbox instead;
      // if the sandbox fails to start, the error is reported later, when the run is prepared. A test that runs in an
      // external program, such as Python, needs neither.
      if (config.allowScripts && Object.keys(config.programs).every((name) => name === "browser"))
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
    const services = [agent.samples, agent.messages, agent.checks, agent.#values, agent.#pending];
    await Promise.all([agent.support(), agent.results.loadHistory(), ...services.map((one) => one.serve())]).catch(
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

  /** Returns the link to the list of runs in Grafana, if this agent's runs link there. */
  get grafanaHome(): string | undefined {
    const { grafana } = this.#config;
    return grafana === null ? undefined : grafanaHomeOf(grafana.url);
  }

  get asksOperators(): boolean {
    return this.#operators.areRequired;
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
        refusalOf: (spec) => refusalOfRun(spec, this.#config),
        ownCodeFor: ownCodeOf(this.#config.planAtStart),
        summaryOf: (run) => this.results.gather(run),
      });
      await this.#support.start();
      return this.#support;
    }));
  }

  /** Resolves when this agent's part of a newly published run has ended, including the run's teardown. */
  untilOver(run: string): Promise<void> {
    return this.#waiting.getOrInsert(run, Promise.withResolvers()).promise;
  }

  /** Returns the members of the agreed view, each with its current share of the load. */
  members(): MemberView[] {
    return memberViews(this.#shell.machine);
  }

  /** Returns false while this agent cannot reach a quorum of its swarm. Returns true if it is alone or still joining. */
  hasQuorum(): boolean {
    return this.#shell.machine.hasQuorum();
  }

  /** Counts the active runs of another swarm. This agent cannot join that swarm, or waits until one swarm is idle. */
  otherSwarmRuns(): number {
    return this.results.runs().filter(({ otherSwarm }) => otherSwarm).length;
  }

  /** Returns the factor by which this agent extends its timeouts while a member is, or recently was, short of CPU. */
  slowdown(): number {
    return this.#shell.slowdown().factor;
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
    const exitsAtMs = performance.now() + GRACE_MS;
    await Promise.all([this.results.history?.handOver(), this.#metrics.gatherFinal()]);
    await phase?.untilOver();
    if (this.#shell.machine.memberShares().length > 1) {
      this.#shell.input({ kind: "leave" });
      await this.#shell.left;
    }
    await this.close(exitsAtMs);
  }

  /** Shuts this agent down immediately, without handing its share of the load over to other agents. */
  async close(exitsAtMs = 0): Promise<void> {
    this.#shell.stop();
    this.#stateFile?.close();
    this.#support?.close();
    this.results.history?.close();
    await this.#engine.close();
    const graceMs = Math.max(0, exitsAtMs - performance.now());
    await Promise.all([
      ...this.#pushes.map((push) => push.leave(graceMs)),
      this.samples.drain(),
      this.messages.drain(),
    ]);
    this.#metrics.stop();
    await this.#network.stop();
  }

  #setClockOffset(offsetMs: number): void {
    const stepMs = Math.round(this.#clock.localMs() + offsetMs - this.#clock.nowMs());
    this.#clock.setOffset(offsetMs);
    if (Math.abs(stepMs) > MAX_CLOCK_OFFSET_MS) {
      const off = clockText(Date.now() - this.#clock.nowMs());
      if (off === null) this.log.info({ stepMs }, "the swarm's time has changed, and agrees with this machine's clock");
      else this.log.warn({ stepMs }, `this agent has taken its swarm's time, and on this machine ${off}`);
    }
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
      startLeadMs: startLeadMsOf(this.#config),
      startsCold: true,
      checksRuns: this.#config.listen !== null,
      level: PROTOCOL_LEVEL,
      ceilings: this.#config.ceilings,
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
    if (plan.observe !== undefined) void this.support().then((support) => support.observe(run, plan));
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
      summary: (run, tablesAtSeconds) => this.results.gather(run, tablesAtSeconds, ANY_POINTS),
      waitingOf: (run) => this.results.waitingOf(run),
      pushMs: pushMsOf(config.remoteWrite, config.otlp),
      runsRefused: () => this.#shell.machine.runs.refused + this.#operators.refused,
    });
  }

  async #startPushes(config: CheckedConfig): Promise<void> {
    const { name, node, zone } = config;
    const identity = { name, node, zone, version: ownVersion() };
    const now = (): number => this.#clock.sampleMs(this.#shell.machine.clockCorrectionMs());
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
      failures: this.#pushFailures,
      now,
      log: this.log,
    });
  }

  #event(event: SwarmEvent): void {
    this.#metrics.event(event);
    this.results.history?.event(event);
    if (event.type === "apart")
      this.log.warn(
        event,
        "found another swarm that also has active runs; the two stay separate and merge when one of them is idle",
      );
    else this.log.info(event, event.type);
    for (const listener of this.#listeners) listener(event);
  }
}
