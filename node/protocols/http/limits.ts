// Defines the limits that the HTTP/1.1 and HTTP/2 clients share, each with the consequence of changing it.

/**
 * Limits a response's status line and headers (including interim responses), and separately its trailers. Anything
 * larger is an error of kind "protocol". Node allows 16 kB and Go 10 MB. A larger limit raises the memory that a
 * connection can hold for header checks.
 */
export const MAX_HEADER_BYTES = 64 * 1024;

/** The size of the read buffer that all connections of a client share. A smaller buffer means more reads. */
export const READ_BYTES = 64 * 1024;

/**
 * The buffer for a body that arrives in several pieces grows to at least this size and then doubles, whatever length
 * was announced. A higher value would often waste memory.
 */
export const FIRST_BODY_BYTES = 1024;

/**
 * This much of an error response is kept for the failure report. It is more than a report shows, so that a credential
 * at the end of that part can be recognised. A higher value would take more memory for each failing request in flight.
 */
export const SAMPLE_BYTES = 6144;

/** A cookie jar holds at most this many cookies and then evicts the oldest. RFC 6265, 6.1 asks for this many. */
export const MAX_COOKIES = 3000;

/** A longer cookie is not stored, except by a k6 script. RFC 6265, 6.1 requires at least this size. */
export const MAX_COOKIE_BYTES = 4096;

/**
 * The idle reaper scans at this interval. It closes connections that were unused between two scans, which means after
 * 30 to 60 s. A higher value would cause errors: targets close idle connections after a minute or more (load balancers
 * 60 s, nginx 75 s), and a request sent at that moment fails. A lower value would make VUs with long pauses reconnect
 * every time. It would also open new connections whenever a target stalls, and their ports would then stay in TIME_WAIT
 * for a minute.
 */
export const IDLE_SCAN_MS = 30_000;

/**
 * The idle reaper closes at most this many connections per tick. A close costs about 20 µs, so more would delay
 * requests that are due. At this pace, 10,000 idle connections close in two seconds.
 */
export const MAX_CLOSES_PER_TICK = 32;
export const CLOSING_TICK_MS = 5;

/**
 * A thread runs at most this many TLS handshakes per origin at a time, and further requests are queued. A core
 * completes about a thousand handshakes per second, so more at once slow down each other and everything else.
 */
export const MAX_HANDSHAKES = 64;

/**
 * A handshake stops counting against `MAX_HANDSHAKES` once the thread has been idle for this long during it, because
 * waiting for the target costs no CPU. An idle thread can thus open 2,560 connections per second to a distant target. A
 * higher value would hold back load, and a lower one would let bursts through.
 */
export const HANDSHAKE_IDLE_MS = 25;

/** No handshake counts against `MAX_HANDSHAKES` for longer than this, so that a silent target cannot block the queue. */
export const HANDSHAKE_MS = 1000;

/**
 * A connection is not reused shortly before the target's idle timeout. That margin is a quarter of the timeout plus a
 * round trip, up to this cap. A lower cap would lose requests in stalls, and a higher one would open more connections.
 */
export const MAX_IDLE_MARGIN_MS = 1000;

/**
 * A close is only attributed to an idle timeout if the connection was idle for at least this long. A lower value would
 * hide the failures of a target that drops connections under load.
 */
export const MIN_IDLE_MS = 150;

/**
 * A closed connection can count as an idle timeout if it closed within a round trip of the request, plus this allowance
 * for scheduling delays. A higher value would hide targets that disconnect while handling the request.
 */
export const IDLE_CLOSE_SLACK_MS = 25;

/**
 * Caps the estimated round-trip time, because a longer measurement probably means that the thread stalled. With a
 * higher cap, a close that arrives long after the request could be mistaken for an idle timeout.
 */
export const MAX_ROUND_TRIP_MS = 300;

/**
 * After a request fails because the target closed a connection for another reason, idle timeouts are not diagnosed for
 * this long. A lower value would hide some failures of a target that drops connections now and then.
 */
export const RESET_MEMORY_MS = 10_000;

/**
 * The estimated idle timeout is discarded if a connection outlives it by 25% and by at least this long. A lower value
 * would discard a correct estimate whenever the target's timer fires late.
 */
export const MIN_OUTLIVED_MS = 250;

/** A client with this many pools drops those without connections, losing their TLS sessions and timeout estimates. */
export const MAX_POOLS = 256;
