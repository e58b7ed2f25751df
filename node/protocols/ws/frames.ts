// Encodes and decodes the frames of a WebSocket client (RFC 6455, 5). The `ws` library reads all but whole, uncompressed
// messages, which need neither a copy nor a stream. It writes no frames, because it masks them one byte at a time.

import { isUtf8 } from "node:buffer";
import { randomFillSync } from "node:crypto";
import type { Writable } from "node:stream";
import * as library from "ws";
import { deflated, Inflater } from "./deflate.ts";
import { MAX_MESSAGE_BYTES, MAX_MESSAGE_PIECES } from "./limits.ts";

/** `ws` exports this class, but its types leave it out. */
const { Receiver } = library as unknown as { Receiver: new (options: object) => Writable };

export const TEXT = 1;
export const BINARY = 2;
export const CLOSE = 8;
export const PING = 9;
export const PONG = 10;

/** The close codes of RFC 6455, 7.4.1. `NO_CODE` and `ABNORMAL` are never sent. */
export const CODES = {
  NORMAL: 1000,
  GOING_AWAY: 1001,
  PROTOCOL_ERROR: 1002,
  NO_CODE: 1005,
  ABNORMAL: 1006,
  INVALID_DATA: 1007,
  TOO_BIG: 1009,
} as const;

const FIN = 0x80;
const COMPRESSED = 0x40;
const MASKED = 0x80;
/** A frame's second byte has these values if its length follows in two or eight bytes. A lower one is the length itself. */
const LENGTH_16 = 126;
const LENGTH_64 = 127;

const TOO_BIG = `a message is larger than ${MAX_MESSAGE_BYTES / 2 ** 20} MiB`;
const MALFORMED_CLOSE = "a close frame is malformed";

/** Maps the error codes of `ws` and of zlib to the close code and the reason that users see. */
const VIOLATIONS: Readonly<Record<string, readonly [code: number, flaw: string]>> = {
  WS_ERR_UNEXPECTED_MASK: [CODES.PROTOCOL_ERROR, "a frame of the server is masked"],
  WS_ERR_UNEXPECTED_RSV_1: [CODES.PROTOCOL_ERROR, "a reserved bit is set"],
  WS_ERR_UNEXPECTED_RSV_2_3: [CODES.PROTOCOL_ERROR, "a reserved bit is set"],
  WS_ERR_INVALID_OPCODE: [CODES.PROTOCOL_ERROR, "a frame has an unknown opcode, or a fragment is out of order"],
  WS_ERR_EXPECTED_FIN: [CODES.PROTOCOL_ERROR, "a control frame is fragmented"],
  WS_ERR_INVALID_CONTROL_PAYLOAD_LENGTH: [CODES.PROTOCOL_ERROR, "a control frame has an invalid length"],
  WS_ERR_INVALID_CLOSE_CODE: [CODES.PROTOCOL_ERROR, MALFORMED_CLOSE],
  WS_ERR_UNSUPPORTED_DATA_PAYLOAD_LENGTH: [CODES.TOO_BIG, TOO_BIG],
  WS_ERR_UNSUPPORTED_MESSAGE_LENGTH: [CODES.TOO_BIG, TOO_BIG],
  WS_ERR_TOO_MANY_BUFFERED_PARTS: [CODES.TOO_BIG, `a message has more than ${MAX_MESSAGE_PIECES} pieces`],
  ERR_BUFFER_TOO_LARGE: [CODES.TOO_BIG, TOO_BIG],
};

export interface FrameSink {
  /** `bytes` is reused after this method returns. */
  onMessage(bytes: Buffer, from: number, to: number, isBinary: boolean): void;
  onControl(isPing: boolean, payload: Buffer): void;
  onCloseFrame(code: number, reason: string): void;
  /** The input breaks the protocol. Nothing more is reported. */
  onViolation(code: number, flaw: string): void;
}

/** Holds random masks, because drawing each by itself would cost more than the rest of a frame. */
const masks = new Int32Array(1024);
let masksLeft = 0;

function nextMask(): number {
  if (masksLeft === 0) masksLeft = randomFillSync(masks).length;
  return masks[--masksLeft]!;
}

