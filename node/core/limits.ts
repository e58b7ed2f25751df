// Defines every bound and delay of the swarm machine, with the consequence of changing it. The protocol that uses them
// is described in docs/internals/membership.md.

/** `NEVER` is the time of an event that is not planned, and `LONG_AGO` that of an event that has not happened yet. */
export const NEVER = Number.POSITIVE_INFINITY;
export const LONG_AGO = Number.NEGATIVE_INFINITY;

/** Swarm time is divided into windows of this length. The load is redivided only on window boundaries. */
export const WINDOW_MS = 500;

/** A renewed lease is sent to the load threads only when it has grown by at least this much. */
export const LEASE_STEP_MS = 100;

/**
 * The lease: an agent may generate load for this many windows after it saw the heartbeats of a majority. An isolated
 * agent then stops, and the other members must wait as long before they take over its load. A lower value would speed
 * up recovery, but stop load needlessly more often when the network or the machines stall. A value of 10 would let a
 * takeover in a large swarm take 7.2 s.
 */
export const LEASE_WINDOWS = 9;

/**
 * The lease lasts only this many windows while links are seen to fail. A crash closes links at once, so a smaller value
 * lets the other members take over sooner. Members compute the end of each other's leases from this value and
 * `LEASE_WINDOWS`, so all agents of a swarm must use the same values.
 */
export const SHORT_LEASE_WINDOWS = 3;

/**
 * In a swarm of two, a member waits this many extra windows before it takes over the other's load. A cut-off agent must
 * notice that it is cut off before its peer assumes that its short lease has ended, even if no link closes. Noticing
 * takes longer with a single peer, because a brief silence of one peer proves nothing.
 */
export const PAIR_EXTRA_WINDOWS = 1;

/**
 * An agent stays in short-lease mode for this many windows after the last sign of a link failure. This must outlast
 * `CLOSED_HINT_MS`.
 */
export const SHORT_LEASE_MODE_WINDOWS = LEASE_WINDOWS + 2;

export { LEASE_RENEWAL_MS } from "../plan/schedule/lease.ts";

/** A view takes effect this many windows after its ballot opens. It must be agreed and known to all members by then. */
export const ACTIVATION_WINDOWS = 4;
/**
 * Replaces `ACTIVATION_WINDOWS` during a run while members are short of CPU. Agreeing on a view then takes over 2 s,
 * and part of the load would go unsent if the view took effect first. A higher value would make two leaves in a row
 * exceed `SLOW_LEAVE_TIMEOUT_MS`.
 */
export const SLOW_ACTIVATION_WINDOWS = 8;

/**
 * A view that only removes lost members takes effect this many windows after its ballot opens. No member has to give up
 * load, so the members need not all switch at once.
 */
export const LOSS_ACTIVATION_WINDOWS = 2;

/** An undecided ballot is retried after `TIMEOUT_WINDOWS` windows. The timeout doubles up to `MAX_TIMEOUT_WINDOWS`. */
export const TIMEOUT_WINDOWS = 3;
export const MAX_TIMEOUT_WINDOWS = 12;

/**
 * This many windows after a ballot opens, members that locked it stop sending heartbeats under the old view, and no
 * member may lock it any more. Agents that know the new view can therefore tell when the old one ends, even if none of
 * its members survives. The value must exceed the longest ballot timeout, so that a member that is merely slow can
 * still make progress.
 */
export const LOCKED_WINDOWS = 2 * MAX_TIMEOUT_WINDOWS;

/**
 * A requested view change must stay the same for this long before members vote for it, so that simultaneous changes
 * produce one view.
 */
export const STABLE_MS = 100;
/**
 * A requested view change that keeps changing is put to the vote after this long anyway. Heartbeats are debounced with
 * the same limit, so it must be shorter than a window.
 */
export const UNSTABLE_MS = 400;
/**
 * While the requested view keeps changing, one member may open a ballot in the first window and twice as many in each
 * following window. After this many windows, counted from the first request, the cycle restarts with one member. A
 * higher value would waste fewer windows when the chosen members are gone, but more when their ballots compete.
 */
export const OPENING_CYCLE_WINDOWS = 4;
/**
 * A change that admits more agents than this is large: only a few members may open a ballot for it, and each agent
 * gossips it in full only once. A higher value would make ballots most of the work of forming a swarm.
 */
export const MAX_SMALL_CHANGE = 10;
/** An agent that waits to be admitted links to at least this many members, so that one crash cannot cut it off. */
export const MIN_CONTACTS = 2;
/**
 * An agent that waits to join and has more than `MAX_NEWCOMER_LINKS` links closes those that have been unused for
 * `NEWCOMER_SPARE_LINK_MS`. A lower limit would make it redial its seeds. A higher limit would let the newcomers
 * overload the first members.
 */
export const MAX_NEWCOMER_LINKS = 4;
export const NEWCOMER_SPARE_LINK_MS = 2000;

/** A member that sends nothing for this long is suspected. An active member sends a keepalive at least every 500 ms. */
export const SILENT_MS = 1250;
/**
 * Replaces `SILENT_MS` when no second observer can confirm a suspicion. It is longer because shorter silences are
 * normal on a network that loses every fifth packet.
 */
