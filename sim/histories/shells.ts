// Plays the part of the agents' shells for the runs of a history. It prepares them, runs their setup and teardown, and
// notes when that happened and which start the engines were given.

import type { Phase, RunId } from "../../node/core/records.ts";
import type { Agent } from "../agent/agent.ts";
import { Random } from "../base/random.ts";
import type { PhaseEffect } from "../world/processes.ts";
import type { World } from "../world/world.ts";
import type { DrawnPlan } from "./plans.ts";

const PREPARE_MS = [20, 1000] as const;
const PHASE_MS = [100, 4000] as const;

/** All times in this file are milliseconds since the simulation began, so no agent's clock affects them. */
export interface Attempt {
  readonly run: RunId;
  readonly phase: Phase;
  readonly agent: Agent;
  readonly fromMs: number;
  /** When the attempt ended or was cancelled. */
  untilMs: number;
}

export class Shells {
  readonly attempts: Attempt[] = [];
  /** For each run, the instants at which its engines were told to start, keyed by their swarm time. */
  readonly startsMs = new Map<RunId, Map<number, number>>();
  /** For each run that lacks its files, when the last agent said so. */
  readonly refusedMs = new Map<RunId, number>();
  readonly #random: Random;
  readonly #drawnOf: (name: string) => DrawnPlan | undefined;

  constructor(seed: number, drawnOf: (name: string) => DrawnPlan | undefined) {
    this.#random = new Random(seed ^ 0x5e115);
    this.#drawnOf = drawnOf;
  }

  take(world: World, agent: Agent, effect: PhaseEffect): void {
    if (effect.kind === "prepare") this.#prepare(world, agent, effect);
    if (effect.kind === "runPhase") this.#runPhase(world, agent, effect);
    if (effect.kind === "cancelPhase") {
      const attempt = this.attempts.findLast((one) => one.agent === agent && one.run === effect.run)!;
      attempt.untilMs = Math.min(attempt.untilMs, world.elapsedMs);
    }
    if (effect.kind === "assign") {
      const { run, startAtMs } = effect.assignment;
      const startMs = agent.clock.virtual(startAtMs - agent.engine.offsetMs);
      this.startsMs.getOrInsert(run, new Map()).getOrInsert(startAtMs, startMs);
    }
  }

  #prepare(world: World, agent: Agent, { run, plan }: Extract<PhaseEffect, { kind: "prepare" }>): void {
    const refusal = this.#drawnOf(plan.name)?.lacksFiles ? "no agent has the files" : null;
    world.at(world.elapsedMs + this.#random.between(...PREPARE_MS), () => {
      if (refusal !== null) this.refusedMs.set(run, world.elapsedMs);
      world.input(agent.id, { kind: "prepared", run, refusal });
    });
  }

  #runPhase(world: World, agent: Agent, { run, phase }: Extract<PhaseEffect, { kind: "runPhase" }>): void {
    const untilMs = world.elapsedMs + this.#random.between(...PHASE_MS);
    const attempt = { run, phase, agent, fromMs: world.elapsedMs, untilMs };
    this.attempts.push(attempt);
    world.at(untilMs, () => {
      const result = { outcome: "passed", data: null, error: "", series: [] } as const;
      if (attempt.untilMs === untilMs) world.input(agent.id, { kind: "phaseEnded", run, phase, result });
    });
  }
}
