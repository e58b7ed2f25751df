// Reads the metrics of the agent's process. There are about ten series, where client libraries export about seventy.

import { type EventLoopUtilization, performance } from "node:perf_hooks";
import { getHeapStatistics } from "node:v8";
import { residentBytes } from "../../common/own-memory.ts";
import { Sketch } from "../sketch.ts";
import { cpuQuota, throttledSeconds } from "./cgroup.ts";
import { HEALTH_METERS as M } from "./meters.ts";
import type { Reading } from "./reading.ts";

/**
 * The event loop delay is sampled at this interval. Each wake-up costs 0.1 to 0.4 ms of CPU, and an interval of 100 ms
 * would cause a third of all those of a main thread during a run.
 */
const DELAY_TICK_MS = 500;
/** The sampling interval is longer while no run is active, because sampling then causes most of the wake-ups. */
const IDLE_TICK_MS = 1000;
/** Event loop utilisation is measured over at least this long, because shorter periods are too noisy. */
const UTILIZATION_MS = 1000;

export class ProcessReadings {
  readonly #startMs = performance.timeOrigin;
  readonly #quota = cpuQuota();
  readonly #delay = Sketch.create();
  /** Returns true while the agent is generating load, which is when timer delays matter. */
  readonly #isBusy: () => boolean;
  #ticker: NodeJS.Timeout;
  #utilization: { readonly atMs: number; readonly since: EventLoopUtilization; readonly value: number } = {
    atMs: performance.now(),
    since: performance.eventLoopUtilization(),
    value: 0,
  };

  constructor(isBusy: () => boolean) {
    this.#isBusy = isBusy;
    this.#ticker = this.#tick();
  }

  stop(): void {
    clearTimeout(this.#ticker);
  }

  read(): Reading[] {
    const { user, system } = process.cpuUsage();
    const heap = getHeapStatistics();
    const throttled = throttledSeconds(this.#quota);
    const reading = (meter: Reading["meter"], value: Reading["value"]): Reading => ({
      meter,
      labels: [],
      value,
      startMs: this.#startMs,
    });
    return [
      reading(M.eventLoopDelay, this.#delay.extract()),
      reading(M.eventLoopUtilization, this.#busy()),
      ...(throttled === null ? [] : [reading(M.cpuThrottled, throttled)]),
      reading(M.cpu, (user + system) / 1e6),
      reading(M.residentMemory, residentBytes()),
      reading(M.startTime, this.#startMs / 1000),
      reading(M.heapUsed, heap.used_heap_size),
      reading(M.heapTotal, heap.total_heap_size),
      reading(M.external, heap.external_memory),
    ];
  }

  #tick(): NodeJS.Timeout {
    const waitMs = this.#isBusy() ? DELAY_TICK_MS : IDLE_TICK_MS;
    const expectedMs = performance.now() + waitMs;
    const ticked = () => {
      this.#delay.record(performance.now() - expectedMs);
      this.#ticker = this.#tick();
    };
    return setTimeout(ticked, waitMs).unref();
  }

  #busy(): number {
    const atMs = performance.now();
    if (atMs - this.#utilization.atMs >= UTILIZATION_MS) {
      const now = performance.eventLoopUtilization();
      this.#utilization = {
        atMs,
        since: now,
        value: performance.eventLoopUtilization(now, this.#utilization.since).utilization,
      };
    }
    return this.#utilization.value;
  }
}
