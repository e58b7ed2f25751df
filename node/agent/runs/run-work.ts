// Executes the core state machine's requests to check or prepare a run, to run its setup and teardown, and to release it.

import type { PhaseResult } from "../../core/events.ts";
import type { RunSpec } from "../../core/records.ts";
import type { LoadEngine } from "../../engine/engine.ts";
import type { Logger } from "../log.ts";
import type { AgentMetrics } from "../metrics/agent-metrics.ts";
import type { RunEffect, Shell } from "../runtime/shell.ts";
import type { Preparations } from "./preparations.ts";
import { judged, withOutcomes } from "./renewal-failures.ts";
import type { SetupResults } from "./setup-results.ts";

export interface RunWorkOptions {
  readonly preparations: Preparations;
  readonly setupResults: SetupResults;
  readonly shell: Shell;
  readonly engine: LoadEngine;
  readonly metrics: AgentMetrics;
  readonly log: Logger;
  nowMs(): number;
  released(run: string): void;
  refusalOf(spec: RunSpec): Promise<string | null>;
}

export class RunWork {
  readonly #options: RunWorkOptions;
  /** The abort controller of each running setup or teardown, keyed by phase and run id. */
  readonly #phases = new Map<string, AbortController>();

  constructor(options: RunWorkOptions) {
    this.#options = options;
  }

  take(effect: RunEffect): void {
    const { preparations, shell, released } = this.#options;
    const { run } = effect;
    switch (effect.kind) {
      case "check":
        return void this.#check(effect.spec);
      case "preload":
        return void this.#preload(effect);
      case "prepare":
        return preparations.begin(run, {
          plan: effect.plan,
          planHash: shell.machine.runs.get(run)?.spec.planHash ?? "",
          permit: shell.machine.runs.get(run)?.spec.permit ?? null,
        });
      case "runPhase":
        return void this.#runPhase(effect);
      case "cancelPhase":
        return this.#phases.get(`${effect.phase} ${run}`)?.abort();
      case "keepFiles":
        return preparations.keepFiles(run, effect.plan);
      case "dropFiles":
        return preparations.dropFiles(run);
      case "release":
        preparations.release(run);
        return released(run);
    }
  }

  async #check(spec: RunSpec): Promise<void> {
    const { shell, log, refusalOf } = this.#options;
    const { id: run, planHash } = spec;
    const refusal = await refusalOf(spec).catch((error: unknown) => `it could not check the run: ${String(error)}`);
    if (refusal !== null) log.warn({ run }, `this agent carries no share of the run: ${refusal}`);
    shell.input({ kind: "checked", run, planHash, refusal });
  }

  async #preload({ run, plan }: Extract<RunEffect, { kind: "preload" }>): Promise<void> {
    const { engine, shell } = this.#options;
    // Ignore a thread that cannot start: the engine reports that error, and waiting for the thread would not help.
    await (plan === null ? engine.prepare() : engine.preloadFlows(plan)).catch(() => {});
    shell.input({ kind: "preloaded", run });
  }

  async #runPhase({ run, plan, phase, setupData, timeoutMs }: Extract<RunEffect, { kind: "runPhase" }>): Promise<void> {
    const { preparations, setupResults, shell, metrics, log, nowMs } = this.#options;
    const key = `${phase} ${run}`;
    const cancel = new AbortController();
    this.#phases.set(key, cancel);
    log.info({ run }, `${phase} begins on this agent`);
    const startMs = nowMs();
    const inputs = {
      ...preparations.inputsOf(run),
      setupData,
      ...(phase === "renew" && { renewalTimeoutMs: timeoutMs }),
    };
    // The engine applies the phase's timeout, and turns every error into a result.
    let result: PhaseResult = await setupResults.runPhase(phase, run, plan, inputs, cancel.signal);
    if (phase === "setup" && plan.renewEveryMs !== undefined) result = withOutcomes(result);
    if (phase === "renew") result = judged(result, shell.machine.runs.get(run)?.control);
    metrics.phaseEnded(run, result.series, startMs);
    // If the phase was cancelled and started again, drop this late result, which belongs to the old attempt.
    if (this.#phases.get(key) !== cancel) return;
    this.#phases.delete(key);
    // The end of every run cancels the renewal that is under way.
    const isUsual = result.outcome === "passed" || (phase === "renew" && cancel.signal.aborted);
    log[isUsual ? "info" : "warn"]({ run, error: result.error }, `${phase} ${result.outcome}`);
    shell.input({ kind: "phaseEnded", run, phase, result });
  }
}
