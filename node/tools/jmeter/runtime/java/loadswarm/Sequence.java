// Numbers the uses of one data file, counter or throughput controller from 0, so that no number is used twice in the swarm.
//
// Setup uses the first numbers. Each group of the load has a pool of its own, whose numbers are mapped to later ones: a
// group whose use is known gets a block of that size, and the others take turns in all that follows.

package loadswarm;

import java.util.*;

final class Sequence {
  private record Part(Pool pool, long offset, long stride, boolean isKnown) {}

  /** If true, each thread counts from 0 for itself. The pool then only lets a thread continue on another agent. */
  final boolean isPerThread;
  /** How often each group uses the sequence in one loop. This is negative if that depends on a controller. */
  final Map<Group, Integer> uses = new LinkedHashMap<>();
  /** This is set if the sequence numbers the rows of a file that is not recycled. */
  String singleUseFile;
  private final Map<Group, Part> parts = new HashMap<>();
  private long knownTotal;
  private long first;
  private long next;
  private String file;

  Sequence(boolean isPerThread) {
    this.isPerThread = isPerThread;
  }

  void isUsedBy(Group group, boolean isOncePerLoop) {
    uses.merge(group, isOncePerLoop ? 1 : -1, (a, b) -> a < 0 || b < 0 ? -1 : a + b);
  }

  boolean isKnownFor(Group group) {
    return uses.get(group) > 0 && group.schedule.loops > 0;
  }

  void divide(List<Group> load) {
    List<Group> groups = load.stream().filter(uses::containsKey).toList();
    long stride = groups.stream().filter(group -> !isKnownFor(group)).mapToLong(group -> group.schedule.threads).sum();
    long offset = 0;
    for (boolean isKnown : new boolean[] {true, false}) {
      knownTotal = offset;
      for (Group group : groups) {
        if (isKnownFor(group) != isKnown) continue;
        long threads = group.schedule.threads;
        parts.put(group, new Part(group.addPool(Pool.SEQUENCE_LENGTH), offset, isKnown ? threads : stride, isKnown));
        offset += isKnown ? threads * group.schedule.loops * uses.get(group) : threads;
      }
    }
  }

  synchronized long used() {
    return next;
  }

  /** The load continues after the numbers that setup has used, and teardown after those of the load. */
  synchronized void continueAt(long usedBySetup) {
    first = usedBySetup;
    next = Math.max(next, first + knownTotal);
  }

  /** Threads that took turns in different files would each skip rows. */
  synchronized void checkFile(String name) {
    if (!isPerThread && file != null && !file.equals(name))
      throw new Main.Refusal("one CSV Data Set Config names both " + file + " and " + name + ", which cannot be divided");
    file = name;
  }

  long take(User user) {
    Part part = parts.get(user.group);
    if (part == null && isPerThread) return user.counts.merge(this, 1L, Long::sum) - 1;
    if (part == null)
      synchronized (this) {
        return next++;
      }
    Pool pool = part.pool;
    // A thread that keeps to its own numbers leaves no gap when it moves.
    boolean prefersOwn = part.isKnown && user.group.worker.ranges.isInSwarm;
    long own = user.await(pool, () -> isPerThread || (prefersOwn && pool.has(user.number)) ? pool.take(user.number) : pool.takeLowest());
    if (isPerThread) return own / pool.threads;
    synchronized (this) {
      long number = first + part.offset + own / pool.threads * part.stride + own % pool.threads;
      next = Math.max(next, number + 1);
      return number;
    }
  }
}
