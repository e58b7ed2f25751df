// Runs a scenario in a new simulated world and checks its guarantees. The same seed gives the same outcome.

import type { Reply } from "../node/core/events.ts";
import { curveOf } from "../node/plan/schedule/curve.ts";
import { iterationsDue } from "../node/plan/schedule/iteration-shares.ts";
import { type Factor, withRates } from "../node/plan/schedule/scaling.ts";
import { hasVuTime } from "../node/plan/schedule/vu-time.ts";
import type { Plan } from "../node/plan/types.ts";
import type { Agent } from "./agent/agent.ts";
import type { MakeMachine } from "./agent/inspect.ts";
import { Random } from "./base/random.ts";
import { type Finding, checkGuarantees, type Load, type Observations } from "./checks/invariants.ts";
import { Meter, SAMPLE_MS } from "./checks/rate-meter.ts";
import { querySummaries } from "./checks/summary-queries.ts";
import { observedRate, observedViews } from "./checks/timeline.ts";
import { VIEW_POLL_MS, ViewWatch } from "./checks/view-watch.ts";
import { expand, howMany, type TimedFault } from "./scenarios/expand.ts";
import { FaultInjector, type Line } from "./scenarios/inject.ts";
import { PhaseShell } from "./scenarios/phase-shell.ts";
import type { Mark, Guarantee, Scenario } from "./scenarios/scenario.ts";
import { constantRate, plannedIterations, withVus } from "./world/plan.ts";
import { EPOCH_MS, World } from "./world/world.ts";

/** Up to this many agents, every arrival is simulated. In larger swarms only the shares are. */
const MAX_WITH_ARRIVALS = 60;
const RATE = 400;
/** The rate per agent if only shares are simulated. A high rate costs nothing then. */
const RATE_PER_AGENT = 100;
/** The initial agents all start within this period. */
const START_SPREAD_MS = 200;
/** The agents get at most this long to agree on a view before the load is published. */
const SETTLE_MS = 10_000;
/** Separate swarms can never agree on one view, so they are given this fixed time to settle. */
const SETTLE_APART_MS = 4000;
/** The swarm runs for at least this long before the load is published. */
const CALM_MS = 1000;
const LEAD_MS = 2000;
/** A plan that was refused is published again after this long. */
const RETRY_MS = 1000;
/** A change of the rate that was refused is asked for again after this long. */
const SCALE_RETRY_MS = 100;
/** All reports have arrived this long after the load has ended. */
const AFTER_MS = 4000;

/** The swarm gets at most this long to start a load that has phases, and as long to finish its teardown. */
const PHASES_MS = 60_000;

export interface RunOptions {
  readonly scenario: Scenario;
  readonly agents: number;
  readonly seed: number;
  /** The numbers of the faults to omit. */
  readonly without?: ReadonlySet<number>;
  /** Replaces the production core with another state machine. */
  readonly make?: MakeMachine;
}

export interface Outcome {
  readonly scenario: Scenario;
  readonly agents: number;
  readonly seed: number;
  readonly held: boolean;
  readonly findings: readonly Finding[];
  readonly faults: readonly TimedFault[];
  /** The injected faults and observed changes, sorted by time. */
  readonly timeline: readonly Line[];
  readonly loads: readonly Load[];
  /** The start of the load, in milliseconds since the simulation began. */
  readonly fromMs: number;
  readonly eventHash: string;
  readonly frames: number;
  readonly events: number;
}

export function runScenario(options: RunOptions): Outcome {
  return new Run(options).outcome();
}

class Run {
  readonly #options: RunOptions;
  readonly #world: World;
  readonly #random: Random;
  readonly #meter: Meter;
  readonly #views: ViewWatch;
  readonly #phases: PhaseShell | undefined;
  readonly #runs: string[] = [];
  readonly #publishMs: number[] = [];
  readonly #loads: Load[] = [];
  readonly #falselyLost = new Set<string>();
  /** The swarm's total rate in arrivals per second. */
  readonly #rate: number;
  readonly #hasArrivals: boolean;
  #stopAtMs: number | null = null;
  #factors: readonly Factor[] = [];
  #fromMs = 0;
  /** These callbacks run when the next new agent is admitted. */
  readonly #onAdmission: (() => void)[] = [];

