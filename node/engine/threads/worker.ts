// A load thread sleeps until iterations are due, starts them, and records their results in shared memory.

import { once } from "node:events";
import { flushCompileCache } from "node:module";
import { type MessagePort, parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import type { Lease } from "../../plan/schedule/lease.ts";
import { Protocols } from "../../protocols/protocols.ts";
import { SharedClock } from "../base/clock.ts";
import { TargetGuard } from "../base/guard.ts";
import { OpenCount } from "../base/open-count.ts";
import { beginLoading, endLoading, pulse, pulseInto } from "../base/pulse.ts";
import { NO_INPUTS, withSetupText } from "../base/resources.ts";
import { HAS_KEYCHAIN, trustSystem } from "../base/system-trust.ts";
import { loadDataModules } from "../executors/data-options.ts";
import { allocateArena } from "../recording/arena.ts";
import { concealedOf } from "../recording/concealed.ts";
import { shapeOf } from "../recording/shape.ts";
import type { Runner } from "../session/runner.ts";
import { Alarm } from "./alarm.ts";
import { collectGarbage } from "./garbage.ts";
import type { FromWorker, PreloadMessage, StartMessage, ToWorker, WorkerSettings } from "./messages.ts";
import { RunLoad } from "./run.ts";
import type { Runtime } from "./runners.ts";
import { watchSaturation } from "./saturation.ts";
import { standaloneContext } from "./standalone-context.ts";
import { type ThreadResources, threadResources } from "./thread-resources.ts";
import { loadRunners, runtimeOf } from "./tools.ts";
import { IS_LOADING, PULSE_MS } from "./watchdog.ts";

/** Timers have a resolution of one millisecond. Iterations that fall due between two ticks start at the next one. */
const TICK_MS = 1;
/** With `precision: high` an `Alarm` wakes the thread. The timer fires this much later, in case the alarm is missed. */
const ALARM_GRACE_MS = 2;
/** A single sleep is capped at this value, so that a start far in the future cannot overflow the timer. */
const MAX_SLEEP_MS = 60_000;

/** The files of finished runs are freed after the thread has had no run for this long. */
const COLLECT_AFTER_MS = 500;

const port = parentPort!;
// Script threads skip the warm-up code. A thread started ahead of time has only `settingsPort`, and runs no script.
const { runsScripts = false, settingsPort } = workerData as Partial<WorkerSettings> & { settingsPort?: MessagePort };
const runners = loadRunners(runsScripts);
// A run waits until its threads are ready, so the keychain delays its start and not its first request.
if (HAS_KEYCHAIN) trustSystem();
const [warmups] = await Promise.all([
  runsScripts ? null : import("./warmup/warmup-run.ts"),
  runsScripts ? null : warmUpClient(),
]);
const settings: WorkerSettings = settingsPort === undefined ? workerData : (await once(settingsPort, "message"))[0];
const { clockBaseMs, clock: memory, guard, connections, index, alarms, posted } = settings;
const clock = new SharedClock(clockBaseMs, memory);
const now = () => clock.nowMs();

const protocols = new Protocols(new TargetGuard(guard), new OpenCount(connections));

const pulses = new Int32Array(settings.pulse);
pulseInto(pulses, pulses.subarray(IS_LOADING));
setInterval(pulse, PULSE_MS).unref();

const notify = (message: FromWorker): void => port.postMessage(message);
const deps = { protocols, worker: { inFlight: 0, starts: 0 }, clock, wake, notify, runners };
watchSaturation(deps.worker);
const runs = new Map<string, RunLoad>();
const warmup = warmups && new warmups.WarmupRun({ clock, runs, runners, wake });
const alarm = new Alarm(alarms, index, loop);
/** A sandbox serves one run, so a thread loads at most one script. */
let preloaded: ThreadResources | undefined;
let timer: NodeJS.Timeout | null = null;
let immediate: NodeJS.Immediate | null = null;
let holdsFiles = false;
let receivedMessages = 0;

function loop(): void {
  const { atMs, lease } = receiveAll();
  if (timer !== null) clearTimeout(timer);
  if (immediate !== null) clearImmediate(immediate);
  timer = null;
  immediate = null;
  warmup?.checkDeadline(atMs);
  let more = false;
  let nextMs = Number.POSITIVE_INFINITY;
  let preciseMs = Number.POSITIVE_INFINITY;
  for (const run of runs.values()) {
    if (run.turn(atMs, lease)) more = true;
    if (run.isFinished(atMs)) {
      finish(run);
      continue;
    }
    const dueMs = run.nextAtMs(atMs);
    if (run.isPrecise) preciseMs = Math.min(preciseMs, dueMs);
    nextMs = Math.min(nextMs, run.isPrecise ? dueMs + ALARM_GRACE_MS : dueMs);
  }
  // setImmediate lets sockets be read between two batches. A timer would add delay, and a microtask would starve I/O.
  if (more) return wake();
  if (nextMs < Number.POSITIVE_INFINITY) timer = setTimeout(onTimer, sleepMs(nextMs - now()));
  if (preciseMs < Number.POSITIVE_INFINITY) alarm.set(clock.monotonicOf(preciseMs));
}

/**
 * Handles all queued messages, and returns a swarm time and a lease that were read before the queue was found empty.
 * After a stall, timers fire before messages are delivered. Without this call, the thread could start iterations that
 * now belong to another agent. A lease that is read later would allow that too, because a sandbox that resumes after a
 * stall posts a new share and renews the lease in the same moment.
 */
function receiveAll(): { readonly atMs: number; readonly lease: Lease } {
  for (;;) {
    const moment = { atMs: now(), lease: clock.lease() };
    const received = Atomics.load(posted, 0) === receivedMessages ? undefined : receiveMessageOnPort(port);
    if (received === undefined) return moment;
    receive(received.message);
  }
}

/** Forgets the timer so that `loop` does not clear it. Clearing a firing timer makes Node rebuild its timer list. */
function onTimer(): void {
  timer = null;
  loop();
}

function wake(): void {
  immediate ??= setImmediate(loop);
}

/** Rounds up to whole milliseconds. Rounding down would wake the thread too early, and then a second time. */
function sleepMs(untilDueMs: number): number {
  return Math.min(MAX_SLEEP_MS, Math.max(TICK_MS, Math.ceil(untilDueMs)));
}

function finish(run: RunLoad): void {
  if (run.run === warmups?.WARMUP) return warmup!.endPass();
  runs.delete(run.run);
  run.close();
  protocols.end(run.run);
  if (runs.size === 0) protocols.close();
  if (holdsFiles) setTimeout(freeFiles, COLLECT_AFTER_MS).unref();
  notify({ kind: "finished", run: run.run, adopted: run.adopted });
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
  const runner = runners(plan)(standaloneContext(plan, { run, guard: protocols.guard, memory, resources }));
  preloaded = resources;
  return runner;
}

async function preload(message: PreloadMessage): Promise<void> {
  const { plan } = message;
  loadDataModules(plan);
  let vuBytes = 0;
  if (runsScripts) {
    whileLoading(() => {
      const runner = loadScript(message);
      if (index === 0) vuBytes = runner.measureVu?.() ?? 0;
    });
    // Let init code that uses `await` continue now, rather than after the load has started.
    await new Promise(setImmediate);
    // Warm up only for arrival-rate executors, where a slow first request would make iterations start late.
    if (plan.scenarios.some(({ executor }) => "curve" in executor)) await warmUpClient(runtimeOf(plan));
  } else {
    whileLoading(() => runtimeOf(plan).preload?.(plan, protocols));
  }
  // Write the compile cache now, because threads are terminated rather than exiting, which would skip the write.
  flushCompileCache();
  notify({ kind: "preloaded", vuBytes });
}

async function warmUpClient(runtime?: Runtime): Promise<void> {
  await (await import("./warmup/first-requests.ts")).warmUp(runtime);
}

function freeFiles(): void {
  if (runs.size > 0 || !holdsFiles) return;
  holdsFiles = false;
  collectGarbage();
}

function start(sent: StartMessage): void {
  const message = { ...sent, inputs: withSetupText(sent.inputs ?? NO_INPUTS) };
  // A script's files need no freeing, because its threads end with the sandbox.
  holdsFiles ||= !runsScripts && message.plan.files !== undefined;
  whileLoading(() => {
    // A thread that replaces another has not loaded the script yet.
    if (runsScripts && preloaded === undefined) loadScript(message);
    runs.set(message.run, new RunLoad(message, deps, preloaded?.isAborted ? undefined : preloaded));
    // Find the credentials in setup's result now. Searching a large result in an iteration would trip the watchdog.
    if (preloaded !== undefined) concealedOf(preloaded);
  });
  runs.get(message.run)!.recordPauses();
  warmup?.prepare(message);
}

function receive(message: ToWorker): void {
  receivedMessages++;
  if (message.kind === "start") start(message);
  else if (message.kind === "preload") void preload(message);
  else if (message.kind === "retarget") runs.get(message.run)?.retarget(message, now());
  else if (message.kind === "late") runs.get(message.run)?.adopt(message.arrivals, now());
  else if (message.kind === "waits") runs.get(message.run)?.wait([], message.waits);
  else if (message.kind === "pass") runs.get(message.run)?.takePassed(message);
}

port.on("message", (message: ToWorker) => {
  receive(message);
  loop();
});
notify({ kind: "ready" });
