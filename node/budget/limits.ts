// The limits of the load engine, each with the consequence of changing it.

/** A start that is at most this late is on time. A second then holds at most 1 + 50/1000 = 1.05 times the rate. */
export const ON_TIME_MS = 50;

/** Delays up to this long are the normal error of a timer. With a lower value, every turn would count as a pause. */
export const TIMER_ERROR_MS = 2;

/**
 * For this long after VUs have moved, their last owner may use them for its overdue arrivals, and those of the new owner
 * wait. With a higher value, the waiting ones would expire although other threads have free VUs.
 */
export const MAX_MOVE_MS = 1000;

/** Beyond this many waiting arrivals, further ones stay in the schedule. This bounds the memory with a long `lateLimit`. */
export const MAX_WAITING_ARRIVALS = 200_000;

/**
 * A thread that may not send because its lease expired checks for a renewal at this interval. Iterations that fall due
 * between the renewal and the check start up to this much late. A lower value would cause more useless wake-ups.
 */
export const LAPSED_TICK_MS = 10;

/**
 * A subscriber disconnects when it has got messages for this long while its agent has had no lease. Its flow may never
 * subscribe again, so with a lower value a stall would end it. With a higher one it would still take messages after others
 * have taken over from a silent agent.
 */
export const CUT_OFF_MS = 4_000;

/** The most iterations that a run starts before sockets are read again. A higher value would delay reading responses. */
export const MAX_STARTS_PER_TURN = 64;

/**
 * At most this many VUs resume in one turn of the event loop, and fewer if they take long. A lower value would make the
 * batches of a thread at full speed less efficient.
 */
export const MAX_WAKE_UPS_PER_TURN = 64;

/**
 * If an iteration ends while another is overdue by more than this, the overdue iteration starts at once. Waiting for a
 * timer could take 2 ms. A higher value would increase the pacing error (measured at 20,000/s: p90 is 1.2 ms, and 1.7
 * ms with timers alone). A lower value would cause many small batches, each with a fixed cost.
 */
export const OVERDUE_MS = 0.25;

/**
 * The late arrivals of this period are dropped in one step. A period in which a second ends is dropped one by one, so a
 * higher value would not be faster.
 */
export const DROP_BATCH_MS = 1;

/** One call of `turn` drops overdue iterations at most this often. This bounds the pause after a machine slept for hours. */
export const MAX_DROPS_PER_TURN = 65_536;

/**
 * How often a thread adds up the time that its VUs have run. A higher value would make a crashed agent's last report
 * older, and a lower value would cause more wake-ups.
 */
export const VU_METER_TICK_MS = 100;

/**
 * A thread that receives a scenario at most this late still counts its VUs as running from the start. A lower value
 * would make short runs on a busy machine lose VU time. A higher value would hide the downtime of a crashed thread.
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
 * A load thread has at most this many iterations in flight, and fewer if its budget is used up. An
 * arrival-rate scenario drops further iterations as "no_connection". In other scenarios the VUs wait, and the
 * iterations that they miss are counted under the same reason.
 */
export const MAX_IN_FLIGHT_PER_WORKER = 10_000;

/** A response body is kept for checks and captures up to this size. A larger one ends the request as "generator". */
export const MAX_KEPT_BODY_BYTES = 16 * 1024 * 1024;

/**
 * The bodies that one load thread keeps for requests in flight may together have a size between these two, as its memory
 * allows. A response that does not fit ends as "generator". With a lower minimum, one body of the maximum size could
 * fail. A higher maximum would let responses without end take gigabytes of a large machine.
 */
export const MIN_KEPT_BODIES_BYTES = MAX_KEPT_BODY_BYTES;
export const MAX_KEPT_BODIES_BYTES = 256 * 1024 * 1024;

/**
 * The bodies that repeat, with what was derived from them, take at most this much of a load thread's memory. With a lower
 * value, a test with some hundred lists or some dozen pages would read more of them anew each time.
 */
export const MAX_KNOWN_BODIES_BYTES = 12 * 1024 * 1024;

/**
 * A thread may always hold this many iterations and connections. With a lower value, small tests would lose load on a
 * machine that other programs have filled. With a higher one, large requests could exhaust the memory.
 */
export const MIN_HELD = 32;

/**
 * The threads of plans end when they have had no run for this long, which returns their memory. With a lower value,
 * runs that follow each other would each begin with code that is not yet optimised.
 */
export const IDLE_THREADS_MS = 15_000;

/**
 * How long before its start a run with .proto files must reach the engine. Each thread takes 40 to 150 ms to load the
 * protobuf code and read the files. A lower value would make the first gRPC calls start late.
 */
export const PROTOS_LEAD_MS = 300;

/**
 * How long before its start an arrival-rate run must reach the engine. The threads have already loaded their code and
 * need under 20 ms. The rest is a margin for slow or busy machines, where the first iterations would start late.
 */
export const ARRIVALS_LEAD_MS = 70;

/**
 * A tag value that is not fixed by the plan, such as a failure's reason or a rendered variable, is cut to this many
 * characters. A higher value would enlarge reports, and a lower value would merge more values with the same prefix.
 * Values from the plan (reserved tags) are limited only by MAX_KEY_TEXT_LENGTH.
 */
export const MAX_TAG_VALUE_LENGTH = 256;

/**
 * The most overflow series per thread, not counting failures. An overflow series sums series that exceed the normal
 * limit. Beyond this number, a new series keeps only the tags that the plan fixes. That bounds memory even if a test
 * generates tag names. Totals and verdicts stay exact.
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
 * How long a VU waits for iteration numbers or unique rows from another agent before it continues without them. A lower
 * value would give scripts large fallback numbers after a slow handover. A higher value would idle VUs for longer.
 */
export const MAX_RANGE_WAIT_MS = 2000;

/**
 * If the start of a run or a scenario reaches an agent at most this late, its first iterations are still started or counted
 * as dropped. A lower value would lose those iterations on a busy machine. The value cannot be several seconds, because an
 * assignment does not list the agent's share of the load that far back.
 */
export const FRESH_START_MS = 250;
