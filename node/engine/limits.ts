// The limits of the load engine, each with the consequence of changing it.

/**
 * A thread with late arrivals takes a turn at least this often, so that it notices a stall of the machine even when
 * none of its arrivals is due. With a longer interval, it would catch up in seconds that other threads have filled.
 */
export const BACKLOG_TICK_MS = 5;

/**
 * A thread with pending work checks at this interval whether its lapsed lease was renewed. Arrivals that fall due
 * between the renewal and the check start up to this much late. A shorter interval causes more useless wake-ups.
 */
export const LAPSED_TICK_MS = 10;

/**
 * A run starts at most this many iterations in one turn before sockets are read again. A larger value delays the
 * reading of responses.
 */
export const MAX_STARTS_PER_TURN = 64;

/**
 * At most this many paused VUs resume in one turn. Each delays the reading of the first response by about 10 µs. With a
 * smaller value, the pauses on a busy thread would last longer than planned.
 */
export const MAX_WAKE_UPS_PER_TURN = 16;

/**
 * When an iteration ends and an arrival is overdue by more than this, a turn is triggered immediately. Timers have
 * millisecond resolution, so two turns could otherwise be 2 ms apart. A larger value adds as much to the pacing error
 * (measured at 20,000/s: p90 is 1.2 ms, and 1.7 ms without these turns). A smaller value causes many small batches,
 * each of which costs a turn.
 */
export const OVERDUE_MS = 0.25;

/** One turn drops at most this many arrivals, which bounds the pause after a machine has slept for hours. */
export const MAX_DROPS_PER_TURN = 65_536;

/**
 * A thread counts its VU time at this interval. A longer one makes a crashed agent's last report older, and a shorter
 * one causes more wake-ups.
 */
export const VU_METER_TICK_MS = 100;

/**
 * A thread that receives a scenario at most this late still counts VU time from the scenario's start. A smaller value
 * makes short runs on a busy machine lose VU time. A larger value hides the downtime of a crashed thread.
 */
export const VU_START_GRACE_MS = 250;

/**
 * A VU whose target this agent refused tries again at this interval, because a name may resolve to another address by
 * then. A shorter interval causes more useless DNS lookups.
 */
export const REFUSED_RETRY_MS = 1000;

/** A worker at its in-flight limit checks at this interval whether it can start iterations again. */
export const FULL_TICK_MS = 10;

/**
 * A worker holds at most this many iterations in flight, each of which takes about one socket and 10 kB. Further
 * arrivals are dropped as "no_connection". VUs wait instead, and the iterations that they miss are counted under the
 * same reason.
 */
export const MAX_IN_FLIGHT_PER_WORKER = 10_000;

/** A response body is kept for checks and captures up to this size. A larger one fails the request as "too_large". */
export const MAX_KEPT_BODY_BYTES = 16 * 1024 * 1024;

/**
 * The total size of the bodies that one worker keeps for requests in flight. A response that does not fit fails as
 * "too_large", so that many slow responses cannot exhaust the machine's memory. A larger value needs agents with more
 * memory (k8s/ gives two workers 1 GiB). A smaller one rejects concurrent large responses; this value fits 16 of the
 * maximum size.
 */
export const MAX_KEPT_BODIES_BYTES = 256 * 1024 * 1024;

/**
 * Each thread takes 40 to 150 ms to load the protobuf code and read a plan's .proto files. With less lead time than
 * this, the first gRPC calls start late.
 */
export const PROTOS_LEAD_MS = 300;

/**
 * How long before its start an arrival-rate run must reach the engine. The threads have already loaded their code and
 * need under 20 ms. The rest is a margin for slow or busy machines, where the first arrivals would be late.
 */
export const ARRIVALS_LEAD_MS = 70;

/**
 * An unreserved tag value, such as a failure's reason or a rendered variable, is cut to this many characters. A larger
 * value enlarges reports, and a smaller one sums more values that begin alike. Reserved values are as long as the plan
 * makes them, within MAX_KEY_TEXT_LENGTH.
 */
export const MAX_TAG_VALUE_LENGTH = 256;

/**
 * The limit on overflow (folded) series per thread, not counting failures. Further series keep only their reserved
 * tags, which bounds memory even if a test generates tag names. Totals and verdicts are exact either way.
 */
export const MAX_FOLDED_SERIES = 20_000;

/**
 * The rate limit for a run's log on one agent: a burst size and a sustained rate. Larger values would let a script that
 * logs in every iteration slow the agent's main thread and fill the links between agents.
 */
export const MAX_LOG_BURST_LINES = 500;
export const MAX_LOG_LINES_PER_SECOND = 50;

/** A log line or the reason of an abort is cut to this many characters, because it travels between agents. */
export const MAX_LOG_LINE_LENGTH = 8192;

/**
 * How long a VU waits for iteration numbers or unique rows from another agent before it continues without them. With
 * less, a slow handover gives a script large fallback numbers. With more, an agent that gets none idles longer.
 */
export const MAX_RANGE_WAIT_MS = 2000;
