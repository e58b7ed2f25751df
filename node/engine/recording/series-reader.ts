// Sums the series of an agent's load threads. It caches the sums, and rereads only the series that have changed.

import { endpointKeyOf, isOfEndpoint, isOfUrl, MAX_URL_SERIES } from "../../metrics/series/endpoints.ts";
import { withBoundedExamples } from "../../metrics/series/examples.ts";
import { Folding } from "../../metrics/series/folding.ts";
import {
  compareSeries,
  foldedKey,
  isEvictable,
  mergeSeries,
  positionOf,
  rowKey,
  sortSeries,
  union,
  withBoundedSamples,
} from "../../metrics/series/merge.ts";
import { TROUBLE } from "../../metrics/series/per-second.ts";
import { MAX_SAMPLES, MAX_SERIES, type Series, type SeriesKey, type Tag } from "../../metrics/series/series.ts";
import type { SketchData } from "../../metrics/sketch.ts";
import { parseKey, spellKey, type TypedKey } from "./series-key.ts";
import { FIRST, KEY, NEXT, OVERALL, RECORDS, VERSION } from "./series-layout.ts";
import { readSketch, readValue, SeriesView, type Source } from "./series-view.ts";

const MAX_FIELDS = Math.max(...Object.values(RECORDS).map(({ fields }) => fields));

/** One series, summed over its records in all threads. */
interface Entry {
  readonly key: TypedKey;
  readonly sources: Source[];
  /** This is null if a record has changed since the sum was read. */
  series: Series | null;
  readonly isOfUrl: boolean;
  /** The overflow series that this series is added to once there are too many series to report. Until then it is null. */
  overflow: Entry | null;
}

interface TrackedRecord extends Source {
  version: number;
  /** Null until the series has its first value, so that a series that was created but never used is not reported. */
  entry: Entry | null;
}

interface Thread {
  readonly view: SeriesView;
  readonly records: TrackedRecord[];
}

/** Keeps a sorted list of series. An update reads only the series that have changed. */
class SortedEntries {
  list: readonly Series[] = [];
  readonly changed = new Set<Entry>();
  /** Each entry's index in `list` when the entry last changed. It may be out of date. */
  readonly #positions = new Map<Entry, number>();

  read(seriesOf: (entry: Entry) => Series): readonly Series[] {
    if (this.changed.size === 0) return this.list;
    const list = this.list.slice();
    const added: Series[] = [];
    for (const entry of this.changed) {
      const series = seriesOf(entry);
      let at = this.#positions.get(entry);
      if (at === undefined) added.push(series);
      else {
        if (list[at]?.tags !== series.tags) at = positionOf(list, series);
        list[at] = series;
      }
      this.#positions.set(entry, at ?? 0);
    }
    this.changed.clear();
    return (this.list = added.length === 0 ? list : union(list, added.sort(compareSeries)));
  }
}

/** Reads and sums the series of several threads. An unchanged series is the same object in every result. */
export class SeriesReader {
  readonly #member: string;
  readonly #threads: Thread[] = [];
  readonly #byKey = new Map<string, Entry>();
  readonly #byTags = new Map<Series["tags"], Entry>();
  /** The latest tag object of each name. Keys reuse it to save memory, because most tags repeat. */
  readonly #latestTags = new Map<string, Tag>();
  readonly #all = new SortedEntries();
  /** The series that are reported individually. Those over the limit are summed in `#overflows`. */
  readonly #kept = new SortedEntries();
  /** The series of single URLs have a limit of their own, beyond which they are summed into their endpoints. */
  readonly #urls = new SortedEntries();
  readonly #byEndpoint = new Folding(0, endpointKeyOf);
  #hasTooManyUrls = false;
  readonly #overflows = new Map<string, Entry>();
  /** These counts tell when the limits on series must be enforced, which is costly because it reads every series. */
  #evictable = 0;
  #failures = 0;
  #hasFailures = false;
  #mayOverflow = false;

  /** `member` is the agent that examples, sampled traces and the times of trouble are attributed to. */
  constructor(member = "") {
    this.#member = member;
  }

  add(memory: SharedArrayBuffer): void {
    this.#threads.push({ view: new SeriesView(memory, this.#member), records: [] });
  }

  /** Returns the durations of all requests, at a cost that does not depend on the number of series. */
  overall(): SketchData {
    const headers = this.#threads.map(({ view }) => ({ view, slot: 0 }));
    return readSketch(headers, OVERALL);
  }

  /** Returns every series of every thread, sorted. Together they can exceed the limits on the number of series. */
  all(): readonly Series[] {
    this.#scan(false);
    return this.#all.read(this.#seriesOf);
  }

  /** Returns the same as `all`, but may leave out what was recorded after the last call of `all` or `bounded`. */
  allAsLastRead(): readonly Series[] {
    return this.#all.read(this.#seriesOf);
  }

