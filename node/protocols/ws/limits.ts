// Defines the limits of WebSocket connections, each with the consequence of changing it.

/** A larger message closes its connection with the code 1009. A higher limit lets a target take more memory. */
export const MAX_MESSAGE_BYTES = 16 * 1024 * 1024;

/** A message may arrive in this many fragments, and a frame in this many reads. Each piece takes memory of its own. */
export const MAX_MESSAGE_PIECES = 256 * 1024;

/**
 * A connection of a plan keeps this many unread messages, of this many bytes together, for a later `wait`. Older ones
 * are dropped. Higher limits take more memory for each connection that nobody reads.
 */
export const MAX_UNREAD_MESSAGES = 1000;
export const MAX_UNREAD_BYTES = 1024 * 1024;

/** This much is kept of the body of a response that refuses the upgrade, as in k6. */
export const MAX_REFUSAL_BODY_BYTES = 1024;

/**
 * After a close frame, the target has this long to close its side. With a shorter time, a slow target could lose the
 * last messages to a TCP reset.
 */
export const CLOSING_MS = 5000;

/** Pings go unanswered while this many bytes wait to be written, because a target that reads nothing could fill memory. */
export const MAX_BACKLOG_BYTES = 1024 * 1024;

/**
 * The backoff starts afresh once a connection has lasted this long. With a shorter time, a target that accepts
 * connections only to close them would get a new one for every step.
 */
export const STABLE_MS = 2000;
