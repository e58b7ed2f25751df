// This worker thread parses one plan and exits.

import { parentPort, workerData } from "node:worker_threads";
import { parsePlan } from "../plan/parse.ts";
import "../tools/table.ts";
import type { FromPlanThread } from "./read-plan.ts";

const port = parentPort!;
const parsed = parsePlan(workerData as string);
port.postMessage(
  (parsed.ok ? { ok: true, document: parsed.document, warnings: parsed.warnings } : parsed) satisfies FromPlanThread,
);
