// One agent, wired: core, network and load engine. The one place that knows all of them.

import { randomBytes } from "node:crypto";
import { LoadswarmError } from "../common/errors.ts";
import { timeText } from "../common/time-text.ts";
import type { RunState, SwarmEvent } from "../core/events.ts";
import type { MemberId, RunRecord } from "../core/records.ts";
import { runStateAt } from "../core/runs/run-record.ts";
import { factorNow } from "../core/runs/scale-factors.ts";
import type { Summary } from "../core/summary-type.ts";
import { TargetGuard } from "../load/base/guard.ts";
import { LoadEngine } from "../load/engine.ts";
import type { Measured } from "../load/recording/report.ts";
import { type Network, type NetworkEvents, SOLO } from "../mesh/network.ts";
import type { Reading } from "../metrics/catalogue/reading.ts";
import { Unmet } from "../metrics/unmet-rate.ts";
import { notRunnable } from "../plan/runnable.ts";
import type { Fault, Plan } from "../plan/types.ts";
import type { Operators } from "../wire/permit.ts";
import { planHash } from "../wire/plan-hash.ts";
import type { CheckedConfig } from "./config/config.ts";
import { createLog, type Logger } from "./log.ts";
import { AgentMetrics } from "./metrics/agent-metrics.ts";
import { type Push, startPushes } from "./metrics/push.ts";
import { operatorsOf } from "./operators.ts";
import { checkFactor, checkWish } from "./permission.ts";
import { LeaseAlarm } from "./quorum-warning.ts";
import { readPlan } from "./read-plan.ts";
import { cutOff, KEY_REUSED, KEY_SPENT, notScaled, TOO_MANY_RUNS, unexpected, unknownRun } from "./refusals.ts";
import { SwarmClock } from "./runtime/clock.ts";
import { Shell } from "./runtime/shell.ts";
import { ownVersion } from "./version.ts";

/** From publishing to the first arrival in a swarm: the plan reaches 200 agents in well under half a second. */
const START_LEAD_MS = 2000;
/** The same for a swarm of one, whose threads are up already: a few turns of the event loop, unless they rehearse first. */
const SOLO_START_LEAD_MS = 20;

export type Published =
  | { readonly ok: true; readonly run: RunRecord; readonly created: boolean }
  | { readonly ok: false; readonly faults: readonly Fault[] };

export interface MemberView {
  readonly id: MemberId;
  readonly name: string;
  readonly zone: string;
  readonly state: string;
  readonly weight: number;
  readonly share: number;
  readonly api: string;
}

export interface RunView {
  readonly run: string;
  readonly plan: string;
  readonly state: RunState;
  readonly startsAt: string | null;
  /** Times what its plan says. */
  readonly factor: number;
}

export class Agent {
  readonly member: MemberId;
  readonly log: Logger;
  readonly #operators: Operators;
  readonly #startLeadMs: number;
  readonly #shell: Shell;
  readonly #network: Network;
  readonly #engine: LoadEngine;
  readonly #clock: SwarmClock;
  readonly #guard: TargetGuard;
  readonly #unmet = new Unmet();
  readonly #metrics: AgentMetrics;
  #pushes: readonly Push[] = [];
  readonly #listeners = new Set<(event: SwarmEvent) => void>();
  /** Whoever waits for the end of a run here. */
  readonly #waiting = new Map<string, PromiseWithResolvers<void>>();

