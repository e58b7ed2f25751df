// Measures the fraction of time that JMeter's threads spend waiting for a CPU core. It works only on Linux.

package loadswarm;

import java.io.IOException;
import java.nio.file.*;
import java.util.List;

final class CoreWaits {
  /** At most this many threads per group are measured, because each costs one file read per batch of results. */
  private static final int MAX_WATCHED = 16;
  private volatile Path file;
  private double readAtMs = Link.nowMs();
  private double waitedMs;

  /** Returns the fraction of time that the threads have waited for a core since the last call. */
  static double fractionIn(List<Group> groups) {
    double waitedMs = 0;
    double elapsedMs = 0;
    for (Group group : groups)
      for (CoreWaits one : group.users.values().stream().limit(MAX_WATCHED).map(user -> user.waits).toList()) {
        double totalMs = one.totalMs();
        double nowMs = Link.nowMs();
        waitedMs += totalMs - one.waitedMs;
        elapsedMs += nowMs - one.readAtMs;
        one.waitedMs = totalMs;
        one.readAtMs = nowMs;
      }
    return elapsedMs > 0 ? waitedMs / elapsedMs : 0;
  }

  void watchThisThread() {
    try {
      file = Path.of("/proc/thread-self/schedstat").toRealPath();
    } catch (IOException unknown) {
      // Without this file, only the CPU time of the process is used to detect saturation.
    }
  }

  private double totalMs() {
    try {
      return file == null ? waitedMs : Long.parseLong(Files.readString(file).split(" ")[1]) / 1e6;
    } catch (IOException ended) {
      return waitedMs;
    }
  }
}
