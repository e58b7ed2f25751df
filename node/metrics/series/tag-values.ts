// Finds the tags that have too many values, so that at a limit on series the other tags can keep theirs.

import { ENDPOINT } from "./endpoints.ts";
import { MAX_TAGS } from "./series.ts";

/** These tags place a series in the summary's tables of steps, groups and checks. They lose their values last. */
export const ROW_TAGS: ReadonlySet<string> = new Set(["name", "url", ENDPOINT, "method", "status", "group", "check"]);

/** A tag with more values is taken for an id. Higher limits would let such a tag use up the room of the others. */
const MAX_VALUES = 100;
const MAX_ROW_VALUES = 2000;

export class TagValues {
  /** A tag's entry is null once it has too many values. */
  readonly #byName = new Map<string, Set<string> | null>();

  add(name: string, value: string): void {
    if (this.hasTooMany(name)) return;
    const { size } = this.#byName.getOrInsertComputed(name, () => new Set())!.add(value);
    if (size > (ROW_TAGS.has(name) ? MAX_ROW_VALUES : MAX_VALUES)) this.#byName.set(name, null);
  }

  /** A test may generate the names of tags too, so this is also true for every tag beyond `MAX_TAGS`. */
  hasTooMany(name: string): boolean {
    const values = this.#byName.get(name);
    return values === undefined ? this.#byName.size >= MAX_TAGS : values === null;
  }
}
