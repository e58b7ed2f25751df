// Defines the limits of WebSocket connections, each with the consequence of changing it.

/** A larger message closes its connection with the code 1009. A higher limit would let a target use more memory. */
export const MAX_MESSAGE_BYTES = 16 * 1024 * 1024;

/** Limits the fragments of one message, and also the socket reads of one frame. Each of them takes extra memory. */
export const MAX_MESSAGE_PIECES = 256 * 1024;

/**
 * These limit the number and the total size of the unread messages that a connection buffers for a later `wait` step.
 * The oldest messages are dropped. A script's connection stops reading instead, until its handlers have caught up.
 * Higher values would take more memory for each connection that nobody reads.
 */
export const MAX_UNREAD_MESSAGES = 1000;
export const MAX_UNREAD_BYTES = 1024 * 1024;

/** How much of the response body is kept when the server refuses the upgrade. k6 keeps the same amount. */
export const MAX_REFUSAL_BODY_BYTES = 1024;

/**
 * After a close frame, the target has this long to close its side. A lower value could make a slow target lose the last
 * messages to a TCP reset.
 */
export const CLOSING_MS = 5000;

/** Pings are not answered while this many bytes are unwritten, or a target that never reads could fill memory. */
export const MAX_BACKLOG_BYTES = 1024 * 1024;

/**
 * The reconnect backoff is reset once a connection has lasted this long. A lower value would open a new connection for
 * every step against a target that accepts connections only to close them.
 */
export const STABLE_MS = 2000;