export const SILENT_ALONE_MS = 3000;
/**
 * The silence timeout grows by this many round trips. A lost packet arrives two round trips later, and four more if it
 * is lost again. Together with the keepalive interval, this allows for a third loss on most paths. A larger value
 * delays failure detection in swarms with long round trips.
 */
export const SILENT_ROUND_TRIPS = 8;
/**
 * A neighbour's silence of this length counts as a link failure and shortens the lease, but does not yet raise a
 * suspicion. The links may have been reset on the other side only, where the members already assume the short lease.
 */
export const DEGRADED_MS = 1000;
/**
 * Replaces `DEGRADED_MS` when there is only one neighbour. A higher value would need a higher `PAIR_EXTRA_WINDOWS`. The
 * value must be at least the delay of a packet that is lost three times in a row.
 */
export const DEGRADED_ALONE_MS = 2000;
/**
 * An agent that has recently heard less than this fraction of its neighbours considers itself isolated and suspects
 * nobody. A higher value would stop healthy members that lost many neighbours from suspecting them. A lower value would
 * make no difference.
 */
export const ISOLATED_BELOW = 0.25;
/**
 * A neighbour counts as recently heard for this long. The value must exceed the keepalive interval and be at least one
 * such interval below `SILENT_MS`.
 */
export const RECENTLY_HEARD_MS = 750;
/** After stalling for this long, an agent does not blame other members for their silence, and uses the short lease. */
export const STALL_MS = 1000;
/**
 * A member whose frame is at least `minMs` late, but that is not suspected yet, may be running short of CPU. For
 * `lastsMs`, its silence timeout grows by `factor` times that delay, and by at most `SILENT_MS`.
 */
export const LATE_MEMBER = { minMs: 200, factor: 2, lastsMs: 3000 } as const;
/** The silence timeout grows by this multiple of the delay of the agent's own event loop. */
export const LAG_FACTOR = 3;

/** These values decide when an agent is short of CPU, and how far the swarm then stretches its timeouts. */
export const SLOWDOWN = {
  /** Timer delays below this are ignored. A lower value would count garbage collections as a CPU shortage. */
  lateMs: 100,
  /** Delays that add up to this mean a CPU shortage. A lower value would let a busy moment slow down a takeover. */
  debtMs: 600,
  /** One delay counts for at most this much. It is below `debtMs`, so that a single stall is never a shortage. */
  maxCountedMs: 500,
  /** The sum of the delays falls by this fraction of the time in which the agent is not late. */
  leak: 0.1,
  /** The agent counts as short of CPU for this long after a delay, which must cover the heartbeat interval of idle mode. */
  lastsMs: 2500,
  /** The agent requests the smallest factor that stretches the silence timeout to cover `margin` times its own delay. */
  factors: [2, 4, 8, 16],
  margin: 8,
  /**
   * A requested factor applies for `holdWindows` * factor windows, which outlasts the stretched silence timeout, and
   * for at least `minHoldWindows`. Higher values would keep takeovers slow for longer after the CPU shortage.
   */
  holdWindows: 3,
  minHoldWindows: 10,
  /** Timeouts that users wait for (state requests, dials, results, a majority) are stretched by at most this factor. */
  maxCappedFactor: 4,
} as const;

/**
 * A member that sends no heartbeat for this many windows (more in a large swarm) does not count as an observer. A
 * smaller value mistakes live members for lost ones.
 */
export const PRESENCE_WINDOWS = 2;
/**
 * Users are told that a member is unreachable, or that there is no quorum, this many windows after the heartbeats were
 * due. The protocol does not depend on the value. A smaller one reports members that are merely late.
 */
export const UNREACHABLE_EXTRA_WINDOWS = 2;
/**
 * A member that sends no heartbeat for this many windows is excluded even if its links work, because its load could
 * otherwise be missing indefinitely. A view also counts as new for this many windows. During that time, a member
 * without recent heartbeats is excluded if all its former observers are gone. The value must not exceed
 * `HEARTBEATS_KEPT`. A lower value would exclude members that are merely late.
 */
export const MUTE_WINDOWS = 20;
/**
 * Members that are removed within this many windows count as one failure. During that time, suspicions from a member's
 * observers in earlier views still count. A lower value would make new observers wait out the silence timeout first. A
 * higher value would let a few remaining old observers decide for longer.
 */
export const ONE_LOSS_WINDOWS = 4;
/**
 * A closed link counts for this long as a hint that the peer's process is gone. The time must be shorter than
 * `SHORT_LEASE_MODE_WINDOWS`.
 */
export const CLOSED_HINT_MS = 4000;
/**
 * A withdrawn suspicion is sent to new neighbours for this long. Linked members receive it sooner, and a member that
 * was partitioned for longer gets it when it repeats the suspicion. A larger value wastes traffic, because thousands of
 * withdrawals remain after half of a large swarm rejoins.
 */
export const WITHDRAWAL_GOSSIP_MS = 10_000;

