// Implements a 4-ary min-heap in typed arrays, ordered by time and then by insertion order. Compared with a binary heap
// it has half as many levels, and siblings share a cache line.

const FIRST_CAPACITY = 1024;

export class Heap {
  size = 0;
  #time = new Float64Array(FIRST_CAPACITY);
  #order = new Float64Array(FIRST_CAPACITY);
  #slot = new Int32Array(FIRST_CAPACITY);

  /** The time of the earliest entry, or Infinity if the heap is empty. */
  get firstTime(): number {
    return this.size === 0 ? Number.POSITIVE_INFINITY : this.#time[0]!;
  }

  push(due: number, rank: number, slot: number): void {
    if (this.size === this.#time.length) this.#grow();
    const time = this.#time;
    const order = this.#order;
    const slots = this.#slot;
    let i = this.size++;
    while (i > 0) {
      const parent = (i - 1) >> 2;
      const earlier = time[parent]! - due;
      if (earlier < 0 || (earlier === 0 && order[parent]! < rank)) break;
      time[i] = time[parent]!;
      order[i] = order[parent]!;
      slots[i] = slots[parent]!;
      i = parent;
    }
    time[i] = due;
    order[i] = rank;
    slots[i] = slot;
  }

  /** Removes the earliest entry and returns its slot. The heap must not be empty. */
  pop(): number {
    const first = this.#slot[0]!;
    if (--this.size > 0) this.#sink();
    return first;
  }

  /** Moves the last entry to the root and sifts it down to restore the heap order. */
  #sink(): void {
    const time = this.#time;
    const order = this.#order;
    const slots = this.#slot;
    const { size } = this;
    const due = time[size]!;
    const rank = order[size]!;
    const slot = slots[size]!;
    let i = 0;
    for (;;) {
      const first = 4 * i + 1;
      if (first >= size) break;
      const end = first + 4 < size ? first + 4 : size;
      let smallest = first;
      for (let child = first + 1; child < end; child++) {
        const earlier = time[child]! - time[smallest]!;
        if (earlier < 0 || (earlier === 0 && order[child]! < order[smallest]!)) smallest = child;
      }
      const later = time[smallest]! - due;
      if (later > 0 || (later === 0 && order[smallest]! > rank)) break;
      time[i] = time[smallest]!;
      order[i] = order[smallest]!;
      slots[i] = slots[smallest]!;
      i = smallest;
    }
    time[i] = due;
    order[i] = rank;
    slots[i] = slot;
  }

  #grow(): void {
    const capacity = 2 * this.#time.length;
    this.#time = enlarged(this.#time, new Float64Array(capacity));
    this.#order = enlarged(this.#order, new Float64Array(capacity));
    this.#slot = enlarged(this.#slot, new Int32Array(capacity));
  }
}

export function enlarged<T extends Float64Array | Int32Array | Uint8Array>(from: T, to: T): T {
  to.set(from);
  return to;
}
