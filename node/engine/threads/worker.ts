// A load thread sleeps until iterations are due, starts them, and records their results in shared memory.

import { once } from "node:events";
import { flushCompileCache } from "node:module";
import { type MessagePort, parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import { forgetKnownBodies } from "../../bodies/known-bodies.ts";
import { Budget } from "../../budget/budget.ts";
import { OpenCount } from "../../budget/open-count.ts";
import { threadBudget, useBudget } from "../../budget/thread-budget.ts";
import { residentBytes } from "../../common/own-memory.ts";
import { TargetGuard } from "../../net/guard.ts";
import { HAS_KEYCHAIN, trustSystem } from "../../net/system-trust.ts";
import { Protocols } from "../../protocols/protocols.ts";
import { SharedClock } from "../../timing/clock.ts";
import { afterCancellations } from "../javascript/cancellations.ts";
import { allocateArena } from "../recording/arena.ts";
import { shapeOf } from "../recording/shape.ts";
import { NO_INPUTS, withSetupText } from "../resources.ts";
import { beginLoading, endLoading, markOf, pulse, pulseInto, workFor } from "../session/pulse.ts";
import type { Runner } from "../session/runner.ts";
import { Alarm } from "./alarm.ts";
import { NODE_LOOP } from "./event-loop.ts";
import { collectGarbage, shrinkHeap } from "./garbage.ts";
import type { FromWorker, PreloadMessage, StartMessage, ToWorker, WorkerSettings } from "./messages.ts";
import { RunLoad } from "./run.ts";
import type { Runtime } from "./runners.ts";
import { SAMPLE_MS, saturationSampler } from "./saturation.ts";
import { Scheduler } from "./scheduler.ts";
import { standaloneContext } from "./standalone-context.ts";
import { type ThreadResources, threadResources } from "./thread-resources.ts";
import { loadRunners, runtimeOf } from "./tools.ts";
import { IS_LOADING, PULSE_MS, RUN_MARK } from "./watchdog.ts";

/** The files of finished runs are freed after the thread has had no run for this long. */
const COLLECT_AFTER_MS = 500;

/** What a closed connection held is garbage after this long. */
const CLOSED_AFTER_MS = 10;

const port = parentPort!;
// Script threads skip the precompilation code. A thread started ahead of time has only `settingsPort`, and runs no script.
const { runsScripts = false, settingsPort } = workerData as Partial<WorkerSettings> & { settingsPort?: MessagePort };
const runners = loadRunners(runsScripts);
// A run waits until its threads are ready, so the keychain delays its start and not its first request.
if (HAS_KEYCHAIN) trustSystem();
const [precompiling] = await Promise.all([
  runsScripts ? null : import("./precompile/precompile-run.ts"),
  runsScripts ? null : precompileClient(),
]);
const settings: WorkerSettings = settingsPort === undefined ? workerData : (await once(settingsPort, "message"))[0];
const { clockBaseMs, clock: memory, guard, connections, index, alarms, posted } = settings;
const clock = new SharedClock(clockBaseMs, memory);

const protocols = new Protocols(new TargetGuard(guard), new OpenCount(connections));

const pulses = new Int32Array(settings.pulse);
pulseInto(pulses, pulses.subarray(IS_LOADING), pulses.subarray(RUN_MARK));
setInterval(pulse, PULSE_MS).unref();

const notify = (message: FromWorker): void => port.postMessage(message);
const budget = new Budget(settings.budget);
useBudget(budget, index);
const loop = NODE_LOOP;
const scheduler: Scheduler = new Scheduler({
  clock,
  loop,
  receiveNext,
  finish,
  beforeTurn: (atMs) => precompiler?.checkDeadline(atMs),
  setAlarm: (atMs) => alarm.set(atMs),
});
const { runs, turn, wake } = scheduler;
const deps = {
  protocols,
  worker: { inFlight: 0, starts: 0, budget: threadBudget },
  clock,
  loop,
  wake,
  notify,
  runners,
};
setInterval(saturationSampler(deps.worker, deps), SAMPLE_MS).unref();
const precompiler = precompiling && new precompiling.PrecompileRun({ clock, runs, runners, wake });
const alarm = new Alarm(alarms, index, turn);
/** A sandbox serves one run, so a thread loads at most one script. */
let preloaded: ThreadResources | undefined;
let freeing: NodeJS.Immediate | null = null;
let holdsFiles = false;
let receivedMessages = 0;

function receiveNext(): boolean {
  const received = Atomics.load(posted, 0) === receivedMessages ? undefined : receiveMessageOnPort(port);
  if (received !== undefined) receive(received.message);
  return received !== undefined;
}

function finish(run: RunLoad): void {
  if (run.run === precompiling?.PRECOMPILE_RUN) return precompiler!.endPass();
  runs.delete(run.run);
  run.close();
  protocols.end(run.run);
  if (runs.size === 0) {
    protocols.close();
    threadBudget.reset();
    forgetKnownBodies();
  }
  if (holdsFiles) setTimeout(freeFiles, COLLECT_AFTER_MS).unref();
  afterCancellations(() => notify({ kind: "finished", run: run.run }));
  // Write the compile cache while the thread is idle. `preload` also writes it, but does not run for every plan.
  if (runs.size === 0) flushCompileCache();
}

function whileLoading(load: () => void): void {
  beginLoading();
  load();
  endLoading();
}

/** Loads the script by creating throwaway runners. The real run finds the loaded script through `preloaded`. */
function loadScript({ run, plan, inputs }: Omit<PreloadMessage, "kind">): Runner {
  const resources = threadResources(run, inputs, notify, plan);
  const memory = allocateArena(shapeOf(plan));
  const context = standaloneContext(plan, { run, guard: protocols.guard, memory, resources });
  const runner = runners(plan)({ ...context, thread: settings.index });
  preloaded = resources;
  return runner;
}

async function preload(message: PreloadMessage): Promise<void> {
  const { plan } = message;
  let vuBytes = 0;
  if (runsScripts) {
    whileLoading(() => {
      const runner = loadScript(message);
      if (index === 0) vuBytes = runner.measureVu?.() ?? 0;
    });
    // Let init code that uses `await` continue now, rather than after the load has started.
    await new Promise(setImmediate);
    // Precompile only for arrival-rate executors, where a slow first request would make iterations start late.
    if (plan.scenarios.some(({ executor }) => "curve" in executor)) await precompileClient(runtimeOf(plan));
  } else {
    whileLoading(() => runtimeOf(plan).preload?.(plan, protocols));
  }
  // Write the compile cache now, because threads are terminated rather than exiting, which would skip the write.
  flushCompileCache();
  notify({ kind: "preloaded", vuBytes });
}

async function precompileClient(runtime?: Runtime): Promise<void> {
  await (await import("./precompile/first-requests.ts")).sendFirstRequests(runtime);
}

function freeFiles(): void {
  if (runs.size > 0 || !holdsFiles) return;
  holdsFiles = false;
  collectGarbage();
}

/** Known bodies and garbage go first, because that costs the test only time. */
function freeMemory(): void {
  const [freeBytes, beforeBytes] = [budget.freeBytes, residentBytes()];
  forgetKnownBodies();
  shrinkHeap();
  if (budget.isCritical(freeBytes + beforeBytes - residentBytes())) {
    threadBudget.halve(deps.worker.inFlight);
    setTimeout(shrinkHeap, CLOSED_AFTER_MS);
  }
  // Further calls to free memory are ignored until then, because their measurements do not show what this has freed.
  setTimeout(() => (freeing = null), CLOSED_AFTER_MS);
}

function start(sent: StartMessage): void {
  workFor(markOf(sent.run));
  const message = { ...sent, inputs: withSetupText(sent.inputs ?? NO_INPUTS) };
  // A script's files need no freeing, because its threads end with the sandbox.
  holdsFiles ||= !runsScripts && message.plan.files !== undefined;
  whileLoading(() => {
    // A thread that replaces another has not loaded the script yet.
    if (runsScripts && preloaded === undefined) loadScript(message);
    runs.set(message.run, new RunLoad(message, deps, preloaded?.isAborted ? undefined : preloaded));
  });
  runs.get(message.run)!.recordPauses();
  precompiler?.prepare(message);
}

function receive(message: ToWorker): void {
  receivedMessages++;
  if (message.kind === "start") start(message);
  else if (message.kind === "preload") void preload(message);
  else if (message.kind === "free-memory") freeing ??= setImmediate(freeMemory);
  else scheduler.deliver(message);
}

port.on("message", (message: ToWorker) => {
  receive(message);
  turn();
});
notify({ kind: "ready" });
