// Writes and reads the buckets of a sketch in the format of the message PackedSketch (proto/swarm.proto), in which most
// buckets take one byte. The bytes are held as a Latin-1 text, which V8 allocates and copies much faster than a buffer.

const MORE = 0x80;
const HAS_GAP = 0x40;
/** The maximum encoded size of one bucket: eight bytes for the count and three for the gap. */
const MAX_BUCKET_BYTES = 11;

/** Encodes the buckets of a sketch. Reuse one writer for many sketches, because it keeps its buffer. */
export class BucketWriter {
  #bytes = Buffer.alloc(0);
  #length = 0;
  #next = 0;

  /** Begins a histogram of at most `maxBuckets` buckets, whose lowest possible bucket is `first`. */
  begin(first: number, maxBuckets: number): void {
    if (this.#bytes.length < maxBuckets * MAX_BUCKET_BYTES) this.#bytes = Buffer.alloc(maxBuckets * MAX_BUCKET_BYTES);
    this.#length = 0;
    this.#next = first;
  }

  /** Buckets must be added in ascending order. */
  add(bucket: number, count: number): void {
    const gap = bucket - this.#next;
    const flag = gap > 0 ? HAS_GAP : 0;
    this.#next = bucket + 1;
    if (count < HAS_GAP) this.#bytes[this.#length++] = count | flag;
    else {
      // Only bogus counts from a peer can exceed the largest safe integer. Clamp them, so they can still be decoded.
      const safe = Math.min(count, Number.MAX_SAFE_INTEGER);
      this.#bytes[this.#length++] = (safe & (HAS_GAP - 1)) | flag | MORE;
      this.#varint(Math.floor(safe / HAS_GAP));
    }
    if (gap > 0) this.#varint(gap);
  }

  text(): string {
    return this.#bytes.toString("latin1", 0, this.#length);
  }

  #varint(value: number): void {
    let rest = value;
    for (; rest >= MORE; rest = Math.floor(rest / MORE)) this.#bytes[this.#length++] = (rest & (MORE - 1)) | MORE;
    this.#bytes[this.#length++] = rest;
  }
}

/** Iterates over the buckets in a packed string. An unterminated varint is read as Infinity. */
export class BucketReader {
  bucket: number;
  count = 0;
  readonly #text: string;
  #at = 0;

  /** `first` is the lowest possible bucket. */
  constructor(text: string, first: number) {
    this.#text = text;
    this.bucket = first - 1;
  }

  /** Moves to the next bucket, and returns false if there is none. */
  next(): boolean {
    if (this.#at >= this.#text.length) return false;
    const head = this.#text.charCodeAt(this.#at++);
    this.count = head < MORE ? head & (HAS_GAP - 1) : (head & (HAS_GAP - 1)) + this.#varint() * HAS_GAP;
    this.bucket += (head & HAS_GAP) === 0 ? 1 : 1 + this.#varint();
    return true;
  }

  #varint(): number {
    let value = 0;
    for (let scale = 1; this.#at < this.#text.length && scale < 2 ** 49; scale *= MORE) {
      const byte = this.#text.charCodeAt(this.#at++);
      value += (byte & (MORE - 1)) * scale;
      if (byte < MORE) return value;
    }
    return Number.POSITIVE_INFINITY;
  }
}
