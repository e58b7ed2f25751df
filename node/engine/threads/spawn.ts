// Creates load threads. A CLI command can start the threads early, so that they load their modules while the command
// loads the rest of the program. This file therefore imports nothing large.

import { totalmem } from "node:os";
import { MessageChannel, type MessagePort, Worker } from "node:worker_threads";
import type { WorkerSettings } from "./messages.ts";

/**
 * The size of a load thread's young generation in MB, which is three times a semi-space of 4 MB. This suffices because
 * a request's objects are garbage a thousand requests later. By default V8 gradually grows a semi-space to 16 MB, so a
 * thread appears to leak for its first 15 minutes and holds 25 MB more. A lower value would make V8 copy the objects of
 * requests in flight twice.
 */
const YOUNG_GENERATION_MB = 12;

export type SpawnWorker = (settings: WorkerSettings) => Worker;

/** Threads that were started ahead of time. Each waits to receive its settings on `port`. */
const spares: { readonly thread: Worker; readonly port: MessagePort }[] = [];

export function spawnThread(settings: WorkerSettings): Worker {
  const spare = spares.pop();
  // A thread that has exited has the id -1.
  if (spare === undefined || spare.thread.threadId < 0) return create(settings, []);
  spare.port.postMessage(settings, []);
  return spare.thread;
}

/** Starts threads that `spawnThread` hands out later. Disposing of the result terminates the unused ones. */
export function startSpareThreads(count: number): Disposable {
  for (let i = 0; i < count; i++) {
    const { port1: port, port2: settingsPort } = new MessageChannel();
    // Ignore a spare thread's error. Its replacement will fail in the same way, and the pool reports that failure.
    spares.push({ thread: create({ settingsPort }, [settingsPort]).on("error", () => {}), port });
  }
  return { [Symbol.dispose]: () => spares.splice(0).forEach(({ thread }) => void thread.terminate()) };
}

function create(workerData: object, transferList: MessagePort[]): Worker {
  // V8 would end the thread at half of a container's memory, before the agent's budget has shed any load.
  const maxOldGenerationSizeMb = Math.floor(Math.min(totalmem(), process.constrainedMemory() || Infinity) / 2 ** 20);
  const resourceLimits = { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB, maxOldGenerationSizeMb };
  return new Worker(new URL("./thread.mjs", import.meta.url), {
    workerData,
    transferList,
    name: "load",
    resourceLimits,
  });
}
