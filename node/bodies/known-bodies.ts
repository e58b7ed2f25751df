// Remembers the response bodies that a thread receives again and again, so that each is inflated, decoded, scanned and
// parsed only once. A response whose bytes equal a known body gets that very `Buffer`, which nobody may change.
//
// Bodies are found by their content and not by their URL, because many URLs can have one body, and one URL many. A
// fingerprint of a few bytes only names the candidate. The bytes are always compared.

import { MAX_KNOWN_BODIES_BYTES } from "../budget/limits.ts";
import { threadBudget } from "../budget/thread-budget.ts";

/** A smaller body is read again in about the time that it takes to find it. */
const MIN_BODY_BYTES = 512;
/** With a higher limit, a few bodies would leave no room for the others. */
const MAX_BODY_BYTES = MAX_KNOWN_BODIES_BYTES / 8;
/** A fingerprint is made of the length and this many words. More would tell more bodies apart, and take longer. */
const SAMPLES = 24;
/** A known body is forgotten when this many others with its fingerprint have arrived in a row. */
const MAX_MISSES = 4;
/** This many bodies with that fingerprint are then ignored. Fewer would make bodies that always change cost more. */
const IGNORED_AFTER_MISSES = 255;
/**
 * When this many bodies have found no room, those that were not used meanwhile are forgotten. Making room at once would
 * keep nothing for long enough if a test cycles through more bodies than fit.
 */
const REFUSALS_PER_SWEEP = 2048;
/** A script can compute any number of selectors, so only this many values are kept for one body. */
const MAX_DERIVED = 64;
/** This is an estimate of the memory that the objects around one body or value take. */
const OVERHEAD_BYTES = 512;

/** A body as it was received, inflated or decoded. */
type Form = Buffer | string;

class KnownBody {
  readonly bytes: Buffer;
  /** The keys of the bytes, and of the buffers and texts that were derived from them. */
  readonly keys: (Buffer | number)[] = [];
  sizeBytes = 0;
  misses = 0;
  isUsed = true;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }
}

interface Derived {
  readonly form: Form;
  readonly owner: KnownBody;
  readonly values: Map<unknown, unknown>;
}

const bodies = new Map<number, KnownBody>();
const derived = new Map<Buffer | number, Derived>();
/** A hash table of recent fingerprints. A body is copied only when it comes again, so unique bodies take no memory. */
const recent = new Int32Array(8192);
/** The number of bodies that are still to be ignored, for the fingerprint at the same index of `recent`. */
const ignored = new Uint8Array(recent.length);
let totalBytes = 0;
let refusals = 0;

/** Returns how much memory the known bodies of this thread take, with all that was derived from them. */
export function knownBytes(): number {
  return totalBytes;
}

export function forgetKnownBodies(): void {
  bodies.clear();
  derived.clear();
  totalBytes = 0;
}

/** Returns the known body that has the bytes between two offsets, or null. */
export function knownBodyAt(bytes: Buffer, from: number, to: number): Buffer | null {
  if (bodies.size === 0 || !isWorthKnowing(to - from)) return null;
  return bytesIfSame(bodies.get(fingerprintOf(bytes, from, to)), bytes, from, to);
}

/** Takes note of a complete body, and copies it if it may repeat. Returns the known body with its bytes, or null. */
export function recognised(bytes: Buffer, length: number): Buffer | null {
  if (!isWorthKnowing(length)) return null;
  const fingerprint = fingerprintOf(bytes, 0, length);
  const candidate = bodies.get(fingerprint);
  const same = bytesIfSame(candidate, bytes, 0, length);
  if (same !== null) return same;
  const slot = fingerprint & (recent.length - 1);
  if (candidate !== undefined) {
    if (++candidate.misses < MAX_MISSES) return null;
    forget(fingerprint, candidate);
    ignored[slot] = IGNORED_AFTER_MISSES;
  } else if (recent[slot] !== fingerprint) ignored[slot] = 0;
  else if (ignored[slot]! > 0) ignored[slot]!--;
  else remember(fingerprint, bytes, length);
  recent[slot] = fingerprint;
  return null;
}

/** Returns true if what is derived from this form of a body can be kept. */
export function isKnown(form: Form): boolean {
  return derivedFrom(form) !== undefined;
}

/** Returns what `keep` has kept, or undefined. */
export function keptFor(form: Form, key: unknown): unknown {
  return derivedFrom(form)?.values.get(key);
}

/** Keeps a value that depends only on a known body and a key, if there is room. Nobody may change it afterwards. */
export function keep(form: Form, key: unknown, value: unknown, sizeBytes: number): void {
  const kept = derivedFrom(form);
  if (kept === undefined || kept.values.size >= MAX_DERIVED || kept.values.has(key)) return;
  if (!hasRoomFor(sizeBytes)) return refuse();
  count(kept.owner, sizeBytes);
  kept.values.set(key, value);
  if (typeof value === "string" || Buffer.isBuffer(value)) addForm(kept.owner, value);
}

