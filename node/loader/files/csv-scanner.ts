// Scans CSV text for records and cells without allocating memory for each cell. A file may have millions of rows, and
// the libraries that keep each cell's raw text need many seconds for such a file.
//
// `papaparse` comes close in speed and takes a sixth less memory, but it splits `a, "b,c"` into three cells, joins rows
// where line ends are mixed, and does not say which cells were quoted.

const QUOTE = 0x22;
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;

const NEVER_CLOSED = "has a quote that is never closed";
const TEXT_AFTER_QUOTE = 'has text after a closing quote; write a quote inside quotes as ""';

export interface CsvError {
  readonly ok: false;
  readonly line: number;
  readonly message: string;
}

/** The part of a file from the start of one line, in UTF-8. */
export interface Tail {
  readonly bytes: Buffer;
  readonly line: number;
}

/** The byte offsets of a cell. The scanner reuses this object for the next record. */
export interface Span {
  /** The offsets of the cell's raw text, from one separator to the next. */
  from: number;
  to: number;
  /** The offsets of the value: inside the quotes, or without the surrounding blanks if the cell has no quotes. */
  valueFrom: number;
  valueTo: number;
  isQuoted: boolean;
  /** True if the value contains `""`, which stands for one quote. */
  hasEscapes: boolean;
}

export class CsvScanner {
  readonly bytes: Buffer;
  /** The current record starts on this line, and consists of the first `count` spans. */
  line = 0;
  count = 0;
  readonly spans: Span[] = [];
  error: CsvError | null = null;
  readonly #separator: Buffer;
  readonly #allowsPadding: boolean;
  #at = 0;
  #nextLine: number;

  /** With `allowsPadding`, there may be blanks around a quoted value. Otherwise a quote after a blank is plain text. */
  constructor({ bytes, line }: Tail, separator: string, allowsPadding: boolean) {
    this.bytes = bytes;
    this.#nextLine = line;
    this.#separator = Buffer.from(separator);
    this.#allowsPadding = allowsPadding;
  }

  /** Moves to the next record, past empty lines and rows of separators only. Returns false at the end or at an error. */
  next(): boolean {
    while (this.#at < this.bytes.length && this.error === null) if (this.#readRecord()) return true;
    return false;
  }

  valueOf({ valueFrom, valueTo, hasEscapes }: Span): string {
    const text = this.bytes.toString("utf8", valueFrom, valueTo);
    return hasEscapes ? text.replaceAll('""', '"') : text;
  }

  /** Returns true if the record has a value. */
  #readRecord(): boolean {
    const { bytes, spans } = this;
    let hasText = false;
    let hasQuotes = false;
    this.line = this.#nextLine;
    for (this.count = 0; ; this.#at += this.#separator.length) {
      const span = (spans[this.count++] ??= {
        from: 0,
        to: 0,
        valueFrom: 0,
        valueTo: 0,
        isQuoted: false,
        hasEscapes: false,
      });
      if (!this.#readCell(span)) return false;
      hasText ||= span.valueTo > span.valueFrom;
      hasQuotes ||= span.isQuoted;
      if (!this.#isSeparator(this.#at)) break;
    }
    this.#at += bytes[this.#at] === CARRIAGE_RETURN && bytes[this.#at + 1] === LINE_FEED ? 2 : 1;
    this.#nextLine++;
    // A row of quoted empty cells, such as `"",""`, counts as a row of empty values.
    return hasText || (hasQuotes && this.count > 1);
  }

  #readCell(span: Span): boolean {
    const { bytes } = this;
    const from = (span.from = this.#at);
    let at = this.#afterPadding(from);
    span.hasEscapes = false;
    span.isQuoted = bytes[at] === QUOTE;
    if (span.isQuoted) return this.#readQuoted(span, at + 1);
    at = this.#endOfPlainText(at);
    span.valueFrom = from;
    span.valueTo = span.to = this.#at = at;
    if (at > from && (mayBeBlank(bytes[from]!) || mayBeBlank(bytes[at - 1]!))) this.#trim(span);
    return true;
  }

  #readQuoted(span: Span, valueFrom: number): boolean {
    const { bytes } = this;
    let at = valueFrom;
    for (; bytes[at] !== QUOTE || bytes[at + 1] === QUOTE; at++) {
      const byte = bytes[at];
      if (byte === undefined) return this.#fail(NEVER_CLOSED);
      if (byte === QUOTE) {
        span.hasEscapes = true;
        at++;
      } else if (byte === CARRIAGE_RETURN || (byte === LINE_FEED && bytes[at - 1] !== CARRIAGE_RETURN))
        this.#nextLine++;
    }
    span.valueFrom = valueFrom;
    span.valueTo = at;
    span.to = this.#at = this.#afterPadding(at + 1);
    return this.#isCellEnd(this.#at) || this.#fail(TEXT_AFTER_QUOTE);
  }

  /** This is the hot loop, so two cheap comparisons skip most bytes before `#isCellEnd` is called. */
  #endOfPlainText(from: number): number {
    const { bytes } = this;
    const separatorStart = this.#separator[0];
    let at = from;
    for (const { length } = bytes; at < length; at++) {
      const byte = bytes[at]!;
      if ((byte === separatorStart || byte <= CARRIAGE_RETURN) && this.#isCellEnd(at)) break;
    }
    return at;
  }

  #trim(span: Span): void {
    const written = this.bytes.toString("utf8", span.from, span.to);
    span.valueFrom = span.to - Buffer.byteLength(written.trimStart());
    span.valueTo = span.valueFrom + Buffer.byteLength(written.trim());
  }

  #afterPadding(from: number): number {
    if (!this.#allowsPadding) return from;
    let at = from;
    while (mayBeBlank(this.bytes[at] ?? QUOTE) && !this.#isCellEnd(at)) {
      const blank = /^\s/.exec(this.bytes.toString("utf8", at, at + 3));
      if (blank === null) break;
      at += Buffer.byteLength(blank[0]);
    }
    return at;
  }

  #isCellEnd(at: number): boolean {
    const byte = this.bytes[at];
    return byte === undefined || byte === LINE_FEED || byte === CARRIAGE_RETURN || this.#isSeparator(at);
  }

  #isSeparator(at: number): boolean {
    const separator = this.#separator;
    for (let i = 0; i < separator.length; i++) if (this.bytes[at + i] !== separator[i]) return false;
    return true;
  }

  #fail(message: string): false {
    this.error = { ok: false, line: this.line, message };
    return false;
  }
}

/** Returns true if a byte may be part of white space, which includes non-ASCII characters such as the no-break space. */
function mayBeBlank(byte: number): boolean {
  return byte <= 0x20 || byte >= 0x80;
}
