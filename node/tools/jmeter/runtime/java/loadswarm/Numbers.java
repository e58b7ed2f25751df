// Fetches numbers of loops or rows from the agent, which alone counts them (engine/child/child-ranges.ts).

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;

final class Numbers {
  /** A batch grows until it lasts this long. A higher value would save messages, and a crash would lose more. */
  private static final int BATCH_MS = 250;
  private static final int MAX_BATCH = 1024;
  private static final List<Numbers> ALL = Collections.synchronizedList(new ArrayList<>());

  private final int id;
  private final List<Integer> pools;
  private final Integer thread;
  private final Deque<JsonNode> fetched = new ArrayDeque<>();
  private int count = 1;
  private int waiting;
  private double fetchedAtMs = Double.NEGATIVE_INFINITY;
  private boolean isAsking;
  private boolean hasNoMore;

  /** Fetches the numbers of one thread, or the lowest ones of all threads if `thread` is null. */
  Numbers(List<Integer> pools, Integer thread) {
    this.pools = pools;
    this.thread = thread;
    synchronized (ALL) {
      id = ALL.size();
      ALL.add(this);
    }
  }

  static void receive(JsonNode message) {
    Numbers own = ALL.get(message.get("id").asInt());
    synchronized (own) {
      message.get("numbers").forEach(own.fetched::add);
      own.fetchedAtMs = Link.nowMs();
      own.isAsking = false;
      own.hasNoMore = own.fetched.isEmpty() && own.waiting > 0;
      own.notifyAll();
    }
  }

  static List<JsonNode> drainAll() {
    return List.copyOf(ALL).stream().flatMap(one -> one.drain().stream()).toList();
  }

  synchronized List<JsonNode> drain() {
    List<JsonNode> unused = List.copyOf(fetched);
    fetched.clear();
    count = 1;
    return unused;
  }

  /** Returns a pool and a number of it, or null if there is none. `pause` waits on this object, or throws. */
  synchronized JsonNode take(Runnable pause) {
    waiting++;
    try {
      while (fetched.isEmpty() && !hasNoMore) {
        if (!isAsking) ask();
        pause.run();
      }
      return fetched.poll();
    } finally {
      hasNoMore = false;
      waiting--;
    }
  }

  private void ask() {
    double lasting = count * BATCH_MS / (Link.nowMs() - fetchedAtMs);
    count = (int) Math.max(waiting, Math.min(lasting, Math.min(2 * count, MAX_BATCH)));
    isAsking = true;
    Link.send(Link.object("kind", "want", "id", id, "pools", pools, "vu", thread, "count", count));
  }
}
