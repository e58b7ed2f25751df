// Applies the core's orders to the pools of a run, and reports what they hold, as plan/schedule/run-ranges.ts does.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;

final class Ranges {
  /** These are in the order of `poolsOf`. */
  private final List<Pool> pools = new ArrayList<>();
  private final List<Group> owners = new ArrayList<>();
  private final List<Object> released = new ArrayList<>();
  private long applied;
  boolean isDealt;
  boolean handsOver;

  Ranges(List<Group> groups) {
    for (Group group : groups) {
      pools.addAll(group.pools);
      owners.addAll(Collections.nCopies(group.pools.size(), group));
    }
  }

  /** Returns true if the stripe owns the thread (plan/schedule/stripe.ts). */
  static boolean owns(JsonNode stripe, int thread) {
    long offset = (thread * 2654435769L & 0xffffffffL) - stripe.get("low").asLong();
    return offset >= 0 && offset < stripe.get("width").asLong();
  }

  void apply(JsonNode message) {
    handsOver = message.path("handsOver").asBoolean();
    if (!isDealt) deal(message.get("dealt"));
    for (JsonNode order : message.path("orders")) {
      if (order.get("sequence").asLong() <= applied) continue;
      applied = order.get("sequence").asLong();
      for (JsonNode range : order.get("release"))
        if (!isNeededForLoop(range)) release(range.get("pool").asInt(), range.get("vu").asInt());
      boolean isAwaited = order.get("release").size() + order.get("add").size() > 0;
      // JSON has null in place of Infinity.
      for (int i = 0; i < pools.size(); i++)
        isAwaited |= pools.get(i).setLimit(order.get("limits").get(i).asLong(Long.MAX_VALUE));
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

  /** The last report gives back all that is left. */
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
    return Link.object(
        "applied", applied, "held", held, "released", given, "isLimited", isLimited, "isIdle", isIdle && !isLast);
  }

  /**
   * A thread keeps its sequences until it has finished a loop that it has counted, and the core then asks again. A
   * range that begins at the limit cannot wait, because the backup may have taken it over.
   */
  private boolean isNeededForLoop(JsonNode range) {
    Pool pool = pools.get(range.get("pool").asInt());
    Group group = owners.get(range.get("pool").asInt());
    boolean isInLoop = group.loops != null && group.users.containsKey(range.get("vu").asInt());
    return isInLoop && pool != group.loops && pool.allows(range.get("from").asLong());
  }

  private void deal(JsonNode stripe) {
    for (Pool pool : pools)
      for (int thread = 0; thread < pool.threads; thread++)
        if (owns(stripe, thread)) pool.deal(thread);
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
