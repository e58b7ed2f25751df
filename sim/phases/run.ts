// Runs a trial in a simulated swarm. It plays the agents' shells for the phases, and injects the faults.

import type { Effect, In } from "../../node/core/events.ts";
import type { Phase, RunControl } from "../../node/core/records.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import type { Agent } from "../agent/agent.ts";
import { type MakeMachine, productionCore } from "../agent/inspect.ts";
import type { PhaseEffect } from "../world/processes.ts";
import { World } from "../world/world.ts";
import { answerOf } from "./login-server.ts";
import type { Fault, Trial } from "./trial.ts";

const SETTLE_MS = 6000;
const PREPARE_MS = 300;
const SHORTAGE_MS = 45_000;
/** No trial lasts this long, unless a run never ends. */
const MAX_MS = 400_000;
/** The swarm is whole again this long after a fault has ended. */
const HEALED_MS = 16_000;

/** All times count from the beginning of the simulation. The data of an attempt is the time at which it began. */
export interface Attempt {
  readonly phase: Phase;
  readonly agent: string;
  readonly beganMs: number;
  readonly givenMs: number;
  hasPassed: boolean;
}

export interface Outcome {
  readonly world: World;
  readonly run: string;
  readonly startAtMs: number;
  readonly summary: Summary | null;
  readonly attempts: readonly Attempt[];
  /** Each assignment that an engine has got, with the result of setup in it. */
  readonly assigned: readonly { readonly agent: string; readonly atMs: number; readonly dataMs: number }[];
  readonly struck: readonly Struck[];
}

export interface Struck {
  readonly kind: Fault["kind"];
  readonly atMs: number;
  readonly untilMs: number;
  /** The agents that the fault has struck. */
  readonly agents: readonly string[];
}

export function runTrial(trial: Trial): Outcome {
  return new TrialRunner(trial).run();
}

class TrialRunner {
  readonly #trial: Trial;
  readonly #world: World;
  readonly #attempts: Attempt[] = [];
  readonly #assigned: Outcome["assigned"][number][] = [];
  readonly #struck: Struck[] = [];
  readonly #triggered = new Set<Fault["trigger"]>();
  /** For each agent, the attempt that it runs. */
  readonly #running = new Map<Agent, Attempt>();
  #run = "";
  #removed = 0;