  constructor(options: RunOptions) {
    const { scenario, seed, agents, make } = options;
    this.#options = options;
    const isSmall = agents <= MAX_WITH_ARRIVALS && scenario.ratePerAgent === undefined;
    this.#hasArrivals = isSmall || scenario.threading !== undefined;
    this.#rate = this.#hasArrivals
      ? (scenario.script?.rate ?? RATE)
      : (scenario.ratePerAgent ?? RATE_PER_AGENT) * agents;
    this.#random = new Random(seed ^ 0xa77ac);
    this.#world = new World(seed, {
      ...scenario.clocks,
      ...(scenario.zones && { zones: scenario.zones.map(({ name }) => name) }),
      ...(scenario.threading && { threading: scenario.threading }),
      users: Math.ceil((scenario.users ?? 0) / agents),
      ...(make === undefined ? {} : { make }),
      fidelity: this.#hasArrivals ? "arrivals" : "shares",
      phaseEffect: (agent, effect) => this.#phases?.take(agent, effect),
      event: (agent, event) => {
        if (event.type === "joined" && event.member === agent.id)
          for (const then of this.#onAdmission.splice(0)) then();
        if (event.type === "lost" && this.#isRunning(event.member)) this.#falselyLost.add(event.member);
      },
    });
    this.#world.network.change(scenario.network ?? {});
    this.#phases = scenario.phases && new PhaseShell(scenario.phases, this.#world, new Random(seed ^ 0xf11e5));
    this.#meter = new Meter(this.#world);
    this.#views = new ViewWatch(this.#world);
  }

  outcome(): Outcome {
    const { scenario, agents, seed, without = new Set<number>() } = this.#options;
    const marks: Mark[] = [{ atMs: this.#start(), kind: "join" }];
    if (scenario.idleS !== undefined) this.#publishLater(1000 * scenario.idleS);
    if (this.#phases !== undefined) this.#awaitStart(this.#phases);
    const faults = expand(scenario, seed, without);
    const control = {
      stop: (on: Agent, byScript: boolean) => this.#stop(on, byScript),
      scale: (on: Agent, factor: number, retries: boolean) => this.#scale(on, factor, retries),
      republish: (on: Agent) => this.#publish(on, 0, false),
    };
    const injector = new FaultInjector(this.#world, agents, control, marks);
    for (const fault of faults) {
      const { afterAdmissionMs } = fault;
      const apply = () => injector.apply(fault);
      const applyLater = () =>
        this.#onAdmission.push(() => this.#world.at(this.#world.elapsedMs + afterAdmissionMs!, apply));
      this.#world.at(this.#fromMs + fault.atMs, afterAdmissionMs === null ? apply : applyLater);
    }
    this.#watch(this.#fromMs + 1000 * scenario.seconds);
    const findings = checkGuarantees(guaranteesOf(scenario), this.#conclude(injector));
    return {
      scenario,
      agents,
      seed,
      held: findings.every((finding) => finding.held),
      findings,
      faults,
      timeline: this.#timeline(injector),
      loads: this.#loads,
      fromMs: this.#fromMs,
      eventHash: this.#world.eventHash,
      frames: this.#world.frames,
      events: this.#world.eventsTaken,
    };
  }

  /**
   * Starts the agents, lets each swarm settle and publishes its load, if any. Returns the time at which the last agent
   * started.
   */
  #start(): number {
    const { scenario, agents } = this.#options;
    const swarms = scenario.swarms ?? [{ part: scenario.startWith ?? 1, loadS: scenario.seconds }];
    const members = swarms.map(({ part }, index) =>
      this.#startSwarm(scenario.startCount ?? howMany({ part }, agents), index),
    );
    const startedMs = this.#world.elapsedMs;
    const untilMs = startedMs + (swarms.length > 1 ? SETTLE_APART_MS : SETTLE_MS);
    this.#world.runFor(CALM_MS);
    while (this.#world.elapsedMs < untilMs && !this.#isSettled()) this.#world.runFor(VIEW_POLL_MS);
    if (scenario.idleS !== undefined) return startedMs;
    swarms.forEach(({ loadS }, index) => {
      const on = this.#random.pick(this.#world.running().filter((agent) => members[index]!.has(agent.index)));
      if (loadS === null) return;
      this.#publish(on, loadS, scenario.sameRun !== true || this.#loads.length === 0);
    });
    this.#fromMs = this.#world.elapsedMs + LEAD_MS;
    return startedMs;
  }

  /** Advances time until the load of a plan with phases has a start time, or the run has ended without one. */
  #awaitStart(phases: PhaseShell): void {
    const untilMs = this.#world.elapsedMs + PHASES_MS;
    while (phases.startAtMs === null && !phases.isReleased && this.#world.elapsedMs < untilMs)
      this.#watch(this.#world.elapsedMs + VIEW_POLL_MS);
    this.#fromMs = phases.startAtMs === null ? this.#world.elapsedMs : phases.startAtMs - EPOCH_MS;
    const { series, fromMs, untilMs: loadUntilMs } = this.#loads[0]!;
    this.#loads[0] = { series, fromMs: this.#fromMs, untilMs: this.#fromMs + loadUntilMs - fromMs };
  }

  #publishLater(waitMs: number): void {
    const { seconds } = this.#options.scenario;
    this.#fromMs = this.#world.elapsedMs + waitMs + LEAD_MS;
    this.#world.at(this.#fromMs - LEAD_MS, () =>
      this.#publish(this.#random.pick(this.#world.running()), seconds, true),
    );
  }

  /** Starts one swarm and returns the indices of its agents. */
  #startSwarm(count: number, index: number): Set<number> {
    const first = this.#world.agents.length;
    if (index > 0) this.#world.joinApart(count);
    else for (let i = 0; i < count; i++) this.#startAgent(i);
    return new Set(Array.from({ length: count }, (_, i) => first + i));
  }

  #startAgent(i: number): void {
    if (i > 0) this.#world.runFor(START_SPREAD_MS / this.#options.agents);
    this.#world.join();
  }

  #isSettled(): boolean {
    this.#views.poll();
    return this.#views.agreed;
  }

