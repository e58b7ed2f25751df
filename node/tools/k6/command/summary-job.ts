// Calls a script's handleSummary inside the sandbox that `afterScriptRun` starts.

import { allocateArena } from "../../../engine/recording/arena.ts";
import { shapeOf } from "../../../engine/recording/shape.ts";
import type { LogLine, RunInputs } from "../../../engine/resources.ts";
import type { JobHost } from "../../../engine/sandbox/job.ts";
import type { SessionContext } from "../../../engine/session/context.ts";
import { limitedLog } from "../../../engine/threads/log.ts";
import { standaloneContext } from "../../../engine/threads/standalone-context.ts";
import { type GuardPolicy, TargetGuard } from "../../../net/guard.ts";
import type { Plan } from "../../../plan/types.ts";
import { callHandleSummary } from "../runtime/phase.ts";
import type { K6Summary } from "./summary-data.ts";

export interface SummaryInput {
  readonly plan: Plan;
  readonly data: Partial<K6Summary>;
  readonly guard: GuardPolicy;
  readonly secrets: RunInputs["secrets"];
}

/** Maps each destination (a file path, `stdout` or `stderr`) to the content to write there. */
export type SummaryOutput = Readonly<Record<string, string | Uint8Array>>;

/** Hides the metrics that k6 would not list, by making them non-enumerable. A script can still read them by name. */
function hideUnlisted({ metrics = {} }: Partial<K6Summary>): void {
  for (const name of ["http_req_latency", "pacing_error", ...("vus" in metrics ? [] : ["vus_max"])])
    if (name in metrics && metrics[name]!.thresholds === undefined)
      Object.defineProperty(metrics, name, { enumerable: false });
}

export async function job(input: SummaryInput, { files, emit }: JobHost<LogLine>): Promise<SummaryOutput> {
  const { plan, data, secrets } = input;
  hideUnlisted(data);
  const mask = (text: string): string => context.arena.series.mask(text);
  using log = limitedLog(mask, emit);
  const resources = { files, secrets, setupData: null, log, abort: () => {} };
  const [guard, memory] = [new TargetGuard(input.guard), allocateArena(shapeOf(plan))];
  const context: SessionContext = standaloneContext(plan, { run: "summary", guard, memory, resources });
  try {
    return await callHandleSummary(plan, context, data);
  } catch (error) {
    throw new Error(mask((error as Error).message), { cause: error });
  } finally {
    context.protocols.close();
  }
}
