// Limits for storing and transferring files.

/** Files are hashed and copied in pieces of this size. Larger pieces would delay heartbeats for longer. */
export const SLICE_BYTES = 1024 * 1024;

export function sizeText(sizeBytes: number): string {
  return sizeBytes < 1024 * 1024 ? `${sizeBytes} bytes` : `${Number((sizeBytes / 1024 / 1024).toFixed(1))} MiB`;
}
