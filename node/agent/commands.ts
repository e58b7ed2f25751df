// Carries out what a user asks of the swarm: publishing a plan, stopping a run and changing its rate.

import type { PlanDiagnostic } from "../common/diagnostic.ts";
import { isJoinKey } from "../common/join-key.ts";
import type { Reply } from "../core/events.ts";
import type { RunRecord } from "../core/records.ts";
import { needsPreparation } from "../core/runs/phase-record.ts";
import type { LoadEngine } from "../engine/engine.ts";
import { isSameDocument } from "../engine/recording/unsent.ts";
import { vuLimitWarning } from "../engine/threads/vu-limit.ts";
import type { TargetGuard } from "../net/guard.ts";
import { phaseTimeoutMs } from "../plan/phase-limits.ts";
import { notRunnable } from "../plan/runnable.ts";
import { type Ceiling, plannedExcesses } from "../plan/schedule/ceilings.ts";
import { hasFixedIterations } from "../plan/schedule/iteration-shares.ts";
import { ofPublished } from "../plan/schedule/scaling.ts";
import type { Plan } from "../plan/types.ts";
import type { Operators } from "../wire/permit.ts";
import { planHash } from "../wire/plan-hash.ts";
import { rememberPlan } from "../wire/runs.ts";
import type { CheckedConfig } from "./config/config.ts";
import { type Logger } from "./log.ts";
import { memberViews } from "./member-view.ts";
import type { PendingLoad } from "./pending-load.ts";
import { checkCeilings, checkFactor, checkPublishRequest, type LoadChange, stepOf } from "./permission.ts";
import { readPlan } from "./read-plan.ts";
import { KEY_REUSED, KEY_SPENT, NoQuorumError, notScaled, overCeiling, TOO_MANY_RUNS, unexpected } from "./refusals.ts";
import type { Results } from "./results.ts";
import type { RunSupport } from "./runs/support.ts";
import type { SwarmClock } from "./runtime/clock.ts";
import type { Shell } from "./runtime/shell.ts";
import { type StopOptions, type Stopped, stopRuns } from "./stop.ts";
import { runToJoin, survivingRun } from "./surviving-run.ts";
import { refusedTargets } from "./target-check.ts";
import { zonesRefusal, zoneWarnings } from "./zone-checks.ts";

/**
 * A swarm starts a run this long after its publication. A plan reaches 200 agents in well under half a second, and the
 * rest is for leaving out those that refuse it. Code that all have prepared can start sooner (core/phases/start-lead.ts).
 */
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
/** A prepared run gets this long to reach its processes. A lower value would make a busy agent miss its first iteration. */
const PREPARED_LEAD_MS = 50;

/** The wire format refuses longer texts. No host name is that long. */
const MAX_ORIGIN_LENGTH = 512;

/** Leaves out the credentials and the path of a URL, which other agents do not need. */
function originOf(url: string): string {
  const { protocol, host } = new URL(url);
  return `${protocol}//${host}`;
}

/** Fixed iterations need no lead, because they are all sent however late they begin. */
function preparedLeadMs(plan: Plan): number {
  if (plan.scenarios.every(({ executor }) => hasFixedIterations(executor))) return 0;
  return phaseTimeoutMs(plan, "setup") === null ? PREPARED_LEAD_MS : LEAD_AFTER_SETUP_MS;
}

export function startLeadMsOf({ listen }: CheckedConfig): number {
  return listen === null ? SOLO_START_LEAD_MS : START_LEAD_MS;
}

export type Published =
  | {
      readonly ok: true;
      readonly run: RunRecord;
      readonly created: boolean;
      readonly warnings: readonly PlanDiagnostic[];
    }
  | {
      readonly ok: false;
      readonly faults: readonly PlanDiagnostic[];
      readonly needsZones?: true;
    };

export interface CommandsOptions {
  readonly config: CheckedConfig;
  readonly shell: Shell;
  readonly clock: SwarmClock;
  readonly engine: LoadEngine;
  readonly guard: TargetGuard;
  readonly operators: Operators;
  readonly pending: PendingLoad;
  readonly results: Results;
  readonly log: Logger;
  support(): Promise<RunSupport>;
  /** Resolves to the lowest ceilings of the members that respond. Any other member aborts a run that passes its own. */
  ceilings(): Promise<readonly Ceiling[]>;
}

