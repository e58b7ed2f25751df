// Records Artillery's counters, rates and histograms: those of its engines, and those that a processor emits.

import { EventEmitter } from "node:events";
import type { Recorder } from "../../../engine/recording/recorder.ts";
import { reservedTags, seriesKey } from "../../../engine/session/keys.ts";
import { ARTILLERY_NAME, ARTILLERY_SERIES } from "../../../metrics/series/artillery.ts";
import { LIMITS } from "../../../plan/defaults.ts";
import { customMetricName } from "../plan/names.ts";

type Kind = keyof typeof ARTILLERY_SERIES;

/** Matches Artillery's built-in metric names. These are still recorded after a run reaches its limit of series. */
const FIXED_NAME = /^(?:(?:http|websocket|vusers|apdex)\.[\w.]{1,30}|plugins\.expect\.\w+)$/;
/** Metric names are truncated to this length, as they are in Artillery. */
const MAX_NAME_LENGTH = 1024;
/** The maximum size of the cache of metric names. Names that contain an id would otherwise grow it without limit. */
const MAX_CACHED_NAMES = 10_000;

export class Metrics {
  /** The `events` argument that a processor's functions receive, to emit metrics. */
  readonly emitter = new EventEmitter();
  readonly #series: Recorder;
  readonly #scenario: string | null;
  readonly #slots = { counter: new Map<string, number>(), rate: new Map(), histogram: new Map() };
  readonly #custom = new Map<string, number>();

  /** If `scenario` is null, nothing is recorded, because Artillery's report leaves out `before` and `after`. */
  constructor(series: Recorder, scenario: string | null) {
    this.#series = series;
    this.#scenario = scenario;
    const emitted = (kind: Kind) => (name: unknown, value: unknown) =>
      this.#emitted(kind, String(name), kind === "rate" ? 1 : Number(value));
    this.emitter
      .setMaxListeners(0)
      .on("counter", emitted("counter"))
      .on("rate", emitted("rate"))
      .on("histogram", emitted("histogram"))
      .on("summary", emitted("histogram"))
      .on("customStat", ({ stat, value }) => emitted("histogram")(stat, value))
      .on("error", (code) => this.count(`errors.${code}`));
  }

  count(name: string, amount = 1): void {
    if (this.#scenario !== null) this.#series.add(this.#slotOf("counter", name), amount);
  }

  tick(name: string): void {
    if (this.#scenario !== null) this.#series.add(this.#slotOf("rate", name), 1);
  }

  observe(name: string, value: number): void {
    if (this.#scenario !== null) this.#series.observe(this.#slotOf("histogram", name), value);
  }

  /**
   * Records a metric that a processor emits. It is recorded twice: for Artillery's report, and as a custom metric for
   * thresholds, the summary and remote write.
   */
  #emitted(kind: Kind, name: string, value: number): void {
    if (this.#scenario === null) return;
    const record = kind === "histogram" ? "observe" : "add";
    this.#series[record](this.#slotOf(kind, name), value);
    let slot = this.#custom.get(record + name);
    if (slot === undefined) {
      if (this.#custom.size >= LIMITS.customMetrics) return;
      const key = seriesKey(customMetricName(name), reservedTags({ scenario: this.#scenario }));
      this.#custom.set(record + name, (slot = this.#series.intern(key, kind === "histogram" ? "trend" : "counter")));
    }
    this.#series[record](slot, value);
  }

  #slotOf(kind: Kind, name: string): number {
    const slots: Map<string, number> = this.#slots[kind];
    let slot = slots.get(name);
    if (slot !== undefined) return slot;
    const tag = { name: ARTILLERY_NAME, value: name.slice(0, MAX_NAME_LENGTH), isReserved: FIXED_NAME.test(name) };
    slot = this.#series.intern(seriesKey(ARTILLERY_SERIES[kind], [tag]), kind === "histogram" ? "trend" : "counter");
    if (slots.size < MAX_CACHED_NAMES) slots.set(name, slot);
    return slot;
  }
}
