// Caches the last response head (status line and headers) that was parsed. Targets often send identical heads, and
// comparing bytes is cheaper than parsing them.

/** The parts of a response head that determine message framing and connection reuse. */
export interface HeadFacts {
  status: number;
  /** The minor HTTP version: 0 for HTTP/1.0 and 1 for HTTP/1.1. */
  minor: number;
  /** The value of `content-length`, or -1 if the header is absent. */
  contentLength: number;
  isChunked: boolean;
  /** `closes` and `persists` are true if the `connection` header contains "close" and "keep-alive", respectively. */
  closes: boolean;
  persists: boolean;
  /** The value of `keep-alive: timeout=…`, or -1 if there is none. */
  keepAliveSeconds: number;
}

/** A response head longer than this is not cached. */
const MAX_CACHED_BYTES = 1024;
/** After this many misses in a row, the cache is consulted only once per this many responses. */
const MAX_MISSES = 32;

function copyFacts(from: HeadFacts, to: HeadFacts): void {
  to.status = from.status;
  to.minor = from.minor;
  to.contentLength = from.contentLength;
  to.isChunked = from.isChunked;
  to.closes = from.closes;
  to.persists = from.persists;
  to.keepAliveSeconds = from.keepAliveSeconds;
}

/** One cache serves all connections to an origin. */
export class HeadCache implements HeadFacts {
  status = 0;
  minor = 1;
  contentLength = -1;
  isChunked = false;
  closes = false;
  persists = false;
  keepAliveSeconds = -1;
  readonly #bytes = Buffer.alloc(MAX_CACHED_BYTES);
  /** A 32-bit view of `#bytes`, which allows comparing four bytes at a time. */
  readonly #words = new Int32Array(this.#bytes.buffer, this.#bytes.byteOffset, MAX_CACHED_BYTES / 4);
  #length = 0;
  /** The most recent read buffer, kept with its 32-bit view so that the view is not created for every response. */
  #source: Buffer | null = null;
  #sourceWords: Int32Array = new Int32Array(0);
  #misses = 0;
  #text: string | null = null;
  /** This changes with every hit, so that a caller can tell whether a head was the cached one. */
  hitParity = 0;

  /** The cached head as Latin-1. */
  get text(): string {
    return (this.#text ??= this.#bytes.toString("latin1", 0, this.#length));
  }

  /**
   * If the input starts with the cached head, this fills `facts` and returns the head's length. Otherwise it returns 0.
   */
  lookUp(bytes: Buffer, from: number, to: number, facts: HeadFacts): number {
    const length = this.#length;
    // A head that follows another response in the same read may be unaligned, so it is parsed instead.
    if (length === 0 || to - from < length || from !== 0 || !this.#isWorthwhile()) return 0;
    if (bytes !== this.#source && !this.#view(bytes)) return 0;
    const words = length >> 2;
    for (let i = 0; i < words; i++) if (this.#sourceWords[i] !== this.#words[i]) return 0;
    for (let i = words << 2; i < length; i++) if (bytes[i] !== this.#bytes[i]) return 0;
    this.#misses = 0;
    this.hitParity ^= 1;
    copyFacts(this, facts);
    return length;
  }

  /** Records a cache miss and stores the head that was just parsed. */
  store(bytes: Buffer, from: number, to: number, facts: HeadFacts): void {
    this.#misses++;
    if (to - from > MAX_CACHED_BYTES || !this.#isWorthwhile()) return;
    this.#length = bytes.copy(this.#bytes, 0, from, to);
    this.#text = null;
    copyFacts(facts, this);
  }

  /** Creates the 32-bit view of a read buffer. Returns false if the buffer is not aligned to four bytes. */
  #view(bytes: Buffer): boolean {
    if (bytes.byteOffset % 4 !== 0) return false;
    this.#source = bytes;
    this.#sourceWords = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.length >> 2);
    return true;
  }

  #isWorthwhile(): boolean {
    return this.#misses < MAX_MISSES || this.#misses % MAX_MISSES === 0;
  }
}
