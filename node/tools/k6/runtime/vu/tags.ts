// Interns sets of tags, so that a request, check or metric can find its metric series without building a key.

import type { Recorder } from "../../../../engine/recording/recorder.ts";
import { UrlNames } from "../../../../engine/recording/url-names.ts";
import type { SessionContext } from "../../../../engine/session/context.ts";
import { seriesKey } from "../../../../engine/session/keys.ts";
import type { Observer } from "../../../../engine/session/observer.ts";
import type { Operation } from "../../../../engine/session/operation.ts";
import { ENDPOINT, selectedTags } from "../../../../metrics/series/endpoints.ts";
import { CHECKS, OTHER, type SeriesType, type Tag } from "../../../../metrics/series/series.ts";
import { TagValues } from "../../../../metrics/series/tag-values.ts";
import { maskName } from "../../../../plan/syntax/secrets.ts";
import type { Threshold } from "../../../../plan/types.ts";
import { keptApart, type MaskedSelection, selectedAs } from "../../plan/masked-selections.ts";
import { MAX_TAG_SETS } from "./limits.ts";

/** Holds the sets of tags of one scenario in one thread. */
export class TagTable {
  readonly recorder: Recorder;
  readonly observer: Observer | null;
  readonly #code: string;
  readonly #masked: readonly MaskedSelection[];
  readonly #selected = new Map<string, Set<string>>();
  readonly #metricsByAllTags: ReadonlySet<string>;
  readonly #values = new TagValues();
  readonly #urls = new UrlNames();
  readonly #sets = new Map<string, TagSet>();
  /** Counts the results that `TagSet.with` has cached. This can exceed `#sets.size`, as masking merges tag values. */
  #entries = 0;

  constructor(
    { arena, observer }: SessionContext,
    thresholds: readonly Pick<Threshold, "metric" | "tags">[],
    code: string,
    masked: readonly MaskedSelection[],
  ) {
    this.recorder = arena.series;
    this.observer = observer;
    this.#code = code;
    this.#masked = masked;
    const selecting = thresholds.filter(({ tags }) => Object.keys(tags).some((name) => name !== "scenario"));
    this.#metricsByAllTags = new Set(selecting.map(({ metric }) => metric));
    for (const [name, value] of thresholds.flatMap(({ tags }) => selectedTags(tags)))
      this.#selected.set(name, (this.#selected.get(name) ?? new Set<string>()).add(value));
  }

  /** True once the table is full, after which a tag with too many values gets no new ones. */
  get isFull(): boolean {
    return this.#entries >= MAX_TAG_SETS;
  }

  /** Counts a tag's value, and returns false if it must become `__other__`. Tags with few values get more room. */
  keeps(name: string, value: string): boolean {
    this.#values.add(name, value);
    const maxEntries = this.#values.hasTooMany(name) ? MAX_TAG_SETS : 1.5 * MAX_TAG_SETS;
    return this.#entries < maxEntries || this.isReserved(name, value);
  }

  /** Counts a new cache entry. Returns false above twice `MAX_TAG_SETS`, which happens only if tag names are generated. */
  admits(): boolean {
    return this.#entries++ < 2 * MAX_TAG_SETS;
  }

  /** Returns true if a threshold selects by this tag. */
  isSelectedBy(name: string): boolean {
    return this.#selected.has(name);
  }

  /** Returns true if a threshold filters this metric by a tag other than `scenario`, so it must be recorded with all tags. */
  needsAllTags(metric: string): boolean {
    return this.#metricsByAllTags.has(metric);
  }

