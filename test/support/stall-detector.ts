// Detects stalls of the machine with threads that do nothing but run a timer. They share nothing with the product,
// whose own account of its delays is among the things to be tested.
//
// A host can stop one core of a virtual machine while the others run, so on Linux each core has a thread pinned to it.

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { allowedCores } from "./allowed-cores.ts";

/** With 1 ms, each thread would take a twentieth of its core from the agents. */
const TICK_MS = 2;
/** The detector remembers the stalls of this many seconds, which is longer than a test file runs. */
const SECONDS = 3600;

const SOURCE = `
  const { workerData: { stalls, core }, parentPort } = require("node:worker_threads");
  if (core !== null) {
    const thread = require("node:fs").readlinkSync("/proc/thread-self").split("/").at(-1);
    require("node:child_process").execFileSync("taskset", ["-pc", String(core), thread]);
  }
  let last = Date.now();
  setInterval(() => {
    const now = Date.now();
    const second = Math.floor(last / 1000) % stalls.length;
    const stallMs = now - last - ${TICK_MS};
    if (stallMs > stalls[second]) stalls[second] = stallMs;
    last = now;
  }, ${TICK_MS});
  parentPort.postMessage("started");
`;

const stalls = new Float64Array(new SharedArrayBuffer(8 * SECONDS));
let started: Promise<unknown> | undefined;

/** A machine with more cores is rarely a shared one, and the threads would cost too much there. */
const MAX_CORES = 8;

async function watch(core: number | null): Promise<void> {
  const worker = new Worker(SOURCE, { eval: true, execArgv: [], workerData: { stalls, core } });
  await once(worker, "message");
  worker.unref();
}

function watchAll(): Promise<unknown> {
  const cores = allowedCores().slice(0, MAX_CORES);
  return cores.length === 0 ? watch(null) : Promise.all(cores.map(watch));
}

/** Starts the detector unless it is running. It ends with the process. */
export async function detectStalls(): Promise<void> {
  await (started ??= watchAll());
}

/** Returns the longest stall that began in any second which overlaps the period. Times are those of `Date.now`. */
export function longestStallMs(fromMs: number, toMs: number): number {
  let longestMs = 0;
  for (let second = Math.floor(fromMs / 1000); second <= toMs / 1000; second++)
    longestMs = Math.max(longestMs, stalls[second % SECONDS]!);
  return longestMs;
}
