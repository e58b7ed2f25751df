// Measures for what part of their time the threads of the load wait for a core, which only Linux tells.

package loadswarm;

import java.io.*;

final class CoreWaits {
  /** A thread reads its counter at most this often, and with many threads so seldom that 500 read in a second. */
  private static final int MIN_INTERVAL_MS = 200;
  private static final int INTERVAL_MS_PER_THREAD = 2;
  private static double allWaitedMs;
  private static double allElapsedMs;
  private static double fraction;
  private double readAtMs = Link.nowMs();
  private double waitedMs;

  /** Returns the part since the last call, or the one before if no thread has read its counter. */
  static synchronized double fraction() {
    if (allElapsedMs > 0) fraction = allWaitedMs / allElapsedMs;
    allWaitedMs = 0;
    allElapsedMs = 0;
    return fraction;
  }

  /** Only the thread that is measured may call this. */
  void read(int threads) {
    double nowMs = Link.nowMs();
    if (nowMs < readAtMs + Math.max(MIN_INTERVAL_MS, INTERVAL_MS_PER_THREAD * threads)) return;
    try (InputStream file = new FileInputStream("/proc/thread-self/schedstat")) {
      double totalMs = Long.parseLong(new String(file.readNBytes(100)).split(" ")[1]) / 1e6;
      synchronized (CoreWaits.class) {
        allWaitedMs += totalMs - waitedMs;
        allElapsedMs += nowMs - readAtMs;
      }
      waitedMs = totalMs;
    } catch (IOException unknown) {
      // The CPU time of the process then decides alone.
    }
    readAtMs = nowMs;
  }
}