  constructor(trial: Trial) {
    this.#trial = trial;
    this.#world = new World(trial.seed, {
      make: this.#make,
      threading: { threads: 2, iterationMs: trial.iterationMs },
      phaseEffect: (agent, effect) => this.#take(agent, effect),
    });
  }

  run(): Outcome {
    const world = this.#world;
    for (let i = 0; i < this.#trial.agents; i++) world.join();
    world.runFor(SETTLE_MS);
    const { agents, coresEach } = this.#trial;
    if (coresEach !== undefined) world.starve(world.living(), agents * coresEach, SHORTAGE_MS);
    world.publish(world.living()[0]!, this.#trial.plan, (reply) => {
      if (reply.kind === "published") this.#run = reply.run.spec.id;
    });
    while (world.elapsedMs < MAX_MS && !this.#isOver()) world.runFor(1000);
    world.runFor(3000);
    const reply = world.summary(world.living()[0]!, this.#run);
    const summary = reply.kind === "summary" ? reply.summary : null;
    const startAtMs = world.agent(world.living()[0]!).runs.get(this.#run)?.control.startAtMs ?? 0;
    const seen = { attempts: this.#attempts, assigned: this.#assigned, struck: this.#struck };
    return { world, run: this.#run, startAtMs, summary, ...seen };
  }

  #isOver(): boolean {
    const isHealed = this.#struck.every(({ untilMs }) => this.#world.elapsedMs > untilMs + HEALED_MS);
    return isHealed && this.#attempts.some(({ phase, hasPassed }) => phase === "teardown" && hasPassed);
  }

  /** Watches what agents announce, so that a fault can strike before the announcement has left. */
  readonly #make: MakeMachine = (self, localMs, tables) => {
    const machine = productionCore(self, localMs, tables);
    const handle = machine.handle.bind(machine);
    machine.handle = (input: In, nowMs: number): readonly Effect[] => {
      const effects = handle(input, nowMs);
      for (const effect of effects)
        if (effect.kind === "broadcast")
          for (const run of effect.frame.runs ?? []) this.#announced(self.id, run.control);
      return effects;
    };
    return machine;
  };

  #announced(agent: string, { startAtMs, starts = [], renewal }: RunControl): void {
    if (startAtMs !== null) this.#trigger("start", agent, startAtMs - this.#world.nowMs);
    for (const { isAgreed } of starts) this.#trigger(isAgreed ? "agreed" : "proposed", agent);
    if (renewal !== undefined) this.#trigger("renewal", agent);
  }

  #trigger(trigger: Fault["trigger"], agent: string, delayMs = 0): void {
    if (this.#triggered.has(trigger)) return;
    this.#triggered.add(trigger);
    for (const fault of this.#trial.faults.filter((one) => one.trigger === trigger)) {
      const isAtOnce = delayMs + fault.afterMs === 0 && fault.kind === "partition";
      if (isAtOnce) this.#strike(fault, agent);
      else this.#after(delayMs + fault.afterMs, () => this.#strike(fault, agent));
    }
  }

  #strike({ kind, isAimed, pick, forMs }: Fault, trigger: string): void {
    const world = this.#world;
    const living = world.living();
    const agent = isAimed && living.includes(trigger) ? trigger : living[Math.floor(pick * living.length)]!;
    const removes = kind === "crash" || kind === "unplug" || kind === "leave";
    // Without a majority, a swarm rightly does nothing. One that is paused or cut off is out of the view for a while too.
    const away = this.#struck.filter((one) => one.untilMs > one.atMs).length;
    if (removes && 2 * (++this.#removed + away) >= this.#trial.agents) return;
    const others = living.filter((id) => id !== agent);
    const minority = Math.floor((living.length - 1) / 2);
    const more = { partition: Math.floor(pick * minority), "pause-majority": minority + 1, "split-all": others.length };
    const agents = [agent, ...others.splice(0, kind in more ? more[kind as keyof typeof more] : 0)];
    const lasts = kind in more || kind === "pause";
    this.#struck.push({ kind, agents, atMs: world.elapsedMs, untilMs: world.elapsedMs + (lasts ? forMs : 0) });
    if (removes) world[kind](agent);
    else if (kind === "join") world.join();
    else if (kind === "pause" || kind === "pause-majority") for (const id of agents) world.pause(id, forMs);
    else if (kind === "stop") world.stop(agent, this.#run);
    else if (kind === "scale") world.scale(agent, this.#run, pick < 0.5 ? 0.5 : 2, () => {});
    else {
      const sides = kind === "partition" ? [agents, others] : agents.map((id) => [id]);
      const partition = world.partition(
        { parts: [], style: forMs % 2 < 1 ? "reject" : "silent", oneWay: false },
        sides,
      );
      this.#after(forMs, () => world.heal(partition));
    }
  }

  #take(agent: Agent, effect: PhaseEffect): void {
    const world = this.#world;
    if (effect.kind === "prepare")
      this.#after(PREPARE_MS, () => world.input(agent.id, { kind: "prepared", run: effect.run, refusal: null }));
    else if (effect.kind === "runPhase") this.#runPhase(agent, effect);
    else if (effect.kind === "cancelPhase") this.#running.delete(agent);
    else if (effect.kind === "assign")
      this.#assigned.push({ agent: agent.id, atMs: world.elapsedMs, dataMs: Number(effect.assignment.setupData) });
  }

  #runPhase(agent: Agent, { run, phase, setupData, timeoutMs }: Extract<PhaseEffect, { kind: "runPhase" }>): void {
    const { login } = this.#trial;
    const beganMs = this.#world.elapsedMs;
    const attempt = { phase, agent: agent.id, beganMs, givenMs: Number(setupData), hasPassed: false };
    this.#attempts.push(attempt);
    this.#running.set(agent, attempt);
    const agents = this.#attempts.filter((one) => one.phase === "renew").map((one) => one.agent);
    const answer = phase === "renew" ? answerOf(login, agents, beganMs) : "passed";
    const end = login.takesMs > timeoutMs ? "hangs" : answer;
    this.#after(end === "hangs" ? timeoutMs : login.takesMs, () => {
      if (!agent.isRunning || this.#running.get(agent) !== attempt) return;
      attempt.hasPassed = end === "passed";
      const result = attempt.hasPassed
        ? ({ outcome: "passed", data: String(attempt.beganMs), error: "", series: [] } as const)
        : ({ outcome: "failed", data: null, error: end, series: [] } as const);
      this.#world.input(agent.id, { kind: "phaseEnded", run, phase, result });
    });
  }

  #after(waitMs: number, then: () => void): void {
    this.#world.at(this.#world.elapsedMs + waitMs, then);
  }
}
