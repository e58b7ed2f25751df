// Finds series by their tags.

import { ID } from "../../common/url-pattern.ts";
import { ANY_SEGMENT, covers, ENDPOINT, splitMethod } from "../../metrics/series/endpoints.ts";
import type { SeriesKey, SeriesValue, Tag } from "../../metrics/series/series.ts";
import type { Tags } from "../../plan/requests.ts";
import { byRow, routeOf } from "./endpoint-rows.ts";

/** A series whose value has the type `V`. */
export interface SeriesOf<V extends SeriesValue> extends SeriesKey {
  readonly value: V;
}

/** Holds the series of one metric. Each tag is indexed on first use, so a selection does not scan every series. */
export class SeriesTable<S extends SeriesKey> {
  readonly all: readonly S[];
  readonly #indexes = new Map<string, ReadonlyMap<string, readonly S[]>>();
  readonly #selections = new Map<string, readonly S[]>();

  constructor(all: readonly S[]) {
    this.all = all;
  }

  /** Returns the series grouped by their value of one tag. */
  by(name: string): ReadonlyMap<string, readonly S[]> {
    return this.#indexes.getOrInsertComputed(name, () => Map.groupBy(this.all, (series) => tagOf(series, name)));
  }

  /** Returns the series that have all the given tags. Equal selectors return the same array, so it can be a cache key. */
  select(tags: Tags): readonly S[] {
    const [narrowest, ...others] = Object.entries(tags)
      .map(([name, value]) => ({
        name,
        value,
        found: name === "name" ? this.#named(value) : (this.by(name).get(value) ?? []),
      }))
      .filter(({ found }) => found.length < this.all.length)
      .sort((a, b) => a.found.length - b.found.length);
    if (others.length === 0) return narrowest?.found ?? this.all;
    return this.#selections.getOrInsertComputed(JSON.stringify(tags), () => {
      const named = new Set(others.find(({ name }) => name === "name")?.found);
      return narrowest!.found.filter((series) =>
        others.every(({ name, value }) => (name === "name" ? named.has(series) : tagOf(series, name) === value)),
      );
    });
  }

  /** Returns the series that have this name, or that the summary prints under it. */
  #named(name: string): readonly S[] {
    return this.#selections.getOrInsertComputed(`name ${name}`, () => {
      const found = this.#ofRow(name);
      const split = found.length === 0 ? splitMethod(name) : null;
      return split === null ? found : this.#ofRow(split.name).filter((one) => tagOf(one, "method") === split.method);
    });
  }

  #ofRow(name: string): readonly S[] {
    if (name.includes(`/${ANY_SEGMENT}`))
      return byRow(this.all).get(name) ?? this.all.filter((one) => covers(name, routeOf(one)));
    const exact = this.by("name").get(name) ?? [];
    const grouped = name === "" ? undefined : this.by(ENDPOINT).get(name);
    // Random ids are recognised only among all URLs of the run, so their series have other names than their row.
    const ofRow = name.includes(ID) ? byRow(this.all).get(name) : undefined;
    return (grouped ?? ofRow) === undefined ? exact : [...new Set([...exact, ...(grouped ?? []), ...(ofRow ?? [])])];
  }
}

/** Returns the value of a tag. As in k6, a tag that is absent has the empty value. */
export function tagOf({ tags }: SeriesKey, name: string): string {
  for (let i = 0; i < tags.length; i++) if (tags[i]!.name === name) return tags[i]!.value;
  return "";
}

export function reservedTags(tags: Tags): Tag[] {
  return Object.keys(tags)
    .sort()
    .map((name) => ({ name, value: tags[name]!, isReserved: true }));
}

/** Compares texts by their code units, which gives the same order on every agent whatever its locale. */
export function compareText(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
