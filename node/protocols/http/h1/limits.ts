// Defines the limits of an HTTP/1.1 connection, each with the consequence of changing it.

/**
 * Limits the extensions of one chunk, which are ignored. A larger limit lets a target waste more of the client's CPU.
 */
export const MAX_CHUNK_EXTENSION_BYTES = 1024;

/**
 * A request larger than this may not fit into the kernel's buffers at once, so it counts as written only when its last
 * byte is handed over. A smaller value makes more requests pay for a write callback.
 */
export const BIG_REQUEST_BYTES = 16 * 1024;
