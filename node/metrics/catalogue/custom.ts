// Names the metrics and labels that users define, so that they are valid everywhere and never collide with our own.

import { createHash } from "node:crypto";
import { OTHER, type Tag, UNTIMED } from "../series/series.ts";
import { WARM_UP_TAG } from "../series/warm-up.ts";
import type { Meter } from "./meter.ts";
import { type Label, labelValue } from "./reading.ts";

/** The metric's type is part of its exported name, so that the gauge `x_total` and the counter `x` do not collide. */
const KINDS = {
  counter: { type: "counter", suffix: "_total", labels: [], help: "A custom counter" },
  gauge: { type: "gauge", suffix: "", labels: [], help: "The latest value of a custom gauge" },
  rate: { type: "counter", suffix: "_total", labels: ["result"], help: "A custom rate; result is pass or fail" },
  trend: { type: "histogram", suffix: "", labels: [], help: "A custom trend, in the unit in which it was recorded" },
} as const;

/** At most this many tags become labels. Mimir accepts 30 labels per series, and a request has ten built-in labels. */
const MAX_TAG_LABELS = 16;
const MAX_NAME_LENGTH = 128;
const VALID_NAME = new RegExp(`^\\w{1,${MAX_NAME_LENGTH}}$`);

export function customMeter(metric: string, kind: keyof typeof KINDS): Meter {
  const { type, suffix, labels, help } = KINDS[kind];
  const name = `loadswarm_${kind}_${validName(metric)}${suffix}`;
  return { name, type, unit: "", labels: ["run_id", "scenario", ...labels], help, isCustom: true };
}

/** Returns the meter that sums the custom metrics of one type that exceed the series limit. */
export function overflowMeter({ type, labels }: Meter): Meter {
  return customMeter(OTHER, type === "histogram" ? "trend" : labels.includes("result") ? "rate" : type);
}

/** Converts a series' tags to `tag_*` labels. It skips the `known` tags, which the meter already has labels for. */
export function tagLabels(tags: readonly Tag[], known: ReadonlySet<string>): Label[] {
  return tags
    .filter(({ name, value }) => value !== "" && name !== WARM_UP_TAG && name !== UNTIMED.name && !known.has(name))
    .slice(0, MAX_TAG_LABELS)
    .map(({ name, value }) => [`tag_${validName(name)}`, labelValue(value)]);
}

/** Replaces invalid characters in a name, and then appends a hash of the original, so `a.b` and `a-b` stay distinct. */
function validName(name: string): string {
  if (VALID_NAME.test(name)) return name;
  const hash = createHash("sha256").update(name).digest("hex").slice(0, 8);
  return `${name.replace(/\W/g, "_").slice(0, MAX_NAME_LENGTH)}_${hash}`;
}
