// Defines a reading, which is the value of a meter at one instant, and the functions that sum readings.

import type { TracedRequest } from "../series/traces.ts";
import { mergeSketch, type SketchData } from "../sketch.ts";
import type { Meter } from "./meter.ts";

export type Label = readonly [name: string, value: string];

export interface Reading {
  readonly meter: Meter;
  /** The label values, in the order of the meter's label names. An empty string omits that label. */
  readonly labels: readonly string[];
  /** Additional labels, made from the user's tags. */
  readonly tags?: readonly Label[];
  /**
   * A number for a counter or gauge. For a histogram, the bucket counts: in milliseconds for a built-in meter, and in
   * the user's own unit for a custom trend.
   */
  readonly value: number | SketchData;
  /** The time at which a counter or histogram started counting, in milliseconds since the Unix epoch. */
  readonly startMs: number;
  /** Traced requests that were counted in this histogram, exported as its exemplars. */
  readonly exemplars?: readonly TracedRequest[] | undefined;
}

/**
 * Receivers refuse long label values (Mimir allows 2048 bytes), and with remote write 1.0 the whole push then fails.
 */
const MAX_LABEL_LENGTH = 256;

/** Converts a name from the plan to a label value by truncating it and making it valid Unicode. */
export function labelValue(text: string, maxLength = MAX_LABEL_LENGTH): string {
  return text.length <= maxLength ? text.toWellFormed() : `${text.slice(0, maxLength).toWellFormed()}…`;
}

export function readingKey(meter: Meter, labels: readonly string[], tags: readonly Label[] = []): string {
  // Use JSON for the key, because label values may contain any character, including any separator.
  return meter.name + JSON.stringify(tags.length === 0 ? labels : [labels, tags]);
}

/** Returns all labels of a reading that have a value. */
export function labelsOf({ meter, labels, tags = [] }: Reading): Label[] {
  const own = meter.labels.map((name, i): Label => [name, labels[i] ?? ""]);
  return [...own.filter(([, value]) => value !== ""), ...tags];
}

/** Sums the readings that have the same meter and labels, and returns one reading for each combination. */
export function addUp(readings: Iterable<Reading>, combine = sum): Reading[] {
  const byKey = new Map<string, Reading>();
  for (const reading of readings) {
    const key = readingKey(reading.meter, reading.labels, reading.tags);
    const other = byKey.get(key);
    const exemplars = reading.exemplars && { exemplars: [...(other?.exemplars ?? []), ...reading.exemplars] };
    byKey.set(
      key,
      other === undefined ? reading : { ...other, value: combine(other.value, reading.value), ...exemplars },
    );
  }
  return [...byKey.values()];
}

/**
 * Removes the named labels from the readings (only from meters of `type`, if given) and sums those that become equal.
 */
export function without(
  readings: readonly Reading[],
  names: readonly string[],
  type: Meter["type"] | null = null,
): Reading[] {
  return addUp(
    readings.map((reading) => {
      const { meter, labels } = reading;
      if ((type !== null && meter.type !== type) || !meter.labels.some((name) => names.includes(name))) return reading;
      return { ...reading, labels: labels.map((value, i) => (names.includes(meter.labels[i]!) ? "" : value)) };
    }),
  );
}

function sum(a: Reading["value"], b: Reading["value"]): Reading["value"] {
  return typeof a === "number" ? a + (b as number) : mergeSketch(a, b as SketchData);
}
