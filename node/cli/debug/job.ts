// Implements `debug`. A plan runs in the command's own process, and a script runs in a sandbox.

import { EXIT } from "../../common/errors.ts";
import { allocateArena, type ArenaMemory } from "../../engine/recording/arena.ts";
import { Credentials } from "../../engine/recording/credentials.ts";
import { SeriesReader } from "../../engine/recording/series-reader.ts";
import { shapeOf } from "../../engine/recording/shape.ts";
import type { Phase, RunInputs, RunResources } from "../../engine/resources.ts";
import type { JobHost } from "../../engine/sandbox/job.ts";
import type { SessionContext } from "../../engine/session/context.ts";
import { limitedLog } from "../../engine/threads/log.ts";
import { standaloneContext } from "../../engine/threads/standalone-context.ts";
import { runtimeOf } from "../../engine/threads/tools.ts";
import { FAILURES } from "../../metrics/series/series.ts";
import { type GuardPolicy, TargetGuard } from "../../net/guard.ts";
import { phaseTimeoutMs } from "../../plan/phase-limits.ts";
import type { Plan } from "../../plan/types.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { NO_MASKING, Secrets } from "./secrets.ts";
import { Transcript } from "./transcript.ts";

export interface DebugInput {
  readonly plan: Plan;
  /** The indexes of the scenarios to run. */
  readonly scenarios: readonly number[];
  readonly guard: GuardPolicy;
  readonly secrets: RunInputs["secrets"];
  readonly showsSecrets: boolean;
  readonly hasFullBodies: boolean;
  readonly isVerbose: boolean;
}

type Host = Pick<JobHost<string>, "files" | "emit">;

/** Runs the test, passes the text output to `host.emit`, and resolves to the exit code. */
export function job(input: DebugInput, host: Host): Promise<number> {
  return new DebugRun(input, host).run();
}

class DebugRun {
  readonly #input: DebugInput;
  readonly #transcript: Transcript;
  /** All sections share these, so that each masks the credentials that those before it have found. */
  readonly #resources: { -readonly [Key in keyof RunResources]: RunResources[Key] };
  /** Set when the script aborts or when setup or teardown fails. No further scenario runs after that. */
  #exitCode: number | null = null;

  constructor(input: DebugInput, { files, emit }: Host) {
    const { plan, showsSecrets, hasFullBodies, isVerbose } = input;
    this.#resources = { files, secrets: input.secrets, setupData: null, log() {}, abort() {} };
    const { mask } = showsSecrets ? new Credentials() : Credentials.of(this.#resources, plan);
    const masking = showsSecrets ? NO_MASKING : new Secrets(plan, mask);
    this.#input = input;
    this.#transcript = new Transcript((text) => emit(mask(text)), { masking, hasFullBodies }, plan, isVerbose);
  }

  async run(): Promise<number> {
    await this.#phase("setup", "Setup");
    if (this.#exitCode === null) await this.#phase("renew", "Renewal");
    if (this.#exitCode === null) {
      for (const index of this.#input.scenarios) if (this.#exitCode === null) await this.#iteration(index);
      await this.#phase("teardown", "Teardown");
    }
    this.#transcript.end();
    return this.#exitCode ?? (this.#transcript.hasFailures ? EXIT.thresholdsFailed : EXIT.pass);
  }

  async #phase(phase: Phase, title: string): Promise<void> {
    const { plan } = this.#input;
    if (phaseTimeoutMs(plan, phase) === null) return;
    this.#transcript.beginSection(title, plan[phase] ?? (phase === "renew" ? plan.setup : undefined) ?? []);
    await this.#inContext(0, async (context) => {
      const { outcome, data, error } = await runtimeOf(plan).runPhase!(phase, plan, context, true);
      if (phase !== "teardown") this.#resources.setupData = data;
      context.arena.series.credentials.addSetup(data);
      if (outcome === "aborted") this.#abort(error);
      if (outcome !== "failed") return;
      this.#transcript.fail(`${title} failed: ${error}`);
      this.#exitCode ??= EXIT.scriptFailed;
    });
  }

  async #iteration(index: number): Promise<void> {
    const { plan } = this.#input;
    const { name, vuSetup = [], flow } = plan.scenarios[index]!;
    this.#transcript.beginSection(`Scenario ${name}`, [...vuSetup, ...flow]);
    await this.#inContext(index, async (context, memory, aborted) => {
      const runner = runtimeOf(plan).runnersOf(plan, true)(context);
      const ended = new Promise((resolve) => runner.iterationOf(0, 0, 0, resolve).begin(null, monotonicMs()));
      await Promise.race([ended, aborted]);
      if (hasException(memory)) this.#transcript.fail("The iteration ended with an exception.");
    });
  }

  /** Runs setup, a scenario or teardown with fresh connections, and then ends that section of the output. */
  async #inContext(
    scenario: number,
    body: (context: SessionContext, memory: ArenaMemory, aborted: Promise<void>) => Promise<void>,
  ): Promise<void> {
    const { plan } = this.#input;
    const observer = this.#transcript;
    const aborted = Promise.withResolvers<void>();
    const log = limitedLog(String, (line) => observer.log(line));
    const abort = (reason: string): void => aborted.resolve(this.#abort(reason));
    const resources = Object.assign(this.#resources, { log, abort });
    const memory = allocateArena(shapeOf(plan));
    const guard = new TargetGuard(this.#input.guard);
    const context = standaloneContext(plan, { run: "debug", guard, memory, resources, scenario, observer });
    try {
      await body(context, memory, aborted.promise);
    } finally {
      context.protocols.close();
      log[Symbol.dispose]();
    }
    observer.endSection();
  }

  #abort(reason: string): void {
    if (this.#exitCode === null) this.#transcript.fail(`The script aborted the test: ${reason}`);
    this.#exitCode ??= EXIT.abortedByThreshold;
  }
}

function hasException(memory: ArenaMemory): boolean {
  const reader = new SeriesReader();
  reader.add(memory.series);
  return reader
    .all()
    .some(
      ({ metric, tags }) =>
        metric === FAILURES && tags.some(({ name, value }) => name === "kind" && value === "exception"),
    );
}
