// Runs setup, a renewal or teardown in a thread of its own, so that it can neither stall the agent nor outlast its timeout.

import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { PHASES } from "../../metrics/results.ts";
import type { SampleBatch } from "../../metrics/samples/batch.ts";
import { withMaskedExamples } from "../../metrics/series/examples.ts";
import { mergeSeries } from "../../metrics/series/merge.ts";
import { outsideScenarios, type Series } from "../../metrics/series/series.ts";
import { sketchCount } from "../../metrics/sketch.ts";
import type { GuardPolicy } from "../../net/guard.ts";
import { maskOf } from "../../plan/credentials/mask.ts";
import { credentialsOfPlan } from "../../plan/credentials/sources.ts";
import { FLOW_PHASE_TIMEOUT_MS, phaseTimeoutMs } from "../../plan/phase-limits.ts";
import { usesPackages } from "../../plan/script-settings.ts";
import type { Plan } from "../../plan/types.ts";
import { MAX_CANCEL_MS } from "../javascript/cancellations.ts";
import { allocateArena, Arena, type ArenaMemory } from "../recording/arena.ts";
import { Credentials } from "../recording/credentials.ts";
import { SeriesReader } from "../recording/series-reader.ts";
import { shapeOf } from "../recording/shape.ts";
import type { LogLine, Phase, PhaseResult } from "../resources.ts";
import { cleanerOf, RunLog } from "./log.ts";
import type { FromPhase, PhaseEnd, PhaseSettings } from "./messages.ts";
import type { PhaseJob } from "./process-engine.ts";

export type { PhaseJob };

export interface PhaseOptions {
  readonly guard: GuardPolicy;
  /** Cancels the phase. If the abort reason is a string, it is included in the error message. */
  readonly signal: AbortSignal;
  onLog(lines: readonly LogLine[]): void;
  onSamples?(batch: SampleBatch): void;
}

export function failedPhase(error: string): PhaseResult {
  return { outcome: "failed", data: null, error, series: [] };
}

/** Runs the setup or teardown, and never rejects. Its metrics are returned even if it failed or timed out. */
export async function runPhaseInThread(job: PhaseJob, options: PhaseOptions): Promise<PhaseResult> {
  const memory = allocateArena(shapeOf(job.plan));
  const workerData: PhaseSettings = { ...job, isPhase: true, guard: options.guard, memory };
  const thread = new Worker(new URL("./thread.mjs", import.meta.url), { workerData, name: job.phase });
  const log = new RunLog(options.onLog, job.plan);
  const exited = new Promise((resolve) => thread.once("exit", resolve));
  const { credentials, ...end } = await endOf(thread, job, log, options);
  if (usesPackages(job.plan)) {
    // The script may have a statement to cancel on its server, as after a timeout or a stop.
    thread.postMessage("stop", []);
    await Promise.race([exited, sleep(MAX_CANCEL_MS, undefined, { ref: false })]);
  }
  await thread.terminate();
  log.flush();
  const reader = new SeriesReader();
  reader.add(memory.series);
  return {
    ...end,
    // The text of a crash has not been masked by the thread.
    error: end.error && cleanerOf(maskOf(Object.values(job.inputs.secrets), credentialsOfPlan(job.plan)))(end.error),
    series: mergeSeries(maskedAfterwards(reader.bounded(true), credentials), timingsOf(job.plan, memory)),
  };
}

/** k6 counts the requests of setup and teardown in every timing. A phase records them as those of the first scenario. */
function timingsOf(plan: Plan, memory: ArenaMemory): readonly Series[] {
  if (!plan.countsAsK6) return [];
  const { phases } = new Arena(shapeOf(plan), memory).totals().scenarios[0]!;
  return phases.flatMap((sketch, i): Series[] =>
    sketchCount(sketch) === 0
      ? []
      : [{ metric: outsideScenarios(PHASES[i]!), tags: [], value: { type: "trend", sketch } }],
  );
}

/** A phase records its requests before anyone knows that it will return their token, so their tags are masked afterwards. */
export function maskedAfterwards(recorded: readonly Series[], credentials: readonly string[] = []): readonly Series[] {
  if (credentials.length === 0) return recorded;
  const known = new Credentials().addOfSetup(credentials);
  const series = withMaskedExamples(recorded, known.mask);
  const shows = ({ tags }: Series): boolean => known.maskTags(tags).some(({ value }, i) => value !== tags[i]!.value);
  return series.filter(shows).reduce<readonly Series[]>(
    (all, one) => mergeSeries(all, [{ ...one, tags: known.maskTags(one.tags) }]),
    series.filter((one) => !shows(one)),
  );
}

function endOf(
  thread: Worker,
  { phase, plan, inputs }: PhaseJob,
  log: RunLog,
  options: PhaseOptions,
): Promise<PhaseEnd> {
  const { signal, onSamples } = options;
  const timeoutMs = inputs.renewalTimeoutMs ?? phaseTimeoutMs(plan, phase) ?? FLOW_PHASE_TIMEOUT_MS;
  const { promise, resolve } = Promise.withResolvers<PhaseEnd>();
  const fail = (why: string): void => resolve(failedPhase(`${nameOf(phase)} ${why}`));
  const cancel = (): void => fail(typeof signal.reason === "string" ? `was stopped: ${signal.reason}` : "was stopped");
  let timer: NodeJS.Timeout | undefined;
  thread.on("message", (message: FromPhase) => {
    // The timeout begins when the code has loaded, so that a busy machine does not use it up.
    if (message.kind === "ready") timer = setTimeout(resolve, timeoutMs, timedOut(plan, phase, timeoutMs));
    else if (message.kind === "log") log.add(message.line);
    else if (message.kind === "left-out") log.leaveOut(message.lines);
    else if (message.kind === "samples") onSamples?.(message.batch);
    else if (message.kind === "abort")
      resolve({ outcome: message.why === "unsent" ? "incomplete" : "aborted", data: null, error: message.reason });
    else resolve(message.end);
  });
  thread.on("error", (error) => fail(`crashed: ${error instanceof Error ? error.message : String(error)}`));
  thread.on("exit", () => fail("waited for a promise that can never settle"));
  if (signal.aborted) cancel();
  signal.addEventListener("abort", cancel);
  return promise.finally(() => {
    clearTimeout(timer);
    signal.removeEventListener("abort", cancel);
  });
}

function nameOf(phase: Phase): string {
  return phase === "renew" ? "the renewal" : phase;
}

function timedOut(plan: Plan, phase: Phase, timeoutMs: number): PhaseEnd {
  // Suggest the option only for scripts. A setup or teardown that is a list of steps has a fixed timeout.
  const remedy = plan[phase] === undefined && phase !== "renew" ? `; the option ${phase}Timeout allows more` : "";
  return {
    ...failedPhase(`${nameOf(phase)} timed out after ${timeoutMs / 1000} s${remedy}`),
    timedOut: true,
  };
}
