// This worker thread parses one plan and exits.

import { parentPort, workerData } from "node:worker_threads";
import { type ParsedPlan, parsePlan } from "../plan/parse.ts";

/**
 * The thread returns the canonical document, which the main thread parses faster than it could receive the plan
 * object. The warnings come with it, because their positions refer to the original text.
 */
export type FromPlanThread = Extract<ParsedPlan, { ok: false }> | Omit<Extract<ParsedPlan, { ok: true }>, "plan">;

const port = parentPort!;
const parsed = parsePlan(workerData as string);
port.postMessage(
  (parsed.ok ? { ok: true, document: parsed.document, warnings: parsed.warnings } : parsed) satisfies FromPlanThread,
);
