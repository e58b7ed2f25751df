// A fresh thread that prepares a test as a load thread does, runs it, and reports what that has loaded and allocated.

import { registerHooks } from "node:module";
import { getHeapStatistics } from "node:v8";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";

export async function countInThread(file, { iterations = 1, batches = 1, enoughBytes = 0 } = {}) {
  const { loadSource } = await import("../../../node/cli/source/load-source.ts");
  const { FakeIo } = await import("../../cli/fake-io.ts");
  const { plan, blobs } = await loadSource(file, { command: {} }, new FakeIo());
  const files = {};
  for (const [name, { sha256 }] of Object.entries(plan.files ?? {})) {
    const bytes = blobs.get(sha256);
    new Uint8Array((files[name] = new SharedArrayBuffer(bytes.length))).set(bytes);
  }
  const worker = new Worker(import.meta.filename, {
    workerData: { plan, files, iterations, batches, enoughBytes },
    execArgv: [],
  });
  try {
    return await new Promise((resolve, reject) => worker.on("message", resolve).on("error", reject));
  } finally {
    await worker.terminate();
  }
}

async function count({ plan, files, iterations, batches, enoughBytes }) {
  const loaded = [];
  registerHooks({
    load(url, context, next) {
      if (url.startsWith("file:")) loaded.push(url);
      return next(url, context);
    },
  });
  const { useKernelTimestamps } = await import("../../../node/timing/receive-times.ts");
  useKernelTimestamps();
  await import("../../../node/tools/table.ts");
  const { allocateArena } = await import("../../../node/engine/recording/arena.ts");
  const { shapeOf } = await import("../../../node/engine/recording/shape.ts");
  const { standaloneContext } = await import("../../../node/engine/threads/standalone-context.ts");
  const { runtimeOf } = await import("../../../node/engine/threads/tools.ts");
  const { TargetGuard } = await import("../../../node/net/guard.ts");
  const { monotonicMs } = await import("../../../node/timing/clock.ts");
  const logs = [];
  const resources = {
    files,
    secrets: {},
    setupData: null,
    log: ({ text }) => logs.push(text),
    abort: logs.push.bind(logs),
  };
  const guard = new TargetGuard({ loopbackOnly: true });
  const context = standaloneContext(plan, { run: "run", guard, memory: allocateArena(shapeOf(plan)), resources });
  runtimeOf(plan).preload?.(plan, context.protocols);
  const runner = runtimeOf(plan).runnersOf(plan, true)(context);
  const iterate = async (from, to) => {
    for (let k = from; k < to; k++)
      await new Promise((ended) => runner.iterationOf(k, 0, k, ended).begin(null, monotonicMs()));
  };
  const loadedBefore = loaded.splice(0);
  const builtIns = process.moduleLoadList.length;
  // Optimised code allocates less, and a busy machine optimises later, so the best batch counts.
  let iterationBytes = Infinity;
  for (let batch = 0; batch < batches && iterationBytes > enoughBytes; batch++) {
    const beforeBytes = getHeapStatistics().total_allocated_bytes;
    await iterate(batch * iterations, (batch + 1) * iterations);
    iterationBytes = Math.min(iterationBytes, (getHeapStatistics().total_allocated_bytes - beforeBytes) / iterations);
  }
  return { loadedBefore, loadedDuring: [...loaded, ...process.moduleLoadList.slice(builtIns)], iterationBytes, logs };
}

if (!isMainThread && workerData?.plan !== undefined) parentPort.postMessage(await count(workerData), []);