  private constructor(
    config: CheckedConfig,
    apiUrl: string,
    network: Network,
    member: MemberId,
    log: Logger,
    operators: Operators,
  ) {
    this.member = member;
    this.log = log;
    this.#operators = operators;
    this.#startLeadMs = config.listen === null ? SOLO_START_LEAD_MS : START_LEAD_MS;
    this.#network = network;
    this.#clock = new SwarmClock();
    this.#guard = new TargetGuard(config.guard);
    const alarm = new LeaseAlarm(log, this.#clock);
    this.#engine = new LoadEngine({
      member,
      workers: config.workers,
      clockBaseMs: this.#clock.baseMs,
      guard: config.guard,
      onSnapshot: (snapshot) => {
        this.#unmet.take(snapshot);
        this.#shell.input({ kind: "report", snapshot });
        alarm.look(snapshot.run, this.#shell.machine);
      },
      onFinished: (measured) => this.#finished(measured),
      onFault: (error) => log.error({ err: error }, "load worker failed; replaced"),
    });
    this.#shell = new Shell({
      self: {
        id: member,
        name: config.name,
        zone: config.zone,
        addresses: network.addresses,
        api: apiUrl,
        weight: config.workers,
        startLeadMs: this.#startLeadMs,
      },
      clock: this.#clock,
      network,
      log,
      assign: (assignment) => this.#engine.assign(assignment),
      lease: (untilMs) => {
        this.#engine.setLease(untilMs);
        alarm.leased(untilMs);
      },
      clockOffset: (offsetMs) => {
        this.#clock.setOffset(offsetMs);
        this.#engine.setClockOffset(offsetMs);
      },
      event: (event) => this.#event(event),
    });
    this.#metrics = this.#createMetrics(config);
  }

  /** Listens and joins. `apiUrl` is what other members are told. Throws ADDRESS_IN_USE and configuration errors. */
  static async start(config: CheckedConfig, apiUrl: string): Promise<Agent> {
    const log = createLog(config.logLevel, config.name, config.node);
    const operators = operatorsOf(config, log);
    if (config.listen === null) {
      const solo = new Agent(config, apiUrl, SOLO, `solo-${randomBytes(8).toString("hex")}`, log, operators);
      // Its only run is about to be published and starts at once: the threads must be up by then.
      await solo.#engine.prepare();
      await solo.#startPushes(config);
      solo.#shell.start();
      return solo;
    }
    const { Mesh } = await import("../mesh/mesh.ts");
    const { listen, join, joinNames, swarmKey } = config;
    const mesh = await Mesh.create({ listen, join, joinNames, swarmKey, log, operators });
    const agent = new Agent(config, apiUrl, mesh, mesh.self, log, operators);
    await mesh.start(agent.#shell satisfies NetworkEvents);
    await agent.#startPushes(config);
    agent.#shell.start();
    log.info({ member: mesh.self, listen: mesh.addresses, api: apiUrl }, "agent is up");
    return agent;
  }

  /** Multiaddrs on which other agents reach this one. */
  get addresses(): readonly string[] {
    return this.#network.addresses;
  }

  /** Everything it exports, as of now. */
  readings(): Reading[] {
    return this.#metrics.read();
  }

  /** What permits call the swarm. */
  get swarm(): string {
    return this.#operators.swarm;
  }

  get asksOperators(): boolean {
    return this.#operators.areAsked;
  }

  /**
   * Publishes a plan (YAML or JSON) to the swarm, or says everything that is wrong with it. `key`: the same key is the same
   * run. Throws KEY_MISSING where operators are asked and none permits it.
   */
  async publish(text: string, key: string | null, permit: string | null = null): Promise<Published> {
    const parsed = await readPlan(text);
    if (!parsed.ok) return parsed;
    const faults = [...notRunnable(parsed.plan), ...this.#forbidden(parsed.plan)];
    if (faults.length > 0) return { ok: false, faults };
    const hash = planHash(parsed.document);
    const nowMs = this.#clock.nowMs();
    const hashOfKey = checkWish(
      { plan: parsed.plan, planHash: hash, key, permit },
      this.#operators,
      nowMs,
      this.#startLeadMs,
    );
    // Each permit is for a run of its own; without a key, a plan is one run until that has ended.
    const isSame = ({ spec }: RunRecord) => key === null && permit !== null && spec.planHash === hash;
    const on = this.#shell.machine.runs.active(nowMs).find(isSame);
    if (on !== undefined) return { ok: true, run: on, created: false };
    const answer = await this.#shell.ask({
      kind: "publish",
      plan: parsed.plan,
      document: parsed.document,
      planHash: hash,
      keyHash: hashOfKey,
      leadMs: this.#engine.leadMs(parsed.plan),
      ...(permit === null ? {} : { permit }),
    });
    if (answer.kind === "tooManyRuns") return { ok: false, faults: [TOO_MANY_RUNS] };
    if (answer.kind === "keySpent") return { ok: false, faults: [KEY_SPENT] };
    if (answer.kind !== "published") throw unexpected(answer);
    if (answer.run.spec.planHash !== hash) return { ok: false, faults: [KEY_REUSED] };
    return { ok: true, run: answer.run, created: answer.created };
  }

  /** Gathers from the whole swarm. Throws RUN_UNKNOWN. */
  async summary(run: string): Promise<Summary> {
    const answer = await this.#shell.ask({ kind: "summarise", run });
    if (answer.kind === "unknownRun") throw this.#unknownRun(run);
    if (answer.kind !== "summary") throw unexpected(answer);
    return answer.summary;
  }

  /** Stops a run, or all; returns those that were on. Throws RUN_UNKNOWN. */
  async stop(run: string): Promise<readonly string[]> {
    const answer = await this.#shell.ask({ kind: "stop", run });
    if (answer.kind === "unknownRun") throw this.#unknownRun(run);
    if (answer.kind !== "stopped") throw unexpected(answer);
    return answer.runs;
  }

  /**
   * The swarm is to do `factor` times what the plan says. Resolves to the instant from which it does, null if the run waits for agents.
   * Throws RUN_UNKNOWN, RUN_FIXED, USAGE, KEY_MISSING, UNREACHABLE.
   */
  async scale(run: string, factor: number): Promise<{ readonly fromMs: number | null }> {
    const record = this.#shell.machine.runs.get(run);
    if (record === undefined) throw this.#unknownRun(run);
    checkFactor(record, factor, this.#operators);
    const answer = await this.#shell.ask({ kind: "scale", run, factor });
    if (answer.kind === "unknownRun") throw this.#unknownRun(run);
    if (answer.kind === "cutOff") throw cutOff();
    if (answer.kind === "notScaled") throw notScaled(run, answer.because);
    if (answer.kind !== "scaled") throw unexpected(answer);
    this.log.info({ run, factor }, "the rate of a run was changed");
    return answer;
  }

  /** Resolves when this agent's part of a run that has just been published is over. */
  untilOver(run: string): Promise<void> {
    if (!this.#waiting.has(run)) this.#waiting.set(run, Promise.withResolvers());
    return this.#waiting.get(run)!.promise;
  }

  /** Those in the agreed view, with the share each carries now. */
  members(): MemberView[] {
    const { machine } = this.#shell;
    return machine.memberShares().map(({ member: { id, name, zone, state, weight, api }, share }) => ({
      id,
      name,
      zone,
      state,
      weight,
      share,
      api,
    }));
  }

  /** Latest first. */
  runs(): RunView[] {
    const now = this.#clock.nowMs();
    return this.#shell.machine.runs
      .all()
      .map((run) => ({
        run: run.spec.id,
        plan: run.spec.plan.name,
        state: runStateAt(run, now),
        startsAt: timeText(run.control.startAtMs),
        factor: factorNow(run, now),
      }))
      .reverse();
  }

  /** Events from now on; call what is returned to hear no more. */
  listen(listener: (event: SwarmEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Graceful: the share moves on first, iterations in flight end, results are handed over. Alone: at once. */
  async leave(): Promise<void> {
    if (this.#shell.machine.memberShares().length > 1) {
      this.#shell.input({ kind: "leave" });
      await this.#shell.left;
    }
    await this.close();
  }

  /** At once. */
  async close(): Promise<void> {
    this.#shell.stop();
    await this.#engine.close();
    await Promise.all(this.#pushes.map((push) => push.leave()));
    this.#metrics.stop();
    await this.#network.stop();
  }

  #finished(measured: Measured): void {
    this.#metrics.finished(measured);
    this.#waiting.get(measured.assignment.run)?.resolve();
  }

  #createMetrics(config: CheckedConfig): AgentMetrics {
    return new AgentMetrics({
      version: ownVersion(),
      detail: config.metricsDetail,
      self: this.member,
      now: () => this.#clock.nowMs(),
      uptimeMs: () => process.uptime() * 1000,
      clockOffsetMs: () => this.#clock.nowMs() - this.#clock.localMs(),
      viewNumber: () => this.#shell.machine.view().number,
      memberShares: () => this.#shell.machine.memberShares(),
      measure: () => this.#engine.measure(),
      network: () => this.#network.counters(),
      unmetPerSecond: () => this.#unmet.perSecond(this.#clock.nowMs()),
      record: (run) => this.#shell.machine.runs.get(run) ?? null,
      summary: (run) => this.summary(run),
      openCounts: () => this.#engine.openCounts(),
      dropped: () => this.#shell.machine.dropped,
      framesUnheard: () => this.#shell.machine.unheard,
      runsRefused: () => this.#shell.machine.runs.refused + this.#operators.refused,
    });
  }

  async #startPushes(config: CheckedConfig): Promise<void> {
    const { name, node, zone } = config;
    const identity = { name, node, zone, version: ownVersion() };
    this.#pushes = await startPushes(config, identity, this.#metrics, () => this.#clock.sampleMs(), this.log);
  }

  #event(event: SwarmEvent): void {
    this.#metrics.event(event);
    if (event.type === "apart")
      this.log.warn(event, "another swarm has runs on too: both go on apart, and become one when one has none");
    else this.log.info(event, event.type);
    for (const listener of this.#listeners) listener(event);
  }

  /** Targets given as addresses can be refused at once; names are checked at every connection. */
  #forbidden(plan: Plan): Fault[] {
    return plan.targets.flatMap((target) => {
      const refusal = this.#guard.refusalOfHost(new URL(target).hostname);
      if (refusal === null) return [];
      const message = `${refusal.message}; start the agents with --allow-target to load other machines than this one`;
      return [{ path: "target", line: 1, column: 1, message }];
    });
  }

  #unknownRun(run: string): LoadswarmError {
    return unknownRun(
      run,
      this.runs().map((one) => one.run),
    );
  }
}
