// Builds the two client messages of NTLMv2 authentication (MS-NLMP, 2.2.1 and 3.3.2), without signing or sealing.

import { createHmac } from "node:crypto";
import { md4 } from "../crypto/md4.ts";
import type { Credentials } from "./url.ts";

const SIGNATURE = "NTLMSSP\0";
/** These flags ask for Unicode, the target's name and information, NTLM, extended session security and strong keys. */
const FLAGS = 0xa0880205;
const NEGOTIATE_BYTES = 32;
const CHALLENGE_BYTES = 48;
const AUTHENTICATE_BYTES = 64;
const TIMESTAMP_ID = 7;
/** The time from 1601, where Windows timestamps (in units of 100 ns) begin, to the Unix epoch. */
const WINDOWS_EPOCH_MS = 11_644_473_600_000n;

function headerOf(type: number, sizeBytes: number): Buffer {
  const header = Buffer.alloc(sizeBytes);
  header.write(SIGNATURE, "latin1");
  header.writeUInt32LE(type, 8);
  return header;
}

export function negotiateMessage(): Buffer {
  const message = headerOf(1, NEGOTIATE_BYTES);
  message.writeUInt32LE(FLAGS, 12);
  return message;
}

/** Returns null if `challenge` is not a challenge message. The user may be written as `DOMAIN\name`. */
export function authenticateMessage(
  challenge: Buffer,
  { user, password }: Credentials,
  clientNonce: Buffer,
  nowMs: number,
): Buffer | null {
  if (challenge.length < CHALLENGE_BYTES || challenge.toString("latin1", 0, 8) !== SIGNATURE) return null;
  const fieldAt = (at: number): Buffer =>
    challenge.subarray(challenge.readUInt32LE(at + 4)).subarray(0, challenge.readUInt16LE(at));
  const serverNonce = challenge.subarray(24, 32);
  const targetInfo = fieldAt(40);
  const [, written, name = ""] = /^(?:([^\\]*)\\)?(.*)$/s.exec(user)!;
  // A name such as `user@example.com` includes its domain.
  const domain = written !== undefined ? wide(written) : name.includes("@") ? wide("") : fieldAt(12);
  const key = hmac(md4(wide(password)), wide(name.toUpperCase()), domain);
  const serverTime = timestampOf(targetInfo);
  const time = Buffer.alloc(8);
  time.writeBigUInt64LE((BigInt(nowMs) + WINDOWS_EPOCH_MS) * 10_000n);
  const zeros = Buffer.alloc(4);
  const blob = Buffer.concat([
    Buffer.from([1, 1, 0, 0]),
    zeros,
    serverTime ?? time,
    clientNonce,
    zeros,
    targetInfo,
    zeros,
  ]);
  const lm = serverTime === null ? Buffer.concat([hmac(key, serverNonce, clientNonce), clientNonce]) : Buffer.alloc(24);
  const fields = [lm, Buffer.concat([hmac(key, serverNonce, blob), blob]), domain, wide(name), wide(""), wide("")];
  if (fields.some(({ length }) => length > 0xffff)) return null;
  const header = headerOf(3, AUTHENTICATE_BYTES);
  let offset = AUTHENTICATE_BYTES;
  for (const [i, { length }] of fields.entries()) {
    header.writeUInt16LE(length, 12 + 8 * i);
    header.writeUInt16LE(length, 14 + 8 * i);
    header.writeUInt32LE(offset, 16 + 8 * i);
    offset += length;
  }
  header.writeUInt32LE((challenge.readUInt32LE(20) & FLAGS) >>> 0, 60);
  return Buffer.concat([header, ...fields]);
}

function timestampOf(targetInfo: Buffer): Buffer | null {
  for (let at = 0; at + 12 <= targetInfo.length; at += 4 + targetInfo.readUInt16LE(at + 2))
    if (targetInfo.readUInt16LE(at) === TIMESTAMP_ID) return targetInfo.subarray(at + 4, at + 12);
  return null;
}

function wide(text: string): Buffer {
  return Buffer.from(text, "utf16le");
}

function hmac(key: Buffer, ...parts: Buffer[]): Buffer {
  return createHmac("md5", key).update(Buffer.concat(parts)).digest();
}
