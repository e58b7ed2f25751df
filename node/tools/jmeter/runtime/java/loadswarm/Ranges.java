// Tracks which loop and row numbers this agent may use. Applies the agent's orders to add or release ranges of them,
// and reports what is left, as plan/schedule/run-ranges.ts does.
//
// The ranges are kept in a memory-mapped file, so that after a crash a new JVM continues with the next numbers.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.*;
import java.nio.LongBuffer;
import java.nio.channels.FileChannel.MapMode;
import java.util.*;

final class Ranges {
  /** The file starts with the fields APPLIED and IS_DEALT, followed by the limit of each pool. */
  private static final int APPLIED = 0;
  private static final int IS_DEALT = 1;
  private static final int LIMITS = 2;

  private final LongBuffer head;
  /** The pools of all thread groups, in the same order as `poolsOf` in the TypeScript code. */
  private final List<Pool> pools = new ArrayList<>();
  private final List<Group> owners = new ArrayList<>();
  private final List<Object> released = new ArrayList<>();
  boolean isDealt;
  boolean handsOver;

  Ranges(List<Group> groups, String path) throws IOException {
    for (Group group : groups) {
      pools.addAll(group.pools);
      owners.addAll(Collections.nCopies(group.pools.size(), group));
    }
    try (RandomAccessFile file = new RandomAccessFile(path, "rw")) {
      head = append(file, LIMITS + pools.size());
      for (Pool pool : pools) pool.keepIn(append(file, 2 * pool.threads));
    }
    if (head.get(APPLIED) > 0) for (int i = 0; i < pools.size(); i++) pools.get(i).setLimit(head.get(LIMITS + i));
  }

  private static LongBuffer append(RandomAccessFile file, int count) throws IOException {
    long start = file.getFilePointer();
    file.seek(start + (long) Long.BYTES * count);
    return file.getChannel().map(MapMode.READ_WRITE, start, (long) Long.BYTES * count).asLongBuffer();
  }

  /** Returns true if the thread hashes into `stripe`, this process's part of the load (plan/schedule/stripe.ts). */
  static boolean owns(JsonNode stripe, int thread) {
    long offset = (thread * 2654435769L & 0xffffffffL) - stripe.get("low").asLong();
    return offset >= 0 && offset < stripe.get("width").asLong();
  }

  void apply(JsonNode message) {
    handsOver = message.path("handsOver").asBoolean();
    if (!isDealt) deal(message.get("dealt"));
    for (JsonNode order : message.path("orders")) {
      if (order.get("sequence").asLong() <= head.get(APPLIED)) continue;
      for (JsonNode range : order.get("release"))
        if (!isNeededForLoop(range)) release(range.get("pool").asInt(), range.get("vu").asInt());
      for (JsonNode range : order.path("lend")) {
        int pool = range.get("pool").asInt();
        int thread = range.get("vu").asInt();
        long count = range.get("to").asLong() - range.get("from").asLong();
        list(released, pool, thread, pools.get(pool).cut(thread, count));
      }
      boolean isAwaited = order.get("release").size() + order.path("lend").size() + order.get("add").size() > 0;
      // A limit of Infinity arrives as null in JSON.
      for (int i = 0; i < pools.size(); i++) {
        head.put(LIMITS + i, order.get("limits").get(i).asLong(Long.MAX_VALUE));
        isAwaited |= pools.get(i).setLimit(head.get(LIMITS + i));
      }
      // Mark the order as applied before adding ranges. The steps above are safe to repeat after a crash, but adding a
      // range twice is not.
      head.put(APPLIED, order.get("sequence").asLong());
      for (JsonNode range : order.get("add")) {
        int pool = range.get("pool").asInt();
        int thread = range.get("vu").asInt();
        if (pools.get(pool).add(thread, range.get("from").asLong(), range.get("to").asLong()))
          owners.get(pool).revive(thread);
        else released.add(range);
      }
      if (isAwaited) Worker.reportSoon();
    }
  }

  /** Tells the agent which ranges of numbers this process still holds. The last report releases all of them. */
  Map<String, Object> report(boolean isIdle, boolean isLast) {
    List<Object> held = new ArrayList<>();
    for (int pool = 0; pool < pools.size(); pool++)
      for (int thread : pools.get(pool).held()) {
        if (isLast) release(pool, thread);
        else list(held, pool, thread, pools.get(pool).roundsOf(thread));
      }
    List<Object> given = List.copyOf(released);
    released.clear();
    List<Boolean> isLimited = pools.stream().map(Pool::isLimited).toList();
    return Link.object("applied", head.get(APPLIED), "held", held, "released", given, "isLimited", isLimited,
        "isIdle", isIdle && !isLast);
  }

  /**
   * Returns true if a range of CSV rows cannot be released yet, because a thread needs the rows to finish its loop. The
   * agent asks again later. A range at or past the pool's limit is always released, because another agent may already
   * have taken it over.
   */
  private boolean isNeededForLoop(JsonNode range) {
    Pool pool = pools.get(range.get("pool").asInt());
    Group group = owners.get(range.get("pool").asInt());
    boolean isInLoop = group.loops != null && group.isRunning(range.get("vu").asInt());
    return isInLoop && pool != group.loops && pool.allows(range.get("from").asLong());
  }

  private void deal(JsonNode stripe) {
    for (Pool pool : pools)
      for (int thread = 0; thread < pool.threads; thread++)
        if (head.get(IS_DEALT) == 0 && owns(stripe, thread)) pool.deal(thread);
    head.put(IS_DEALT, 1);
    isDealt = true;
    Worker.reportSoon();
  }

  private void release(int pool, int thread) {
    list(released, pool, thread, pools.get(pool).release(thread));
  }

  private static void list(List<Object> ranges, int pool, int thread, long[] rounds) {
    if (rounds[0] < rounds[1]) ranges.add(Link.object("pool", pool, "vu", thread, "from", rounds[0], "to", rounds[1]));
  }
}
