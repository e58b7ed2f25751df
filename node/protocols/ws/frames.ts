// Encodes and decodes the frames of a WebSocket client (RFC 6455, 5) with the `ws` library.

import { isUtf8 } from "node:buffer";
import type { Writable } from "node:stream";
import * as library from "ws";
import { deflated, Inflater } from "./deflate.ts";
import { MAX_MESSAGE_BYTES, MAX_MESSAGE_PIECES } from "./limits.ts";

/** `ws` exports these two classes, but its types leave them out. */
const { Receiver, Sender } = library as unknown as {
  Receiver: new (options: object) => Writable;
  Sender: { frame(payload: Uint8Array, options: object): Buffer[] };
};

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
  /** Receives a ping, a pong or a whole message. */
  onFrame(opcode: number, payload: Buffer): void;
  onCloseFrame(code: number, reason: string): void;
  /** The input breaks the protocol. Nothing more is reported. */
  onViolation(code: number, flaw: string): void;
}

/** Returns a whole message as one masked frame. */
export function frameOf(opcode: number, payload: string | Uint8Array, compresses = false): Buffer {
  const bytes = compresses ? deflated(payload) : typeof payload === "string" ? Buffer.from(payload) : payload;
  const parts = Sender.frame(bytes, { opcode, fin: true, rsv1: compresses, mask: true, readOnly: true });
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
}

export function closePayloadOf(code: number, reason: string): Buffer {
  if (code === CODES.NO_CODE) return Buffer.alloc(0);
  return Buffer.concat([Buffer.of(code >> 8, code), Buffer.from(reason)]);
}

/** Reads a server's frames from input that may be split at any byte. */
export class FrameReader extends Receiver {
  readonly #sink: FrameSink;

  constructor(sink: FrameSink, isCompressed = false) {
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

  /** Copies the bytes, because the buffer is reused and `ws` holds on to the bytes of an incomplete frame. */
  read(bytes: Buffer, from: number, to: number): void {
    if (from < to) this.write(Buffer.from(bytes.subarray(from, to)));
  }

  #onMessage(payload: Buffer, isBinary: boolean): void {
    this.#sink.onFrame(isBinary ? BINARY : TEXT, payload);
  }

  #onPing(payload: Buffer): void {
    this.#sink.onFrame(PING, payload);
  }

  #onPong(payload: Buffer): void {
    this.#sink.onFrame(PONG, payload);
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
