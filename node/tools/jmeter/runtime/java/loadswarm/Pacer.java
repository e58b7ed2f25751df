// Decides when the arrivals of an Open Model group start, so that no second exceeds 1.05 times the schedule.
//
// Each arrival that this process reaches on time allows one start, which goes to its oldest arrival. Arrivals that were
// missed in a stall, a restart or a lapse of the lease are made up slowly, as in plan/schedule/late-backlog.ts. They
// wait in the group's pool, so they survive a crash of the JVM and move with their thread to another agent.

package loadswarm;

final class Pacer {
  /** An arrival that is at most this late still allows a start. A higher value would let a second exceed the 5 %. */
  private static final int LATE_LIMIT_MS = 50;
  /** One in this many arrivals of the swarm allows an extra start, which makes up late arrivals at 3 % of the rate. */
  private static final int ARRIVALS_PER_EXTRA_START = 33;
  /** A start that is later than this uses up the other 2 %, so no extra start follows for a second. */
  private static final int MAX_HARMLESS_DELAY_MS = 20;
  /** This many seconds of arrivals may wait, and older ones are dropped. Making up one second takes 33 s. */
  private static final int BACKLOG_SECONDS = 2;
  /** At a low rate more may wait, so that a short delay drops nothing. */
  private static final int MIN_BACKLOG_PER_THREAD = 4;

  private final Group group;
  private final Pool pool;
  private final long[] arrivalsMs;
  private final double limitMs;
  private final double maxBacklog;
  /** The number of the swarm's next arrival that is not due yet. */
  private long next;
  private double delayedAtMs = Double.NEGATIVE_INFINITY;

  Pacer(Group group) {
    this.group = group;
    pool = group.loops;
    arrivalsMs = group.schedule.arrivalsMs;
    double rate = group.schedule.peakRate;
    // The allowed excess is rounded up to a whole arrival, so at a rate of 1/s an arrival may be a second late.
    double allowedRate = Math.ceil(rate * (1 + LATE_LIMIT_MS / 1000.0));
    limitMs = rate < 1000.0 / LATE_LIMIT_MS ? 1000 * (allowedRate / rate - 1) : LATE_LIMIT_MS;
    maxBacklog = Math.max(MIN_BACKLOG_PER_THREAD * pool.threads, BACKLOG_SECONDS * rate);
  }

  /** Starts the arrivals that the time up to `nowMs` allows, and drops those that have waited too long. */
  void turn(double nowMs) {
    // After a stall the overdue arrivals start together and take longer to connect, so fewer of them may start.
    double allowedMs = nowMs - timeOfMs(next) > limitMs ? limitMs / 2 : limitMs;
    // Threads that cannot get going, as in a new JVM or on a busy machine, would all send at once later.
    boolean isHeldUp = group.users.values().stream().anyMatch(user -> user.isStartingSince(nowMs - limitMs));
    for (; timeOfMs(next) <= nowMs; next++) {
      double lateMs = group.elapsedMs() - timeOfMs(next);
      if (isHeldUp || lateMs > MAX_HARMLESS_DELAY_MS) delayedAtMs = nowMs;
      if (isHeldUp || lateMs > allowedMs) continue;
      if (next >= arrivalsMs.length ? isOwnTurn(next) : pool.holds(next)) startOldest();
      if (isOwnExtraStart() && nowMs > delayedAtMs + 1000) startOldest();
    }
    // At a low rate, an arrival that has just come from another agent would otherwise wait long for an extra start.
    long oldest = pool.lowest();
    boolean isRecent = oldest >= 0 && oldest < next && nowMs - timeOfMs(oldest) <= limitMs / 2;
    if (limitMs > LATE_LIMIT_MS && isRecent && !isHeldUp) startOldest();
    double keptFrom = Math.min(next, arrivalsMs.length) - maxBacklog;
    while (pool.lowest() < keptFrom && pool.takeLowest() >= 0) group.worker.results.dropped(group.scenario, "late", 1);
  }

  /** The times continue at the mean rate after the last arrival, so that a final pause is used to catch up. */
  private double timeOfMs(long arrival) {
    if (arrival < arrivalsMs.length) return arrivalsMs[(int) arrival];
    return Math.max(1000.0, arrivalsMs[arrivalsMs.length - 1]) * (arrival + 1) / arrivalsMs.length;
  }

  private boolean isOwnExtraStart() {
    return next < arrivalsMs.length && next % ARRIVALS_PER_EXTRA_START == 0
        && isOwnTurn(next / ARRIVALS_PER_EXTRA_START);
  }

  /** Turns go round-robin to the group's threads, so that only one process of the swarm uses each. */
  private boolean isOwnTurn(long turn) {
    return pool.has((int) (turn % pool.threads));
  }

  private void startOldest() {
    long arrival = pool.lowest() <= next ? pool.takeLowest() : Pool.NONE_LEFT;
    if (arrival >= 0) group.start((int) (arrival % pool.threads), (int) arrival);
  }
}
