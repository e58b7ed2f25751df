// Holds the loops of this process to its part of the swarm's ceilings on the rate and on the VUs, as
// engine/executors/limiter.ts does for load threads.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;

final class Ceilings {
  /** This many starts are remembered. Above that rate, the window is shorter than a second. */
  private static final int MAX_STARTS = 4096;

  private final double[] startsMs = new double[MAX_STARTS];
  private final Map<String, Double> waitedMs = new TreeMap<>();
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

  /** Returns what has been held back since the last call, as `heldBack` of engine/child/contract.ts. */
  synchronized List<Map<String, Object>> drain() {
    var held = waitedMs.entrySet().stream().map(one -> Link.object("kind", one.getKey(), "waitedMs", one.getValue()));
    var all = held.toList();
    waitedMs.clear();
    return all;
  }
}