/**
 * Updates for the neighbours are batched for at least this long. A shorter interval spreads them sooner and costs more
 * CPU.
 */
export const FLUSH_MS = 100;
/**
 * Routine heartbeats are batched for this long. They may take seconds to spread, and they make up most of the traffic.
 */
export const QUIET_FLUSH_MS = 500;
/** The first update after a quiet period waits only this long, for other updates that occur with it. */
export const FLUSH_SOON_MS = 5;
/**
 * An agent whose timers fire late is short of CPU, so it extends its batching by this multiple of the delay, up to
 * `QUIET_FLUSH_MS`. Handling failures takes up to five times as many frames as normal operation. Without this backoff,
 * a host that barely copes with normal operation would never recover.
 */
export const FLUSH_LATE_FACTOR = 4;
/**
 * Swarms up to this size skip the `FLUSH_LATE_FACTOR` backoff during a join, leave or weight change in a run, so that
 * the view is acknowledged in time. A larger swarm on a busy host could not afford the extra frames.
 */
export const MAX_HURRIED_MEMBERS = 16;

/**
 * In idle mode, all members send heartbeats and gossip once in this many windows, at the same instant. A larger value
 * costs less but detects silence later. Publishing a run makes all members active at once.
 */
export const IDLE_HEARTBEAT_WINDOWS = 4;
/**
 * A swarm enters idle mode after this many windows without activity. That must be long enough for any activity to
 * become known to all members.
 */
export const IDLE_AFTER_WINDOWS = 20;
/**
 * Heartbeats are urgent for this many windows after idle mode ends, because a run starts within two seconds of its
 * publication and needs a lease by then.
 */
export const ACTIVATING_WINDOWS = 2;
/**
 * An agent leaves idle mode if it has seen no majority for this many windows. Heartbeats travel one hop per idle
 * heartbeat, so the value must allow for several hops.
 */
export const IDLE_MAJORITY_WINDOWS = 20;

/** An agent keeps this many views, the newest and its predecessors, so that members that are behind can catch up. */
export const CHAIN_KEPT = 10;
/**
 * An agent keeps the heartbeats of this many past windows, enough for the longest lease plus a late frame.
 * Discarded ones are not forwarded, so the value must also cover the time that a majority takes to spread in idle
 * mode.
 */
export const HEARTBEATS_KEPT = Math.max(LEASE_WINDOWS + 6, IDLE_MAJORITY_WINDOWS);
/**
 * An agent keeps this many distinct sets of excluded members per window. It ignores further ones, which shortens leases
 * but is safe.
 */
export const MAX_GROUPS_PER_WINDOW = 128;
/** An agent keeps this many proposals for the successor of one view. */
export const BALLOTS_KEPT = 64;

/**
 * These are the maximum lengths of the lists in a frame, and receivers reject longer ones. Excess updates wait for the
 * next frame, and catch-up state omits its oldest entries. Decoding 10,000 suspicions blocks the main thread for 10 to
 * 40 ms.
 */
export const FRAME_LISTS = {
  heartbeats: 512,
  adoptions: 64,
  ballots: BALLOTS_KEPT,
  suspicions: 10_000,
  commits: 64,
} as const;

/** An agent without a run that sees no majority for this long founds a new swarm. */
export const DISSOLVE_MS = 10_000;
/**
 * Replaces `DISSOLVE_MS` while the agent's runs are still being prepared. Once the agent has founded a new swarm, those
 * runs start only if a majority survives elsewhere. A lower value would let a brief outage lose a run, and a higher
 * value would block new plans for longer.
 */
export const DISSOLVE_PREPARING_MS = 30_000;
/** The minimum interval between two requests for the same peer's full state. */
export const PULL_EVERY_MS = 1000;
/** This many peers are asked for the same view at once. If only one were asked, its death would delay the view. */
export const MAX_OPEN_PULLS = 2;
/** The minimum interval between two requests for the state of another swarm that has an active run. */
export const PULL_APART_EVERY_MS = 10_000;
/**
 * An agent remembers this many other swarms that have runs. Beyond that it forgets all of them, and fetches and logs
 * each one's state again.
 */
export const APART_KEPT = 16;
/**
 * An agent remembers this many swarms that it has left. If it forgets a swarm that still lists it as a member, a run
 * there may wait for the agent forever.
 */
export const FORMER_LINEAGES_KEPT = 4;
/** A leaving agent checks at this interval whether it may exit. */
export const LEAVE_POLL_MS = 100;
/**
 * A leaving agent gives up its share after this long, even if the other members have not agreed on a view without it.
 */
export const LEAVE_TIMEOUT_MS = 8000;
/** Replaces `LEAVE_TIMEOUT_MS` while members are short of CPU, because an earlier view may take 4 s to take effect. */
export const SLOW_LEAVE_TIMEOUT_MS = 11_000;
/**
 * An agent that is told to leave while it is still joining stays this long, enough to open a first link or finish a
 * vote. A lower value could lose a run that only this agent knows, or the load that the vote assigns to this agent.
 */
