// Defines a meter, which describes one metric of the catalogue.

export type MeterType = "counter" | "gauge" | "histogram";

export interface Meter {
  /** The metric name as Prometheus stores it. */
  readonly name: string;
  readonly type: MeterType;
  /** The base unit of the metric, or "" if it has none. */
  readonly unit: "" | "seconds" | "bytes" | "ratio";
  /** The label names, in the order in which a reading lists their values. COMMON_LABELS are not included. */
  readonly labels: readonly string[];
  readonly help: string;
  /** True for a user-defined metric. User-defined metrics are not in the catalogue. */
  readonly isCustom?: true;
}

export function meter(name: string, type: MeterType, labels: readonly string[], help: string): Meter {
  const unit = /_(seconds|bytes|ratio)(_total)?$/.exec(name)?.[1] ?? "";
  return { name, type, unit: unit as Meter["unit"], labels, help };
}

export const counter = (name: string, labels: readonly string[], help: string): Meter =>
  meter(`loadswarm_${name}_total`, "counter", labels, help);
export const gauge = (name: string, labels: readonly string[], help: string): Meter =>
  meter(`loadswarm_${name}`, "gauge", labels, help);
export const histogram = (name: string, labels: readonly string[], help: string): Meter =>
  meter(`loadswarm_${name}`, "histogram", labels, help);
