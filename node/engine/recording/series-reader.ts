// Keeps the sum of the series of an agent's load threads, and reads again only those that have changed.

import {
  compareSeries,
  foldedKey,
  isEvictable,
  mergeFitting,
  mergeSeries,
  sortSeries,
} from "../../metrics/series/merge.ts";
import type { Series } from "../../metrics/series/series.ts";
import type { SketchData } from "../../metrics/sketch.ts";
import { parseKey, spellKey, type TypedKey } from "./series-key.ts";
import { FIRST, KEY, NEXT, OVERALL, RECORDS, VERSION } from "./series-layout.ts";
import { readSketch, readValue, SeriesView, type Source } from "./series-view.ts";

const MAX_FIELDS = Math.max(...Object.values(RECORDS).map(({ fields }) => fields));

/** An entry is the sum of some records. */
interface Entry {
  readonly key: TypedKey;
  readonly sources: Source[];
  /** This is null if a record has changed since the sum was read. */
  series: Series | null;
  /** This entry has the same records too, once the key has been evicted from the reports. */
  overflow: Entry | null;
}

interface TrackedRecord extends Source {
  version: number;
  /** The entry is null until the record is first written to, so a series that was only interned is not reported. */
  entry: Entry | null;
}

interface Thread {
  readonly view: SeriesView;
  readonly records: TrackedRecord[];
}

/** A list that is sorted again only after it has grown. */
class SortedEntries {
  entries: Entry[] = [];
  hasGrown = false;

  add(entry: Entry): void {
    this.entries.push(entry);
    this.hasGrown = true;
  }

  read(): Series[] {
    if (this.hasGrown) this.entries.sort((a, b) => compareSeries(seriesOf(a), seriesOf(b)));
    this.hasGrown = false;
    return this.entries.map(seriesOf);
  }
}

/** A series that has not changed is the same object in every result. */
export class SeriesReader {
  readonly #threads: Thread[] = [];
  readonly #byKey = new Map<string, Entry>();
  readonly #all = new SortedEntries();
  /** These entries have not been evicted. The records of the others are in `#overflows`, by their folded key. */
  readonly #kept = new SortedEntries();
  readonly #overflows = new Map<string, Entry>();

  add(memory: SharedArrayBuffer): void {
    this.#threads.push({ view: new SeriesView(memory), records: [] });
  }

  /** Returns the durations of all requests, at a cost that does not depend on the number of series. */
  overall(): SketchData {
    const headers = this.#threads.map(({ view }) => ({ view, slot: 0 }));
    return readSketch(headers, OVERALL);
  }

  /** Returns every series of every thread, sorted. Threads with different keys can together exceed the budgets. */
  all(): Series[] {
    this.#scan(false);
    return this.#all.read();
  }

  /** Returns the same as `all`, but may leave out what was recorded after the last call of `all` or `bounded`. */
  allAsLastRead(): Series[] {
    return this.#all.read();
  }

  /**
   * Returns the series, sorted and within the budgets. The last read of a run does not trust versions, because some
   * processors may show a version before the count that it announces.
   */
  bounded(isLast: boolean): Series[] {
    this.#scan(isLast);
    const mayOverflow = this.#kept.hasGrown;
    const [kept, overflows] = [this.#kept.read(), Array.from(this.#overflows.values(), seriesOf)];
    if (!mayOverflow) return mergeFitting(kept, sortSeries(overflows));
    const series = mergeSeries(kept, overflows);
    this.#evictAllBut(new Set(series));
    return series;
  }

  /** Forgets the sums whose records have changed. It reads one word of each record. */
  #scan(forgetsAll: boolean): void {
    for (const thread of this.#threads) {
      discover(thread);
      for (const record of thread.records) {
        const version = thread.view.words[2 * record.slot + VERSION]!;
        if (version === record.version && !(forgetsAll && record.entry !== null)) continue;
        record.version = version;
        const entry = (record.entry ??= this.#attach(record));
        entry.series = null;
        if (entry.overflow !== null) entry.overflow.series = null;
      }
    }
  }

  #attach(source: Source): Entry {
    const text = source.view.text(2 * source.slot + KEY);
    let entry = this.#byKey.get(text);
    if (entry === undefined) {
      this.#byKey.set(text, (entry = entryOf(text)));
      this.#all.add(entry);
      this.#kept.add(entry);
    }
    entry.sources.push(source);
    entry.overflow?.sources.push(source);
    return entry;
  }

  /**
   * Keys are only ever added, so what one merge evicts, every later one would evict too. Reading the evicted records as
   * one sum is much cheaper than merging their series each time.
   */
  #evictAllBut(reported: ReadonlySet<Series>): void {
    for (const entry of this.#kept.entries) {
      if (!isEvictable(entry.key) || reported.has(seriesOf(entry))) continue;
      const text = spellKey(foldedKey(entry.key), entry.key.type);
      entry.overflow = this.#overflows.get(text) ?? entryOf(text);
      this.#overflows.set(text, entry.overflow);
      entry.overflow.sources.push(...entry.sources);
      entry.overflow.series = null;
    }
    this.#kept.entries = this.#kept.entries.filter(({ overflow }) => overflow === null);
  }
}

/** Appends the records that a thread has published since the last call. */
function discover({ view, records }: Thread): void {
  for (;;) {
    const last = records.at(-1);
    const slot = view.follow(last === undefined ? 2 * FIRST : 2 * last.slot + NEXT, MAX_FIELDS);
    if (slot === 0) return;
    records.push({ view, slot, version: 0, entry: null });
  }
}

function entryOf(text: string): Entry {
  return { key: parseKey(text), sources: [], series: null, overflow: null };
}

function seriesOf(entry: Entry): Series {
  const { metric, tags, type } = entry.key;
  return (entry.series ??= { metric, tags, value: readValue(type, entry.sources) });
}
