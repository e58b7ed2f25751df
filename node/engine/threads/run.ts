// Executes one run in one load thread, with all of its scenarios.

import { FRESH_START_MS, LAPSED_TICK_MS, MAX_STARTS_PER_TURN, VU_START_GRACE_MS } from "../../budget/limits.ts";
import { intervalMs } from "../../metrics/results.ts";
import { allowedUntilMs, LAST_RESPONSES_MS } from "../../plan/schedule/allowance.ts";
import { maxDurationMs } from "../../plan/schedule/duration.ts";
import { hasFixedIterations } from "../../plan/schedule/iteration-shares.ts";
import { type Lease, UNBOUNDED } from "../../plan/schedule/lease.ts";
import { hasLastingVus, ThreadMoves } from "../../plan/schedule/moving-vus.ts";
import { OverloadWatch } from "../../plan/schedule/overload.ts";
import { poolsOf } from "../../plan/schedule/pools.ts";
import { RangeTable } from "../../plan/schedule/range-table.ts";
import { factorsOf } from "../../plan/schedule/scaling.ts";
import { type Segment, stripeAt, type Waits } from "../../plan/schedule/schedule.ts";
import { isWaiting, predecessorsIn, withStarts } from "../../plan/schedule/sequence.ts";
import { EMPTY_STRIPE, isSpread, type Stripe } from "../../plan/schedule/stripe.ts";
import type { Passed } from "../../plan/schedule/vu-passing.ts";
import { VuPlacement } from "../../plan/schedule/vu-placement.ts";
import { maySpread, turnsOf } from "../../plan/schedule/vu-turns.ts";
import type { Executor, Plan } from "../../plan/types.ts";
import type { Protocols } from "../../protocols/protocols.ts";
import { type SharedClock } from "../../timing/clock.ts";
import { PROMPT_MS, watchPauses } from "../../timing/stalls.ts";
import { ArrivalRateLoad, type ArrivalRateLoadOptions } from "../executors/arrival-rate.ts";
import { type DataOptions, dataOptionsOf } from "../executors/data-options.ts";
import { FixedIterationsLoad } from "../executors/fixed-iterations.ts";
import { FreeVus } from "../executors/free-vus.ts";
import { Limiter } from "../executors/limiter.ts";
import { InFlight, type ScenarioLoad, type Span, spanOf, type WorkerLoad } from "../executors/scenario.ts";
import { VuMeter } from "../executors/vu-meter.ts";
import { VusLoad } from "../executors/vus.ts";
import { NO_RUNNER, WaitingLoad } from "../executors/waiting.ts";
import { Arena } from "../recording/arena.ts";
import { Credentials } from "../recording/credentials.ts";
import { recordHeldBack } from "../recording/held-back.ts";
import { coverTime, noteScenarioEnd } from "../recording/overrun.ts";
import { OwnDelays } from "../recording/own-delays.ts";
import { SamplingArena } from "../recording/sampling-arena.ts";
import { TargetWatch } from "../recording/target-watch.ts";
import { WarmUp } from "../recording/warm-up.ts";
import { NO_INPUTS } from "../resources.ts";
import type { SessionContext } from "../session/context.ts";
import { Evidence } from "../session/evidence.ts";
import { Gate } from "../session/gate.ts";
import { Instances } from "../session/instances.ts";
import { markOf } from "../session/pulse.ts";
import type { Iteration } from "../session/runner.ts";
import { Targets } from "../session/targets.ts";
import { Tracer } from "../session/tracer.ts";
import type { EventLoop } from "./event-loop.ts";
import type { FromWorker, PassMessage, RetargetMessage, RunUpdate, StartMessage } from "./messages.ts";
import { Resumption } from "./resumption.ts";
import type { RunnerFactory, Runners } from "./runners.ts";
import { StopOrder } from "./stop-order.ts";
import { type ThreadResources, threadResources } from "./thread-resources.ts";

/** After a scenario's end, the thread checks at this interval whether its last iterations have finished. */
const CLOSING_TICK_MS = 10;

