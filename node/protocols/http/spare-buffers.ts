// Keeps the buffers of checked bodies for the next ones. V8 answers many new buffers with full garbage collections,
// which cost more than the checks do.

/** Smaller buffers are cheap, because Node cuts many of them from one allocation. */
const MIN_BYTES = 4096;
/** A body beyond this size is rare, and its time on the wire outweighs its allocation. */
const MAX_BYTES = 1024 * 1024;
/** A thread keeps at most this much memory for bodies that may never come. */
const MAX_TOTAL_BYTES = 8 * 1024 * 1024;

/** The sizes are powers of two. */
const spares = new Map<number, Buffer[]>();
for (let size = MIN_BYTES; size <= MAX_BYTES; size *= 2) spares.set(size, []);
let totalBytes = 0;

function isInRange(sizeBytes: number): boolean {
  return sizeBytes >= MIN_BYTES && sizeBytes <= MAX_BYTES;
}

/** Rounds a size up to one that spare buffers have, if it is in their range. */
export function spareSizeFor(sizeBytes: number): number {
  return isInRange(sizeBytes) ? 1 << (32 - Math.clz32(sizeBytes - 1)) : sizeBytes;
}

/** Returns a new buffer if there is no spare one. The size is one that `spareSizeFor` has returned. */
export function takeSpare(sizeBytes: number): Buffer {
  if (!isInRange(sizeBytes)) return Buffer.allocUnsafe(sizeBytes);
  const buffer = spares.get(sizeBytes)!.pop();
  // A piece of Node's pool would keep the whole pool alive for as long as it is a spare.
  if (buffer === undefined) return Buffer.allocUnsafeSlow(sizeBytes);
  totalBytes -= sizeBytes;
  return buffer;
}

/** The caller must not use the buffer again. */
export function returnSpare(buffer: Buffer): void {
  const { length } = buffer;
  if (!isInRange(length) || totalBytes + length > MAX_TOTAL_BYTES) return;
  spares.get(length)!.push(buffer);
  totalBytes += length;
}
