// Runs this process's threads of one thread group. Only the main thread uses this class, except that timers query it.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
import org.apache.commons.lang3.function.Failable;
import org.apache.commons.lang3.reflect.FieldUtils;
import org.apache.jmeter.threads.AbstractThreadGroup;
import org.apache.jmeter.threads.ThreadGroup;
import org.apache.jorphan.collections.ListedHashTree;

final class Group {
  /** A call of `turn` starts threads for at most this long, so that thousands of them cannot delay messages. */
  private static final int MAX_TURN_MS = 50;
  /** How often the active threads are counted for the throughput timers. Each count visits all threads. */
  private static final int COUNT_EVERY_MS = 100;

  final AbstractThreadGroup element;
  final ListedHashTree tree;
  /** The group's number, which appears in the names of its threads. */
  final int number;
  final Map<Object, Sequence> sequences = new IdentityHashMap<>();
  final Map<Integer, User> users = new ConcurrentHashMap<>();
  Worker worker;
  Schedule schedule;
  /** The value of --factor for a group of the load. It multiplies the threads, the arrivals and the timers' rates. */
  double factor = 1;
  /** The index of the scenario, or -1 for a group of setup or teardown. */
  int scenario = -1;
  /** The place of thread 0 (plan/schedule/vu-placement.ts). */
  volatile int firstPlace;
  boolean endsEarly;
  /** False if this process runs all threads: in setup, in teardown, or if their number is decided during the run. */
  boolean isDivided;
  /** The group has `pools` of the plan's pools (plan/schedule/pools.ts). If it `hasLoops`, the first numbers those. */
  int firstPool;
  int pools;
  boolean hasLoops;
  /** The threads of this group in other processes, which have been added to JMeter's count. */
  volatile int otherThreads;
  /** The thread group that elements and scripts see. It replaces a plug-in's group, which would miss our threads. */
  ThreadGroup visible;
  Elements.Arrivals arrivals;
  volatile double startMs = Double.NaN;
  volatile int[] owned = {};
  /** The time, relative to the group's start, since which this process has owned the threads in `owned`. */
  volatile double ownedSinceMs;
  /** The number of threads that should be running now, in this process and in the whole swarm. */
  volatile int ownActive;
  volatile int allActive;
  /** True once all threads of the swarm have stopped. */
  boolean isOver;
  /** Null unless this is an Open Model group that has begun. */
  Starts starts;
  /** The threads that have loops left on this agent. */
  private final BitSet looping = new BitSet();
  private final Map<Integer, Numbers> loops = new ConcurrentHashMap<>();
  private boolean hasEnded;
  private volatile JsonNode stripe;
  /** A thread of `stripe` may still be running on another agent if it is outside `open` or is in `held`. */
  private JsonNode open;
  private final BitSet held = new BitSet();
  private final BitSet stopped = new BitSet();
  private double countedAtMs = Double.NEGATIVE_INFINITY;

  Group(AbstractThreadGroup element, ListedHashTree tree, int number) {
    this.element = element;
    this.tree = tree;
    this.number = number;
  }

  void becomeScenario(int index, boolean divides) {
    scenario = index;
    isDivided = divides;
    endsEarly = !divides || element.getOnErrorStopThread() || schedule.endMs == Schedule.NEVER;
    hasLoops = divides && schedule.loops > 0;
    pools = hasLoops ? 1 : 0;
    if (!divides && isOpen()) throw changed();
  }

  boolean isOpen() {
    return schedule.arrivalsMs != null;
  }

  List<Integer> running() {
    return users.values().stream().filter(user -> Double.isNaN(user.endedAtMs)).map(user -> user.number).toList();
  }

  long countBlocked() {
    return users.values().stream().filter(User::isBlocked).count();
  }

  Numbers loopsOf(int thread) {
    return loops.computeIfAbsent(thread, unused -> new Numbers(List.of(firstPool), thread));
  }

