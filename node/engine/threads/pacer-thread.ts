// The pacer thread for `precision: high`. It sleeps until an alarm is due and then wakes that load thread (alarm.ts).

import { workerData } from "node:worker_threads";
import { AlarmScheduler } from "./alarm.ts";

const scheduler = new AlarmScheduler((workerData as { readonly alarms: SharedArrayBuffer }).alarms);
// The loop never returns, so it is deferred until the entry point (thread.mjs) has flushed the compile cache.
setImmediate(() => {
  for (;;) scheduler.turn();
});