export const LEAVE_JOINING_MS = 2000;
/**
 * During a run, a leaver stays at most this long for the other members to adopt the view without it. A member that is
 * paused for longer may be left without a quorum. A larger value would not fit the 30 s that Kubernetes gives a pod.
 */
export const LEAVE_ADOPTION_MS = 20_000;

/** On a new link, timestamps are echoed at this interval. */
export const FIRST_ECHO_EVERY_MS = 250;
/** This many echoes use the short interval `FIRST_ECHO_EVERY_MS`. */
export const FIRST_ECHOES = 4;
/**
 * After the first echoes, timestamps are echoed at this interval. Clocks typically drift apart by less than a
 * millisecond in that time.
 */
export const ECHO_EVERY_MS = 5000;
/** An agent keeps this many clock samples per neighbour and uses the one with the smallest error. */
export const SAMPLES_KEPT = 8;
/**
 * An agent remembers this many outgoing timestamps. It issues at most ten per second, and they are echoed within
 * seconds.
 */
export const STAMPS_KEPT = 128;
/** An agent that has a share of the load corrects its swarm time once in this many windows. */
export const FOLLOW_WINDOWS = 4;
/** One correction moves swarm time by at most this much. That amounts to 500 ppm, which is more than clocks drift. */
export const SLEW_MS = 1;

/** The clocks of two machines are assumed to drift apart by at most this fraction of the elapsed time. */
export const DRIFT = 500e-6;
/** An agent may join only if it knows swarm time to within this much. Otherwise its load would start at the wrong time. */
export const MAX_CLOCK_UNCERTAINTY_MS = 500;

/**
 * A clock that is this far behind is considered to have been paused. A smaller error is corrected gradually, and is
 * within the delay that is tolerated for the start of an iteration.
 */
export const BEHIND_MS = 50;
/** After a pause, the clock counts as caught up once it is within this distance of the neighbours' time. */
export const CAUGHT_UP_MS = 5;
/** An agent generates no load for this long after a clock pause. By then every neighbour has sent a fresh frame. */
export const CATCH_UP_MS = QUIET_FLUSH_MS + 100;

/** Measured round trips are capped at this value, so that the timeouts derived from them are bounded. */
export const MAX_ROUND_TRIP_MS = 500;

/** An unneeded link is closed after this long. Another query within that time reuses the link. */
export const SPARE_LINK_MS = 10_000;

/** A neighbour's link that has been silent for this long is closed, so that the neighbour can be dialled again. */
export const ZOMBIE_LINK_MS = 6000;

/** Sets how long an agent waits before it rejoins if it keeps being removed from the swarm as lost. */
export const DAMPING = {
  /** Each removal of the agent is remembered for this long. */
  memoryMs: 60_000,
  /** This many removals cause no delay. */
  free: 2,
  /** The first removal beyond `free` delays the rejoin by this much, and each further removal doubles the delay. */
  firstMs: 5000,
  /** The rejoin delay is capped at this value, because all agents must share one view 15 s after a network heals. */
  maxMs: 8000,
} as const;

/** These values set how long an agent that is killed repeatedly during a run waits before it joins. */
export const RESTART_DAMPING = {
  /** Each restart is remembered for this long. It must be several times `maxMs`, or the waits would reset the count. */
  memoryMs: 300_000,
  /** This many restarts cause no delay. */
  free: 2,
  /** The next restart delays the join by this much, and each further one doubles the delay up to `maxMs`. */
  firstMs: 10_000,
  maxMs: 60_000,
} as const;
/**
 * A restarted agent remembers this many of its earlier ids even if no known view lists them. A lower value could lose
 * the agent's vote in a crash loop.
 */
export const RECENT_PREDECESSORS = 3;

/**
 * One worker thread is worth this many units of weight in a view. Views compare whole numbers, and weights change in
 * steps of a tenth.
 */
export const WEIGHT_UNITS = 100;

/**
 * Assignments keep the past division of the load for this long, so that an iteration that starts slightly late stays
 * with the agent that owned it when it was due.
 */
export const PAST_SHARES_MS = 2000;

/** A leaving agent waits this long for its iterations in flight. Kubernetes allows 30 s for the whole shutdown. */
export const DRAIN_MS = 5000;
/**
 * A leaving agent interrupts its iterations after this long, so that their results are reported and handed over before
 * it exits.
 */
export const DRAIN_GRACE_MS = 4000;
/** A leaving agent waits up to this long for its engine's last report. The whole leave must fit Kubernetes's 30 s. */
export const LATE_DRAIN_MS = 15_000;
/**
 * A run that has ended waits this much longer for the last report of an agent that is still alive. A lower value would
 * count a slow agent as lost. The command line waits for 60 s.
 */
export const LATE_REPORT_MS = 30_000;

/** Collecting results ends after this long, even if some are missing. That fits two retries and the reply into 2 s. */
export const GATHER_TIMEOUT_MS = 1700;
/**
 * When results are collected, all members have this long to respond to the first query. The rest of `GATHER_TIMEOUT_MS`
 * is used to fetch missing results by other routes.
 */
