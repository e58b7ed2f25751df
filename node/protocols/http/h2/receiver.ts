// Handles the frames that an HTTP/2 connection receives. It validates each frame (RFC 9113, 4 to 6), reassembles and
// decodes header blocks, and detects floods.

import type { FrameSink } from "./frame-reader.ts";
import {
  ACK,
  COMPRESSION_ERROR,
  CONTINUATION,
  ENABLE_PUSH,
  END_HEADERS,
  END_STREAM,
  ENHANCE_YOUR_CALM,
  FLOW_CONTROL_ERROR,
  FRAME_SIZE_ERROR,
  GOAWAY,
  FRAME_HEADER_BYTES,
  HEADERS,
  INITIAL_WINDOW_SIZE,
  MAX_CONCURRENT_STREAMS,
  MAX_FRAME_SIZE,
  MAX_31_BITS,
  PADDED,
  PING,
  PRIORITY,
  PROTOCOL_ERROR,
  PUSH_PROMISE,
  read32,
  RST_STREAM,
  SETTINGS,
  DEFAULT_MAX_FRAME_BYTES,
  WINDOW_UPDATE,
  WITH_PRIORITY,
} from "./frames.ts";
import { type FieldList, HeadersReader } from "./headers-reader.ts";
import { CONNECTION_WINDOW_BYTES, MAX_HEADER_BLOCK_BYTES, MAX_IDLE_FRAMES } from "./limits.ts";

/** Events that the receiver reports to its connection. Stream handlers return false if the stream was never opened. */
export interface ReceiverEvents {
  readonly isClosed: boolean;
  /** Called for each setting that the connection acts on. Returns false if the value cannot be applied. */
  onSetting(id: number, value: number): boolean;
  /** Called after a whole SETTINGS frame has been processed. */
  onSettings(): void;
  onPing(bytes: Buffer, from: number): void;
  onFields(stream: number, list: FieldList, isEnd: boolean, sizeBytes: number): boolean;
  /**
   * Called at the start of a DATA frame with the size of its payload. Body bytes that reach a request are later
   * subtracted from `overheadBytes`.
   */
  onBodyFrame(stream: number, isEnd: boolean, sizeBytes: number): boolean;
  onBody(bytes: Buffer, from: number, to: number): void;
  onBodyEnd(): void;
  onReset(stream: number, code: number): boolean;
  /** Called for a WINDOW_UPDATE frame. Returns false if the stream was never opened. */
  onWindowUpdate(stream: number, bytes: number): boolean;
  onGoaway(lastStream: number, code: number): void;
  /** Called when this many bytes of the connection's receive window have been used and should be granted again. */
  onWindowUsed(bytes: number): void;
  /** Called with an HTTP/2 error code when the target has violated the protocol and the connection must close. */
  onConnectionError(code: number): void;
}

export class Receiver implements FrameSink {
  /** The received bytes that belong to no response and have not yet been attributed to a request. */
  overheadBytes = 0;
  readonly #events: ReceiverEvents;
  readonly #headersReader = new HeadersReader();
  #hasSettings = false;
  /** The number of frames since a response or a request body last made progress. */
  #idleFrames = 0;
  #window = CONNECTION_WINDOW_BYTES;
  /** The stream whose header block awaits CONTINUATION frames, or 0 if there is none. */
  #continuedStream = 0;
  #isLast = false;
  #block: Buffer | null = null;
  #blockLength = 0;
  #blockBytes = 0;

  constructor(to: ReceiverEvents) {
    this.#events = to;
  }

  /** Resets the flood counter, because a response or a request body has made progress. */
  progress(): void {
    this.#idleFrames = 0;
  }

  onConnectionError(code: number): false {
    this.#events.onConnectionError(code);
    return false;
  }

