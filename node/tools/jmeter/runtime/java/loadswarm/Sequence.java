// Numbers the uses of one data file, counter or throughput controller from 0, so that no number repeats in the swarm.
//
// Setup uses the first numbers. Next, each thread group whose count of uses is known gets a block of numbers, in which
// a thread computes its number from its index and loop. The remaining groups share all later numbers round-robin, each
// through its own `Pool`.

package loadswarm;

import java.util.*;

final class Sequence {
  private record Part(Pool pool, long offset, long stride) {
    long numberOf(long taken) {
      return offset + taken / pool.threads * stride + taken % pool.threads;
    }

    long lowest() {
      long number = pool.lowest();
      return number < 0 ? Long.MAX_VALUE : numberOf(number);
    }
  }

  /** If true, each thread has its own count from 0. The count is kept when the thread moves to another agent. */
  final boolean isPerThread;
  /** How often each group uses this sequence per loop. Negative if that depends on a controller. */
  final Map<Group, Integer> uses = new LinkedHashMap<>();
  /** The CSV file's name, if this sequence numbers the rows of a file that is not recycled. */
  String singleUseFile;
  private final Map<Group, Part> parts = new HashMap<>();
  /** For each group with a known number of uses, the first of the numbers reserved for it. */
  private final Map<Group, Long> blocks = new HashMap<>();
  private long knownTotal;
  private volatile long first;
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
    List<Group> others = new ArrayList<>();
    for (Group group : load) {
      if (!uses.containsKey(group)) continue;
      if (isKnownFor(group)) {
        blocks.put(group, knownTotal);
        knownTotal += group.loops.total * uses.get(group);
      } else others.add(group);
    }
    long stride = others.stream().mapToLong(group -> group.schedule.threads).sum();
    long offset = knownTotal;
    for (Group group : others) {
      parts.put(group, new Part(group.addPool(Pool.SEQUENCE_LENGTH), offset, stride));
      offset += group.schedule.threads;
    }
  }

  synchronized long used() {
    return next;
  }

  /** Skips the numbers that setup has used. Teardown also skips the numbers that are reserved for the load. */
  synchronized void continueAt(long usedBySetup) {
    first = usedBySetup;
    next = Math.max(next, first + knownTotal);
  }

  /** Rejects a shared sequence that is used with different files, because rows of each file would be skipped. */
  synchronized void checkFile(String name) {
    if (!isPerThread && file != null && !file.equals(name))
      throw new Main.Refusal(
          "one CSV Data Set Config names both " + file + " and " + name + ", which cannot be divided");
    file = name;
  }

  long take(User user) {
    Group group = user.group;
    if (isPerThread && group.isOpen()) return user.count(this);
    Long block = blocks.get(group);
    if (block == null) return user.await(this, () -> tryToTake(user));
    if (group.isOpen()) return first + block + (long) user.id * uses.get(group) + user.count(this);
    long use = user.loop * uses.get(group) + user.count(this);
    return isPerThread ? use : first + block + use * group.schedule.threads + user.number;
  }

  /** Returns a negative value if this agent has no number for the thread now. */
  private long tryToTake(User user) {
    Part part = parts.get(user.group);
    if (part == null) return isPerThread ? user.count(this) : next++;
    if (isPerThread) return Math.floorDiv(part.pool.take(user.number), part.pool.threads);
    // Take the lowest number left to any thread group, so that a slow group leaves no rows unused.
    for (Part other : parts.values()) if (other.lowest() < part.lowest()) part = other;
    long taken = part.pool.takeLowest();
    if (taken < 0) {
      if (user.isBlocked()) part.pool.borrowIfEmpty();
      return taken;
    }
    long number = first + part.numberOf(taken);
    next = Math.max(next, number + 1);
    return number;
  }
}