export const QUERY_TIMEOUT_MS = 800;
/**
 * The first query for results stays open for this many extra round trips, which covers a few hops in each direction
 * with some packet loss. A lower value would repeat queries whose responses are already on their way. With a value of
 * 8, half of 500 members were queried twice. With a value of 12, two thirds of 1,875 members were.
 */
export const TIMEOUT_ROUND_TRIPS = 24;
/**
 * Members that are still missing this many round trips after `QUERY_TIMEOUT_MS` are queried by another route, once
 * responses have stopped arriving.
 */
export const RETRY_ROUND_TRIPS = 12;
/**
 * Responses count as having stopped when none has arrived for this many round trips. Responses delayed by packet loss
 * come in bursts.
 */
export const QUIET_ROUND_TRIPS = 4;
/** Retried queries wait this many extra round trips, because they may need to open new links. */
export const DIAL_ROUND_TRIPS = 8;
/**
 * A member that forwards a query uses this fraction of the timeout that it was given, so that its own response arrives
 * in time.
 */
export const TIMEOUT_PER_HOP = 0.8;
/** A member does not forward a query if the remaining timeout is below this value. */
export const MIN_TIMEOUT_MS = 10;
/**
 * After this fraction of a query's timeout, a member that is still waiting for responses sends the partial result that
 * it has.
 */
export const PART_AFTER = 0.25;
/**
 * Further partial results are sent at most at this interval. Sending them sooner or more often costs frames at each hop
 * where a member is late.
 */
export const PART_EVERY_MS = 100;
/** Missing members have this long to respond to a retried query. */
export const RETRY_TIMEOUT_MS = 400;
/**
 * A retry queries this many members directly, each for a portion of the missing members. Each one costs a dial, and
 * later retries use twice as many.
 */
export const FAN_OUT = 16;
/**
 * The fan-out of a retry grows by this much per millisecond of round trip, because hops cost more than dials when
 * members are far apart.
 */
export const FAN_OUT_PER_MS = 1 / 3;
/** An agent serves at most this many queries from peers at once. Further queries get only its own results. */
export const MAX_PENDING_QUERIES = 1000;
/**
 * An agent waits this long for a quorum to respond before it accepts a new run. The value must exceed the short lease
 * and `DEGRADED_ALONE_MS`, and stay below the 3 s after which the command line gives up on an agent.
 */
export const CONFIRM_TIMEOUT_MS = 2200;
/** The quorum check before a new run is repeated at this interval if it fails, as it does while a new view spreads. */
export const CONFIRM_AGAIN_MS = 250;
/**
 * Publishing a plan waits at most this long for the members to start their load threads. A lower value would lose the
 * run's first seconds on a busy machine. A higher value would outlast the command line's own timeout.
 */
export const MAX_THREAD_START_WAIT_MS = 20_000;
/** The interval for polling members that are starting their threads. The interval grows to an eighth of the time waited. */
export const THREAD_START_POLL_MS = 100;
/**
 * A newcomer that is not ready for the swarm's runs delays joining for at most this long. A lower value would give a
 * slow agent load that it cannot send. A higher value would hide an agent that never gets ready for longer.
 */
export const MAX_JOIN_WAIT_MS = 30_000;
/** Replaces `MAX_JOIN_WAIT_MS` if at most one member is staying. It must be well below the pods' `minReadySeconds`. */
export const MAX_URGENT_JOIN_WAIT_MS = 5000;
/** Intervals of a time series that are older than this are cached, and fetched again only if they change. */
export const SETTLED_MS = 5000;

/**
 * A run's `abortOnFail` thresholds are checked at this interval. A lower value would abort sooner, but each check
 * queries all members for their results.
 */
export const ABORT_CHECK_EVERY_MS = 2000;

/** The timing of thresholds with a window (control/window-monitor.ts). */
export const ABORT_WINDOW = {
  /** A monitor waits this long for silent members. A higher value would delay an abort whenever an agent is lost. */
  maxWaitMs: 700,
  /** An engine reports once a second, within this much of its time. One that is silent for longer has finished. */
  jitterMs: 500,
  maxReportAgeMs: 2000,
  /** A member keeps this many readings for each window, so a long window is up to this part of itself too long. */
  maxEntries: 60,
  /** A shorter pause does not count as an absence, or a busy generator could never abort its run. */
  minAbsenceMs: 3000,
  /** The requests of an absence may end this long after it, which is the default timeout. */
  lateResultsMs: 60_000,
} as const;

/** This many members monitor each run's `abortOnFail` thresholds, and any one of them can abort the run. */
export const ABORT_MONITORS = 3;

/**
 * Members are placed on this many hashed rings and link to both neighbours in each. Five rings give at most 10 links
 * and a diameter of about log N.
 */
export const RINGS = 5;

/**
 * This many linked neighbours hold a replica of an agent's latest report. A crash loses that report only if all of them
 * crash too.
 */
export const REPLICAS = 4;

/**
 * For each run, an agent sends at most this many bytes of reports per second to all its replicas together. If one
 * report has more bytes than this, each replica is updated less often than once a second, and a crash loses more results.
 */