  /**
   * Returns true if a value must never become `__other__`: a threshold selects it, or it is a check or group name that
   * appears in the script's source. All agents agree on these values, and the script's size bounds their number.
   */
  isReserved(name: string, value: string): boolean {
    if (this.#isSelected(name, selectedAs(this.#masked, value) ?? value)) return true;
    if (name !== "check" && name !== "group") return false;
    return value.split("::").every((part) => /^(?:setup|teardown)$/.test(part) || this.#code.includes(part));
  }

  #isSelected(name: string, value: string): boolean {
    return this.#selected.get(name)?.has(value) === true || (name === "name" && this.#isSelected("url", value));
  }

  tagOf(name: string, value: string): Tag {
    const selected = selectedAs(this.#masked, value) ?? value;
    if (this.#isSelected(name, selected)) return { name, value: selected, isReserved: true };
    const known = this.recorder.mask(value);
    const isReserved = this.isReserved(name, value) || (known !== value && this.#isSelected(name, known));
    return { name, value: keptApart(this.#masked, isReserved ? known : maskName(known)), isReserved };
  }

  /** Returns the tags of a request that has no `name`. Its URL is its name until there are too many URLs. */
  ofUrl(tags: TagSet, url: string): TagSet {
    const shown = this.recorder.mask(url);
    const endpoint = this.#urls.endpointOf(shown);
    if (endpoint === shown) return tags.with("name", url);
    const isKept =
      this.isReserved("name", url) || this.isReserved("name", shown) || this.#urls.nameOf(shown, endpoint) === shown;
    return tags.with(ENDPOINT, endpoint).with("name", isKept ? url : endpoint);
  }

  setOf(unsorted: readonly Tag[]): TagSet {
    const { tags } = seriesKey("", unsorted);
    const key = JSON.stringify(tags.map(({ name, value }) => [name, value]));
    const set = this.#sets.get(key) ?? new TagSet(this, tags);
    if (this.#entries < 2 * MAX_TAG_SETS) this.#sets.set(key, set);
    return set;
  }
}

export class TagSet {
  readonly table: TagTable;
  readonly tags: readonly Tag[];
  /** The `Operation` objects that record requests with these tags. */
  readonly operations: Operation[] = [];
  #next: Map<string, Map<string, TagSet>> | null = null;
  /** The latest link of `#next` that was followed. A place in a script mostly adds the same tag again. */
  #lastName = "";
  #lastValue = "";
  #lastSet: TagSet | null = null;
  #checkSlots: Map<string, number> | null = null;
  #metricSlots: Map<string, number> | null = null;

  constructor(table: TagTable, tags: readonly Tag[]) {
    this.table = table;
    this.tags = tags;
  }

  get(name: string): string | undefined {
    return this.tags.find((tag) => tag.name === name)?.value;
  }

  /** Returns the set with one tag added or replaced. An empty value removes the tag, as thresholds treat that the same. */
  with(name: string, value: string): TagSet {
    if (this.#lastSet !== null && name === this.#lastName && value === this.#lastValue) return this.#lastSet;
    const set = this.#next?.get(name)?.get(value);
    if (set === undefined) return this.#link(name, value);
    this.#lastName = name;
    this.#lastValue = value;
    return (this.#lastSet = set);
  }

  /** Adds the tags that a script passed to a request, a check or a metric. */
  withAll(tags: unknown): TagSet {
    // oxlint-disable-next-line typescript/no-this-alias
    let set: TagSet = this;
    if (tags === undefined || tags === null) return set;
    for (const name of Object.keys(tags))
      set = set.with(name, tagValueOf(name, (tags as Record<string, unknown>)[name]));
    return set;
  }

  slotOf(metric: string, type: SeriesType): number {
    const slots = (this.#metricSlots ??= new Map());
    let slot = slots.get(metric);
    if (slot === undefined) slots.set(metric, (slot = this.table.recorder.intern(seriesKey(metric, this.tags), type)));
    return slot;
  }

  /** Returns where the check `name` with these tags is stored, or undefined if it has not been recorded yet. */
  knownCheckSlot(name: string): number | undefined {
    return this.#checkSlots?.get(name);
  }

  addCheckSlot(name: string): number {
    const slot = this.with("check", name).slotOf(CHECKS, "rate");
    if (!this.table.isFull || this.table.isReserved("check", name)) (this.#checkSlots ??= new Map()).set(name, slot);
    return slot;
  }

  #link(name: string, value: string): TagSet {
    const { table } = this;
    const isKept = value === "" || value === OTHER || table.keeps(name, value);
    if (!isKept) return this.with(name, OTHER);
    const others = this.tags.filter((tag) => tag.name !== name);
    const set = table.setOf(value === "" ? others : [...others, table.tagOf(name, value)]);
    if (!table.admits()) return set;
    const byName = (this.#next ??= new Map());
    byName.set(name, (byName.get(name) ?? new Map<string, TagSet>()).set(value, set));
    return set;
  }
}

export function tagValueOf(name: string, value: unknown): string {
  if (typeof value === "string") return value;
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  throw new TypeError(
    `invalid value for metric tag '${name}': only String, Boolean and Number types are accepted as metric tag values`,
  );
}
