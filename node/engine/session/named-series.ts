// Records counters and trends that are named at run time, such as a driver's count of unsolicited messages.

import { REQUESTS, type Tag } from "../../metrics/series/series.ts";
import type { DriverSeries } from "../base/driver.ts";
import type { Recorder } from "../recording/recorder.ts";
import { reservedTags, seriesKey } from "./keys.ts";

export class NamedSeries implements DriverSeries {
  readonly #recorder: Recorder;
  readonly #tags: readonly Tag[];
  readonly #slots = { counter: new Map<string, number>(), trend: new Map<string, number>() };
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

  /** Counts bytes outside any request. They go to the series of interrupted requests, whose request count stays 0. */
  traffic(bytesSent: number, bytesReceived: number): void {
    if (this.#trafficSlot < 0) {
      const tags = [...this.#tags, ...reservedTags({ status: "0", expected_response: "true" })];
      this.#trafficSlot = this.#recorder.intern(seriesKey(REQUESTS, tags), "requests");
    }
    this.#recorder.traffic(this.#trafficSlot, bytesSent, bytesReceived);
  }

  #slotOf(metric: string, type: "counter" | "trend"): number {
    const slots = this.#slots[type];
    let slot = slots.get(metric);
    if (slot === undefined) slots.set(metric, (slot = this.#recorder.intern(seriesKey(metric, this.#tags), type)));
    return slot;
  }
}
