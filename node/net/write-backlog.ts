// Notices a target that has stopped reading a connection, because writes that nobody waits for would fill the memory.

import { type ErrorDetail, errorDetail } from "../metrics/errors/error-details.ts";
import { monotonicMs } from "../timing/clock.ts";

const MIB = 2 ** 20;
/** A backlog may exceed this size for this long. Lower values would fail a burst of large messages on a slow link. */
const MAX_LASTING_BYTES = 16 * MIB;
const MAX_BURST_MS = 10_000;
/** A lower value would fail scripts that write a large upload in one loop. A higher one could fill a small agent. */
const MAX_BURST_BYTES = 128 * MIB;

const NOT_READ = errorDetail(
  "timeout",
  `the target left more than ${MAX_LASTING_BYTES / MIB} MiB of messages unread for ${MAX_BURST_MS / 1000} s`,
);
const TOO_LARGE = errorDetail(
  "generator",
  `more than ${MAX_BURST_BYTES / MIB} MiB of messages waited to be sent on one connection`,
  "OVER_BUDGET",
);

export class WriteBacklog {
  #fullSinceMs: number | null = null;

  /** Call this with the bytes that wait to be sent, before more are added. An error must end the connection. */
  errorAt(sizeBytes: number): ErrorDetail | null {
    if (sizeBytes <= MAX_LASTING_BYTES) return (this.#fullSinceMs = null);
    if (monotonicMs() - (this.#fullSinceMs ??= monotonicMs()) > MAX_BURST_MS) return NOT_READ;
    return sizeBytes > MAX_BURST_BYTES ? TOO_LARGE : null;
  }
}