export const MAX_REPLICATED_BYTES_PER_SECOND = 90_000;
/**
 * A leaving agent hands over at most this many bytes besides its newest own report. A peer reads 16 MiB at full speed
 * (node/mesh/peer-limits.ts), and the agent exits before the peer has read much more.
 */
export const MAX_HANDOVER_BYTES = 15_000_000;

/** Result series are sent in slices of about this size. Larger slices block the main thread for longer at both ends. */
export const SLICE_BYTES = 256 * 1024;
/** A link gets at most one slice in this time. A shorter time lets slices queue up in front of heartbeats. */
export const SLICE_EVERY_MS = 25;
/**
 * After a burst of `TRANSFER_BURST_BYTES`, results are sent on a link at `TRANSFER_BYTES_PER_SECOND`. Both values must
 * stay below what a peer reads without pausing (node/mesh/peer-limits.ts).
 */
export const TRANSFER_BYTES_PER_SECOND = 1_200_000;
export const TRANSFER_BURST_BYTES = 8_000_000;
/**
 * At most this many bytes of slices wait for one link, or are held from one link. Results beyond that are dropped, and
 * their members count as missing. A decoded byte takes up to 16 bytes of memory.
 */
export const MAX_TRANSFER_BYTES = 32_000_000;
/**
 * A client that watches a run gets the detailed tables only at intervals, and merged series in between. The interval is
 * this time multiplied by the number of series that can be merged, which bounds the cost per second. A lower value
 * would make the tables fresher, but cost more CPU.
 */
export const TABLES_PER_SERIES_MS = 10;
/** A series takes at least 32 bytes of a transfer, so no complete report has more than this many. */
export const MAX_HELD_SERIES = MAX_TRANSFER_BYTES / 32;
/**
 * The timeouts for collecting results grow by this multiple of the time needed to transfer them, to allow for several
 * hops on shared links. A larger value causes a delay only when a member is silent.
 */
export const TIMEOUT_TRANSFERS = 4;
/** Large results add at most this much to a query's timeout. It is added twice in all, and the CLI waits a minute. */
export const MAX_TRANSFER_TIMEOUT_MS = 25_000;
/** Until a run's first results arrive, their size is estimated at this many bytes per request step. */
export const ASSUMED_STEP_BYTES = 500;

/**
 * An agent keeps this many ended runs besides the active ones, and forgets the oldest first. Each may hold megabytes of
 * time series per agent.
 */
export const RUNS_KEPT = 20;

/**
 * A run is kept for at least this long after its end, because iterations are still finishing and users are reading its
 * summary.
 */
export const FORGET_AFTER_MS = 60_000;

/**
 * An agent keeps the ids of this many forgotten runs, so that none is reused. All of them are sent to every newcomer.
 */
export const FORGOTTEN_KEPT = 1000;

/**
 * At most this many runs may be active or waiting, and publishing another is refused. All of them are sent to every
 * newcomer.
 */
export const MAX_ACTIVE_RUNS = 100;

/**
 * The run limits are multiplied by this factor for runs received from peers, because two agents may each publish the
 * last permitted run at once. Without this slack, agents would keep different runs and send them to each other forever.
 */
export const PEER_RUNS_FACTOR = 1.5;

/**
 * An agent holds at most this many ended runs: those of the last minute and `RUNS_KEPT` older ones. It refuses further
 * ones.
 */
export const MAX_ENDED_RUNS = RUNS_KEPT + PEER_RUNS_FACTOR * MAX_ACTIVE_RUNS;

/**
 * The plans of all active runs may total this many characters, and so may those of ended runs. A parsed plan takes
 * about ten bytes per character.
 */
export const MAX_PLAN_CHARACTERS = 2.5 * 1024 * 1024;

/** Wall clocks may be wrong by this much. A run whose times lie further in the future is refused as invalid. */
export const MAX_WALL_CLOCK_ERROR_MS = 86_400_000;

/**
 * An agent keeps this many member records, including those of departed members. The earliest to depart are forgotten
 * first.
 */
export const MEMBERS_KEPT = 10_000;

/** A frame carries up to this many characters of plans, each of up to 3 bytes. That leaves room for another 1 MiB plan. */
export const BATCH_CHARACTERS = 1024 * 1024;

/** No load is generated later than this after a run's originally planned end, however long the run waited to start. */
export const NOT_AFTER_GRACE_MS = 3_600_000;
/**
 * A queued run may wait this much longer, which is a week. Less would not outlast a long soak test. More would keep its
 * signed permit valid for longer.
 */
export const MAX_QUEUE_WAIT_MS = 7 * 86_400_000;

/** Error texts are cut to this length: why a setup or teardown failed, a run was aborted, or an agent is not ready. */
export const MAX_REASON_LENGTH = 2000;
/**
 * The swarm waits this long for a teardown to begin. It also waits this long beyond the timeout of a setup or teardown.
 * The value must cover the time needed to replace a silent member. A larger value would keep clients waiting when no
 * majority is left.
 */
