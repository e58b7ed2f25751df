// Finds out when a scenario that others start after has ended in all load threads of an agent.
//
// A thread that has run out of fixed iterations may get more from another agent. What it said before then no longer holds,
// although the message may still be on its way. So each change of the agent's iterations begins a new *epoch*, which a
// thread repeats in its reports.

import { predecessorsIn } from "../../plan/schedule/sequence.ts";
import type { Plan } from "../../plan/types.ts";

export class ScenarioEnds {
  epoch = 0;
  readonly #all: readonly number[];
  #ofThreads: (readonly number[])[];
  #reported = "";

  constructor(plan: Plan, threads: number) {
    this.#all = predecessorsIn(plan);
    this.#ofThreads = Array.from({ length: threads }, () => []);
  }

  beginEpoch(): void {
    this.epoch++;
    this.#ofThreads = this.#ofThreads.map(() => []);
  }

  take(thread: number, scenarios: readonly number[], epoch = this.epoch): void {
    if (epoch === this.epoch) this.#ofThreads[thread] = scenarios;
  }

  /** Returns the scenarios that have ended in every thread, or null if that has not changed since the last call. */
  report(isFinished: (thread: number) => boolean): number[] | null {
    const ended = this.#all.filter((one) => this.#ofThreads.every((own, i) => isFinished(i) || own.includes(one)));
    if (ended.join() === this.#reported) return null;
    this.#reported = ended.join();
    return ended;
  }
}