  /**
   * Returns the series, sorted and within the limits on their number. With `isLast`, every record is read again,
   * because on some CPUs a new version number can become visible before the count that was written with it.
   */
  bounded(isLast: boolean): Series[] {
    this.#scan(isLast);
    const [urls, others] = [this.#urls.read(this.#seriesOf), this.#boundedWithoutUrls()];
    if (urls.length === 0) return others;
    this.#hasTooManyUrls ||= urls.length > MAX_URL_SERIES;
    const series = union(others, this.#hasTooManyUrls ? this.#byEndpoint.of(urls) : urls);
    return this.#hasTooManyUrls && series.length > MAX_SERIES ? mergeSeries(series, []) : series;
  }

  #boundedWithoutUrls(): Series[] {
    const kept = this.#kept.read(this.#seriesOf);
    const overflows = sortSeries(Array.from(this.#overflows.values(), this.#seriesOf));
    if (!this.#mayOverflow) {
      const series = union(kept, overflows);
      const sampled = this.#failures + overflows.length > MAX_SAMPLES ? withBoundedSamples(series) : series;
      return this.#hasFailures ? withBoundedExamples(sampled) : sampled;
    }
    this.#mayOverflow = false;
    const series = mergeSeries(kept, overflows);
    this.#evictAllBut(series);
    return series;
  }

  /** Invalidates the cached sums whose records have changed. It reads only the version of each record. */
  #scan(forgetsAll: boolean): void {
    for (const thread of this.#threads) {
      discover(thread);
      for (const record of thread.records) {
        const version = thread.view.words[2 * record.slot + VERSION]!;
        if (version === record.version && !(forgetsAll && record.entry !== null)) continue;
        record.version = version;
        const entry = (record.entry ??= this.#attach(record));
        entry.series = null;
        this.#all.changed.add(entry);
        if (entry.isOfUrl) this.#urls.changed.add(entry);
        else if (entry.overflow === null) this.#kept.changed.add(entry);
        else overflowOf(entry)!.series = null;
      }
    }
  }

  #attach(source: Source): Entry {
    const text = source.view.text(2 * source.slot + KEY);
    let entry = this.#byKey.get(text);
    if (entry === undefined) {
      this.#byKey.set(text, (entry = this.#entryOf(text)));
      this.#byTags.set(entry.key.tags, entry);
      const isFailure = entry.key.type === "failures";
      this.#hasFailures ||= isFailure;
      this.#hasTooManyUrls ||= isOfEndpoint(entry.key);
      if (isEvictable(entry.key) && !entry.isOfUrl)
        this.#mayOverflow = isFailure || ++this.#evictable > MAX_SERIES || this.#mayOverflow;
      else if (isFailure) this.#failures++;
    }
    entry.sources.push(source);
    overflowOf(entry)?.sources.push(source);
    return entry;
  }

  /**
   * Adds each series that is missing from `reported` to its overflow series. The move is permanent, because series are
   * never removed, so later reports would have no room for them either. Reading one sum is much cheaper than merging
   * the series for each report.
   */
  #evictAllBut(reported: readonly Series[]): void {
    const unchanged = new Set(reported);
    const isEvicted = (series: Series): boolean => {
      if (unchanged.has(series) || !isEvictable(series)) return false;
      const found = reported[positionOf(reported, series)];
      return found === undefined || compareSeries(found, series) !== 0;
    };
    for (const [text, row] of this.#overflows) {
      if (!isEvictable(row.key) || !isEvicted(this.#seriesOf(row))) continue;
      this.#overflows.delete(text);
      this.#sumInto(foldedKey(row.key), row);
    }
    const evicted = new Set(this.#kept.list.filter(isEvicted));
    this.#kept.list = this.#kept.list.filter((series) => !evicted.has(series));
    for (const series of evicted) {
      const row = { ...rowKey(series), value: series.value };
      const hasRow = series.value.type !== "failures" && !isEvicted(row);
      this.#sumInto(hasRow ? row : foldedKey(series), this.#byTags.get(series.tags)!);
    }
  }

  #sumInto(key: SeriesKey, entry: Entry): void {
    entry.overflow = this.#overflows.getOrInsertComputed(spellKey(key, entry.key.type), (text) => this.#entryOf(text));
    for (const source of entry.sources) entry.overflow.sources.push(source);
    entry.overflow.series = null;
  }

  #entryOf(text: string): Entry {
    const { type, metric, tags } = withAgent(parseKey(text), this.#member);
    const shared = tags.map((tag) => {
      const latest = this.#latestTags.get(tag.name);
      if (latest?.value === tag.value && latest.isReserved === tag.isReserved) return latest;
      this.#latestTags.set(tag.name, tag);
      return tag;
    });
    return {
      key: { type, metric, tags: shared },
      sources: [],
      series: null,
      isOfUrl: isOfUrl({ metric, tags }),
      overflow: null,
    };
  }

  readonly #seriesOf = (entry: Entry): Series => {
    if (entry.series !== null) return entry.series;
    const { metric, tags, type } = entry.key;
    let value = readValue(type, entry.sources);
    if (value.type === "traces")
      value = { ...value, requests: value.requests.map((request) => ({ ...request, member: this.#member })) };
    return (entry.series = { metric, tags, value });
  };
}

/** A thread does not know its agent, which these series must still name after a merge. */
function withAgent(key: TypedKey, value: string): TypedKey {
  const lacksAgent = key.metric.startsWith(TROUBLE.span) && key.tags[0]?.name !== "agent";
  return lacksAgent ? { ...key, tags: [{ name: "agent", value, isReserved: false }, ...key.tags] } : key;
}

/** A series may have been summed into its row before the row itself was evicted. */
function overflowOf({ overflow }: Entry): Entry | null {
  return overflow?.overflow ?? overflow;
}

/** Appends to `records` the series that the thread has created since the last call. */
function discover({ view, records }: Thread): void {
  for (;;) {
    const last = records.at(-1);
    const slot = view.follow(last === undefined ? 2 * FIRST : 2 * last.slot + NEXT, MAX_FIELDS);
    if (slot === 0) return;
    records.push({ view, slot, version: 0, entry: null });
  }
}