export const PHASE_SLACK_MS = 15_000;
/** A setup or teardown fails after this many members have died while running it, because it may be what kills them. */
export const MAX_PHASE_ATTEMPTS = 5;
/** A setup with more endpoints, checks and kinds of failure lists none, so only their values can fail its renewals. */
export const MAX_SETUP_HASHES = 1000;
/** The timing of renewals. A token should live for two intervals, so several attempts must fit into one. */
export const RENEWAL = {
  /** An attempt may always take this long. With less, a slow identity provider could fail every one at a short interval. */
  minTimeoutMs: 5000,
  /** The first attempt gets this part of the interval, and each further one as much more. */
  timeoutFraction: 1 / 4,
  /** An attempt without a result is repeated this long after its timeout. That time covers the start of its thread. */
  slackMs: 10_000,
  /** The pause grows by this much with each failure. A shorter one would press an identity provider that is in trouble. */
  pauseMs: 500,
  maxPauseMs: 10_000,
  maxPauseFraction: 1 / 8,
  /** After a setup in doubt, this many attempts fail if they repeat its failure. More would delay the first value. */
  attemptsInDoubt: 3,
  /** A renewal is not called overdue within this time, which covers its thread and a quick login. */
  usualMs: 2000,
} as const;
/** A run is aborted if most members still lack its files after this long. */
export const PREPARE_TIMEOUT_MS = 600_000;
/**
 * Once a quorum is ready, a run waits this long for the other members. A member that gets ready later still gets a
 * share of the load, but no fixed iterations.
 */
export const STRAGGLER_MS = 5000;
/**
 * The member that coordinates a run's setup polls the others. The interval is a quarter of the time waited so far,
 * within these bounds. Lower values would start the next phase sooner and cost more queries.
 */
export const MIN_DIRECTOR_POLL_MS = 100;
export const MAX_DIRECTOR_POLL_MS = 3000;
/**
 * The lead of a start after a poll that all members have answered (phases/start-lead.ts). `minLeadMs` covers one
 * retransmission and the way to the load threads. With lower values, members would begin late on a network that loses packets.
 */
export const QUICK_START = { minLeadMs: 400, roundTrips: 8 } as const;
/**
 * A run spreads this long after the start of the window in which a thread was found overloaded. With a lower value, all load
 * would pause until the members' receipts are in. With a higher one, more of the thread's arrivals would expire.
 */
export const SPREAD_LEAD_MS = 1500;
/** The pause between the queries of a poll grows within these bounds. With `SEQUENCE.leadMs` it must stay within 3 s. */
export const POLL = { minPauseMs: 100, maxPauseMs: 800 } as const;
/** The timing of phases/sequence.ts. */
export const SEQUENCE = {
  /** A proposed start is this far ahead, for the votes and the spreading of their result. With less, it is often replaced. */
  leadMs: SPREAD_LEAD_MS,
  /** An agent that is alone only has to tell its threads. */
  aloneLeadMs: 150,
  /** Nobody votes with less of the lead left, because the result might reach agents late. */
  minLeadFraction: 1 / 3,
  /** A start that replaces others gets at most this many times the lead. */
  maxLeads: 8,
  /** This many members ask for votes if the author does not, each this much later than the one before. */
  backups: 4,
  backupDelayMs: 150,
} as const;
/** When a member is found not ready, the others take over its load this much later, so that all know of it by then. */
export const ABSENCE_LEAD_MS = 1000;
/**
 * A member that has become ready gets its load back this long after the decision. That exceeds the lease, so a member
 * that missed the decision has stopped sending that load by then.
 */
export const RETURN_LEAD_MS = (LEASE_WINDOWS + 1) * WINDOW_MS;
/** A run lists at most this many members as not ready, at about 70 bytes each. The load of any further one is not sent. */
export const MAX_ABSENCES = 4096;

/** These values bound the console lines of one run. */
export const LOGS = {
  /** A line is cut to this many characters. */
  maxLength: 8192,
  /** For the limits below, a long line counts as one line per this many characters. */
  unitLength: 200,
  /**
   * An agent that is alone accepts `perSecond` lines per second. Every line crosses every link, so the limit for a
   * whole swarm is `perSecond` divided by its size, but at least `minPerSecond`.
   */
  perSecond: 2000,
  minPerSecond: 20,
  /** Unused allowance is saved for a burst. A burst may have `burstSeconds` worth of lines, or `minBurst` if that is more. */
  burstSeconds: 3,
  minBurst: 5,
  /** An agent keeps the newest lines, up to this many. They take at most 2 MB. */
  kept: 5000,
  /** A frame carries at most this many lines. */
  perFrame: 200,
} as const;

/** Returns the number of the window that contains an instant of swarm time. */
export function windowOf(swarmMs: number): number {
  return Math.floor(swarmMs / WINDOW_MS);
}

export function startOf(window: number): number {
  return window * WINDOW_MS;
}

