// Limits the series that users' tags add to an export, so that one tag with many values cannot crowd out the names of
// requests and metrics.

import { OTHER } from "../series/series.ts";
import { addUp, type Label, type Reading, readingKey } from "./reading.ts";

/**
 * Users' tags may add this many series, which is half of the limit on series with names from the plan. The first tag
 * combination of each series is not counted, so a tag with a constant value costs nothing.
 */
const MAX_TAG_SERIES = 400;

interface Decision {
  readonly place: "free" | "paid" | "refused";
  /** For a counter, its highest value so far. */
  highest: number;
}

/** Decides only once whether each series keeps its tags, so that counts never move from one series to another. */
export class TagBudget {
  #decisions = new Map<string, Decision>();
  /** The number of readings that the last call to `admit` omitted or whose tag values it replaced. */
  refused = 0;

  /** Replaces the tag values that exceed the limit with `__other__`. Gauges over the limit are omitted, as they have no sum. */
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
    // Rebuild the map from the current readings, so that the series of ended runs stop using the budget.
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

/** Holds a counter at its highest value. Users can add negative amounts, which a receiver would take for a reset. */
function neverFalling(reading: Reading, decision: Decision): Reading {
  if (reading.meter.type !== "counter") return reading;
  decision.highest = Math.max(decision.highest, reading.value as number);
  return { ...reading, value: decision.highest };
}
