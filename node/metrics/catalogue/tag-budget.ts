// Limits the series that users' tags add to an export, so that one tag with many values cannot crowd out the names of
// requests and metrics.

import { OTHER } from "../series/series.ts";
import { addUp, type Label, type Reading, readingKey } from "./reading.ts";

/**
 * Tags add at most this many series, which is half of what named series may take in a push. The first tags of each
 * untagged series are free, so constant tags cost nothing.
 */
export const MAX_TAG_SERIES = 400;

interface Decision {
  readonly place: "free" | "paid" | "refused";
  /** This is the highest value so far of a counter. */
  highest: number;
}

/** Decides once for each series whether it keeps its tags, so that no count moves from one series to another. */
export class TagBudget {
  #decisions = new Map<string, Decision>();
  /** This is the number of readings whose tags the last call replaced, or which it omitted. */
  refused = 0;

  /** Returns the readings with `__other__` for the tag values that do not fit. Gauges cannot be summed, and are omitted. */
  admit(readings: readonly Reading[], weightOf: (reading: Reading) => number): readonly Reading[] {
    const isOurs = ({ meter, tags }: Reading): boolean => tags === undefined && !meter.isCustom;
    const keyed = readings
      .filter((one) => !isOurs(one))
      .map((one) => ({
        one,
        key: readingKey(one.meter, one.labels, one.tags),
        base: readingKey(one.meter, one.labels),
      }));
    const basesTaken = new Set<string>();
    let used = 0;
    for (const { one, key, base } of keyed) {
      const place = this.#decisions.get(key)?.place;
      if (place === "free") basesTaken.add(base);
      if (place === "paid") used += weightOf(one);
    }
    const decide = (one: Reading, base: string): Decision["place"] => {
      if (!basesTaken.has(base)) {
        basesTaken.add(base);
        return "free";
      }
      if (used + weightOf(one) > MAX_TAG_SERIES) return "refused";
      used += weightOf(one);
      return "paid";
    };
    // The decisions on the series of ended runs are not carried over, which frees their places.
    const decisions = new Map<string, Decision>();
    const exported = new Map<Reading, Reading>();
    this.refused = 0;
    for (const { one, key, base } of keyed) {
      const decision = this.#decisions.get(key) ?? { place: decide(one, base), highest: 0 };
      decisions.set(key, decision);
      const held = neverFalling(one, decision);
      const tags = one.tags ?? [];
      if (decision.place !== "refused" || tags.every(([, value]) => value === OTHER)) exported.set(one, held);
      else {
        this.refused++;
        if (one.meter.type !== "gauge")
          exported.set(one, { ...held, tags: tags.map(([name]): Label => [name, OTHER]) });
      }
    }
    this.#decisions = decisions;
    if (keyed.length === 0) return readings;
    const all = readings.flatMap((one) => (isOurs(one) ? one : (exported.get(one) ?? [])));
    return this.refused === 0 ? all : addUp(all);
  }
}

/** A user may add a negative amount to a counter, which a receiver would take for a restart. */
function neverFalling(reading: Reading, decision: Decision): Reading {
  if (reading.meter.type !== "counter") return reading;
  decision.highest = Math.max(decision.highest, reading.value as number);
  return { ...reading, value: decision.highest };
}