/** These values control when an overloaded agent lowers its weight and when it raises it again. */
export const CAPACITY = {
  /** A report is judged with as many earlier ones as it takes to cover this many arrivals. Fewer are not significant. */
  minArrivals: 20,
  /**
   * Earlier reports are kept for about this long. An agent with too few arrivals in that time is never found to be
   * overloaded.
   */
  accumulateMs: 5000,
  /** A report is bad if more than this fraction of its iterations was late. The `bottleneck` verdict starts at 0.1 %. */
  badRate: 0.02,
  /**
   * The weight is lowered after this many consecutive bad reports (one per second), so that a single hiccup changes
   * nothing.
   */
  badReports: 2,
  /** Two weight changes are at least this far apart, so that the first has taken effect and been observed. */
  pauseMs: 5000,
  /** Every increase of the weight adds this fraction. */
  step: 0.1,
  /**
   * A decrease keeps this fraction of the load that the agent sent on time. Agents that lower their weights together get
   * some of that load back, so with a higher value a fifth of a swarm would need a second decrease.
   */
  margin: 0.9,
  /** An agent always keeps at least this fraction of its full weight. */
  minFraction: 0.05,
  /** The weight is raised only after this long without a bad report. */
  goodMs: 10_000,
  /** A weight that overloaded the agent is not tried again for this long. */
  retryMs: 60_000,
  /** If an agent lowers its weight and keeps more than this fraction of its load, all members are taken to be saturated. */
  futile: 0.97,
} as const;

/** These values control how an agent that joins under heavy load ramps up to its full share. */
export const RAMP_IN = {
  /**
   * Below this many iterations per second and thread, a new agent takes its whole share at once. Code that is not yet
   * optimised is fast enough at such rates, and each step of a ramp-up needs a new view.
   */
  fromPerSecond: 2000,
  /**
   * Ramp-in starts with this fraction of the weight and doubles it at each step. A smaller value needs more views and
   * relieves the other members later.
   */
  first: 0.25,
  /**
   * An agent carries each ramp-in step for this long before requesting the next. By then its code is compiled and its
   * connections are open.
   */
  carryMs: 1000,
} as const;

/** Limits for handing over a VU's remaining iterations or table rows (its ranges) to other members (core/handover). */
export const HANDOVER = {
  /**
   * An agent reserves the iterations of the next `aheadMs` for itself, and at least `minRounds` per VU. It renews the
   * reservation every second, and a crash loses what was reserved. Lower values would make VUs wait whenever the backup
   * peer is slow. More of a script's iteration `numbers` are reserved, because losing those only leaves a gap.
   */
  iterations: { aheadMs: 2500, minRounds: 2 },
  numbers: { aheadMs: 10_000, minRounds: 16 },
  /**
   * When VUs use up the reserved iterations, the next reservation is `growth` times as large. Otherwise it shrinks each
   * second to no less than `decay` times its size.
   */
  growth: 4,
  decay: 0.7,
  maxRounds: 2 ** 30,
  /**
   * Iteration numbers and table rows move to another agent this long before their VU does. The value must be below the
   * 2 s that a new view takes to come into effect.
   */
  earlyMs: 1000,
  /**
   * After its share has ended, a leaving agent waits this long for its backup to acknowledge the last list. A lower value
   * would lose iterations on a busy machine, and a higher one would leave too little of `DRAIN_MS` to hand them over.
   */
  lastAckMs: 2500,
  /** The speed of VUs is measured over at least this time, because a shorter one often has no iteration at all. */
  minSampleMs: 500,
  /**
   * A message holds at most this many ranges (about 200 kB). The backup peer gets one message, so further VUs have no
   * backup.
   */
  maxRanges: 20_000,
  /** An unacknowledged message is resent at this interval. It is shorter than a window, so that every window retries. */
  retryMs: 400,
  /** A backup's list of ranges is valid for this long. That must exceed the time it takes to remove a silent agent. */
  validMs: 15_000,
  /**
   * An agent may choose another backup peer if it still has a lease this long after its last list of iterations
   * expired. The old backup cannot have taken over. That needs a view without the agent, and the members that locked
   * such a view would have stopped the heartbeats that renew the lease.
   */
  voidAfterMs: (LOCKED_WINDOWS + LEASE_WINDOWS + 2) * WINDOW_MS,
} as const;

/** The limits of the messages about VUs that move (handover/vu-claims.ts). */
export const CLAIMS = {
  /** An open question or claim is repeated at this interval. A lost message keeps a VU idle for up to twice as long. */
  repeatMs: 500,
  /**
   * An agent stops waiting for a member that stays in the view but is silent for this long. With a lower value, a member
   * that is short of CPU could run a VU twice. With a higher one, a broken path would keep VUs idle for longer.
   */
  maxSilenceMs: 10_000,
  /** The owners in views of up to this age are asked. It exceeds the delay of a view, and the wait for a lease to end. */
  pastMs: 10_000,
  /** A message claims at most this many VUs of a scenario. That is more than the threads of an agent can run. */
  maxVus: 500_000,
} as const;

/** The longest `--grafana-url`. Every copy of a run's record has it, so a higher value would allow larger frames. */
export const MAX_GRAFANA_URL_LENGTH = 512;
