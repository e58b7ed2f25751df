// Numbers the uses of one data file, counter or throughput controller from 0, so that no number repeats in the swarm.
//
// Setup uses the first numbers. Next, each thread group whose count of uses is known gets a block of numbers, in which
// a thread computes its number from its index and loop. The remaining groups share all later numbers round-robin, each
// through its own pool. Parallel groups that use up one file take turns instead, so that each gets rows.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;

final class Sequence {
  /** If true, each thread has its own count from 0. The count is kept when the thread moves to another agent. */
  final boolean isPerThread;
  /** How often each group uses this sequence per loop. Negative if that depends on a controller. */
  final Map<Group, Integer> uses = new LinkedHashMap<>();
  /** The CSV file's name, if this sequence numbers the rows of a file that is not recycled. */
  String singleUseFile;
  /** True if the file's name suggests that each thread has its own file. `checkFile` tests that guess. */
  boolean isNamedByThread;
  private final Map<Object, Integer> readers = new HashMap<>();
  /** For each group with an unknown number of uses, the index of its pool among the pools of that group. */
  private final Map<Group, Integer> parts = new LinkedHashMap<>();
  private final Map<Object, Numbers> fetchers = new ConcurrentHashMap<>();
  /** The groups that take turns. In each round, every thread of theirs has one number. */
  private final List<Group> turns = new ArrayList<>();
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

  void divide(Script script) {
    List<Group> groups = script.load.stream().filter(group -> group.isDivided && uses.containsKey(group)).toList();
    boolean isContested = singleUseFile != null && !isPerThread && !script.isSerial && groups.size() > 1;
    boolean isOnDemand = isContested && script.uses("rowsOnDemand");
    boolean isInTurns = isContested && script.uses("rowsInTurns");
    for (Group group : groups) {
      if (isKnownFor(group) && !isOnDemand) {
        blocks.put(group, knownTotal);
        knownTotal += group.schedule.totalLoops() * uses.get(group);
      } else parts.put(group, group.pools++);
      if (isInTurns || parts.containsKey(group)) turns.add(group);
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

  /** Rejects a shared sequence with several files, which would skip rows, and the reverse, which would repeat them. */
  synchronized void checkFile(String name, User user) {
    if (isNamedByThread && readers.computeIfAbsent(List.of(user.group, name), unused -> user.id) != user.id)
      throw new Main.Refusal("several threads read " + name + ", although its name is built from the thread's");
    if (!isPerThread && file != null && !file.equals(name))
      throw new Main.Refusal(
          "one CSV Data Set Config names both " + file + " and " + name + ", which cannot be divided");
    file = name;
  }

  long take(User user) {
    Group group = user.group;
    if (isPerThread && group.isOpen()) return user.count(this);
    if (parts.containsKey(group)) return fetch(user);
    Long block = blocks.get(group);
    if (block == null) return isPerThread ? user.count(this) : takeNext();
    long use = (group.isOpen() ? user.id : user.loop) * uses.get(group) + user.count(this);
    if (isPerThread) return use;
    long inGroup = group.isOpen() ? use : use * group.schedule.threads + user.number;
    return turns.contains(group) ? inTurn(group, inGroup) : first + block + inGroup;
  }

  private synchronized long takeNext() {
    return next++;
  }

  /** Takes the lowest number that is left to any thread group, so that a slow group leaves no rows unused. */
  private long fetch(User user) {
    JsonNode taken = user.await(fetchers.computeIfAbsent(isPerThread ? List.of(user.group, user.number) : this,
        unused -> isPerThread ? new Numbers(List.of(poolOf(user.group)), user.number)
                              : new Numbers(parts.keySet().stream().map(this::poolOf).toList(), null)));
    if (isPerThread) return taken.get(1).asLong() / user.group.schedule.threads;
    Group owner = parts.keySet().stream().filter(group -> poolOf(group) == taken.get(0).asInt()).findAny().get();
    return inTurn(owner, taken.get(1).asLong());
  }

  private int poolOf(Group group) {
    return group.firstPool + parts.get(group);
  }

  /** Converts a group's own number to that of the sequence, by counting the turns that come before it. */
  private synchronized long inTurn(Group owner, long inGroup) {
    long round = inGroup / owner.schedule.threads;
    long number = first + inGroup % owner.schedule.threads + (turns.size() == parts.size() ? knownTotal : 0);
    for (Group group : turns) {
      long before = (group.scenario < owner.scenario ? round + 1 : round) * group.schedule.threads;
      number += blocks.containsKey(group) ? Math.min(before, group.schedule.totalLoops() * uses.get(group)) : before;
    }
    next = Math.max(next, number + 1);
    return number;
  }
}
