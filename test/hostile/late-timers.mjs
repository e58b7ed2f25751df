// Runs first in each agent, and records for how long a timer that fell due would have been over 100 ms late. The agent's own
// metric has two samples a second, which cannot tell 99 % from 90 % within one attack.

import { appendFileSync } from "node:fs";
import { isMainThread } from "node:worker_threads";

const TICK_MS = 10;
const LATE_MS = 100;

let lastMs = performance.now();

function tick() {
  const nowMs = performance.now();
  if (nowMs - lastMs > LATE_MS) appendFileSync(process.env.LATE_TIMERS_FILE, `${nowMs - lastMs - LATE_MS}\n`);
  lastMs = nowMs;
}

if (isMainThread) {
  appendFileSync(process.env.LATE_TIMERS_FILE, "");
  setInterval(tick, TICK_MS).unref();
}