/** The dependencies that a run gets from its load thread. */
export interface RunDeps {
  readonly protocols: Protocols;
  readonly worker: WorkerLoad;
  readonly clock: SharedClock;
  readonly loop: EventLoop;
  /** Schedules a call of `turn` as soon as possible. */
  wake(): void;
  /** Posts a message to the main thread. */
  notify(message: FromWorker): void;
  readonly runners: Runners;
}

interface Part {
  readonly load: ScenarioLoad;
  readonly inFlight: InFlight;
  /** Null unless the scenario's executor is constant-vus or ramping-vus. */
  readonly meter: VuMeter | null;
  readonly ownership: DataOptions["ownership"];
  readonly deal: DataOptions["deal"];
  span: Span;
}

export class RunLoad {
  readonly mark: number;
  readonly #start: StartMessage;
  /** The plan, with the start of each scenario as it is known now. */
  #timed: Plan;
  #segments: readonly Segment[];
  readonly #deps: RunDeps;
  readonly #arena: Arena;
  readonly #evidence: Evidence;
  /** The swarm time at which the load ends. A stop changes it. */
  #endAtMs: number;
  /** The ceiling on the duration allows no request from this swarm time on. */
  #allowedUntilMs = Number.POSITIVE_INFINITY;
  /** The number of iterations in flight that this ceiling has refused a request. */
  #refused = 0;
  /** This holds a limiter once the swarm has a ceiling on the rate or the VUs, which an agent that joins may bring. */
  readonly #ceilings: { limiter: Limiter | null } = { limiter: null };
  #factors: RunUpdate["factors"];
  readonly #widthMs: number;
  readonly #gate: Gate;
  readonly #stop: StopOrder;
  /** Null unless the run renews its setup and needs a lease. */
  readonly #resumption: Resumption | null;
  readonly #resources: ThreadResources;
  readonly #moves: ThreadMoves;
  readonly #runnerOf: RunnerFactory;
  readonly #parts: Part[];
  /** The scenarios that others start after, and what the thread has last reported about their ends. */
  readonly #predecessors: readonly number[];
  #ends: { readonly epoch: number; readonly scenarios: readonly number[] };
  /** The scenarios of fixed iterations whose end has yet to be recorded. A run's only scenario ends with the run. */
  readonly #untimed: Set<number>;
  /** Null if the run cannot spread, or has spread. */
  #overload: OverloadWatch | null;
  /** True if the lease, the agent's permission to send load, had expired at the latest call of `turn`. */
  #lapsed = false;
  /** The swarm time of the latest call of `turn`. The thread's part of the load is certain only up to then. */
  #turnMs = Number.NEGATIVE_INFINITY;
  /** An iteration's first piece of work may be long, so the starts of one turn are limited by what earlier ones took. */
  #maxStarts = 1;
  #stopWatchingPauses: (() => void) | null = null;

