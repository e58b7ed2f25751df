// Estimates how many loops a thread misses while it waits for a ceiling, as engine/executors/held-vus.ts does.

package loadswarm;

final class HeldLoops {
  /** A loop counts as at least this long, because the clock may not have moved during it. */
  private static final double MIN_MS = 0.01;

  private final Ceilings ceilings;
  /** The waits that have not yet been counted as missed loops, and the ceiling of the latest. */
  private double owedMs;
  private String kind;
  private double busyMs;
  private long loops;

  HeldLoops(Ceilings ceilings) {
    this.ceilings = ceilings;
  }

  void onWait(String kind, double ms) {
    this.kind = kind;
    owedMs += ms;
    ceilings.waited(kind, ms);
  }

  void onLoop(double ms) {
    busyMs += Math.max(MIN_MS, ms);
    loops++;
    ceilings.looped(Math.max(MIN_MS, ms));
    double missed = Math.floor(owedMs * loops / busyMs);
    owedMs -= missed * busyMs / loops;
    if (missed > 0) ceilings.missed(kind, missed);
  }

  /** An arrival of an Open Model group counts as missed as far as it has waited instead of running its one loop. */
  void endArrival(double runningMs) {
    if (owedMs > 0) ceilings.missed(kind, Double.isNaN(runningMs) ? 1 : Math.min(1, owedMs / runningMs));
    owedMs = 0;
  }

  /** Counts the other waits of a thread whose time is over, `runningMs` into a loop. That is NaN if it was in none. */
  void settle(double runningMs) {
    if (owedMs <= 0) return;
    boolean isRunning = !Double.isNaN(runningMs);
    double meanMs = loops > 0 ? busyMs / loops : ceilings.meanLoopMs(isRunning ? runningMs : 0);
    double nextInMs = isRunning ? meanMs - runningMs : 0;
    double missed = isRunning && nextInMs <= 0 ? owedMs / meanMs : Math.ceil((owedMs - nextInMs) / meanMs);
    if (missed > 0) ceilings.missed(kind, missed);
    owedMs = 0;
  }
}