/** Returns `compute(bytes, key)`, which is computed only once for a known body. `sizeOf` estimates its memory. */
export function derivedOf<Key, Value>(
  bytes: Buffer,
  key: Key,
  compute: (bytes: Buffer, key: Key) => Value,
  sizeOf: (value: Value, bytes: Buffer) => number,
): Value {
  const values = derivedFrom(bytes)?.values;
  const known = values?.get(key);
  if (known !== undefined) return known as Value;
  const value = compute(bytes, key);
  if (values !== undefined && value !== bytes) keep(bytes, key, value, sizeOf(value, bytes));
  return value;
}

/** A small buffer is part of a larger one, all of which it keeps alive. */
export function sizeOfBuffer({ buffer }: Buffer): number {
  return buffer.byteLength;
}

/** A text in which any character took several bytes may have two bytes for each character. */
export function sizeOfText(text: string, bytes: Buffer): number {
  return text.length === bytes.length ? text.length : 2 * text.length;
}

/** Returns the bytes as UTF-8 text. A byte order mark stays part of it. */
export function utf8Of(bytes: Buffer): string {
  return derivedOf(bytes, decodeUtf8, decodeUtf8, sizeOfText);
}

function decodeUtf8(bytes: Buffer): string {
  return bytes.toString();
}

function derivedFrom(form: Form): Derived | undefined {
  const candidate = derived.size > 0 ? derived.get(keyOf(form)) : undefined;
  return candidate?.form === form ? candidate : undefined;
}

/**
 * A text must not be a key itself. V8 adds each string that a `Map` is asked for to its table of strings, where a long one
 * is hashed by its length alone. Each page would then be compared with every earlier page of the same length, until a full
 * garbage collection empties that table.
 */
function keyOf(form: Form): Buffer | number {
  if (typeof form !== "string") return form;
  const step = Math.ceil(form.length / (4 * SAMPLES));
  let hash = form.length;
  for (let at = form.length - 1; at >= 0; at -= step) hash = Math.imul(hash ^ form.charCodeAt(at), 0x9e3779b1);
  return hash >>> 2;
}

function isWorthKnowing(sizeBytes: number): boolean {
  return sizeBytes >= MIN_BODY_BYTES && sizeBytes <= MAX_BODY_BYTES;
}

/** The samples include the last eight bytes, where gzip has its checksum. The result is a small integer for V8. */
function fingerprintOf(bytes: Buffer, from: number, to: number): number {
  const step = Math.floor((to - from - 8) / SAMPLES);
  let hash = to - from;
  for (let i = 0; i < SAMPLES + 2; i++) {
    const at = i < SAMPLES ? from + i * step : to - 4 * (i - SAMPLES + 1);
    const word = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    hash = Math.imul(hash ^ word, 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash >>> 2;
}

function bytesIfSame(body: KnownBody | undefined, bytes: Buffer, from: number, to: number): Buffer | null {
  if (body === undefined || body.bytes.compare(bytes, from, to) !== 0) return null;
  body.misses = 0;
  body.isUsed = true;
  return body.bytes;
}

function remember(fingerprint: number, bytes: Buffer, length: number): void {
  if (!hasRoomFor(length)) return refuse();
  // Bypass Node's buffer pool, because keeping one slice of that pool would keep the whole pool in memory.
  const body = new KnownBody(Buffer.allocUnsafeSlow(length));
  bytes.copy(body.bytes, 0, 0, length);
  count(body, length);
  addForm(body, body.bytes);
  bodies.set(fingerprint, body);
}

function addForm(owner: KnownBody, form: Form): void {
  const key = keyOf(form);
  if (derived.has(key)) return;
  owner.keys.push(key);
  derived.set(key, { form, owner, values: new Map() });
}

function hasRoomFor(sizeBytes: number): boolean {
  return threadBudget.admitsKnownBodies(totalBytes + sizeBytes + OVERHEAD_BYTES);
}

function count(body: KnownBody, sizeBytes: number): void {
  body.sizeBytes += sizeBytes + OVERHEAD_BYTES;
  totalBytes += sizeBytes + OVERHEAD_BYTES;
}

function refuse(): void {
  if (++refusals % REFUSALS_PER_SWEEP !== 0) return;
  for (const [fingerprint, body] of bodies) {
    if (body.isUsed) body.isUsed = false;
    else forget(fingerprint, body);
  }
}

function forget(fingerprint: number, body: KnownBody): void {
  bodies.delete(fingerprint);
  for (const key of body.keys) derived.delete(key);
  totalBytes -= body.sizeBytes;
}