  /** Describes the group in the JSON format of the type `ThreadGroup` in plan/types.ts. */
  Object describe(Schedule of) {
    // To the agent, a group that is not divided is one thread that ends by itself.
    if (!isDivided)
      return Link.object("name", element.getName(), "threads", 1, "curve", List.of(List.of(0, 1)), "endsEarly", true,
          "sequences", pools);
    long count = pools - (hasLoops ? 1 : 0);
    var group = Link.object("name", element.getName(), "threads", of.threads, "curve", of.curve(), "endsEarly",
        endsEarly, "sequences", count);
    if (of.loops > 0) group.put("loops", of.loops);
    if (of.arrivalsMs != null) group.put("arrivals", of.arrivalsMs.length);
    if (of.endMs != Schedule.NEVER) group.put("endMs", of.endMs);
    return group;
  }

  boolean hasBegun() {
    return !Double.isNaN(startMs);
  }

  double elapsedMs() {
    return Link.nowMs() - startMs;
  }

  /** Starts the group. As in JMeter, its settings are evaluated now, since earlier groups may have set properties. */
  void begin(double atMs) {
    Schedule now = new Schedule(element, worker.seed + number, factor);
    if (scenario >= 0 && !Link.isSame(describe(now), Link.JSON.valueToTree(describe(schedule)))) throw changed();
    schedule = now;
    if (isOpen()) starts = new Starts(this);
    visible = element instanceof ThreadGroup stock ? stock : new ThreadGroup();
    if (visible != element) {
      visible.setName(element.getName());
      visible.setNumThreads(now.threads);
    }
    showActiveThreads();
    if (!isDivided) owned = IntStream.range(0, now.threads).toArray();
    org.apache.jmeter.threads.JMeterContextService.addTotalThreads(now.threads);
    stopped.clear();
    startMs = atMs;
  }

  /**
   * `numberOfActiveThreads` is the size of a map of the threads that the group has started, and it starts none here.
   * JMeter adds all threads to that map at once, also those that wait for their turn in the ramp, unless told otherwise.
   */
  @SuppressWarnings("serial")
  private void showActiveThreads() {
    boolean createsAll = visible == element && !element.getPropertyAsBoolean(ThreadGroup.DELAYED_START);
    var threads = new ConcurrentHashMap<Object, Object>() {
      @Override
      public int size() {
        double nowMs = elapsedMs();
        long waiting = createsAll ? Arrays.stream(schedule.startsMs).filter(atMs -> atMs > nowMs).count() : 0;
        return visible.getNumberOfThreads() + (int) waiting;
      }
    };
    Failable.run(() -> FieldUtils.writeField(visible, "allThreads", threads, true));
  }

  Main.Refusal changed() {
    return new Main.Refusal("the threads, loops or times of the thread group " + element.getName()
        + " have changed since the plan was read, so they cannot be divided; pass their properties with -J");
  }

  void own(JsonNode next, JsonNode nowOpen, JsonNode nowHeld) {
    if (!isDivided) return;
    open = nowOpen;
    held.clear();
    for (JsonNode thread : nowHeld) held.set(thread.asInt());
    if (next.equals(stripe)) return;
    if (stripe != null && hasBegun()) ownedSinceMs = elapsedMs();
    stripe = next;
    owned = IntStream.range(0, schedule.threads).filter(thread -> owns(next, thread)).toArray();
    countedAtMs = Double.NEGATIVE_INFINITY;
  }

  /** Returns true if the thread hashes into `part`, a part of the load (plan/schedule/stripe.ts). */
  private boolean owns(JsonNode part, int thread) {
    long offset = ((firstPlace + thread) * 2654435769L & 0xffffffffL) - part.get("low").asLong();
    return offset >= 0 && offset < part.get("width").asLong();
  }

  boolean hasMoved(int thread) {
    return isDivided && !owns(stripe, thread);
  }

  /** Returns the threads that run here or may yet, although they have moved. With `all`, every thread counts as moved. */
  List<Integer> holds(boolean all) {
    if (isOpen()) return List.of();
    Set<Integer> threads = new TreeSet<>(running());
    if (!all) looping.stream().forEach(threads::add);
    return threads.stream().filter(thread -> all || hasMoved(thread)).toList();
  }

  private boolean mayRunElsewhere(int thread) {
    return isDivided && (held.get(thread) || (!hasMoved(thread) && !owns(open, thread)));
  }

