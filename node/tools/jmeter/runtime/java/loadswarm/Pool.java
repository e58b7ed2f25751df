// Holds this agent's part of a pool. A pool is a set of numbers, such as loop or CSV row numbers, that the whole swarm
// uses at most once each. They are divided among the threads, and a thread's r-th number is called its round r. Each
// thread holds a range of rounds. See plan/schedule/pools.ts and range-table.ts.

package loadswarm;

import java.nio.LongBuffer;
import java.util.*;

final class Pool {
  static final long NONE_LEFT = -1;
  static final long LIMITED = -2;
  /** The size of a pool that numbers CSV rows or counter values. Equals `MAX_SCRIPT_NUMBER` in TypeScript. */
  static final long SEQUENCE_LENGTH = 1L << 40;

  final int threads;
  final long total;
  private LongBuffer next;
  private LongBuffer to;
  /** The threads that have numbers left, sorted by their next number. */
  private final TreeSet<Integer> open;
  private long limit = Long.MAX_VALUE;
  private boolean isLimited;
  /** True once threads have waited in vain for numbers. The agent then borrows numbers whenever the pool is empty. */
  private boolean borrows;

  Pool(int threads, long total) {
    this.threads = threads;
    this.total = total;
    open = new TreeSet<>(Comparator.<Integer>comparingLong(thread -> next.get(thread)).thenComparingInt(one -> one));
  }

  /** Keeps each thread's range in `memory`. The buffer is all zeros, unless a crashed JVM left its ranges there. */
  synchronized void keepIn(LongBuffer memory) {
    next = memory.slice(0, threads);
    to = memory.slice(threads, threads);
    for (int thread = 0; thread < threads; thread++) if (has(thread)) open.add(thread);
  }

  synchronized void deal(int thread) {
    add(thread, 0, (total - thread + threads - 1) / threads);
  }

  /** Gives a thread a new range of numbers. Returns false, and changes nothing, if the thread still has numbers. */
  synchronized boolean add(int thread, long from, long end) {
    if (has(thread)) return false;
    // Empty the range first, so that a crash between these writes cannot make used numbers available again.
    to.put(thread, 0);
    next.put(thread, from);
    to.put(thread, end);
    open.add(thread);
    isLimited = false;
    return true;
  }

  /** Takes away a thread's unused range of numbers, and returns the start and the end of that range. */
  synchronized long[] release(int thread) {
    borrows = false;
    return cut(thread, Long.MAX_VALUE);
  }

  /** Takes away up to `count` of a thread's next numbers, and returns the start and the end of their range. */
  synchronized long[] cut(int thread, long count) {
    long from = next.get(thread);
    open.remove(thread);
    next.put(thread, from + Math.max(0, Math.min(count, to.get(thread) - from)));
    if (has(thread)) open.add(thread);
    return new long[] {from, next.get(thread)};
  }

  synchronized void borrowIfEmpty() {
    borrows |= open.isEmpty();
  }

  synchronized long[] roundsOf(int thread) {
    return new long[] {next.get(thread), to.get(thread)};
  }

  synchronized boolean has(int thread) {
    return next.get(thread) < to.get(thread);
  }

  synchronized boolean holds(long number) {
    int thread = (int) (number % threads);
    return next.get(thread) <= number / threads && number / threads < to.get(thread);
  }

  synchronized List<Integer> held() {
    return new ArrayList<>(open);
  }

  /** Allows each thread to take only its first `round` numbers. Returns true if this lowers the limit. */
  synchronized boolean setLimit(long round) {
    boolean isLowered = round < limit;
    isLimited &= round == limit;
    limit = round;
    notifyAll();
    return isLowered;
  }

  synchronized boolean allows(long round) {
    return round < limit;
  }

  synchronized boolean isLimited() {
    return open.isEmpty() ? borrows : isLimited;
  }

  /** Takes a thread's next number. Returns NONE_LEFT if it has none, or LIMITED if it has reached `limit`. */
  synchronized long take(int thread) {
    if (!has(thread)) return NONE_LEFT;
    if (next.get(thread) >= limit) {
      if (!isLimited) Worker.reportSoon();
      isLimited = true;
      return LIMITED;
    }
    open.remove(thread);
    long round = next.get(thread);
    next.put(thread, round + 1);
    if (has(thread)) open.add(thread);
    else if (borrows && open.isEmpty()) Worker.reportSoon();
    return thread + threads * round;
  }

  /** Returns the number that `takeLowest` would return, without taking it. Negative if there is none. */
  synchronized long lowest() {
    return open.isEmpty() ? NONE_LEFT : open.first() + threads * next.get(open.first());
  }

  /** Takes the lowest available number, so that in a single process the numbers count up as in JMeter. */
  synchronized long takeLowest() {
    return open.isEmpty() ? NONE_LEFT : take(open.first());
  }
}
