// Reuses the buffers that hold response bodies for checks. Allocating many new buffers makes V8 run full garbage
// collections, which cost more than the checks do.

/** Smaller buffers are not reused, because Node allocates them cheaply from its own pool. */
const MIN_BYTES = 4096;
/** Larger buffers are not reused, because such bodies are rare and take far longer to receive than to allocate. */
const MAX_BYTES = 1024 * 1024;
/** Limits the total size of the unused buffers that a thread keeps. */
const MAX_TOTAL_BYTES = 8 * 1024 * 1024;

/** The unused buffers, keyed by their size, which is a power of two. */
const spares = new Map<number, Buffer[]>();
for (let size = MIN_BYTES; size <= MAX_BYTES; size *= 2) spares.set(size, []);
let totalBytes = 0;

function isInRange(sizeBytes: number): boolean {
  return sizeBytes >= MIN_BYTES && sizeBytes <= MAX_BYTES;
}

/** Rounds a size up to a power of two if it is between `MIN_BYTES` and `MAX_BYTES`. */
export function spareSizeFor(sizeBytes: number): number {
  return isInRange(sizeBytes) ? 1 << (32 - Math.clz32(sizeBytes - 1)) : sizeBytes;
}

/** Returns a spare buffer, or a new one if there is none. `sizeBytes` must come from `spareSizeFor`. */
export function takeSpare(sizeBytes: number): Buffer {
  if (!isInRange(sizeBytes)) return Buffer.allocUnsafe(sizeBytes);
  const buffer = spares.get(sizeBytes)!.pop();
  // Bypass Node's buffer pool, because keeping one slice of that pool would keep the whole pool in memory.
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
