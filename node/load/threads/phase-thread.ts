// The thread that runs one setup or teardown and records its requests in an arena (phase.ts).

import { flushCompileCache } from "node:module";
import { parentPort, workerData } from "node:worker_threads";
import { TargetGuard } from "../base/guard.ts";
import type { FromPhase, PhaseSettings } from "./messages.ts";
import { phaseRunnerOf } from "./runners.ts";
import { standaloneContext } from "./standalone-context.ts";
import { threadResources } from "./thread-resources.ts";

const { phase, run, plan, inputs, guard, memory } = workerData as PhaseSettings;
const port = parentPort!;
const post = (message: FromPhase): void => port.postMessage(message);
const resources = threadResources(run, inputs, post);
const context = standaloneContext(plan, { run, guard: new TargetGuard(guard), memory, resources });
const runPhase = await phaseRunnerOf(plan);

post({ kind: "ready" });
void runPhase(phase, plan, context).then(({ outcome, data, error }) => {
  resources.flush();
  flushCompileCache();
  post({ kind: "ended", end: { outcome, data, error } });
});
