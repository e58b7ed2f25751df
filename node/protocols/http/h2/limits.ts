// Defines the limits of an HTTP/2 connection, each with the consequence of changing it.

/**
 * The receive window of one stream. Only a paused gRPC stream holds this much in memory. A smaller window
 * makes large responses wait for round trips (4 MiB allows about 340 Mbit/s at 100 ms).
 */
export const STREAM_WINDOW_BYTES = 4 * 1024 * 1024;

/** The receive window that all streams of a connection share. */
export const CONNECTION_WINDOW_BYTES = 16 * 1024 * 1024;

/**
 * The connection is closed after this many consecutive frames that advance neither a response nor a request body
 * (SETTINGS, PING, WINDOW_UPDATE, RST_STREAM, empty frames, frames of closed streams), because the target is wasting
 * CPU. A lower limit could disconnect a target that sends many small WINDOW_UPDATEs during an upload.
 */
export const MAX_IDLE_FRAMES = 2_000;

/**
 * The connection is closed if more than this many bytes wait to be written when the target sends PING or SETTINGS,
 * because the target is not reading the acknowledgements.
 */
export const MAX_UNREAD_BYTES = 1024 * 1024;

/**
 * A request moves to another connection at most this many times in a row. It moves if it could not be written, or after
 * a GOAWAY in which the target processed no stream. A higher value would prolong retries against a target that accepts
 * nothing.
 */
export const MAX_MOVES = 4;

/** Limits a compressed header block, summed over its frames. A larger block is an error of kind "protocol". */
export const MAX_HEADER_BLOCK_BYTES = 64 * 1024;

/** A header block up to this size is compared with the previous one, and is not decoded again if they are equal. */
export const MAX_CACHED_BLOCK_BYTES = 1024;

/** The size of the write buffer. A higher value would save a few writes but cost memory on every connection. */
export const STAGING_BYTES = 16 * 1024;

/**
 * A request whose stream the target refuses is sent again after each of these waits, and then fails. More or longer waits
 * would hold up the VUs of a test whose target is shedding load.
 */
export const REFUSAL_WAITS_MS = [0, 10, 100];

/**
 * If requests share connections only as a last resort (`sharesLast`), a thread first opens this many to an origin. A
 * lower value would reach fewer servers behind a load balancer. A higher one would send a stalled target more
 * handshakes.
 */
export const MAX_UNSHARED_CONNECTIONS = 64;
