// Records counters and trends that are named at run time, such as a driver's count of unsolicited messages.

import type { Tag } from "../../metrics/series/series.ts";
import type { DriverSeries } from "../base/driver.ts";
import type { Recorder } from "../recording/recorder.ts";
import { seriesKey } from "./keys.ts";

export class NamedSeries implements DriverSeries {
  readonly #recorder: Recorder;
  readonly #tags: readonly Tag[];
  readonly #slots = { counter: new Map<string, number>(), trend: new Map<string, number>() };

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

  #slotOf(metric: string, type: "counter" | "trend"): number {
    const slots = this.#slots[type];
    let slot = slots.get(metric);
    if (slot === undefined) slots.set(metric, (slot = this.#recorder.intern(seriesKey(metric, this.#tags), type)));
    return slot;
  }
}
