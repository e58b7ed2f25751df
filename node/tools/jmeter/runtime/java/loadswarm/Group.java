// Runs this process's threads of one thread group. Only the main thread uses this class, except that timers query it.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;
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
  final List<Pool> pools = new ArrayList<>();
  final Map<Object, Sequence> sequences = new IdentityHashMap<>();
  final Map<Integer, User> users = new ConcurrentHashMap<>();
  Worker worker;
  Schedule schedule;
  /** The index of the scenario, or -1 for a group of setup or teardown. */
  int scenario = -1;
  boolean endsEarly;
  /** The loops that this agent may still run. Null unless the group has a fixed number of loops to divide. */
  Pool loops;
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
  private Pacer pacer;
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

  void becomeScenario(int index) {
    scenario = index;
    endsEarly = element.getOnErrorStopThread() || schedule.endMs == Schedule.NEVER;
    if (isOpen()) loops = addPool(schedule.arrivalsMs.length);
    else if (schedule.loops > 0) loops = addPool((long) schedule.threads * schedule.loops);
  }

  boolean isOpen() {
    return schedule.arrivalsMs != null;
  }

  boolean isRunning(int thread) {
    return isOpen() ? users.values().stream().anyMatch(user -> user.number == thread) : users.containsKey(thread);
  }

  long countBlocked() {
    return users.values().stream().filter(User::isBlocked).count();
  }

  Pool addPool(long total) {
    pools.add(new Pool(schedule.threads, total));
    return pools.get(pools.size() - 1);
  }

  /** Describes the group in the JSON format of the type `ThreadGroup` in plan/types.ts. */
  Object describe(Schedule of) {
    long count = pools.size() - (loops == null ? 0 : 1);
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
    Schedule now = new Schedule(element, worker.seed + number);
    if (scenario >= 0 && !Link.isSame(describe(now), Link.JSON.valueToTree(describe(schedule)))) throw changed();
    schedule = now;
    if (isOpen()) pacer = new Pacer(this);
    visible = element instanceof ThreadGroup stock ? stock : new ThreadGroup();
    if (visible != element) {
      visible.setName(element.getName());
      visible.setNumThreads(now.threads);
    }
    if (scenario < 0) owned = IntStream.range(0, now.threads).toArray();
    org.apache.jmeter.threads.JMeterContextService.addTotalThreads(now.threads);
    stopped.clear();
    startMs = atMs;
  }

  Main.Refusal changed() {
    return new Main.Refusal("the threads, loops or times of the thread group " + element.getName()
        + " have changed since the plan was read, so they cannot be divided; pass their properties with -J");
  }

  void own(JsonNode next, JsonNode nowOpen, JsonNode nowHeld) {
    open = nowOpen;
    held.clear();
    for (JsonNode thread : nowHeld) held.set(thread.asInt());
    if (next.equals(stripe)) return;
    if (stripe != null && hasBegun()) ownedSinceMs = elapsedMs();
    stripe = next;
    owned = IntStream.range(0, schedule.threads).filter(thread -> Ranges.owns(next, thread)).toArray();
    countedAtMs = Double.NEGATIVE_INFINITY;
    // The rows and counters of a thread move with it at once, so a thread that uses any could not finish its loop.
    if (loops != null || pools.isEmpty()) return;
    for (User user : users.values()) if (hasMoved(user.number)) user.dismiss();
  }

  boolean hasMoved(int thread) {
    return scenario >= 0 && !Ranges.owns(stripe, thread);
  }

  /** Returns the threads that run here or may yet, although they have moved. With `all`, every thread counts as moved. */
  List<Integer> holds(boolean all) {
    if (isOpen()) return List.of();
    Set<Integer> threads = new TreeSet<>(loops == null || all ? List.of() : loops.held());
    for (User user : users.values()) if (Double.isNaN(user.endedAtMs)) threads.add(user.number);
    return threads.stream().filter(thread -> all || hasMoved(thread)).toList();
  }

  private boolean mayRunElsewhere(int thread) {
    return scenario >= 0 && (held.get(thread) || (!hasMoved(thread) && !Ranges.owns(open, thread)));
  }

  /** Lets a thread that ran out of CSV rows start again, because another agent has handed over more rows. */
  void revive(int thread) {
    stopped.clear(thread);
  }

  /** Starts the threads that are due. Returns false if this process has nothing more to do for the group. */
  boolean turn(boolean mayStart) {
    // Remove an ended thread only after other agents have its properties. The next group or teardown may need them.
    for (User user : users.values())
      if (!Double.isNaN(user.endedAtMs) && worker.shared.isCurrentSince(user.endedAtMs)) remove(user);
    List<Integer> candidates = loops == null ? Arrays.stream(owned).boxed().toList() : loops.held();
    if (!hasBegun()) return loops == null || !candidates.isEmpty();
    double nowMs = elapsedMs();
    if (nowMs >= countedAtMs + COUNT_EVERY_MS) count(nowMs);
    if (isOpen() && nowMs < schedule.endMs) {
      if (mayStart && Link.nowMs() < worker.leaseUntilMs) pacer.turn(nowMs);
      return true;
    }
    boolean hasMore = scenario >= 0 && loops == null && !endsEarly && nowMs < schedule.endMs;
    for (int thread : candidates) {
      if ((!isOpen() && users.containsKey(thread)) || (loops == null && stopped.get(thread))) continue;
      if (nowMs >= schedule.endsMs[thread]) {
        if (loops != null) drop(thread, reasonAtEnd());
        continue;
      }
      if (schedule.startsMs[thread] >= schedule.endsMs[thread] && loops == null) continue;
      hasMore = true;
      if (!mayStart || nowMs < schedule.startsMs[thread] || elapsedMs() > nowMs + MAX_TURN_MS) continue;
      if (!mayRunElsewhere(thread)) start(thread, thread);
    }
    return hasMore || !users.isEmpty();
  }

  void start(int thread, int id) {
    User user = new User(this, thread, id);
    users.put(id, user);
    user.thread.start();
  }

  /** Records the loops that remain at the end of the run as dropped. */
  void dropAll() {
    if (loops == null) return;
    for (int thread : loops.held())
      drop(thread, hasBegun() && elapsedMs() >= schedule.endsMs[thread] ? reasonAtEnd() : "stopped");
  }

  /** Every arrival of an Open Model group is due before the group's end, so one that is left over was late. */
  private String reasonAtEnd() {
    return isOpen() ? "late" : "max_duration";
  }

  private void count(double nowMs) {
    countedAtMs = nowMs;
    ownActive = (int) Arrays.stream(owned).filter(thread -> schedule.isActive(thread, nowMs)).count();
    allActive = schedule.activeAt(nowMs).length;
  }

  private void remove(User user) {
    users.remove(user.id);
    if (isOpen()) return;
    if (user.hasTakenLastLoop) worker.results.ended(scenario);
    else if (user.hasMoved) return;
    else if (loops != null) drop(user.number, "max_duration");
    else if (!schedule.replacesThreads) {
      stopped.set(user.number);
      worker.results.ended(scenario);
    }
  }

  private void drop(int thread, String reason) {
    long[] rounds = loops.release(thread);
    if (rounds[0] == rounds[1]) return;
    worker.results.dropped(scenario, reason, rounds[1] - rounds[0]);
    worker.results.ended(scenario);
  }
}
