// Sends successive versions of a list to another process, at a cost that depends only on the entries that have changed.
// At the receiver, unchanged entries stay the same objects.

/** A number stands for the entry at that position of the previous list. */
export type ListChanges<T extends object> = readonly (T | number)[];

export class ListSender<T extends object> {
  #previous: readonly T[] = [];

  changesOf(list: readonly T[]): ListChanges<T> {
    const changes = changesFrom(this.#previous, list);
    this.#previous = list;
    return changes;
  }
}

/** Encodes `list` against `previous`. Entries are matched by identity, and only if their order is unchanged. */
export function changesFrom<T extends object>(previous: readonly T[], list: readonly T[]): ListChanges<T> {
  let next = 0;
  return list.map((entry) => {
    const position = previous[next] === entry ? next : previous.indexOf(entry, next);
    if (position < 0) return entry;
    next = position + 1;
    return position;
  });
}

export function applyChanges<T extends object>(previous: readonly T[], changes: ListChanges<T>): T[] {
  return changes.map((change) => (typeof change === "number" ? previous[change]! : change));
}
