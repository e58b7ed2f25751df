// Detects stalls of the machine with a thread that does nothing but run a timer. It shares nothing with the product,
// whose own account of its delays is among the things to be tested.

import { once } from "node:events";
import { Worker } from "node:worker_threads";

const TICK_MS = 1;
/** The detector remembers the stalls of this many seconds, which is longer than a test file runs. */
const SECONDS = 3600;

const SOURCE = `
  const { workerData: stalls, parentPort } = require("node:worker_threads");
  let last = Date.now();
  setInterval(() => {
    const now = Date.now();
    const second = Math.floor(last / 1000) % stalls.length;
    stalls[second] = Math.max(stalls[second], now - last - ${TICK_MS});
    last = now;
  }, ${TICK_MS});
  parentPort.postMessage("started");
`;

const stalls = new Float64Array(new SharedArrayBuffer(8 * SECONDS));
let started: Promise<void> | undefined;

/** Starts the detector unless it is running. It ends with the process. */
export function detectStalls(): Promise<void> {
  if (started !== undefined) return started;
  const worker = new Worker(SOURCE, { eval: true, execArgv: [], workerData: stalls });
  started = once(worker, "message").then(() => worker.unref());
  return started;
}

/** Returns the longest stall that began in any second which overlaps the period. Times are those of `Date.now`. */
export function longestStallMs(fromMs: number, toMs: number): number {
  let longestMs = 0;
  for (let second = Math.floor(fromMs / 1000); second <= toMs / 1000; second++)
    longestMs = Math.max(longestMs, stalls[second % SECONDS]!);
  return longestMs;
}
