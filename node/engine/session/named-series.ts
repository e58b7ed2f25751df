// Records metrics that are named at run time, such as a driver's count of unsolicited messages.

import { REQUESTS, type Tag } from "../../metrics/series/series.ts";
import type { CustomMetricType } from "../../plan/types.ts";
import type { DriverSeries } from "../../protocols/contract/driver.ts";
import type { Recorder } from "../recording/recorder.ts";
import { reservedTags, seriesKey } from "./keys.ts";

export class NamedSeries implements DriverSeries {
  readonly #recorder: Recorder;
  readonly #tags: readonly Tag[];
  readonly #slots: Partial<Record<CustomMetricType, Map<string, number>>> = {};
  #trafficSlot = -1;

  constructor(recorder: Recorder, tags: readonly Tag[]) {
    this.#recorder = recorder;
    this.#tags = tags;
  }

  add(metric: string, amount: number): void {
    this.#recorder.add(this.#slotOf(metric, "counter"), amount);
  }

  observe(metric: string, value: number): void {
    this.#recorder.observe(this.#slotOf(metric, "trend"), value);
  }

  requestBegan(atMs: number): void {
    this.#recorder.warmUp?.requestBegan(atMs);
  }

  /** `atMs` is the swarm time, which decides the latest value of a gauge. */
  record(metric: string, type: CustomMetricType, value: number, atMs: number): void {
    if (type === "counter") this.add(metric, value);
    else if (type === "trend") this.observe(metric, value);
    else if (type === "rate") this.#recorder.hit(this.#slotOf(metric, type), value !== 0);
    else this.#recorder.set(this.#slotOf(metric, type), value, atMs);
  }

  /** Counts bytes outside any request. They go to the series of interrupted requests, whose request count stays 0. */
  traffic(bytesSent: number, bytesReceived: number): void {
    if (this.#trafficSlot < 0) {
      const tags = [...this.#tags, ...reservedTags({ status: "0", expected_response: "true" })];
      this.#trafficSlot = this.#recorder.intern(seriesKey(REQUESTS, tags), "requests");
    }
    this.#recorder.traffic(this.#trafficSlot, bytesSent, bytesReceived);
  }

  #slotOf(metric: string, type: CustomMetricType): number {
    const slots = (this.#slots[type] ??= new Map<string, number>());
    let slot = slots.get(metric);
    if (slot === undefined) slots.set(metric, (slot = this.#recorder.intern(seriesKey(metric, this.#tags), type)));
    return slot;
  }
}
