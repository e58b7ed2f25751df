// The entry point of all threads of the load engine. It is plain JavaScript so that the compile cache is enabled
// before any TypeScript file loads. Node then need not start its type stripper, which takes 100 ms.

import { enableCompileCache, flushCompileCache } from "node:module";
import { workerData } from "node:worker_threads";

enableCompileCache();
(await import("../../common/own-modules.ts")).resolveOwnModulesDirectly();
if (!workerData.isPacer) (await import("../../timing/receive-times.ts")).useKernelTimestamps();
if (process.platform === "win32") (await import("./timer-resolution.ts")).raiseTimerResolution();
if (process.permission !== undefined) (await import("./rights.ts")).dropRights();
if (process.permission !== undefined && workerData.guard !== undefined)
  (await import("../../net/confinement.ts")).confine(workerData.guard);
if (workerData.isPacer) await import("./pacer-thread.ts");
else {
  await import("../../tools/table.ts");
  if (workerData.isPhase) await import("./phase-thread.ts");
  else {
    await import("./worker.ts");
    (await import("./garbage.ts")).collectRegularly();
  }
}
// Threads are terminated rather than exiting normally, so the compile cache would otherwise never be written.
flushCompileCache();
