// Takes the figures of a capacity estimate from an earlier run of the test.

import { AGENT_MIB } from "../../budget/sizes.ts";
import type { FailoverClient } from "../../client/failover.ts";
import { usageError } from "../../common/errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { MIN_MEASURED_SECONDS, overheadCoresOf } from "../../summary/judging/cost.ts";
import { durationsOfRun, trendOf } from "../../summary/metrics.ts";
import { allRequests } from "../../summary/warm-up.ts";
import { summaryOf } from "../follow/summary-source.ts";
import type { Cost } from "./cost.ts";
import type { Given } from "./iteration.ts";

/** With fewer VUs on an agent, their memory cannot be told from that of the run. */
export const MIN_MEASURED_VUS = 50;

/** Loads the run of --measured. @throws LoadswarmError USAGE, or what `summaryOf` throws */
export async function measuredRun(name: string | null, connect: () => FailoverClient): Promise<Summary | null> {
  if (name === null) return null;
  const summary = await summaryOf(name, connect);
  const { generator, requests, iterations, durationSeconds } = summary;
  const hasLoad = requests.total > 0 && iterations.started > 0 && durationSeconds >= MIN_MEASURED_SECONDS;
  if (hasLoad && generator.cpuMsPerIteration && generator.cores?.available) return summary;
  const hint = `It must send requests for ${MIN_MEASURED_SECONDS} s or more, as the only run on agents of this release.`;
  throw usageError(`the run of --measured ${name} has not measured its cost`, hint);
}

export function maxVusPerAgent({ series }: Summary): number {
  return Math.max(0, ...series.map(({ vus = 0, agents }) => (agents === 0 ? 0 : vus / agents)));
}

/** Returns what an iteration of the run did and cost. The memory is never below the `usual` one of its tool. */
export function figuresOf(
  run: Summary,
  usual: Cost,
): Given & { cost: Cost; latencyMs: number; exchangeBytes: number | null } {
  const { cpuMsPerIteration, memoryMb = 0, cores } = run.generator;
  const requests = allRequests(run) / run.iterations.started;
  const iterationMs = trendOf(run, "iteration_duration")?.avg ?? 0;
  // Requests that overlap take less of an iteration than their durations.
  const latencyMs = Math.min(durationsOfRun(run)?.avg || 1, iterationMs / requests || Infinity);
  const vus = maxVusPerAgent(run);
  const usualMiB =
    AGENT_MIB + usual.runMiB + usual.workerMiB * Math.ceil(cores!.available) + (usual.vuKiB * vus) / 1024;
  const moreMiB = Math.max(0, (memoryMb * 1e6) / 2 ** 20 - usualMiB);
  const memory =
    vus < MIN_MEASURED_VUS ? { runMiB: usual.runMiB + moreMiB } : { vuKiB: usual.vuKiB + (1024 * moreMiB) / vus };
  const overhead = overheadCoresOf(cores!, cpuMsPerIteration);
  const furtherMs = cpuMsPerIteration! * (1 - (overhead / cores!.load || 0));
  const requestsPerCore = (1000 * requests * (1 - overhead / Math.ceil(cores!.available))) / furtherMs;
  const cost = { ...usual, ...memory, requestsPerCore, isMeasured: true };
  // Not every tool counts its bytes.
  const exchangeBytes = (run.requests.bytesSent + run.requests.bytesReceived) / run.requests.total || null;
  return { cost, requests, latencyMs, exchangeBytes, thinkMs: Math.max(0, iterationMs - requests * latencyMs) };
}
