// Starts the threads of an Open Model group at the times that the agent gives (engine/child/child-arrivals.ts).

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;
import org.apache.jmeter.util.JMeterUtils;

final class Starts {
  /** Starts are fetched at least this long before they are due, and at most twice as long. A crash loses those. */
  private static final int AHEAD_MS = 100;
  /** The main loop alone delays a start by up to this much. */
  private static final int MAX_HARMLESS_DELAY_MS = 20;

  private final Group group;
  private final Deque<Double> timesMs = new ArrayDeque<>();
  private final Deque<JsonNode> numbers = new ArrayDeque<>();
  /** The value of --late-limit (plan/format.ts), or null. */
  private final Double lateLimitMs =
      Optional.ofNullable(JMeterUtils.getProperty("loadswarm.lateLimitMs")).map(Double::valueOf).orElse(null);
  private long next;
  private boolean isAsking;
  /** The agent gives this with the times, but the first turn may already be late. */
  private double limitMs = Objects.requireNonNullElse(lateLimitMs, 0.0);
  private double delayedAtMs = Double.NEGATIVE_INFINITY;

  Starts(Group group) {
    this.group = group;
  }

  void receive(JsonNode message) {
    message.get("timesMs").forEach(atMs -> timesMs.add(atMs.asDouble()));
    message.get("numbers").forEach(numbers::add);
    limitMs = message.get("limitMs").asDouble();
    isAsking = false;
  }

  void turn(double nowMs) {
    // After a stall the overdue arrivals start together and take longer to connect, so fewer of them may start.
    double allowedMs = !timesMs.isEmpty() && nowMs - timesMs.peek() > limitMs ? limitMs / 2 : limitMs;
    // Threads that cannot get going, as in a new JVM or on a busy machine, would all send at once later.
    boolean isHeldUp = group.users.values().stream().anyMatch(user -> user.isStartingSince(nowMs - limitMs));
    while (!timesMs.isEmpty() && timesMs.peek() <= nowMs) {
      double lateMs = group.elapsedMs() - timesMs.poll();
      if (isHeldUp || lateMs > MAX_HARMLESS_DELAY_MS) delayedAtMs = nowMs;
      if (isHeldUp || lateMs > allowedMs) continue;
      int arrival = numbers.poll().get(1).asInt();
      group.start(arrival % group.schedule.threads, arrival);
    }
    if (isAsking || timeOfMs(next) > nowMs + AHEAD_MS) return;
    while (timeOfMs(next) < nowMs - Math.max(limitMs, 2 * AHEAD_MS)) next++;
    List<Double> upcoming = new ArrayList<>();
    while (timeOfMs(next) <= nowMs + 2 * AHEAD_MS) upcoming.add(timeOfMs(next++));
    isAsking = true;
    Link.send(Link.object("kind", "upcoming", "pool", group.firstPool, "first", next - upcoming.size(),
        "timesMs", upcoming, "peakRate", group.schedule.peakRate, "spare", numbers.size() - timesMs.size(),
        "wasDelayed", nowMs < delayedAtMs + 1000, "lateLimitMs", lateLimitMs));
  }

  void giveBack() {
    if (!numbers.isEmpty()) Link.send(Link.object("kind", "unused", "numbers", numbers));
    numbers.clear();
    timesMs.clear();
  }

  /** The times continue at the mean rate after the last arrival, so that a final pause is used to catch up. */
  private double timeOfMs(long arrival) {
    long[] all = group.schedule.arrivalsMs;
    if (arrival < all.length) return all[(int) arrival];
    return Math.max(1000.0, all[all.length - 1]) * (arrival + 1) / all.length;
  }
}
