// Runs a script's init code inside the sandbox that `loadScript` starts.

import type { LogLine } from "../../load/base/resources.ts";
import type { JobHost } from "../../load/sandbox/job.ts";
import type { Bundle } from "../../load/script/contract.ts";
import { type Inspection, inspectScript } from "../../load/script/inspect.ts";
import { limitedLog } from "../../load/threads/log.ts";
import { type Variables, watchedEnv } from "../../script/options/environment.ts";

export interface InitInput {
  readonly bundle: Bundle;
  /** These variables travel with the plan in any case. */
  readonly listed: Variables;
  readonly system: Variables;
}

export interface InitOutput extends Inspection {
  /** The further variables of the system that the init code has read. */
  readonly read: readonly string[];
}

export async function job({ bundle, listed, system }: InitInput, host: JobHost<LogLine>): Promise<InitOutput> {
  const read = new Set<string>();
  using log = limitedLog({}, host.emit);
  const inspection = await inspectScript(bundle, watchedEnv(listed, system, read), host.open, log);
  return { ...inspection, read: [...read] };
}
