// This worker thread parses one plan and exits.

import { parentPort, workerData } from "node:worker_threads";
import { type ParsedPlan, parsePlan } from "../plan/parse.ts";

/**
 * The thread returns only the canonical document. The main thread parses that faster than it could receive the plan
 * object.
 */
export type FromPlanThread = Extract<ParsedPlan, { ok: false }> | { readonly ok: true; readonly document: string };

const port = parentPort!;
const parsed = parsePlan(workerData as string);
port.postMessage((parsed.ok ? { ok: true, document: parsed.document } : parsed) satisfies FromPlanThread);
