// Parses the frames that a WebSocket server sends (RFC 6455, 5), from input that may be split at any byte.

import { BINARY, CLOSE, CODES, COMPRESSED, CONTINUATION, FIN, LENGTH_16, LENGTH_64, MASKED } from "./frames.ts";
import { MAX_SHORT_BYTES, PONG, TEXT } from "./frames.ts";
import { MAX_MESSAGE_BYTES } from "./limits.ts";

export interface FrameSink {
  /** Receives a control frame or a whole message. `flags` is as for `frameOf`, and the bytes are reused afterwards. */
  onFrame(flags: number, bytes: Buffer, from: number, to: number): void;
  /** The input breaks the protocol. Nothing more is reported. */
  onViolation(code: number, flaw: string): void;
}

const OPCODE = 0x0f;
const RESERVED = 0x70;
const MAX_HEADER_BYTES = 10;
const NOTHING = Buffer.alloc(0);

export const TOO_BIG = `a message is larger than ${MAX_MESSAGE_BYTES / 2 ** 20} MiB`;

/** Bytes that are gathered from several reads or frames. The memory doubles as they arrive, whatever was announced. */
class Gathered {
  bytes: Buffer = NOTHING;
  length = 0;

  append(bytes: Buffer, from: number, to: number): void {
    const needed = this.length + to - from;
    if (needed > this.bytes.length) {
      const grown = Buffer.allocUnsafe(Math.max(needed, 2 * this.bytes.length));
      this.bytes.copy(grown, 0, 0, this.length);
      this.bytes = grown;
    }
    this.length += bytes.copy(this.bytes, this.length, from, to);
  }
}

export class FrameReader {
  /** The connection sets this once it knows that the server has agreed to compress. */
  allowsCompression = false;
  readonly #sink: FrameSink;
  /** This is the start of a frame whose end has not arrived. */
  #partial: Gathered | null = null;
  /** These are the earlier fragments of a message, and the flags of its first one. */
  #fragments: Gathered | null = null;
  #flags = 0;
  #isStopped = false;

  constructor(sink: FrameSink) {
    this.#sink = sink;
  }

  stop(): void {
    this.#isStopped = true;
    this.#partial = this.#fragments = null;
  }

  read(bytes: Buffer, from: number, to: number): void {
    const partial = this.#partial;
    if (partial === null) return this.#parse(bytes, from, to);
    partial.append(bytes, from, to);
    this.#parse(partial.bytes, 0, partial.length);
  }

  #parse(bytes: Buffer, from: number, to: number): void {
    let at = from;
    while (at < to && !this.#isStopped) {
      const end = this.#frame(bytes, at, to);
      if (end === at) break;
      at = end;
    }
    if (this.#isStopped || (at === from && this.#partial !== null)) return;
    this.#partial = at === to ? null : new Gathered();
    this.#partial?.append(bytes, at, to);
  }

  /** Returns the end of the frame that begins at `at`, or `at` if it is incomplete or invalid. */
  #frame(bytes: Buffer, at: number, to: number): number {
    if (to - at < 2) return at;
    const first = bytes[at]!;
    const second = bytes[at + 1]!;
    const start = at + (second === LENGTH_64 ? MAX_HEADER_BYTES : second === LENGTH_16 ? 4 : 2);
    if (start > to) return at;
    let length = second;
    if (second === LENGTH_16) length = bytes.readUInt16BE(at + 2);
    else if (second === LENGTH_64) length = bytes.readUInt32BE(at + 2) * 2 ** 32 + bytes.readUInt32BE(at + 6);
    const opcode = first & OPCODE;
    const flaw = second >= MASKED ? "a frame of the server is masked" : this.#flawOf(first, opcode, length);
    if (flaw !== null) {
      this.stop();
      this.#sink.onViolation(flaw === TOO_BIG ? CODES.TOO_BIG : CODES.PROTOCOL_ERROR, flaw);
      return at;
    }
    const end = start + length;
    if (end > to) return at;
    if (first >= FIN && opcode !== CONTINUATION) this.#sink.onFrame(first - FIN, bytes, start, end);
    else this.#fragment(first, bytes, start, end);
    return end;
  }

  #flawOf(first: number, opcode: number, length: number): string | null {
    const mayCompress = this.allowsCompression && (opcode === TEXT || opcode === BINARY);
    if ((first & (mayCompress ? RESERVED - COMPRESSED : RESERVED)) !== 0) return "a reserved bit is set";
    if (opcode > BINARY) {
      if (opcode < CLOSE || opcode > PONG) return "a frame has an unknown opcode";
      return first < FIN || length > MAX_SHORT_BYTES ? "a control frame is fragmented or too long" : null;
    }
    if ((opcode === CONTINUATION) !== (this.#fragments !== null)) return "a fragment is out of order";
    return length + (this.#fragments?.length ?? 0) > MAX_MESSAGE_BYTES ? TOO_BIG : null;
  }

  #fragment(first: number, bytes: Buffer, from: number, to: number): void {
    if (this.#fragments === null) this.#flags = first;
    const fragments = (this.#fragments ??= new Gathered());
    fragments.append(bytes, from, to);
    if (first < FIN) return;
    this.#fragments = null;
    this.#sink.onFrame(this.#flags, fragments.bytes, 0, fragments.length);
  }
}
