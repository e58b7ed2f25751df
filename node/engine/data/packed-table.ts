// The compact form of a large data table, which all load threads read in place.
//
// The bytes are the rows, then the offset of every eighth row, and then the number of rows. Those numbers have 32 bits
// and are little-endian. A row is a list of cells that ends with a zero. A cell is a tag in LEB128 and then its text in
// UTF-8. The tag is 1 for a cell without a value. Otherwise it is 2 + 2 * length, plus 1 if the text is JSON.

const END_OF_ROW = 0;
const NO_VALUE = 1;
const FIRST_TEXT_TAG = 2;
/** The index has one offset per this many rows. A lower value would enlarge the table, a higher one would slow reads. */
const ROWS_PER_OFFSET = 8;
const MAX_TAG_BYTES = 5;
/** Texts up to this size are copied byte by byte, which is faster than calling `Buffer.copy`. */
const SHORT_TEXT_BYTES = 48;

export class TableWriter {
  rowCount = 0;
  #bytes = Buffer.allocUnsafe(65_536);
  #size = 0;
  readonly #offsets = [0];

  /** Adds a cell whose text is a part of `source`. */
  addBytes(source: Buffer, from: number, to: number): void {
    this.#addTag(FIRST_TEXT_TAG + 2 * (to - from), to - from);
    const bytes = this.#bytes;
    if (to - from > SHORT_TEXT_BYTES) this.#size += source.copy(bytes, this.#size, from, to);
    else {
      for (let at = from, size = this.#size; at < to;) bytes[size++] = source[at++]!;
      this.#size += to - from;
    }
  }

  /** With `isJson`, the text is a JSON value other than a string. */
  addText(text: string, isJson = false): void {
    const length = Buffer.byteLength(text);
    this.#addTag(FIRST_TEXT_TAG + 2 * length + Number(isJson), length);
    this.#size += this.#bytes.write(text, this.#size);
  }

  addNoValue(): void {
    this.#addTag(NO_VALUE, 0);
  }

  /** Ends the row. Any columns that were not added to it are read as having no value. */
  endRow(): void {
    this.#addTag(END_OF_ROW, 0);
    if (++this.rowCount % ROWS_PER_OFFSET === 0) this.#offsets.push(this.#size);
  }

  /** Returns the table in shared memory, which an agent in the same process can use without a copy. */
  finish(): Buffer {
    const numbers = [...this.#offsets, this.rowCount];
    const table = Buffer.from(new SharedArrayBuffer(this.#size + 4 * numbers.length));
    let at = this.#bytes.copy(table, 0, 0, this.#size);
    for (const number of numbers) at = table.writeUInt32LE(number, at);
    return table;
  }

  #addTag(tag: number, textBytes: number): void {
    const needed = this.#size + MAX_TAG_BYTES + textBytes;
    if (needed > this.#bytes.length) {
      const grown = Buffer.allocUnsafe(2 * needed);
      this.#bytes.copy(grown, 0, 0, this.#size);
      this.#bytes = grown;
    }
    let rest = tag;
    for (; rest >= 128; rest >>>= 7) this.#bytes[this.#size++] = (rest & 127) | 128;
    this.#bytes[this.#size++] = rest;
  }
}

/** Reads a packed table. The bytes are not trusted: if they are damaged, cells have no value and nothing throws. */
export class PackedTable {
  readonly rowCount: number;
  readonly #bytes: Buffer;
  readonly #rowsEnd: number;
  /** The row that was read last and its offset are kept, because a request often reads several of its cells. */
  #row = -1;
  #rowAt = 0;
  /** This is the offset after the tag that was read last. */
  #at = 0;

  constructor(memory: ArrayBufferLike) {
    const bytes = (this.#bytes = Buffer.from(memory));
    const rowCount = bytes.length < 4 ? 0 : bytes.readUInt32LE(bytes.length - 4);
    this.#rowsEnd = bytes.length - 4 * (Math.floor(rowCount / ROWS_PER_OFFSET) + 2);
    this.rowCount = this.#rowsEnd < 0 ? 0 : rowCount;
  }

  /** Returns null if the cell has no value. */
  text(row: number, column: number): string | null {
    const tag = this.#seek(row, column);
    return tag < FIRST_TEXT_TAG ? null : this.#bytes.toString("utf8", this.#at, this.#at + lengthOf(tag));
  }

  /** Returns true if the text is a JSON value other than a string. */
  isJson(row: number, column: number): boolean {
    const tag = this.#seek(row, column);
    return tag >= FIRST_TEXT_TAG && tag % 2 === 1;
  }

  /** Moves to the text of a cell, and returns its tag. */
  #seek(row: number, column: number): number {
    if (!(row >= 0 && row < this.rowCount)) return NO_VALUE;
    if (row !== this.#row) {
      this.#at = this.#bytes.readUInt32LE(this.#rowsEnd + 4 * Math.floor(row / ROWS_PER_OFFSET));
      for (let left = row % ROWS_PER_OFFSET; left > 0;) {
        const tag = this.#readTag();
        if (tag === END_OF_ROW) left--;
        else this.#at += lengthOf(tag);
      }
      this.#row = row;
      this.#rowAt = this.#at;
    }
    this.#at = this.#rowAt;
    let tag = this.#readTag();
    for (let left = column; left > 0 && tag !== END_OF_ROW; left--) {
      this.#at += lengthOf(tag);
      tag = this.#readTag();
    }
    return tag;
  }

  #readTag(): number {
    let tag = 0;
    for (let shift = 0; shift < 7 * MAX_TAG_BYTES && this.#at < this.#rowsEnd; shift += 7) {
      const byte = this.#bytes[this.#at++]!;
      tag |= (byte & 127) << shift;
      if (byte < 128) return tag >>> 0;
    }
    return END_OF_ROW;
  }
}

function lengthOf(tag: number): number {
  return tag < FIRST_TEXT_TAG ? 0 : (tag - FIRST_TEXT_TAG) >>> 1;
}
