// Sends a list to another process again and again, at a cost that depends only on the entries that have changed. The
// receiver's unchanged entries stay the same objects, which the replication of series relies on.

/** A number stands for the entry at that position of the previous list. */
export type ListChanges<T extends object> = readonly (T | number)[];

export class ListSender<T extends object> {
  #positions = new Map<T, number>();

  changesOf(list: readonly T[]): ListChanges<T> {
    const changes = list.map((entry) => this.#positions.get(entry) ?? entry);
    this.#positions = new Map(list.map((entry, position) => [entry, position]));
    return changes;
  }
}

export function applyChanges<T extends object>(previous: readonly T[], changes: ListChanges<T>): T[] {
  return changes.map((change) => (typeof change === "number" ? previous[change]! : change));
}
