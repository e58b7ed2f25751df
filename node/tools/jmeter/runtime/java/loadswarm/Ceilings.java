// Holds the loops of this process to its part of the swarm's ceilings on the rate and on the VUs, as
// engine/executors/limiter.ts does for load threads.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;

final class Ceilings {
  /** This many starts are remembered. Above that rate, the window is shorter than a second. */
  private static final int MAX_STARTS = 4096;
  /** A loop is taken to last this long if none has ended. */
  private static final double ASSUMED_MS = 10;

  private final double[] startsMs = new double[MAX_STARTS];
  private final Map<String, Double> waitedMs = new TreeMap<>();
  private final Map<String, Double> missed = new TreeMap<>();
  private double busyMs;
  private long loops;
  private long started;
  private int busy;

  /**
   * Counts a loop as begun and returns null, or returns the kind of the ceiling for which it must wait. `share` is this
   * process's fraction of the swarm's threads.
   */
  synchronized String begin(JsonNode allowed, double share) {
    // The addend keeps a rounding error from taking a thread away.
    if (allowed.has("vus") && busy >= Math.max(1, Math.floor(allowed.get("vus").asInt() * share + 1e-6))) return "vus";
    if (allowed.has("rate")) {
      double rate = allowed.get("rate").asDouble() * share;
      int size = (int) Math.min(MAX_STARTS, Math.ceil(rate));
      double nowMs = Link.nowMs();
      if (size == 0) return "rate";
      if (started >= size && nowMs < startsMs[(int) ((started - size) % MAX_STARTS)] + 1000 * size / rate) return "rate";
      startsMs[(int) (started++ % MAX_STARTS)] = nowMs;
    }
    busy++;
    return null;
  }

  synchronized void end() {
    busy--;
    notify();
  }

  synchronized void waited(String kind, double ms) {
    waitedMs.merge(kind, ms, Double::sum);
  }

  synchronized void missed(String kind, double count) {
    waitedMs.putIfAbsent(kind, 0.0);
    missed.merge(kind, count, Double::sum);
  }

  synchronized void looped(double ms) {
    busyMs += ms;
    loops++;
  }

  /** Returns the mean time of all threads' loops. If none has ended, one has lasted `runningMs` so far. */
  synchronized double meanLoopMs(double runningMs) {
    return loops > 0 ? busyMs / loops : Math.max(ASSUMED_MS, runningMs);
  }

  /** Returns what has been held back since the last call, as `heldBack` of engine/child/contract.ts. */
  synchronized List<Map<String, Object>> drain() {
    var all = waitedMs.keySet().stream()
        .map(one -> Link.object("kind", one, "waitedMs", waitedMs.get(one), "missed", missed.getOrDefault(one, 0.0)))
        .toList();
    waitedMs.clear();
    missed.clear();
    return all;
  }
}
