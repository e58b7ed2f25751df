// The thread that runs one setup or teardown and records its requests in shared memory (phase.ts).

import { flushCompileCache } from "node:module";
import { parentPort, workerData } from "node:worker_threads";
import { unpacked } from "../../common/packed-json.ts";
import type { SampleBatch } from "../../metrics/samples/batch.ts";
import { TargetGuard } from "../../net/guard.ts";
import { credentialsOfSetup } from "../../plan/credentials/sources.ts";
import { monotonicMs } from "../../timing/clock.ts";
import { afterCancellations } from "../javascript/cancellations.ts";
import { SamplingArena } from "../recording/sampling-arena.ts";
import { shapeOf } from "../recording/shape.ts";
import { withSetupText } from "../resources.ts";
import { Evidence } from "../session/evidence.ts";
import { cleanerOf } from "./log.ts";
import type { FromPhase, PhaseSettings } from "./messages.ts";
import { standaloneContext } from "./standalone-context.ts";
import { threadResources } from "./thread-resources.ts";
import { runtimeOf } from "./tools.ts";

/** The agent's main thread masks this many credentials of the result in the phase's own tags. More would hold it up. */
const MAX_CREDENTIALS = 1000;

const { phase, run, plan, inputs, guard, memory } = workerData as PhaseSettings;
const port = parentPort!;
const post = (message: FromPhase): void => port.postMessage(message);
const resources = threadResources(run, withSetupText(inputs), post, plan);
const epochMs = Date.now() - monotonicMs();
const sampling = {
  plan,
  timeOf: (atMs: number) => epochMs + atMs,
  activeVus: () => 0,
  post: (batch: SampleBatch) => post({ kind: "samples", run, batch }),
};
const group = phase === "teardown" ? "::teardown" : "::setup";
const arena = inputs.hasSamples ? new SamplingArena(shapeOf(plan), memory, sampling, group) : undefined;
const context = standaloneContext(plan, { run, guard: new TargetGuard(guard), memory, resources, arena });
const runPhase = runtimeOf(plan).runPhase!;

const stop = new AbortController();
port.once("message", () => {
  stop.abort();
  setImmediate(afterCancellations, () => process.exit());
});
// The only message asks for a stop, and waiting for it must not keep the thread alive.
port.unref();

post({ kind: "ready" });
void runPhase(phase, plan, context, false, stop.signal).then(({ outcome, data, error, inPromise }) => {
  resources.flush();
  Evidence.of(context.arena.series).flush();
  arena?.close();
  flushCompileCache();
  const credentials = credentialsOfSetup(unpacked(data) ?? "null").slice(0, MAX_CREDENTIALS);
  const end = { outcome, data, error: cleanerOf(context.arena.series.mask)(error), credentials };
  post({ kind: "ended", end: { ...end, ...(inPromise && { inPromise }) } });
});
