// Starts the threads of an Open Model group for the arrivals that the agent owns (engine/child/child-ranges.ts). One that is
// overdue starts at once, or is dropped when it is older than the limit.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;
import org.apache.jmeter.util.JMeterUtils;

final class Starts {
  /** Arrivals are fetched at least this long before they are due, and at most twice as long. A crash loses those. */
  private static final int AHEAD_MS = 100;
  /** These two are explained in plan/defaults.ts and budget/limits.ts. */
  private static final int LATE_LIMIT_MS = 1000;
  private static final int ON_TIME_MS = 50;
  /** The main loop alone delays a start by up to this much, so a lower limit would drop arrivals without any stall. */
  private static final int MIN_LIMIT_MS = 20;

  private final Group group;
  /** Each entry is a pool and the number of an arrival. Those of a VU that has moved here may be older than the others. */
  private final Queue<JsonNode> numbers = new PriorityQueue<>(Comparator.comparingInt(Starts::arrivalOf));
  /** The property has the value of --late-limit (plan/format.ts). */
  private final double limitMs =
      Math.max(MIN_LIMIT_MS, JMeterUtils.getPropDefault("loadswarm.lateLimitMs", (double) LATE_LIMIT_MS));
  /** The arrivals below `from` have expired, and those below `to` have been asked for. */
  private int from;
  private int to;
  private boolean isAsking;
  private double askedAtMs = Double.NEGATIVE_INFINITY;

  Starts(Group group) {
    this.group = group;
  }

  void receive(JsonNode message) {
    message.get("numbers").forEach(numbers::add);
    isAsking = false;
  }

  void turn(double nowMs) {
    startDue(nowMs);
    if (isAsking || nowMs < askedAtMs + AHEAD_MS) return;
    long[] timesMs = group.schedule.arrivalsMs;
    while (from < timesMs.length && timesMs[from] < nowMs - limitMs) from++;
    while (to < timesMs.length && timesMs[to] <= nowMs + 2 * AHEAD_MS) to++;
    isAsking = true;
    askedAtMs = nowMs;
    Link.send(Link.object("kind", "upcoming", "pool", group.firstPool, "from", from, "to", to));
  }

  void giveBack() {
    List<JsonNode> unused = new ArrayList<>(numbers);
    if (!unused.isEmpty()) Link.send(Link.object("kind", "unused", "numbers", unused));
    numbers.clear();
    askedAtMs = Double.NEGATIVE_INFINITY;
  }

  private void startDue(double nowMs) {
    long[] timesMs = group.schedule.arrivalsMs;
    List<Double> delaysMs = new ArrayList<>();
    int expired = 0;
    while (!numbers.isEmpty() && timesMs[arrivalOf(numbers.peek())] <= nowMs) {
      int arrival = arrivalOf(numbers.poll());
      double lateMs = group.elapsedMs() - timesMs[arrival];
      if (lateMs > limitMs) {
        expired++;
        continue;
      }
      if (lateMs > ON_TIME_MS) delaysMs.add(lateMs);
      group.start(arrival % group.schedule.threads, arrival);
    }
    if (expired > 0 || !delaysMs.isEmpty())
      Link.send(Link.object("kind", "late", "pool", group.firstPool, "delaysMs", delaysMs, "expired", expired));
  }

  private static int arrivalOf(JsonNode number) {
    return number.get(1).asInt();
  }
}
