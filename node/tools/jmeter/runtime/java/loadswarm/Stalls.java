// Estimates how much this process adds to the response times that JMeter measures, and how often it is paused. A thread
// that wakes late from a short sleep shows that the others could not run either, because of a garbage collection, a CPU
// limit or a lack of cores.

package loadswarm;

import java.util.*;
import java.util.concurrent.locks.LockSupport;
import org.apache.jmeter.samplers.SampleResult;

final class Stalls {
  /** A stall is seen only from the moment at which the thread was due, so estimates are too low by up to this much. */
  private static final int TICK_MS = 5;
  /** A shorter stall is ignored. It is longer than in timing/stalls.ts, as JMeter counts whole milliseconds. */
  private static final int MIN_STALL_MS = 3;

  private record Stall(double fromMs, double toMs) {}

  private volatile double dueMs = Double.POSITIVE_INFINITY;
  private volatile Stall last = new Stall(0, 0);
  private List<Long> addedMs = new ArrayList<>();
  private List<Long> pausesMs = new ArrayList<>();

  void start() {
    Thread thread = new Thread(this::watch, "loadswarm stalls");
    thread.setDaemon(true);
    thread.start();
  }

  /** Notes the most that a sample can have waited for this process, if it ended during a stall or just after one. */
  void onSample(SampleResult result) {
    double nowMs = Link.nowMs();
    double lateSinceMs = dueMs;
    Stall stall = nowMs - lateSinceMs >= MIN_STALL_MS ? new Stall(lateSinceMs, nowMs) : last;
    double endMs = nowMs - (result.currentTimeInMillis() - result.getEndTime());
    double ms = Math.min(endMs, stall.toMs) - Math.max(endMs - result.getTime(), stall.fromMs);
    if (ms < MIN_STALL_MS || endMs - stall.toMs > TICK_MS) return;
    synchronized (this) {
      addedMs.add(Math.round(ms));
    }
  }

  synchronized Map<String, Object> drain() {
    Map<String, Object> fields = Link.object("addedMs", addedMs, "pausesMs", pausesMs);
    addedMs = new ArrayList<>();
    pausesMs = new ArrayList<>();
    return fields;
  }

  private void watch() {
    for (;;) {
      double cpuMs = Worker.cpuMs();
      dueMs = Link.nowMs() + TICK_MS;
      LockSupport.parkNanos(TICK_MS * 1_000_000L);
      double nowMs = Link.nowMs();
      if (nowMs - dueMs < MIN_STALL_MS) continue;
      last = new Stall(dueMs, nowMs);
      // Time in which the process itself was computing is no pause.
      long pausedMs = Math.round(nowMs - dueMs - (Worker.cpuMs() - cpuMs));
      synchronized (this) {
        if (pausedMs >= MIN_STALL_MS) pausesMs.add(pausedMs);
      }
    }
  }
}