  /** `preloaded` holds the resources with which the thread has already loaded the run's script. */
  constructor(start: StartMessage, deps: RunDeps, preloaded?: ThreadResources) {
    this.#start = start;
    this.mark = markOf(start.run);
    this.#timed = withStarts(start.plan, start.starts);
    this.#predecessors = predecessorsIn(start.plan);
    const { scenarios } = start.plan;
    this.#untimed = new Set(
      scenarios.keys().filter((i) => scenarios.length > 1 && hasFixedIterations(scenarios[i]!.executor)),
    );
    this.#ends = { epoch: start.epoch ?? 0, scenarios: [] };
    this.#segments = start.segments;
    this.#deps = deps;
    this.#arena = start.inputs?.hasSamples
      ? new SamplingArena(start.shape, start.memory, {
          plan: start.plan,
          timeOf: (monotonicMs) => deps.clock.swarmOf(monotonicMs),
          activeVus: this.#busyVus,
          post: (batch) => deps.notify({ kind: "samples", run: start.run, batch }),
        })
      : new Arena(start.shape, start.memory);
    this.#endAtMs = start.endAtMs;
    this.#widthMs = intervalMs(maxDurationMs(start.plan));
    const { clock, wake } = deps;
    const { warmUpMs } = start.plan;
    if (warmUpMs !== undefined)
      this.#arena.series.warmUp = new WarmUp((atMs) => clock.swarmOf(atMs) < start.startAtMs + warmUpMs);
    const { ignoresLease, inputs = NO_INPUTS } = start;
    const resources = (this.#resources = preloaded ?? threadResources(start.run, inputs, deps.notify, start.plan));
    resources.setupData = inputs.setupData;
    // A large result of setup is searched now, because doing so in an iteration would trip the watchdog.
    this.#arena.series.credentials = Credentials.of(resources);
    this.#evidence = Evidence.of(this.#arena.series).ofLoad(start.plan, (monotonicMs) => clock.swarmOf(monotonicMs));
    this.#stop = new StopOrder(start.stop ?? StopOrder.allocate(0));
    this.#followCeilings(start);
    const { setupDataAtMs } = start;
    const isRenewed = setupDataAtMs !== undefined && !ignoresLease;
    const resumption = isRenewed ? new Resumption(start.plan.renewEveryMs!, setupDataAtMs, clock.lease()) : null;
    this.#resumption = resumption;
    // After an abort, the thread sends nothing more until the main thread has ended the run in all threads.
    const isOpen = (monotonic = clock.monotonicMs()): boolean =>
      !resources.isAborted &&
      this.#allowsRequests(clock.swarmOf(monotonic)) &&
      (ignoresLease || clock.isLeased(monotonic)) &&
      (resumption === null || !resumption.isHeld(clock.leaseGeneration()));
    this.#gate = new Gate(isOpen, wake);
    this.#moves = new ThreadMoves(start.startAtMs);
    this.#moves.follow(start.segments, start.waits);
    this.#overload = maySpread(start.plan) ? new OverloadWatch() : null;
    this.#runnerOf = deps.runners(start.plan);
    this.#parts = start.plan.scenarios.map((_, scenario) => this.#part(scenario, start));
  }

  get run(): string {
    return this.#start.run;
  }

  /** The start of the run in swarm time. */
  get startAtMs(): number {
    return this.#start.startAtMs;
  }

  /** True if the plan has `precision: high`, so that a separate timer thread decides when `turn` is called. */
  get isPrecise(): boolean {
    return this.#start.plan.precision === "high";
  }