  /** Learns which threads have loops here. A thread that ran out of rows starts again if it has been given more. */
  void follow(JsonNode ranges) {
    looping.clear();
    if (hasLoops) for (JsonNode thread : ranges.get("vus").get(firstPool)) looping.set(thread.asInt());
    for (JsonNode range : ranges.get("added")) {
      int pool = range.get("pool").asInt() - firstPool;
      if (pool >= 0 && pool < pools) stopped.clear(range.get("vu").asInt());
    }
  }

  /** Starts the threads that are due. Returns false if this process has nothing more to do for the group. */
  boolean turn(boolean mayStart) {
    // Remove an ended thread only after other agents have its properties. The next group or teardown may need them.
    for (User user : users.values())
      if (!Double.isNaN(user.endedAtMs) && worker.shared.isCurrentSince(user.endedAtMs)) remove(user);
    int[] candidates = hasLoops ? looping.stream().toArray() : owned;
    if (!hasBegun()) return !hasLoops || candidates.length > 0;
    double nowMs = elapsedMs();
    if (nowMs >= countedAtMs + COUNT_EVERY_MS) count(nowMs);
    if (isOpen() && (!mayStart || nowMs >= schedule.endMs)) starts.giveBack();
    if (isOpen() && nowMs < schedule.endMs) {
      if (mayStart && Link.nowMs() < worker.leaseUntilMs) starts.turn(nowMs);
      return true;
    }
    boolean hasMore = isDivided && !hasLoops && !endsEarly && nowMs < schedule.endMs;
    for (int thread : candidates) {
      if (!isOpen() && (users.containsKey(thread) || stopped.get(thread))) continue;
      if (nowMs >= schedule.endsMs[thread]) {
        if (hasLoops) drop(thread, looping.get(thread));
        continue;
      }
      if (schedule.startsMs[thread] >= schedule.endsMs[thread] && !hasLoops) continue;
      hasMore = true;
      if (!mayStart || nowMs < schedule.startsMs[thread] || elapsedMs() > nowMs + MAX_TURN_MS) continue;
      if (!mayRunElsewhere(thread)) start(thread, thread);
    }
    if (hasMore || !users.isEmpty()) return true;
    if (!isDivided && !hasEnded) worker.results.ended(scenario);
    hasEnded = true;
    return false;
  }

  void start(int thread, int id) {
    User user = new User(this, thread, id);
    users.put(id, user);
    user.thread.start();
  }

  private void count(double nowMs) {
    countedAtMs = nowMs;
    long finishing = isOpen() ? 0 : running().stream().filter(this::hasMoved).count();
    var active = Arrays.stream(owned).filter(thread -> schedule.isActive(thread, nowMs) && !mayRunElsewhere(thread));
    ownActive = (int) (active.count() + finishing);
    allActive = schedule.activeAt(nowMs).length;
  }

  private void remove(User user) {
    users.remove(user.id);
    if (isOpen()) return;
    List<JsonNode> unused = hasLoops ? loopsOf(user.number).drain() : List.of();
    if (!unused.isEmpty()) Link.send(Link.object("kind", "unused", "numbers", unused));
    // The thread's loops may have come back since it found none, and then the agent has sent a newer list.
    if (user.foundNoLoopIn == worker.rangesVersion) looping.clear(user.number);
    if (user.hasTakenLastLoop) drop(user.number, true);
    else if (user.hasMoved) return;
    else if (hasLoops) drop(user.number, looping.get(user.number) || !unused.isEmpty());
    else if (!schedule.replacesThreads) {
      stopped.set(user.number);
      if (isDivided) worker.results.ended(scenario);
    }
  }

  /** Every arrival of an Open Model group is due before the group's end, so one that is left over was late. */
  private void drop(int thread, boolean hasLoopsHere) {
    String reason = isOpen() ? "late" : "max_duration";
    Link.send(Link.object("kind", "drop", "pool", firstPool, "vu", thread, "reason", reason));
    looping.clear(thread);
    if (hasLoopsHere && !stopped.get(thread)) worker.results.ended(scenario);
    stopped.set(thread);
  }
}