  #publish(on: Agent, loadS: number, isNew: boolean): void {
    const { scenario } = this.#options;
    const name = isNew ? `load-${this.#loads.length + 1}` : this.#loads[0]!.series.plan;
    const plan = this.#plan(name, scenario.loadS ?? (isNew || scenario.sameRun === true ? loadS : scenario.seconds));
    if (isNew) {
      this.#meter.watch(name);
      const fromMs = this.#world.elapsedMs + LEAD_MS;
      this.#loads.push({ series: this.#meter.of(name)!, fromMs, untilMs: fromMs + 1000 * loadS });
    }
    this.#request(on, plan);
  }

  /** Sends a publish request, and repeats it until the agent has a quorum. */
  #request(on: Agent, plan: Plan): void {
    const { sameRun, needsQuorum, isOneCommand } = this.#options.scenario;
    const [sentMs, index] = [this.#world.elapsedMs, this.#publishMs.push(Number.POSITIVE_INFINITY) - 1];
    const replied = (reply: Reply): void => {
      this.#publishMs[index] = this.#world.elapsedMs - sentMs;
      if (reply.kind === "published") this.#runs.push(reply.run.spec.id);
      if (reply.kind === "noQuorum") this.#world.at(this.#world.elapsedMs + RETRY_MS, () => this.#request(on, plan));
    };
    this.#world.publish(
      on.id,
      plan,
      replied,
      (sameRun ?? isOneCommand) === true ? "key" : null,
      needsQuorum,
      isOneCommand,
    );
  }

  #plan(name: string, seconds: number): Plan {
    const { executor, script, gracefulStopS = 0 } = this.#options.scenario;
    const plan =
      executor === undefined
        ? constantRate(name, this.#rate, seconds, 1000 * gracefulStopS)
        : withVus(executor, name, this.#rate, seconds, 1000 * gracefulStopS, script);
    const zones = this.#options.scenario.zones?.filter(({ weight }) => weight > 0);
    return { ...(this.#phases?.plan(plan) ?? plan), ...(zones && { zones }) };
  }

  #stop(on: Agent, byScript: boolean): void {
    this.#stopAtMs = this.#world.elapsedMs;
    if (byScript) this.#world.input(on.id, { kind: "abort", run: this.#runs[0]!, reason: "test aborted" });
    else this.#world.stop(on.id, this.#runs[0] ?? "all");
  }

  #scale(on: Agent, factor: number, retries: boolean): void {
    this.#world.scale(on.id, this.#runs[0] ?? "", factor, (reply) => {
      if (reply.kind === "scaled") this.#factors = reply.run.control.scaling?.factors ?? [];
      // An agent may still lack a quorum for a moment after a partition has healed.
      else if (reply.kind === "noQuorum" && retries)
        this.#world.at(this.#world.elapsedMs + SCALE_RETRY_MS, () => this.#scale(on, factor, retries));
    });
  }

  /** Returns the total number of arrivals in the first plan, including any scaling. */
  #planned(): number {
    const seconds = this.#options.scenario.loadS ?? this.#options.scenario.seconds;
    const { executor } = withRates(this.#plan("", seconds), this.#factors).scenarios[0]!;
    if (hasVuTime(executor)) return plannedIterations(executor, 1000 * seconds);
    return "curve" in executor ? curveOf(executor).total : iterationsDue(executor);
  }

  /** Advances time to `untilMs` while sampling the offered rate and the agents' views. */
  #watch(untilMs: number): void {
    let nextLookMs = this.#world.elapsedMs;
    while (this.#world.elapsedMs < untilMs) {
      this.#meter.sample();
      if (this.#world.elapsedMs >= nextLookMs) {
        this.#views.poll();
        nextLookMs += VIEW_POLL_MS;
      }
      this.#world.runFor(Math.min(SAMPLE_MS, untilMs - this.#world.elapsedMs));
    }
  }

  /** Waits for the final reports after the load has ended, queries the summaries and collects all observations. */
  #conclude(injector: FaultInjector): Observations {
    const untilMs = this.#world.elapsedMs + PHASES_MS;
    while (this.#phases?.isReleased === false && this.#world.elapsedMs < untilMs)
      this.#watch(this.#world.elapsedMs + VIEW_POLL_MS);
    this.#watch(this.#world.elapsedMs + AFTER_MS);
    const replies = querySummaries(this.#world, this.#world.running(), this.#runs[0] ?? "");
    return {
      world: this.#world,
      meter: this.#meter,
      plan: this.#plan("", this.#options.scenario.seconds),
      isComputing: this.#options.scenario.threading?.cpuMs !== undefined,
      loads: this.#loads,
      rate: this.#rate * Math.max(1, ...this.#factors.map(({ factor }) => factor)),
      target: this.#hasArrivals ? this.#world.target : null,
      planned: this.#planned(),
      views: this.#views,
      marks: [...injector.marks, ...(this.#phases?.marks ?? [])],
      stopAtMs: this.#stopAtMs,
      wasReachable: injector.wasReachable ?? (() => true),
      falseLosses: this.#falselyLost.size,
      replies,
      runs: this.#runs,
      publishMs: this.#publishMs,
      ...(this.#phases && { phases: this.#phases }),
    };
  }

  #timeline(injector: FaultInjector): Line[] {
    const untilMs = this.#fromMs + 1000 * this.#options.scenario.seconds;
    const seen = [...this.#loads.flatMap(observedRate), ...observedViews(this.#views, this.#fromMs, untilMs)];
    return [...injector.timeline, ...seen].sort((a, b) => a.atMs - b.atMs);
  }

  #isRunning(id: string): boolean {
    return this.#world.find(id)?.isRunning === true;
  }
}

/** These guarantees are checked in every scenario, unless the scenario sets another bound for them. */
const ALWAYS: readonly Guarantee[] = [
  { name: "never more", atMost: 1.05 },
  { name: "never twice" },
  { name: "no forks" },
  { name: "one view", withinMs: 15_000 },
  { name: "answers", withinMs: 2000 },
];

export function guaranteesOf(scenario: Scenario): Guarantee[] {
  const stated = new Set(scenario.guarantees.map((one) => one.name));
  return [...ALWAYS.filter((one) => !stated.has(one.name)), ...scenario.guarantees];
}