  /** Starts due iterations and interrupts those past their graceful stop. Returns true if more are already due. */
  turn(nowMs: number, agentLease: Lease): boolean {
    // Divide the limit on starts among the scenarios, so that a scenario that is behind does not starve the rest.
    const limit = Math.max(1, Math.floor(this.#maxStarts / this.#parts.length));
    const { clock, loop } = this.#deps;
    const beganMs = clock.monotonicMs();
    loop.beforeWork(beganMs);
    if (this.#resumption?.follow(agentLease, nowMs)) this.interrupt((one) => this.#resumption!.isOutdated(one, nowMs));
    const lease = this.#lease(agentLease);
    this.#lapsed = nowMs > lease.untilMs;
    this.#turnMs = nowMs;
    this.#gate.isStopped = this.#stop.interruptAtMs < Number.POSITIVE_INFINITY;
    if (nowMs >= this.#stop.interruptAtMs) this.#stop.acknowledge(this.#start.thread);
    if (this.#overload !== null && nowMs >= this.startAtMs) this.#watchOverload(this.#overload, nowMs);
    let more = false;
    for (const part of this.#parts) {
      const { load, inFlight, meter, ownership, deal, span } = part;
      ownership?.followLease();
      if (nowMs >= span.startMs && !this.#lapsed) deal?.();
      if (meter !== null && nowMs >= Math.min(meter.nextAtMs(), span.endMs)) meter.count(nowMs, lease);
      if (nowMs >= span.hardEndMs && inFlight.size > 0) this.#endGracefulStop(part);
      if (this.#resources.isAborted && nowMs < span.endMs) continue;
      if (load.turn(nowMs, limit, lease)) more = true;
    }
    if (nowMs >= this.#allowedUntilMs) this.#refuseRequests();
    this.#ceilings.limiter?.showBusy();
    if (nowMs >= this.#moves.nextAtMs) this.#reportHolds(nowMs);
    if (this.#untimed.size > 0) this.#timeEnds(nowMs);
    if (this.#predecessors.length > 0) this.#reportEnds(nowMs);
    if (this.#resources.isAborted || !this.#allowsRequests(nowMs)) return false;
    if (!this.#lapsed && this.#gate.waiting > 0 && this.#gate.release(this.#maxStarts)) more = true;
    const tookMs = loop.afterWork(beganMs);
    if (tookMs > PROMPT_MS) this.#maxStarts = Math.ceil((this.#maxStarts * PROMPT_MS) / tookMs / 2);
    else if (more) this.#maxStarts = Math.min(2 * this.#maxStarts, MAX_STARTS_PER_TURN);
    return more;
  }

  /** Returns the swarm time at which `turn` must be called next, or Infinity if no turn is needed. */
  nextAtMs(nowMs: number): number {
    let nextMs = this.#moves.nextAtMs;
    for (const { load, inFlight, meter, span } of this.#parts) {
      const dueMs = load.nextAtMs(nowMs);
      nextMs = Math.min(nextMs, this.#lapsed ? Math.max(dueMs, nowMs + LAPSED_TICK_MS) : dueMs);
      if (nowMs < span.endMs) nextMs = Math.min(nextMs, span.endMs, meter?.nextAtMs() ?? span.endMs);
      else if (inFlight.size > 0) nextMs = Math.min(nextMs, span.hardEndMs, nowMs + CLOSING_TICK_MS);
    }
    return this.#gate.waiting > 0 ? Math.min(nextMs, nowMs + LAPSED_TICK_MS) : nextMs;
  }

  /** Returns true if no iteration is in flight and none will start. */
  isFinished(nowMs: number): boolean {
    return this.#parts.every((part) => hasEnded(part, nowMs));
  }

  retarget(message: RetargetMessage, nowMs: number): void {
    const { plan, startAtMs } = this.#start;
    const lease = this.#lease();
    const { segments, assigned, epoch = 0 } = message;
    this.#resumption?.takeResult(message.setupDataAtMs!, () => this.#parts.flatMap(({ inFlight }) => inFlight.all()));
    this.#segments = segments;
    this.#endAtMs = message.endAtMs;
    this.#followCeilings(message);
    this.#timed = withStarts(plan, message.starts);
    if (epoch !== this.#ends.epoch) this.#ends = { epoch, scenarios: [] };
    this.#timed.scenarios.forEach((scenario, index) => {
      const part = this.#parts[index]!;
      if (part.load instanceof WaitingLoad && !isWaiting(scenario)) return this.#begin(index, message, nowMs);
      part.ownership?.retarget(segments);
      part.meter?.retarget(message, nowMs, lease);
      part.span = spanOf(scenario, startAtMs, message.endAtMs, message.graceMs);
      const factors = factorsOf(scenario, message.factors);
      const { endMs: endAtMs, hardEndMs } = part.span;
      part.load.retarget({ factors, segments, assigned: assigned[index]!, endAtMs, hardEndMs }, nowMs, lease);
    });
    this.wait(segments, message.waits);
  }

  #followCeilings({ allowed, limiter: memory, factors }: RunUpdate): void {
    this.#factors = factors;
    this.#allowedUntilMs = allowedUntilMs({ startAtMs: this.startAtMs, allowed });
    if (memory === undefined || allowed === undefined) return;
    this.#ceilings.limiter ??= new Limiter({
      memory,
      thread: this.#start.thread,
      worker: this.#deps.worker,
      busy: this.#busyVus,
      momentAt: (nowMs) => {
        const own = stripeAt(this.#segments, nowMs);
        const elapsedMs = nowMs - this.startAtMs;
        return { plan: this.#timed, factors: this.#factors ?? [], stripe: own.within ?? own, elapsedMs };
      },
    });
    this.#ceilings.limiter.allowed = allowed;
  }

  readonly #busyVus = (): number => this.#parts.reduce((sum, { inFlight }) => sum + inFlight.size, 0);

  #allowsRequests(swarmMs: number): boolean {
    return swarmMs < this.#allowedUntilMs && this.#stop.allowsRequests(swarmMs);
  }

  /** The gate does not know whose requests wait, so the refused iterations are interrupted once no others are left. */
  #refuseRequests(): void {
    this.#countRefused(this.#gate.refuseAll());
    if (this.#refused > 0 && this.#refused >= this.#busyVus()) this.interrupt();
  }

  #countRefused(count: number): void {
    const iterations = Math.min(count, this.#busyVus() - this.#refused);
    if (iterations <= 0) return;
    this.#refused += iterations;
    recordHeldBack(this.#arena.series, { kind: "duration", iterations });
  }

  /** An iteration also counts as refused if the ceiling has shortened its graceful stop, because it may have more to send. */
  #endGracefulStop(part: Part): void {
    const { endMs, hardEndMs } = part.span;
    const { gracefulStopMs } = this.#timed.scenarios[this.#parts.indexOf(part)]!;
    const isCut =
      Math.round(hardEndMs - this.#allowedUntilMs) >= LAST_RESPONSES_MS && hardEndMs < endMs + gracefulStopMs;
    if (isCut) this.#countRefused(part.inFlight.size);
    part.inFlight.interrupt(() => true);
  }

  /** Gives a scenario its executor, now that the swarm has agreed on its start. */
  #begin(index: number, update: RunUpdate, nowMs: number): void {
    const startMs = this.startAtMs + this.#timed.scenarios[index]!.startTimeMs;
    const knownMs = nowMs < startMs + FRESH_START_MS ? Math.min(nowMs, startMs) : nowMs;
    const fromMs = this.#start.fromMs.map((before) => Math.max(before, knownMs));
    this.#parts[index] = this.#part(index, { ...this.#start, ...update, kind: "start", fromMs });
  }

  renew(setupData: string | null): void {
    this.#resources.setupData = setupData;
    this.#arena.series.credentials.addSetup(setupData);
  }

  #timeEnds(nowMs: number): void {
    for (const index of this.#untimed) {
      const part = this.#parts[index]!;
      if (nowMs < part.span.startMs || !hasEnded(part, nowMs)) continue;
      this.#untimed.delete(index);
      noteScenarioEnd(this.#arena.series, this.#timed.scenarios[index]!.name, this.startAtMs, nowMs);
    }
  }

  #reportEnds(nowMs: number): void {
    const scenarios = this.#predecessors.filter((index) => hasEnded(this.#parts[index]!, nowMs));
    const { epoch, scenarios: before } = this.#ends;
    if (scenarios.length === before.length && scenarios.every((one, i) => one === before[i])) return;
    this.#ends = { epoch, scenarios };
    this.#deps.notify({ kind: "scenarios-ended", run: this.run, scenarios, epoch });
  }

  /** Takes the news of which VUs may still be running elsewhere. `segments` is empty if they have not changed. */
  wait(segments: readonly Segment[], waits?: Waits): void {
    this.#moves.follow(segments, waits);
    for (const { load } of this.#parts) load.recheck();
  }

  #watchOverload(overload: OverloadWatch, nowMs: number): void {
    if (isSpread(stripeAt(this.#segments, nowMs))) this.#overload = null;
    else if (overload.check(nowMs, this.#deps.loop.busyMs))
      this.#deps.notify({ kind: "vus", event: { kind: "overloaded", run: this.run } });
  }

  #reportHolds(nowMs: number): void {
    const { run, plan } = this.#start;
    const settledMs = Math.min(nowMs, ...this.#parts.map(({ load }) => load.settledMs ?? nowMs));
    const holds = this.#moves.report(settledMs, (stripe) =>
      this.#parts.map(({ load, inFlight }, index) => {
        const vus = hasLastingVus(plan.scenarios[index]!) ? load.heldOutside(stripe) : [];
        const lost = new Set(this.#moves.isRemoved ? vus : []);
        if (lost.size > 0) inFlight.interrupt(({ vu }) => lost.has(vu));
        return vus;
      }),
    );
    if (holds !== null) this.#deps.notify({ kind: "holds", run, holds });
  }

  takePassed({ scenario, arrivals, isFromThread }: PassMessage): void {
    const { load } = this.#parts[scenario]!;
    if (load instanceof ArrivalRateLoad) load.takePassed(arrivals, isFromThread ? "thread" : "agent");
  }

  /** Records the thread's pauses from the start of the run until `close`. The simulator has a `watch` of its own. */
  recordPauses(watch = watchPauses): void {
    const delays = OwnDelays.of(this.#arena.series);
    const { clock } = this.#deps;
    const target = TargetWatch.of(this.#arena.series);
    target.look(clock.monotonicMs(), clock.nowMs() - this.startAtMs);
    this.#stopWatchingPauses = watch((elapsedMs, pausedMs) => {
      const runMs = clock.nowMs() - this.startAtMs;
      delays.onPeriod(elapsedMs, pausedMs, runMs);
      target.look(clock.monotonicMs(), runMs);
      this.#evidence.flush(clock.monotonicMs());
    });
  }

  /** Interrupts the iterations in flight, by default all of them. */
  interrupt(which: (iteration: Iteration) => boolean = () => true): void {
    for (const { inFlight } of this.#parts) inFlight.interrupt(which);
  }

  /** Flushes the log and the samples. The thread calls this before it reports that the run has finished. */
  close(): void {
    this.#stopWatchingPauses?.();
    for (const { inFlight } of this.#parts) inFlight.close();
    TargetWatch.of(this.#arena.series).close();
    this.#evidence.flush();
    this.#resources.flush();
    if (this.#arena instanceof SamplingArena) this.#arena.close();
  }

  #lease(agentLease = this.#deps.clock.lease()): Lease {
    return this.#start.ignoresLease ? UNBOUNDED : (this.#resumption?.leaseOf(agentLease) ?? agentLease);
  }

  readonly #intervalAt = (swarmMs: number): number => Math.floor((swarmMs - this.startAtMs) / this.#widthMs);

  #contextOf(index: number, { ownership, uniqueRows }: DataOptions): SessionContext {
    const { plan, run, startAtMs } = this.#start;
    const { protocols, clock } = this.#deps;
    const arena = this.#arena;
    const gate = this.#gate;
    const intervalAt = this.#intervalAt;
    const intervalOf = (monotonicMs: number) => intervalAt(clock.swarmOf(monotonicMs));
    const cover = (monotonicMs: number): void => {
      const atMs = clock.swarmOf(monotonicMs);
      if (atMs > this.#endAtMs) coverTime(arena.series, startAtMs, atMs);
    };
    const targets = new Targets(plan.targets);
    const resources = this.#resources;
    return {
      timing: {
        startAtMs,
        clock,
        plan: () => this.#timed,
        stripe: () => stripeAt(this.#segments, clock.nowMs()),
        stripesBetween: ownership === null ? undefined : this.#historyOf(ownership),
      },
      run,
      scenario: index,
      targets,
      arena,
      protocols,
      gate,
      observer: null,
      tracer: Tracer.of(plan, arena.series, (monotonicMs) => clock.swarmOf(monotonicMs)),
      instances: new Instances(arena.series, plan.scenarios[index]!.name, plan.backendHeader),
      resources,
      uniqueRows,
      intervalOf,
      onRequestStart: cover,
      ...(plan.hasRatesOfWholeRun && { onIterationEnd: cover }),
    };
  }

  /** `start` is the run's start message, with what has changed if the scenario has waited for others. */
  #part(index: number, start: StartMessage): Part {
    const { run, startAtMs, endAtMs, graceMs, segments } = start;
    const { worker, clock } = this.#deps;
    const scenario = this.#timed.scenarios[index]!;
    const span = spanOf(scenario, startAtMs, endAtMs, graceMs);
    if (isWaiting(scenario)) {
      const load = new WaitingLoad(span.endMs);
      return { load, inFlight: new InFlight(NO_RUNNER, worker), meter: null, ownership: null, deal: null, span };
    }
    const arena = this.#arena;
    const gate = this.#gate;
    const intervalAt = this.#intervalAt;
    const data = this.#dataOptionsOf(index, start);
    const { ownership, deal } = data;
    const runner = this.#runnerOf(this.#contextOf(index, data));
    const inFlight = new InFlight(runner, worker);
    const factors = factorsOf(scenario, start.factors);
    const common = { scenario: index, span, factors, segments, arena, inFlight, worker, gate, clock, intervalAt };
    const { pacingMs } = scenario;
    const onPassedToThread = (thread: number, arrivals: readonly Passed[]): void =>
      this.#deps.notify({ kind: "pass", run, scenario: index, thread, isFromThread: true, arrivals });
    const onPassedToAgent = (place: number, arrivals: readonly Passed[]): void =>
      this.#deps.notify({ kind: "vus", event: { kind: "pass", pass: { run, scenario: index, place, arrivals } } });
    const { keepsIdleVus, placement = new VuPlacement(scenario.firstPlace) } = runner;
    const moves = hasLastingVus(scenario) ? this.#moves : undefined;
    const options = {
      ...common,
      ...data,
      runStartMs: startAtMs,
      ceilings: this.#ceilings,
      mayRunAnywhere: this.#timed.zones === undefined && ownership === null && !data.uniqueRows,
      pacingMs,
      onPassedToThread,
      onPassedToAgent,
      isOverloaded: () => worker.isSaturated === true || this.#overload?.isOverloaded === true,
      keepsIdleVus,
      placement,
      moves,
    };
    const load = loadOf(scenario.executor, options, start);
    const meter = load instanceof VusLoad ? this.#meterOf(index, load, start) : null;
    return { load, inFlight, meter, ownership, deal, span };
  }

  /** Returns a lookup of this thread's past shares of the load. A replacement thread has no share before its own start. */
  #historyOf(ownership: NonNullable<Part["ownership"]>): (fromMs: number, toMs: number) => Stripe[] {
    const knownFromMs = this.#start.isFirst === true ? Number.NEGATIVE_INFINITY : this.#deps.clock.nowMs();
    return (fromMs, toMs) => (fromMs < knownFromMs ? [EMPTY_STRIPE] : ownership.stripesBetween(fromMs, toMs));
  }

  #dataOptionsOf(index: number, start: StartMessage): DataOptions {
    const { run, plan, startAtMs, segments, isFirst, thread, ranges } = start;
    const startMs = startAtMs + this.#timed.scenarios[index]!.startTimeMs;
    const fromMs = isFirst === true ? Number.NEGATIVE_INFINITY : start.fromMs[index]!;
    const owned = { startMs, fromMs, segments, lease: () => this.#lease() };
    const onLimited = (): void => this.#deps.notify({ kind: "limited", run });
    const tables = poolsOf(plan).flatMap((pool, i) =>
      pool.scenario === index ? [new RangeTable(pool, ranges[i]!, onLimited)] : [],
    );
    return dataOptionsOf(plan, index, { ...owned, thread, tables }, () => this.#turnMs);
  }

  #meterOf(index: number, load: VusLoad, start: StartMessage): VuMeter {
    const { startAtMs } = start;
    const fromMs = Math.max(this.#arena.meteredUntilMs(index), this.#deps.clock.nowMs() - VU_START_GRACE_MS);
    const scenario = this.#timed.scenarios[index]!;
    const { firstPlace } = scenario;
    const blocked = () => load.blocked;
    return new VuMeter(
      { scenario, firstPlace, index, arena: this.#arena, startAtMs, widthMs: this.#widthMs, fromMs, blocked },
      start,
    );
  }
}

function hasEnded({ load, inFlight }: Part, nowMs: number): boolean {
  return inFlight.size === 0 && load.isOver(nowMs);
}

/** The options that all executors receive. */
type CommonOptions = Omit<ArrivalRateLoadOptions, "executor" | "fromMs"> & DataOptions;

function loadOf(executor: Executor, common: CommonOptions, start: StartMessage): ScenarioLoad {
  const { scenario } = common;
  switch (executor.kind) {
    case "constant-arrival-rate":
    case "ramping-arrival-rate": {
      const { plan, freeVus, thread, fromMs } = start;
      const isLimited = executor.maxVUs !== null || executor.hasStageTurns === true;
      const isShared = freeVus !== undefined && isLimited && executor.connections === undefined;
      const free = isShared ? new FreeVus(freeVus[scenario]!, thread) : undefined;
      const turns = turnsOf(plan, scenario);
      const { firstPlace } = plan.scenarios[scenario]!;
      return new ArrivalRateLoad({ ...common, executor, turns, firstPlace, free, fromMs: fromMs[scenario]! });
    }
    case "constant-vus":
    case "ramping-vus":
      return new VusLoad({ ...common, executor });
    case "shared-iterations":
    case "per-vu-iterations": {
      const assigned = start.assigned[scenario]!;
      return new FixedIterationsLoad({ ...common, executor, assigned, table: common.tables[0]!, thread: start.thread });
    }
  }
}
