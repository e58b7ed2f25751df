// Calls a script's handleSummary inside the sandbox that `afterScriptRun` starts.

import type { LogLine } from "../../load/base/resources.ts";
import type { JobHost } from "../../load/sandbox/job.ts";
import { callHandleSummary } from "../../load/script/phase.ts";
import { limitedLog } from "../../load/threads/log.ts";
import type { Plan } from "../../plan/types.ts";

export interface SummaryInput {
  readonly plan: Plan;
  readonly data: unknown;
}

/** Maps each path, `stdout` and `stderr` to its content. */
export type SummaryOutput = Readonly<Record<string, string | Uint8Array>>;

export async function job({ plan, data }: SummaryInput, { files, emit }: JobHost<LogLine>): Promise<SummaryOutput> {
  using log = limitedLog({}, emit);
  return await callHandleSummary(plan, { files, secrets: {}, setupData: null, log, abort: () => {} }, data);
}
