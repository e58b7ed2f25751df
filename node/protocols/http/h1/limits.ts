// Defines the limits of an HTTP/1.1 connection, each with the consequence of changing it.

/** Limits the size of one chunk's extensions, which are ignored. A higher value would let a target waste more CPU. */
export const MAX_CHUNK_EXTENSION_BYTES = 1024;

/**
 * A request larger than this may not fit into the kernel's buffers at once, so it counts as written only when the
 * kernel has taken its last byte. A lower value would add the cost of a write callback to more requests.
 */
export const BIG_REQUEST_BYTES = 16 * 1024;

/**
 * After a successful response, the rest of its request gets this long to be written, as in Go, which k6 uses. Otherwise
 * the connection is closed. A higher value would keep more connections to a target that has stopped reading.
 */
export const FINISH_UPLOAD_MS = 50;

/**
 * A target that leaves a connection open for this long after a model's stream is taken to keep such connections. A lower
 * value would lose requests to a busy target that closes late, and a higher one would open more connections at the start.
 */
export const SILENT_CLOSE_MS = 500;

/** A connection is not reused if this much of its answered requests is unsent. A higher value would take more memory. */
export const MAX_UNREAD_BYTES = 1024 * 1024;
