// Tracks the sequence numbers that a subscriber has seen from one publisher, as the lowest, the highest and the gaps.

interface Gap {
  first: number;
  last: number;
  /** When the message after the gap was sent. Null if the gap may date from before the subscription. */
  readonly atMs: number | null;
  isMissing: boolean;
}

export class Sequence {
  /** The number of messages that `giveUp` has declared missing and that have not arrived since. */
  missing = 0;
  #lowest: number;
  #highest: number;
  #highestAtMs: number;
  /** The gaps are in ascending order. Most streams never have one. */
  #gaps: Gap[] | null = null;
  /** `giveUp` has already examined the gaps below this sequence number. */
  #judged = 0;
  /** Gaps below `#floor` were discarded. `#forgottenMissing` is the part of `missing` that came from those gaps. */
  #floor = 0;
  #forgottenMissing = 0;

  constructor(sequence: number, atMs: number) {
    this.#lowest = this.#highest = sequence;
    this.#highestAtMs = atMs;
  }

  get gaps(): number {
    return this.#gaps?.length ?? 0;
  }

  /** Records a message, and returns false for a duplicate. A gap that began before `dueFromMs` never counts as missing. */
  add(sequence: number, atMs: number, dueFromMs: number): boolean {
    if (sequence < this.#highest) return this.#addLate(sequence);
    // A repeated number is a duplicate, unless its send time is later: a publisher reuses a number after a failure.
    if (sequence === this.#highest && atMs <= this.#highestAtMs) return false;
    if (sequence > this.#highest + 1) {
      const isDue = this.#highestAtMs >= dueFromMs;
      const gap = { first: this.#highest + 1, last: sequence - 1, atMs: isDue ? atMs : null, isMissing: false };
      (this.#gaps ??= []).push(gap);
    }
    this.#highest = sequence;
    this.#highestAtMs = atMs;
    return true;
  }

  /** Counts a gap as missing if the message after it was sent no later than `untilMs`. */
  giveUp(untilMs: number): void {
    const gaps = this.#gaps;
    if (gaps === null || (gaps.at(-1)?.last ?? -1) < this.#judged) return;
    for (let at = indexOf(gaps, this.#judged); at < gaps.length; at++) {
      const gap = gaps[at]!;
      if (gap.atMs !== null && gap.atMs > untilMs) return;
      this.#judged = gap.last + 1;
      gap.isMissing = gap.atMs !== null;
      if (gap.isMissing) this.missing += gap.last - gap.first + 1;
    }
  }

  forgetOlderHalf(): void {
    for (const { first, last, isMissing } of this.#gaps?.splice(0, Math.ceil(this.gaps / 2)) ?? []) {
      this.#floor = last + 1;
      if (isMissing) this.#forgottenMissing += last - first + 1;
    }
  }

  #addLate(sequence: number): boolean {
    if (sequence < this.#floor) {
      const found = Math.min(1, this.#forgottenMissing);
      this.#forgottenMissing -= found;
      this.missing -= found;
      return true;
    }
    const gaps = (this.#gaps ??= []);
    if (sequence < this.#lowest) {
      if (sequence + 1 < this.#lowest)
        gaps.unshift({ first: sequence + 1, last: this.#lowest - 1, atMs: null, isMissing: false });
      this.#lowest = sequence;
      return true;
    }
    const at = indexOf(gaps, sequence);
    const gap = gaps[at];
    if (gap === undefined || sequence < gap.first) return false;
    if (gap.isMissing) this.missing--;
    if (gap.first === gap.last) gaps.splice(at, 1);
    else if (sequence === gap.first) gap.first++;
    else if (sequence === gap.last) gap.last--;
    else {
      gaps.splice(at + 1, 0, { ...gap, first: sequence + 1 });
      gap.last = sequence - 1;
    }
    return true;
  }
}

/** Returns the index of the first gap that ends at or after `sequence`. */
function indexOf(gaps: readonly Gap[], sequence: number): number {
  let [low, high] = [0, gaps.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (gaps[middle]!.last < sequence) low = middle + 1;
    else high = middle;
  }
  return low;
}