export class Commands {
  readonly #options: CommandsOptions;
  readonly #shell: Shell;
  readonly #clock: SwarmClock;

  constructor(options: CommandsOptions) {
    this.#options = options;
    this.#shell = options.shell;
    this.#clock = options.clock;
  }

  /**
   * Publishes a plan (YAML or JSON) to the swarm, or returns all of its errors. Publishing again with the same
   * idempotency `key` returns the same run. Throws KEY_MISSING if this agent requires a permit and has no valid one,
   * and a NoQuorumError if the run would be new and no quorum responds. `origins` lists the origins that a script is
   * known to send requests to. One that is not allowed is an error of the plan. `after` is the run that this one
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
    const { config, guard, operators } = this.#options;
    const parsed = await readPlan(text);
    if (!parsed.ok) return parsed;
    const [refused, ceilings] = await Promise.all([
      refusedTargets(parsed.plan, origins, guard, config.zone),
      this.#options.ceilings(),
    ]);
    const excesses = plannedExcesses(parsed.plan, ceilings).map(overCeiling);
    const faults = [...notRunnable(parsed.plan), ...refused, ...excesses];
    if (faults.length > 0) return { ok: false, faults };
    const warnings = [
      ...parsed.warnings,
      ...this.#overVuLimit(parsed.plan),
      ...zoneWarnings(parsed.plan, memberViews(this.#shell.machine)),
    ];
    const hash = planHash(parsed.document);
    // A user who queues a plan expects a run after the earlier ones, so that request never joins one. A permit has a key.
    const isQueued = parsed.plan.start.queue === true;
    const ownKey = key ?? (isQueued && permit === null ? crypto.randomUUID() : null);
    const request = { plan: parsed.plan, document: parsed.document, planHash: hash, key: ownKey, permit };
    checkPublishRequest(request, operators, this.#clock.nowMs(), startLeadMsOf(config));
    const mustBePrepared = needsPreparation(parsed);
    const unready = await this.#unreadyFor(request, mustBePrepared);
    if (unready.length > 0) return { ok: false, faults: unready };
    const threadsLeadMs = await this.#preload(parsed.plan);
    // Check the permit again: copying files and loading libraries took time, and the permit must outlast the run.
    const nowMs = this.#clock.nowMs();
    const hashOfKey = checkPublishRequest(request, operators, nowMs, startLeadMsOf(config));
    const joins = permit === null && isJoinKey(key) && !isQueued;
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
        this.#options.engine.leadMs(parsed.plan),
        mustBePrepared ? preparedLeadMs(parsed.plan) : 0,
      ),
      needsQuorum: true,
      grafana: config.grafana,
      origins: [...new Set(origins.map(originOf))].filter((origin) => origin.length <= MAX_ORIGIN_LENGTH),
      ...(permit === null ? {} : { permit }),
    });
    if (reply.kind !== "published") return this.#refusalOf(reply);
    if (!isSameDocument(reply.run.spec.document, parsed.document)) return { ok: false, faults: [KEY_REUSED] };
    rememberPlan(reply.run.spec.planHash, reply.run.spec.plan);
    if (after !== null && reply.created) await this.#options.pending.follow(after, reply.run.spec.id);
    const askMembers = () => this.#options.results.gather(reply.run.spec.id);
    const { run, created } = joins
      ? await survivingRun(reply, this.#shell.machine.runs, askMembers, () => this.#clock.nowMs())
      : reply;
    return { ok: true, run, created, warnings };
  }

  /** Returns why this agent could not run a plan. It tries the queries, because the user's machine may not reach Prometheus. */
  async #unreadyFor(request: Parameters<typeof checkPublishRequest>[0], hasNeeds: boolean): Promise<PlanDiagnostic[]> {
    const { plan } = request;
    const faults = hasNeeds ? await (await this.#options.support()).preparations.beforePublishing(request) : [];
    const prometheus = plan.observe?.prometheus;
    if (faults.length > 0 || prometheus === undefined) return faults;
    // An agent that joins an active run is not held up if Prometheus has failed since the run began.
    if (runToJoin(this.#shell.machine.runs.active(this.#clock.nowMs()), request) !== undefined) return [];
    return (await this.#options.support()).queryFaults(plan, prometheus);
  }

  /** Stops one run, or every run if `run` is "all". Throws RUN_UNKNOWN. */
  async stop(run: string, options: StopOptions = {}): Promise<Stopped> {
    const [ofRuns, pending] = await Promise.all([
      stopRuns(this.#shell, run, options, this.#clock.nowMs()),
      run === "all" ? this.#options.pending.stop(options) : null,
    ]);
    if (ofRuns === null) throw this.#options.results.unknownRun(run);
    const both = (key: "stopped" | "unreached"): string[] => [
      ...ofRuns[key],
      ...new Set(pending?.[key]).difference(new Set(ofRuns[key])),
    ];
    return { stopped: both("stopped"), unreached: both("unreached") };
  }

  /** The last stop of all runs that came while the plan of `--publish` had no run. */
  get stopOfOwnPlan(): StopOptions | undefined {
    return this.#options.pending.stopOfOwnPlan;
  }

  /**
   * Changes the load of a run. Both factors are multiples of the load with which it was published. `fromMs` is when the
   * change takes effect, or null if the run is still waiting for agents. Throws RUN_UNKNOWN, RUN_FIXED, USAGE,
   * KEY_MISSING or UNREACHABLE.
   */
  async scale(run: string, change: LoadChange, by?: string): Promise<{ factor: number; fromMs: number | null }> {
    const [record, nowMs] = [this.#options.results.recordOf(run), this.#clock.nowMs()];
    const step = stepOf(record, change, nowMs);
    checkFactor(record, step.factor, this.#options.operators);
    checkCeilings(record, step, nowMs);
    const reply = await this.#shell.request({ kind: "scale", run, ...step, by });
    if (reply.kind === "unknownRun") throw this.#options.results.unknownRun(run);
    if (reply.kind === "noQuorum") throw new NoQuorumError("the rate was not changed");
    if (reply.kind === "notScaled") throw notScaled(run, reply.because);
    if (reply.kind !== "scaled") throw unexpected(reply);
    const factor = "factor" in change ? change.factor : ofPublished(record.spec.plan, step.factor);
    this.#options.log.info({ run, factor }, "the rate of a run was changed");
    return { factor, fromMs: reply.fromMs };
  }

  #refusalOf(reply: Reply): Published {
    if (reply.kind === "noQuorum") throw new NoQuorumError("the plan was not published");
    if (reply.kind === "tooManyRuns") return { ok: false, faults: [TOO_MANY_RUNS] };
    if (reply.kind === "keySpent") return { ok: false, faults: [KEY_SPENT] };
    if (reply.kind === "missingZones")
      return { ok: false, faults: [zonesRefusal(reply.zones, memberViews(this.#shell.machine))], needsZones: true };
    throw unexpected(reply);
  }

  /**
   * Starts this agent's load threads and loads the plan's libraries in them, so that the first iterations start on
   * time. Returns how long the other members need to do the same. On a busy machine that exceeds `START_LEAD_MS`.
   */
  async #preload(plan: Plan): Promise<number> {
    const beforeMs = this.#clock.localMs();
    await this.#options.engine.preloadFlows(plan);
    const othersMs = this.#shell.machine.view().members.length > 1 ? 2 * (this.#clock.localMs() - beforeMs) : 0;
    return Math.min(MAX_START_LEAD_MS, othersMs);
  }

  /** Warns if the plan has more VUs than the members can hold. Skips the check while `minAgents` is not yet reached. */
  #overVuLimit(plan: Plan): PlanDiagnostic[] {
    const members = memberViews(this.#shell.machine);
    if (members.length < plan.start.minAgents) return [];
    const message = vuLimitWarning(
      plan,
      members.reduce((threads, { weight }) => threads + Math.ceil(weight), 0),
    );
    return message === null ? [] : [{ path: "scenarios", line: 1, column: 1, message }];
  }
}
