// Notices a target that has stopped reading a stream, since a script's writes do not wait and would fill the memory.

import { monotonicMs } from "../../../../engine/base/clock.ts";
import { errorDetail } from "../../../../engine/base/error-details.ts";

/** A backlog may exceed this size for this long. Lower values would fail a burst of large messages on a slow link. */
const MAX_BACKLOG_BYTES = 16 * 2 ** 20;
const MAX_BACKLOG_MS = 10_000;

export const NOT_READ = errorDetail(
  "timeout",
  `the target left more than ${MAX_BACKLOG_BYTES / 2 ** 20} MiB of messages unread for ${MAX_BACKLOG_MS / 1000} s`,
);

export class Backlog {
  #fullSinceMs: number | null = null;

  /** Call this before each write, with the bytes that wait to be sent. */
  isStuck(sizeBytes: number): boolean {
    if (sizeBytes > MAX_BACKLOG_BYTES) return monotonicMs() - (this.#fullSinceMs ??= monotonicMs()) > MAX_BACKLOG_MS;
    this.#fullSinceMs = null;
    return false;
  }
}
