// Encodes the frames that a WebSocket client sends (RFC 6455, 5).

import { randomFillSync } from "node:crypto";

export const CONTINUATION = 0;
export const TEXT = 1;
export const BINARY = 2;
export const CLOSE = 8;
export const PING = 9;
export const PONG = 10;

export const FIN = 0x80;
/** The first reserved bit marks a compressed message (RFC 7692, 6). */
export const COMPRESSED = 0x40;
export const MASKED = 0x80;
export const MAX_SHORT_BYTES = 125;
export const LENGTH_16 = 126;
export const LENGTH_64 = 127;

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

/** Masks are drawn in bulk, because a call of the random generator costs more than the rest of a small frame. */
const masks = Buffer.alloc(8192);
let nextMask = masks.length;

/** Returns a whole message as one masked frame. `flags` is the opcode, with `COMPRESSED` if that applies. */
export function frameOf(flags: number, payload: string | Uint8Array): Buffer {
  const length = typeof payload === "string" ? Buffer.byteLength(payload) : payload.length;
  const start = length <= MAX_SHORT_BYTES ? 6 : length <= 0xffff ? 8 : 14;
  const frame = Buffer.allocUnsafe(start + length);
  frame[0] = FIN | flags;
  frame[1] = MASKED | (start === 6 ? length : start === 8 ? LENGTH_16 : LENGTH_64);
  if (start === 8) frame.writeUInt16BE(length, 2);
  else if (start === 14) frame.writeBigUInt64BE(BigInt(length), 2);
  if (typeof payload === "string") frame.write(payload, start);
  else frame.set(payload, start);
  mask(frame, start);
  return frame;
}

/** Writes a new mask before `start`, and applies it to the rest of the frame. */
function mask(frame: Buffer, start: number): void {
  if (nextMask === masks.length) {
    randomFillSync(masks);
    nextMask = 0;
  }
  const a = (frame[start - 4] = masks[nextMask++]!);
  const b = (frame[start - 3] = masks[nextMask++]!);
  const c = (frame[start - 2] = masks[nextMask++]!);
  const d = (frame[start - 1] = masks[nextMask++]!);
  const end = frame.length;
  let at = start;
  for (; at + 3 < end; at += 4) {
    frame[at]! ^= a;
    frame[at + 1]! ^= b;
    frame[at + 2]! ^= c;
    frame[at + 3]! ^= d;
  }
  if (at < end) frame[at++]! ^= a;
  if (at < end) frame[at++]! ^= b;
  if (at < end) frame[at]! ^= c;
}

export function closePayloadOf(code: number, reason: string): Buffer {
  if (code === CODES.NO_CODE) return Buffer.alloc(0);
  return Buffer.concat([Buffer.of(code >> 8, code), Buffer.from(reason)]);
}
