// Limits on what a script may declare, and on the caches that a load thread keeps for the script.

/** A script declares at most this many metrics. Each is listed in the plan and in every summary. */
export const MAX_CUSTOM_METRICS = 1000;

/**
 * A scenario caches this many tag sets per thread, at about 1 kB each. After that, further ids become `__other__`.
 * The limit exceeds MAX_SERIES, because adding tags one at a time also creates the intermediate sets.
 */
export const MAX_TAG_SETS = 20_000;

/** A scenario caches this many parsed URLs in each thread. Further URLs are parsed again for each request. */
export const MAX_CACHED_URLS = 4096;

/** A thread caches the paths of this many groups within each of as many outer groups. Further ones are joined again. */
export const MAX_CACHED_GROUPS = 64;

/** A thread remembers the original positions of this many exceptions, because a source map is slow to search. */
export const MAX_CACHED_ERRORS = 256;

/** A VU yields to the event loop once per this many `sleep(0)` calls, so that a busy loop can be interrupted. */
export const ZERO_SLEEPS_PER_YIELD = 256;

/** The longest delay that Node's timers support, which is almost 25 days. */
export const MAX_DELAY_MS = 2 ** 31 - 1;

/** At most this many calls of handlers wait for a VU's next iteration. Each holds a message in memory. */
export const MAX_WAITING_HANDLERS = 10_000;