  onFrame(type: number, flags: number, stream: number, bytes: Buffer, from: number, to: number): boolean {
    if (!this.#hasSettings && (type !== SETTINGS || (flags & ACK) !== 0)) return this.onConnectionError(PROTOCOL_ERROR);
    if (this.#continuedStream !== 0 && (type !== CONTINUATION || stream !== this.#continuedStream)) {
      return this.onConnectionError(PROTOCOL_ERROR);
    }
    if (++this.#idleFrames > MAX_IDLE_FRAMES) return this.onConnectionError(ENHANCE_YOUR_CALM);
    if (type !== HEADERS && type !== CONTINUATION) this.overheadBytes += FRAME_HEADER_BYTES + to - from;
    switch (type) {
      case HEADERS:
        return this.#headers(flags, stream, bytes, from, to);
      case CONTINUATION:
        return this.#continuation(flags, stream, bytes, from, to);
      case SETTINGS:
        return this.#settings(flags, stream, bytes, from, to);
      case RST_STREAM:
        if (to - from !== 4) return this.onConnectionError(FRAME_SIZE_ERROR);
        if (stream === 0 || !this.#events.onReset(stream, read32(bytes, from)))
          return this.onConnectionError(PROTOCOL_ERROR);
        break;
      case WINDOW_UPDATE:
        return this.#windowUpdate(stream, bytes, from, to);
      case GOAWAY:
        if (to - from < 8) return this.onConnectionError(FRAME_SIZE_ERROR);
        if (stream !== 0) return this.onConnectionError(PROTOCOL_ERROR);
        this.#events.onGoaway(read32(bytes, from) & MAX_31_BITS, read32(bytes, from + 4));
        break;
      case PING:
        if (to - from !== 8) return this.onConnectionError(FRAME_SIZE_ERROR);
        if (stream !== 0) return this.onConnectionError(PROTOCOL_ERROR);
        if ((flags & ACK) === 0) this.#events.onPing(bytes, from);
        break;
      case PRIORITY:
        // Priorities are ignored, so the frame is only validated.
        if (to - from !== 5) return this.onConnectionError(FRAME_SIZE_ERROR);
        if (stream === 0) return this.onConnectionError(PROTOCOL_ERROR);
        break;
      case PUSH_PROMISE:
        // The client's SETTINGS disabled server push.
        return this.onConnectionError(PROTOCOL_ERROR);
      default:
        // Unknown frame types must be ignored (RFC 9113, 5.5).
        break;
    }
    return !this.#events.isClosed;
  }

  onDataFrame(stream: number, flags: number, length: number): boolean {
    if (!this.#hasSettings || this.#continuedStream !== 0 || stream === 0)
      return this.onConnectionError(PROTOCOL_ERROR);
    this.#window -= length;
    if (this.#window < 0) return this.onConnectionError(FLOW_CONTROL_ERROR);
    if (++this.#idleFrames > MAX_IDLE_FRAMES) return this.onConnectionError(ENHANCE_YOUR_CALM);
    this.overheadBytes += FRAME_HEADER_BYTES;
    const isEnd = (flags & END_STREAM) !== 0;
    if (!this.#events.onBodyFrame(stream, isEnd, length)) return this.onConnectionError(PROTOCOL_ERROR);
    if (this.#events.isClosed) return false;
    if (this.#window < CONNECTION_WINDOW_BYTES / 2) {
      this.#events.onWindowUsed(CONNECTION_WINDOW_BYTES - this.#window);
      this.#window = CONNECTION_WINDOW_BYTES;
    }
    return true;
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    this.overheadBytes += to - from;
    this.#events.onBody(bytes, from, to);
    return !this.#events.isClosed;
  }

  onDataEnd(): boolean {
    this.#events.onBodyEnd();
    return !this.#events.isClosed;
  }

  #headers(flags: number, stream: number, bytes: Buffer, start: number, end: number): boolean {
    let from = start;
    let to = end;
    if ((flags & PADDED) !== 0) to -= from < to ? bytes[from++]! : 1;
    if ((flags & WITH_PRIORITY) !== 0) from += 5;
    if (from > to || stream === 0) return this.onConnectionError(PROTOCOL_ERROR);
    this.#isLast = (flags & END_STREAM) !== 0;
    this.#blockBytes = FRAME_HEADER_BYTES + end - start;
    if ((flags & END_HEADERS) !== 0) return this.#fields(stream, bytes, from, to);
    this.#continuedStream = stream;
    this.#blockLength = 0;
    return this.#append(bytes, from, to);
  }

  #continuation(flags: number, stream: number, bytes: Buffer, from: number, to: number): boolean {
    if (this.#continuedStream === 0) return this.onConnectionError(PROTOCOL_ERROR);
    this.#blockBytes += FRAME_HEADER_BYTES + to - from;
    if (!this.#append(bytes, from, to)) return false;
    if ((flags & END_HEADERS) === 0) return true;
    this.#continuedStream = 0;
    return this.#fields(stream, this.#block!, 0, this.#blockLength);
  }

  #append(bytes: Buffer, from: number, to: number): boolean {
    const length = this.#blockLength + to - from;
    if (length > MAX_HEADER_BLOCK_BYTES) return this.onConnectionError(ENHANCE_YOUR_CALM);
    if (this.#block === null || this.#block.length < length) {
      const grown = Buffer.allocUnsafeSlow(Math.min(MAX_HEADER_BLOCK_BYTES, Math.max(length * 2, 1024)));
      this.#block?.copy(grown, 0, 0, this.#blockLength);
      this.#block = grown;
    }
    bytes.copy(this.#block, this.#blockLength, from, to);
    this.#blockLength = length;
    return true;
  }

  #fields(stream: number, bytes: Buffer, from: number, to: number): boolean {
    const list = this.#headersReader.read(bytes, from, to, this.#isLast);
    if (list === null) return this.onConnectionError(COMPRESSION_ERROR);
    if (!this.#events.onFields(stream, list, this.#isLast, this.#blockBytes))
      return this.onConnectionError(PROTOCOL_ERROR);
    return !this.#events.isClosed;
  }

  #settings(flags: number, stream: number, bytes: Buffer, from: number, to: number): boolean {
    if (stream !== 0) return this.onConnectionError(PROTOCOL_ERROR);
    const isAck = (flags & ACK) !== 0;
    if ((to - from) % 6 !== 0 || (isAck && to > from)) return this.onConnectionError(FRAME_SIZE_ERROR);
    if (isAck) return true;
    for (let at = from; at < to; at += 6) {
      const id = (bytes[at]! << 8) | bytes[at + 1]!;
      const value = read32(bytes, at + 2);
      if (id === ENABLE_PUSH && value !== 0) return this.onConnectionError(PROTOCOL_ERROR);
      if (id === MAX_FRAME_SIZE && (value < DEFAULT_MAX_FRAME_BYTES || value > 0xff_ffff)) {
        return this.onConnectionError(PROTOCOL_ERROR);
      }
      if (id === INITIAL_WINDOW_SIZE && (value > MAX_31_BITS || !this.#events.onSetting(id, value))) {
        return this.onConnectionError(FLOW_CONTROL_ERROR);
      }
      if (id === MAX_CONCURRENT_STREAMS) this.#events.onSetting(id, value);
    }
    this.#hasSettings = true;
    this.#events.onSettings();
    return !this.#events.isClosed;
  }

  #windowUpdate(stream: number, bytes: Buffer, from: number, to: number): boolean {
    if (to - from !== 4) return this.onConnectionError(FRAME_SIZE_ERROR);
    if (!this.#events.onWindowUpdate(stream, read32(bytes, from) & MAX_31_BITS))
      return this.onConnectionError(PROTOCOL_ERROR);
    return !this.#events.isClosed;
  }
}
