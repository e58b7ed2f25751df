// Decodes HPACK header blocks (RFC 7541). The decoder's state belongs to one connection, so it must see every block of
// that connection in order.

import { literalOf } from "./literals.ts";
import { STATIC, STATIC_ENTRIES } from "./static-table.ts";

/** The dynamic table holds at most this many bytes, which is the default that a target assumes. */
const TABLE_BYTES = 4096;
/**
 * Each table entry costs this many bytes beyond its name and value (RFC 7541, 4.1), which bounds the number of entries.
 */
const ENTRY_BYTES = 32;
const RING = TABLE_BYTES / ENTRY_BYTES;
/** An integer may have this many continuation bytes. More could only be an attempt to cause an overflow. */
const MAX_INTEGER_BYTES = 4;

const NOTHING: readonly string[] = [];

export class HpackDecoder {
  /** This counter increases with every change to the dynamic table. */
  version = 0;
  /** True if the last header list exceeded the size limit, in which case the excess fields were dropped. */
  isTooLong = false;
  /**
   * True if the last block does not depend on the dynamic table, so the same bytes always decode to the same fields.
   */
  isPure = true;
  /** The names and values, alternating, that the last block added to the table. Each decoded block gets a new array. */
  added: readonly string[] = NOTHING;
  readonly #maxBytes: number;
  readonly #names: string[] = [];
  readonly #values: string[] = [];
  /** The index of the newest table entry in `#names` and `#values`, which are ring buffers. */
  #newest = 0;
  #count = 0;
  #size = 0;
  #limit = TABLE_BYTES;
  #at = 0;
  #end = 0;
  #bytes: Buffer = Buffer.alloc(0);
  #isMalformed = false;
  #adding: string[] = [];
  /** `repeat` postpones adding the entries in `#due` to the table. `#dueTimes` is how many times they must be added. */
  #due: readonly string[] = NOTHING;
  #dueTimes = 0;

  /** `maxBytes` limits the size of a header list, measured as for SETTINGS_MAX_HEADER_LIST_SIZE. */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Decodes a block into alternating names and values. Returns null if the block is malformed, after which the
   * connection cannot be used.
   */
  decode(bytes: Buffer, from: number, to: number): string[] | null {
    this.#bytes = bytes;
    this.#at = from;
    this.#end = to;
    this.#isMalformed = false;
    this.isTooLong = false;
    this.isPure = true;
    this.#adding = [];
    if (this.#dueTimes > 0) this.#catchUp();
    const fields: string[] = [];
    let size = 0;
    while (this.#at < to && !this.#isMalformed) {
      const first = bytes[this.#at]!;
      if (first >= 0x20 && first < 0x40) {
        this.isPure = false;
        this.#resize(this.#number(0x1f), fields.length > 0);
        continue;
      }
      const before = fields.length;
      this.#field(first, fields);
      if (this.#isMalformed) break;
      size += fields[before]!.length + fields[before + 1]!.length + ENTRY_BYTES;
      if (size <= this.#maxBytes) continue;
      this.isTooLong = true;
      fields.length = before;
    }
    this.added = this.#adding;
    return this.#isMalformed ? null : fields;
  }

  /** Records that a cached header block arrived again. `added` is put into the dynamic table before the next decode. */
  repeat(added: readonly string[]): void {
    if (added.length === 0) return;
    if (added !== this.#due) {
      this.#catchUp();
      this.#due = added;
    }
    this.#dueTimes++;
  }

  /** Adds the entries that `repeat` postponed, at most `RING + 1` times. More repetitions would not change the table. */
  #catchUp(): void {
    const due = this.#due;
    const max = RING + 1;
    for (let times = Math.min(this.#dueTimes, max); times > 0; times--) {
      for (let i = 0; i < due.length; i += 2) this.#add(due[i]!, due[i + 1]!);
    }
    this.#due = NOTHING;
    this.#dueTimes = 0;
  }

  #field(first: number, fields: string[]): void {
    if (first >= 0x80) {
      const index = this.#number(0x7f);
      fields.push(this.#name(index), this.#value(index));
      return;
    }
    const isAdded = first >= 0x40;
    const index = this.#number(isAdded ? 0x3f : 0x0f);
    const name = index === 0 ? this.#text() : this.#name(index);
    const value = this.#text();
    fields.push(name, value);
    if (!isAdded || this.#isMalformed) return;
    this.#add(name, value);
    this.#adding.push(name, value);
  }

  #name(index: number): string {
    if (index >= 1 && index <= STATIC_ENTRIES) return STATIC[index - 1]![0];
    return this.#names[this.#placeOf(index)] ?? "";
  }

  #value(index: number): string {
    if (index >= 1 && index <= STATIC_ENTRIES) return STATIC[index - 1]![1];
    return this.#values[this.#placeOf(index)] ?? "";
  }

  #placeOf(index: number): number {
    this.isPure = false;
    const age = index - STATIC_ENTRIES - 1;
    if (age < 0 || age >= this.#count) this.#isMalformed = true;
    return (this.#newest - age + RING) % RING;
  }

  #add(name: string, value: string): void {
    const size = name.length + value.length + ENTRY_BYTES;
    this.version++;
    this.#shrink(this.#limit - size);
    // An entry that is larger than the table only empties the table.
    if (size > this.#limit) return;
    this.#newest = (this.#newest + 1) % RING;
    this.#names[this.#newest] = name;
    this.#values[this.#newest] = value;
    this.#count++;
    this.#size += size;
  }

  #resize(limit: number, isAfterField: boolean): void {
    if (isAfterField || limit > TABLE_BYTES) {
      this.#isMalformed = true;
      return;
    }
    this.version++;
    this.#limit = limit;
    this.#shrink(limit);
  }

  #shrink(size: number): void {
    while (this.#count > 0 && this.#size > size) {
      const oldest = (this.#newest - this.#count + 1 + RING) % RING;
      this.#size -= this.#names[oldest]!.length + this.#values[oldest]!.length + ENTRY_BYTES;
      this.#names[oldest] = this.#values[oldest] = "";
      this.#count--;
    }
  }

  /** Reads an integer that starts in the low bits of a byte (RFC 7541, 5.1). */
  #number(mask: number): number {
    let value = this.#byte() & mask;
    if (value < mask) return value;
    for (let i = 0; i < MAX_INTEGER_BYTES; i++) {
      const byte = this.#byte();
      value += (byte & 0x7f) * 2 ** (7 * i);
      if (byte < 0x80) return value;
    }
    this.#isMalformed = true;
    return 0;
  }

  #text(): string {
    const isHuffman = this.#at < this.#end && this.#bytes[this.#at]! >= 0x80;
    const length = this.#number(0x7f);
    const from = this.#at;
    if (this.#isMalformed || length > this.#end - from) {
      this.#isMalformed = true;
      return "";
    }
    this.#at += length;
    const text = literalOf(this.#bytes, from, this.#at, isHuffman);
    if (text === null) this.#isMalformed = true;
    return text ?? "";
  }

  #byte(): number {
    if (this.#at < this.#end) return this.#bytes[this.#at++]!;
    this.#isMalformed = true;
    return 0;
  }
}
