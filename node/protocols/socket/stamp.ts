// Writes and reads the stamp in a message, which lets a subscriber measure latency and detect loss. A stamp is ASCII
// and needs no escaping in JSON. It is a prefix and four numbers in base 36: run, stream, sequence number and time.

import { STAMP_BYTES } from "../../plan/syntax/ledger.ts";

export interface Stamp {
  readonly run: number;
  /** A stream is what one VU publishes to one topic. */
  readonly stream: number;
  readonly sequence: number;
  /** When the message was sent: the time since the run's start on the swarm's shared clock, to the microsecond. */
  readonly atMs: number;
}

const PREFIX = Buffer.from("~ls");
/** The offsets of the stamp's fields. Their widths allow 78 billion messages per stream and a run of 115 years. */
const [RUN, STREAM, SEQUENCE, TIME] = [3, 7, 15, 22];

export const STREAM_IDS = 36 ** (SEQUENCE - STREAM);

/** Hashes a run's id to a number, so that subscribers can recognise messages that earlier runs left in a queue. */
export function runTagOf(run: string): number {
  let tag = 0;
  for (let i = 0; i < run.length; i++) tag = (tag * 131 + run.charCodeAt(i)) % (36 ** (STREAM - RUN) - 1);
  return tag;
}

export function writeStamp(bytes: Buffer, at: number, { run, stream, sequence, atMs }: Stamp): void {
  bytes.set(PREFIX, at);
  writeDigits(bytes, at + RUN, at + STREAM, run);
  writeDigits(bytes, at + STREAM, at + SEQUENCE, stream);
  writeDigits(bytes, at + SEQUENCE, at + TIME, sequence);
  writeDigits(bytes, at + TIME, at + STAMP_BYTES, Math.max(0, Math.floor(atMs * 1000)));
}

/** Returns the first stamp in a payload, or null if it has none. */
export function readStamp(payload: Uint8Array): Stamp | null {
  const bytes = Buffer.isBuffer(payload) ? payload : Buffer.from(payload.buffer, payload.byteOffset, payload.length);
  const at = bytes.indexOf(PREFIX);
  if (at < 0 || at + STAMP_BYTES > bytes.length) return null;
  const run = readDigits(bytes, at + RUN, at + STREAM);
  const stream = readDigits(bytes, at + STREAM, at + SEQUENCE);
  const sequence = readDigits(bytes, at + SEQUENCE, at + TIME);
  const atMs = readDigits(bytes, at + TIME, at + STAMP_BYTES) / 1000;
  return Number.isNaN(run + stream + sequence + atMs) ? null : { run, stream, sequence, atMs };
}

/** Returns the text of a payload's stamp, which is unique to the message. Returns null if there is no stamp. */
export function stampTextOf(payload: Buffer): string | null {
  if (readStamp(payload) === null) return null;
  const at = payload.indexOf(PREFIX);
  return payload.toString("latin1", at, at + STAMP_BYTES);
}

function writeDigits(bytes: Buffer, from: number, to: number, value: number): void {
  for (let i = to - 1, rest = value; i >= from; i--, rest = Math.floor(rest / 36)) {
    const digit = rest % 36;
    bytes[i] = digit + (digit < 10 ? 48 : 87);
  }
}

function readDigits(bytes: Buffer, from: number, to: number): number {
  let value = 0;
  for (let i = from; i < to; i++) {
    const byte = bytes[i]!;
    value = value * 36 + (byte >= 48 && byte <= 57 ? byte - 48 : byte >= 97 && byte <= 122 ? byte - 87 : Number.NaN);
  }
  return value;
}
