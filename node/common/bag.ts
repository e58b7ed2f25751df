// An unordered collection for items that are added and removed hundreds of thousands of times.
//
// A Set is unsuitable. V8 gives a Set a new hash table after a number of deletions, and the abandoned tables keep their
// entries and each other alive until the next full garbage collection. In measurements every item then survived every
// minor collection, and collecting took 8 % of the thread's time instead of 2 %.

/** An item stores its own index in the bag, or -1 if it is in no bag. An item can therefore be in only one bag. */
export interface Bagged {
  bagIndex: number;
}

export class Bag<T extends Bagged> {
  readonly #items: T[] = [];

  get size(): number {
    return this.#items.length;
  }

  add(item: T): void {
    item.bagIndex = this.#items.length;
    this.#items.push(item);
  }

  /** Removes the item. Returns false if the item was not in a bag. */
  delete(item: T): boolean {
    const { bagIndex } = item;
    if (bagIndex < 0) return false;
    item.bagIndex = -1;
    const last = this.#items.pop()!;
    if (last !== item) {
      this.#items[bagIndex] = last;
      last.bagIndex = bagIndex;
    }
    return true;
  }

  /** Returns a copy of the current items, so the caller may change the bag while iterating. */
  all(): readonly T[] {
    return this.#items.slice();
  }
}
