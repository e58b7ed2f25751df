// Plays the part of the agents' shells in the phases of a run: it fetches files, runs setup and teardown, injects the
// faults that a scenario plans for them, and records all of it for the checks.

import type { Phase } from "../../node/core/records.ts";
import type { Plan } from "../../node/plan/types.ts";
import type { Agent } from "../agent/agent.ts";
import type { Random } from "../base/random.ts";
import type { PhaseEffect } from "../world/processes.ts";
import type { World } from "../world/world.ts";
import { draw } from "./expand.ts";
import type { Mark, PhaseFault, Phases } from "./scenario.ts";

/** Each attempt at a phase adds 1 to this counter. */
export const PHASE_COUNTER = "phase_runs";

/** An isolated minority stays cut off for this long, which is more than an idle one needs to found its own swarm. */
const ISOLATED_MS = 25_000;

/** The times of an attempt are milliseconds since the simulation began. */
export interface Attempt {
  readonly phase: Phase;
  readonly agent: Agent;
  readonly beganMs: number;
  /** This is the result of setup that the attempt was given. */
  readonly setupData: string | null;
  /** The end is null while the attempt runs, and if its agent died or cancelled it. */
  endedMs: number | null;
  isCancelled: boolean;
}

export function dataOf({ agent }: Attempt): string {
  return JSON.stringify({ token: agent.id });
}

export class PhaseShell {
  readonly attempts: Attempt[] = [];
  /** These hold the agents that have become ready, and those that have refused the run. */
  readonly ready = new Set<Agent>();
  readonly refusing = new Set<Agent>();
  /** This holds each agent's first assignment, and every distinct result of setup that any assignment had. */
  readonly assigned = new Map<Agent, { readonly atMs: number; readonly wasReady: boolean }>();
  readonly assignedData = new Set<string | undefined>();
  readonly marks: Mark[] = [];
  /** The load starts at this swarm time, once an agent has been told. */
  startAtMs: number | null = null;
  /** This is true once an agent has learned that the run is over. */
  isReleased = false;
  readonly phases: Phases;
  readonly #world: World;
  readonly #random: Random;
  #first: readonly Agent[] | null = null;

  constructor(phases: Phases, world: World, random: Random) {
    this.phases = phases;
    this.#world = world;
    this.#random = random;
  }

  /** Returns the plan with files and both phases. The simulator never reads the files or runs the steps. */
  plan(plan: Plan): Plan {
    const steps = plan.scenarios[0]!.flow;
    return { ...plan, files: { "users.csv": { sha256: "0".repeat(64), sizeBytes: 1 } }, setup: steps, teardown: steps };
  }

  take(agent: Agent, effect: PhaseEffect): void {
    switch (effect.kind) {
      case "prepare":
        return this.#prepare(agent, effect.run);
      case "runPhase":
        return this.#runPhase(agent, effect);
      case "cancelPhase":
        this.attempts.findLast((one) => one.agent === agent && one.phase === effect.phase)!.isCancelled = true;
        return;
      case "release":
        this.isReleased = true;
        return;
      case "assign":
        this.startAtMs ??= effect.assignment.startAtMs;
        this.assignedData.add(effect.assignment.setupData);
        if (!this.assigned.has(agent))
          this.assigned.set(agent, { atMs: this.#world.elapsedMs, wasReady: this.ready.has(agent) });
    }
  }

  #prepare(agent: Agent, run: string): void {
    const { filesS, joinerFilesS = filesS, refusing = 0, slow, joinersRefuse = false } = this.phases;
    const first = (this.#first ??= this.#random.shuffled(this.#world.running()));
    const rank = first.indexOf(agent);
    const refuses = rank < 0 ? joinersRefuse : rank < Math.round(refusing * first.length);
    const isSlow = slow !== undefined && rank >= first.length - Math.round(slow.part * first.length);
    const seconds = draw(rank < 0 ? joinerFilesS : isSlow ? slow.filesS : filesS, this.#random);
    this.#after(1000 * seconds, () => {
      (refuses ? this.refusing : this.ready).add(agent);
      this.#world.input(agent.id, { kind: "prepared", run, refusal: refuses ? "it does not allow scripts" : null });
    });
  }

  #runPhase(agent: Agent, { run, phase, setupData }: Extract<PhaseEffect, { kind: "runPhase" }>): void {
    const { setupS, teardownS, setupFails, inSetup, inTeardown } = this.phases;
    const [lastsMs, fault] = phase === "setup" ? [1000 * setupS, inSetup] : [1000 * teardownS, inTeardown];
    const isFirst = !this.attempts.some((one) => one.phase === phase);
    const attempt: Attempt = {
      phase,
      agent,
      beganMs: this.#world.elapsedMs,
      setupData,
      endedMs: null,
      isCancelled: false,
    };
    this.attempts.push(attempt);
    if (isFirst && fault !== undefined) this.#after(lastsMs / 2, () => this.#inject(fault, agent, run));
    this.#after(lastsMs, () => {
      if (!agent.isRunning || attempt.isCancelled) return;
      attempt.endedMs = this.#world.elapsedMs;
      const series = [{ metric: PHASE_COUNTER, tags: [], value: { type: "counter", sum: 1 } }] as const;
      const result =
        phase === "setup" && setupFails
          ? ({ outcome: "failed", data: null, error: "the login failed", series } as const)
          : ({ outcome: "passed", data: phase === "setup" ? dataOf(attempt) : null, error: "", series } as const);
      this.#world.input(agent.id, { kind: "log", run, lines: [{ level: "info", text: phase }] });
      this.#world.input(agent.id, { kind: "phaseEnded", run, phase, result });
    });
  }

  #inject(fault: PhaseFault, agent: Agent, run: string): void {
    const world = this.#world;
    if (fault === "crash-majority") return this.#crashMajority(agent);
    this.marks.push({ atMs: world.elapsedMs, kind: fault === "isolate" ? "partition" : fault });
    if (fault === "stop") return world.stop(this.#random.pick(world.running()).id, run);
    if (fault !== "isolate") return world[fault](agent.id);
    const others = this.#random.shuffled(world.living().filter((id) => id !== agent.id));
    const minority = [agent.id, ...others.splice(0, Math.floor((others.length + 1) / 3) - 1)];
    const partition = world.partition({ parts: [], style: "reject", oneWay: false }, [minority, others]);
    this.#after(ISOLATED_MS, () => {
      world.heal(partition);
      this.marks.push({ atMs: world.elapsedMs, kind: "heal" });
    });
  }

  #crashMajority(agent: Agent): void {
    const others = this.#random.shuffled(this.#world.living().filter((id) => id !== agent.id));
    this.marks.push({ atMs: this.#world.elapsedMs, kind: "crash" });
    for (const id of [agent.id, ...others.slice(0, Math.ceil(others.length / 2))]) this.#world.crash(id);
  }

  #after(waitMs: number, then: () => void): void {
    this.#world.at(this.#world.elapsedMs + waitMs, then);
  }
}
