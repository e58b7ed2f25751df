// Drives one machine that has no peers through a run with phases, and keeps its effects for the tests.

import { machine, NOW, plan, scenarioTotals, snapshot, totals } from "../support.ts";

export const SCRIPT = { bundle: "b", env: {}, metrics: {}, options: {} };
export const PASSED = { outcome: "passed", data: null, error: "", series: [] };

/** Returns the plan of a script with two shared iterations, a setup and a teardown. */
export function scriptPlan(script = {}, more = {}) {
  const executor = { kind: "shared-iterations", vus: 2, iterations: 2, maxDurationMs: 600_000 };
  const scenarios = [{ name: "default", executor, startTimeMs: 0, gracefulStopMs: 30_000, flow: [], exec: "default" }];
  const settings = { ...SCRIPT, setupTimeoutMs: 60_000, teardownTimeoutMs: 60_000, ...script };
  return plan(1, 1, { kind: "k6", hasCode: true, countsAsK6: true, targets: [], scenarios, script: settings, ...more });
}

export class Solo {
  readonly machine = machine("a", { startLeadMs: 20 });
  readonly effects = [];
  readonly run: string;
  nowMs = NOW;
  #wakeAtMs = Infinity;
  #sequence = 0;

  constructor(of = scriptPlan()) {
    this.input({ kind: "wake" });
    this.input({ kind: "publish", token: 1, plan: of, document: "{}", planHash: "hash", keyHash: null });
    this.run = this.of("reply")[0].reply.run.spec.id;
  }

  /** Gives the machine an input, and any wake-ups that it wants at once. */
  input(input) {
    this.#handle(input);
    this.wait(0.01);
  }

  #handle(input) {
    for (const effect of this.machine.handle({ run: this.run, ...input }, this.nowMs)) {
      if (effect.kind === "wakeAt") this.#wakeAtMs = effect.atMs;
      else this.effects.push(effect);
    }
  }

  wait(ms) {
    const untilMs = this.nowMs + ms;
    while (this.#wakeAtMs <= untilMs) {
      this.nowMs = Math.max(this.nowMs, this.#wakeAtMs);
      this.#wakeAtMs = Infinity;
      this.#handle({ kind: "wake" });
    }
    this.nowMs = untilMs;
  }

  of(kind) {
    return this.effects.filter((effect) => effect.kind === kind);
  }

  ended(phase, result = {}) {
    this.input({ kind: "phaseEnded", phase, result: { ...PASSED, ...result } });
  }

  /** Makes the agent ready, lets the setup pass if there is one, and waits until the load has started. */
  start(data = null) {
    this.input({ kind: "prepared", refusal: null });
    if (this.of("runPhase").length > 0) this.ended("setup", { data });
    this.wait(55);
    return this;
  }

  report({ done = true, started = 2, completed = started, series, points = [] } = {}) {
    const scenarios = [scenarioTotals({ scheduled: started, started, completed })];
    const more = {
      run: this.run,
      atMs: this.nowMs,
      done,
      points,
      totals: totals({ scenarios, ...(series && { series }) }),
    };
    this.input({ kind: "report", snapshot: snapshot("a", ++this.#sequence, more) });
  }

  summary() {
    this.input({ kind: "summarise", token: 2 });
    return this.of("reply").at(-1).reply.summary;
  }
}

/** Builds a series whose tags are all reserved. */
export function series(metric, tags, value) {
  const list = Object.entries(tags).sort(([a], [b]) => (a < b ? -1 : 1));
  return { metric, tags: list.map(([name, text]) => ({ name, value: text, isReserved: true })), value };
}
