// Parses HTTP/2 frames from input that may be split at any byte. DATA payloads are passed on as they arrive, and other
// frames are reassembled first.

import { currentRead } from "../../../timing/receive-times.ts";
import {
  DATA,
  FRAME_SIZE_ERROR,
  FRAME_HEADER_BYTES,
  MAX_31_BITS,
  PADDED,
  PROTOCOL_ERROR,
  read32,
  DEFAULT_MAX_FRAME_BYTES,
} from "./frames.ts";

/** Receives the frame reader's output. Each method returns whether reading should continue. */
export interface FrameSink {
  /** Called with each complete frame other than DATA. */
  onFrame(type: number, flags: number, stream: number, bytes: Buffer, from: number, to: number): boolean;
  /** Called at the start of a DATA frame. `length` is the size of the payload, including padding. */
  onDataFrame(stream: number, flags: number, length: number): boolean;
  /** Called with each piece of a DATA payload. The buffer is reused afterwards. */
  onData(bytes: Buffer, from: number, to: number): boolean;
  onDataEnd(): boolean;
  /** Called with an HTTP/2 error code if the input is not a valid frame. The connection cannot be used any more. */
  onConnectionError(code: number): false;
}

const FRAME_HEADER = 0;
const PAYLOAD = 1;
const PAD_LENGTH = 2;
const BODY = 3;
const PADDING = 4;

export class FrameReader {
  readonly #sink: FrameSink;
  #phase = FRAME_HEADER;
  /** The part of a frame header or payload that arrived in earlier reads. */
  #held: Buffer | null = null;
  #heldLength = 0;
  #type = 0;
  #flags = 0;
  #stream = 0;
  /** The number of payload bytes that have not been processed yet. */
  #remaining = 0;
  #padding = 0;

  constructor(sink: FrameSink) {
    this.#sink = sink;
  }

  read(bytes: Buffer, from: number, to: number): void {
    let at = from;
    while (at >= 0 && at < to) at = this.#step(bytes, at, to);
  }

  /** Processes the next piece of input. Returns the offset at which to continue, or -1 to stop. */
  #step(bytes: Buffer, at: number, to: number): number {
    switch (this.#phase) {
      case FRAME_HEADER:
        return this.#header(bytes, at, to);
      case PAYLOAD:
        return this.#payload(bytes, at, to);
      case PAD_LENGTH:
        this.#padding = bytes[at]!;
        this.#remaining -= this.#padding + 1;
        if (this.#remaining < 0) return this.#fail(PROTOCOL_ERROR);
        this.#phase = BODY;
        return this.#remaining > 0 ? at + 1 : this.#bodyEnds(at + 1);
      case BODY: {
        const end = Math.min(to, at + this.#remaining);
        this.#remaining -= end - at;
        if (!this.#sink.onData(bytes, at, end)) return -1;
        return this.#remaining > 0 ? end : this.#bodyEnds(end);
      }
      default: {
        const end = Math.min(to, at + this.#padding);
        this.#padding -= end - at;
        return this.#padding > 0 ? end : this.#dataEnds(end);
      }
    }
  }

  #header(bytes: Buffer, at: number, to: number): number {
    if (this.#heldLength === 0 && to - at >= FRAME_HEADER_BYTES) return this.#begin(bytes, at, at + FRAME_HEADER_BYTES);
    const end = this.#hold(bytes, at, to, FRAME_HEADER_BYTES);
    if (this.#heldLength < FRAME_HEADER_BYTES) return end;
    this.#heldLength = 0;
    return this.#begin(this.#held!, 0, end);
  }

  /** Processes a complete frame header. The payload starts at offset `next` of the input. */
  #begin(header: Buffer, at: number, next: number): number {
    currentRead()?.noteLaterBytes();
    const length = (header[at]! << 16) | (header[at + 1]! << 8) | header[at + 2]!;
    if (length > DEFAULT_MAX_FRAME_BYTES) return this.#fail(FRAME_SIZE_ERROR);
    this.#type = header[at + 3]!;
    this.#flags = header[at + 4]!;
    this.#stream = read32(header, at + 5) & MAX_31_BITS;
    this.#remaining = length;
    if (this.#type !== DATA) {
      this.#phase = PAYLOAD;
      return length > 0 ? next : this.#frame(header, at, at, next);
    }
    if (!this.#sink.onDataFrame(this.#stream, this.#flags, length)) return -1;
    this.#padding = 0;
    if ((this.#flags & PADDED) !== 0) {
      if (length === 0) return this.#fail(FRAME_SIZE_ERROR);
      this.#phase = PAD_LENGTH;
      return next;
    }
    this.#phase = BODY;
    return length > 0 ? next : this.#bodyEnds(next);
  }

  #payload(bytes: Buffer, at: number, to: number): number {
    const length = this.#remaining;
    if (this.#heldLength === 0 && to - at >= length) return this.#frame(bytes, at, at + length, at + length);
    const end = this.#hold(bytes, at, to, length);
    if (this.#heldLength < length) return end;
    this.#heldLength = 0;
    return this.#frame(this.#held!, 0, length, end);
  }

  #frame(bytes: Buffer, from: number, to: number, next: number): number {
    this.#phase = FRAME_HEADER;
    return this.#sink.onFrame(this.#type, this.#flags, this.#stream, bytes, from, to) ? next : -1;
  }

  #bodyEnds(next: number): number {
    if (this.#padding === 0) return this.#dataEnds(next);
    this.#phase = PADDING;
    return next;
  }

  #dataEnds(next: number): number {
    this.#phase = FRAME_HEADER;
    return this.#sink.onDataEnd() ? next : -1;
  }

  /** Buffers input until `length` bytes are held, and returns the offset of the first byte that was not consumed. */
  #hold(bytes: Buffer, at: number, to: number, length: number): number {
    const held = this.#ensureCapacity(length);
    const end = Math.min(to, at + length - this.#heldLength);
    bytes.copy(held, this.#heldLength, at, end);
    this.#heldLength += end - at;
    return end;
  }

  #ensureCapacity(length: number): Buffer {
    const held = this.#held;
    if (held !== null && held.length >= length) return held;
    const grown = Buffer.allocUnsafeSlow(Math.max(length, 64));
    held?.copy(grown, 0, 0, this.#heldLength);
    return (this.#held = grown);
  }

  #fail(code: number): number {
    this.#sink.onConnectionError(code);
    return -1;
  }
}