/** Returns a whole message as one masked frame. */
export function frameOf(opcode: number, message: string | Uint8Array, compresses = false): Buffer {
  const payload = compresses ? deflated(message) : message;
  const length = typeof payload === "string" ? Buffer.byteLength(payload) : payload.length;
  const start = length < LENGTH_16 ? 6 : length <= 0xffff ? 8 : 14;
  const frame = Buffer.allocUnsafe(start + length);
  const view = new DataView(frame.buffer, frame.byteOffset, frame.length);
  frame[0] = FIN | (compresses ? COMPRESSED : 0) | opcode;
  frame[1] = MASKED | (start === 6 ? length : start === 8 ? LENGTH_16 : LENGTH_64);
  if (start === 8) view.setUint16(2, length);
  if (start === 14) view.setBigUint64(2, BigInt(length));
  if (typeof payload === "string") frame.write(payload, start);
  else frame.set(payload, start);
  const mask = nextMask();
  view.setInt32(start - 4, mask, true);
  const wordsEnd = start + (length & ~3);
  for (let at = start; at < wordsEnd; at += 4) view.setInt32(at, view.getInt32(at, true) ^ mask, true);
  for (let i = 0; i < length % 4; i++) frame[wordsEnd + i]! ^= mask >> (8 * i);
  return frame;
}

export function closePayloadOf(code: number, reason: string): Buffer {
  if (code === CODES.NO_CODE) return Buffer.alloc(0);
  return Buffer.concat([Buffer.of(code >> 8, code), Buffer.from(reason)]);
}

/** Reads a server's frames from input that may be split at any byte. */
export class FrameReader {
  readonly #sink: FrameSink;
  readonly #isCompressed: boolean;
  /** From the first frame that is not a whole message on, the library reads everything, as it may hold a part of a frame. */
  #receiver: FrameReceiver | null = null;

  constructor(sink: FrameSink, isCompressed = false) {
    this.#sink = sink;
    this.#isCompressed = isCompressed;
  }

  /** Compressed messages are delivered one per tick, so some may be waiting. */
  get isBusy(): boolean {
    return this.#receiver !== null && this.#receiver.writableLength > 0;
  }

  read(bytes: Buffer, from: number, to: number): void {
    const rest = this.#receiver === null ? this.#readWholeMessages(bytes, from, to) : from;
    if (rest === to) return;
    this.#receiver ??= new FrameReceiver(this.#sink, this.#isCompressed);
    // The buffer is reused, and `ws` holds on to the bytes of an incomplete frame.
    this.#receiver.write(Buffer.from(bytes.subarray(rest, to)));
  }

  /** Returns the offset of the first frame that it has not read. */
  #readWholeMessages(bytes: Buffer, from: number, to: number): number {
    let at = from;
    while (to - at >= 2) {
      const isBinary = bytes[at] === (FIN | BINARY);
      const length = bytes[at + 1]!;
      const start = at + (length < LENGTH_16 ? 2 : 4);
      if ((!isBinary && bytes[at] !== (FIN | TEXT)) || length > LENGTH_16 || start > to) break;
      const end = start + (length < LENGTH_16 ? length : bytes.readUInt16BE(at + 2));
      if (end > to) break;
      this.#sink.onMessage(bytes, start, end, isBinary);
      at = end;
    }
    return at;
  }
}

class FrameReceiver extends Receiver {
  readonly #sink: FrameSink;

  constructor(sink: FrameSink, isCompressed: boolean) {
    super({
      extensions: isCompressed ? { "permessage-deflate": new Inflater() } : undefined,
      maxPayload: MAX_MESSAGE_BYTES,
      maxFragments: MAX_MESSAGE_PIECES,
      maxBufferedChunks: MAX_MESSAGE_PIECES,
      // As in k6, a text message need not be valid UTF-8.
      skipUTF8Validation: true,
    });
    this.#sink = sink;
    // All readers share these functions, so that an idle connection holds no closures.
    this.on("message", this.#onMessage).on("ping", this.#onPing).on("pong", this.#onPong);
    this.on("conclude", this.#onClose).on("error", this.#onError);
  }

  #onMessage(payload: Buffer, isBinary: boolean): void {
    this.#sink.onMessage(payload, 0, payload.length, isBinary);
  }

  #onPing(payload: Buffer): void {
    this.#sink.onControl(true, payload);
  }

  #onPong(payload: Buffer): void {
    this.#sink.onControl(false, payload);
  }

  #onClose(code: number, reason: Buffer): void {
    if (isUtf8(reason)) this.#sink.onCloseFrame(code, reason.toString());
    else this.#sink.onViolation(CODES.PROTOCOL_ERROR, MALFORMED_CLOSE);
  }

  #onError({ code = "" }: NodeJS.ErrnoException): void {
    if (code.startsWith("Z_")) this.#sink.onViolation(CODES.INVALID_DATA, "a message cannot be decompressed");
    else this.#sink.onViolation(...(VIOLATIONS[code] ?? [CODES.PROTOCOL_ERROR, "a frame is malformed"]));
  }
}
