// The entry point of load threads and of the pacer thread. It is plain JavaScript so that the compile cache is enabled
// before any TypeScript file loads. Node then need not start its type stripper, which takes 100 ms.

import { enableCompileCache, flushCompileCache } from "node:module";
import { workerData } from "node:worker_threads";

enableCompileCache();
await (workerData.isPacer ? import("./pacer-thread.ts") : import("./worker.ts"));
// Threads are terminated rather than exiting normally, so the compile cache would otherwise never be written.
flushCompileCache();
