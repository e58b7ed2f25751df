// One JMeter thread. It runs the loops that the swarm assigns to it, and pauses while the agent may not send load.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.lang.management.ManagementFactory;
import java.lang.reflect.Field;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.commons.lang3.function.Failable;
import org.apache.commons.lang3.reflect.FieldUtils;
import org.apache.jmeter.control.LoopController;
import org.apache.jmeter.engine.TreeCloner;
import org.apache.jmeter.engine.util.NoThreadClone;
import org.apache.jmeter.sampler.TestAction;
import org.apache.jmeter.samplers.*;
import org.apache.jmeter.testelement.*;
import org.apache.jmeter.threads.*;
import org.apache.jmeter.threads.ThreadGroup;
import org.apache.jorphan.collections.ListedHashTree;
import org.apache.jorphan.util.*;

final class User {
  static final ThreadLocal<User> CURRENT = new InheritableThreadLocal<>();
  /** A thread that is waiting for a loop, a row or permission to send checks at this interval whether it must stop. */
  private static final int WAIT_MS = 20;
  /** A thread counts as blocked after waiting this long for a row. The rows of a thread that has moved come sooner. */
  private static final int BLOCKED_MS = 3000;
  /** A younger sample may still be connecting or sending, which is no sign that the target is alive. */
  private static final int MIN_AGE_MS = 1000;
  private static final Field IS_RUNNING = FieldUtils.getField(JMeterThread.class, "running", true);

  final Group group;
  /** The thread's index within its group across the whole swarm, starting at 0. */
  final int number;
  /** JMeter's number for the thread. It differs from `number` in an Open Model group, where it counts the arrivals. */
  final int id;
  final Thread thread;
  final Actor actor;
  final CoreWaits waits = new CoreWaits();
  /** The index of the current loop. It is maintained only if the group has a fixed number of loops. */
  volatile long loop;
  /** This is NaN while the thread runs. */
  volatile double endedAtMs = Double.NaN;
  /** True if the thread stopped because the swarm moved or dismissed it, and not as the plan intended. */
  volatile boolean hasMoved;
  boolean hasTakenLastLoop;
  /** The version of the agent's ranges in which this thread found that it has no loop left. */
  long foundNoLoopIn = Long.MIN_VALUE;
  private final JMeterThread jmeter;
  private final Map<Sequence, Long> counts = new ConcurrentHashMap<>();
  private volatile boolean isDismissed;
  private volatile boolean isCutOff;
  private boolean isSampling;
  private String samplerName;
  private boolean isHttp;
  private double sampleStartMs;
  /** When the sample's bytes last moved, and the thread's CPU time at the latest look, which is 0 before the first. */
  private double movedMs;
  private long cpuNs;
  private boolean hasSampledInLoop;
  /** True while the current loop counts against the ceilings. */
  private boolean isAdmitted;
  /** Null until the thread has met a ceiling. */
  private HeldLoops held;
  private volatile boolean hasStarted;
  private volatile double waitsSinceMs = Double.POSITIVE_INFINITY;
  private Throwable death;
  private double loopStartMs = Double.NaN;

  User(Group group, int number, int id) {
    this.group = group;
    this.id = id;
    actor = new Actor(id + 1);
    hasTakenLastLoop = group.isOpen();
    this.number = number;
    AbstractThreadGroup element = group.element;
    Root root = new Root();
    TreeCloner cloner = new TreeCloner(true) {
      @Override
      protected Object addNodeToTree(Object node) {
        if (node == element) return super.addNodeToTree(root);
        return super.addNodeToTree(Elements.replace(group.worker.substitutes.getOrDefault(node, node), User.this));
      }
    };
    group.tree.traverse(cloner);
    ListedHashTree tree = cloner.getClonedTree();
    tree.add(root, new Elements.Listener(event -> group.worker.results.take(group, actor, event)));
    ListenerNotifier notifier = new ListenerNotifier() {
      @Override
      public void notifyListeners(SampleEvent event, List<SampleListener> listeners) {
        if (isCutOff) return;
        if (group.isDivided) Results.scaleThreads(group, event.getResult());
        super.notifyListeners(event, listeners);
      }
    };
    jmeter = new JMeterThread(
        tree, ended -> {}, notifier, element == group.visible && element.isSameUserOnNextIteration());
    jmeter.setThreadNum(id);
    jmeter.setThreadName(element.getName() + " " + group.number + "-" + (id + 1));
    jmeter.setThreadGroup(group.visible);
    jmeter.putVariables(JMeterContextService.getContext().getVariables());
    jmeter.setEngine(group.worker.engine);
    jmeter.setOnErrorStopTest(element.getOnErrorStopTest());
    jmeter.setOnErrorStopTestNow(element.getOnErrorStopTestNow());
    jmeter.setOnErrorStopThread(element.getOnErrorStopThread());
    jmeter.setOnErrorStartNextLoop(element.getOnErrorStartNextLoop());
    long endMs = group.schedule.endsMs[number];
    jmeter.setScheduled(endMs != Schedule.NEVER);
    if (endMs != Schedule.NEVER) jmeter.setEndTime(System.currentTimeMillis() + Math.round(endMs - group.elapsedMs()));
    thread = new Thread(this::run, jmeter.getThreadName());
  }

  /** Stops the thread after its current sample, and ends a pause at once. */
  synchronized void dismiss() {
    if (isDismissed) return;
    hasMoved = true;
    isDismissed = true;
    jmeter.stop();
    if (!isSampling) thread.interrupt();
  }

  /** Interrupts the thread and records nothing more, because a sample that a stop cuts off is no failure of the target. */
  void cutOff() {
    isCutOff = true;
    interrupt();
  }

  void interrupt() {
    dismiss();
    jmeter.interrupt();
    thread.interrupt();
  }

  /**
   * Counts one use of a data file or counter by this thread, and returns the number of earlier uses. The count restarts
   * with each loop if the group has a fixed number of loops.
   */
  long count(Sequence sequence) {
    return counts.merge(sequence, 1L, Long::sum) - 1;
  }

  /** Waits for the number of a row. If the thread has just moved here, its numbers may not have arrived yet. */
  JsonNode await(Numbers numbers) {
    waitsSinceMs = Link.nowMs();
    JsonNode taken = numbers.take(() -> {
      if (isBlocked() && group.hasMoved(number)) throw leave();
      pause(numbers);
    });
    waitsSinceMs = Double.POSITIVE_INFINITY;
    return taken;
  }

  /**
   * Returns the name of the sample that the thread waits for, with the time for which it has stood still, or with 0 if it is
   * moving now. A thread that waits for an HTTP response uses CPU time only when bytes move.
   */
  synchronized Optional<List<Object>> waiting(double nowMs) {
    if (!isSampling || isCutOff || nowMs - sampleStartMs < MIN_AGE_MS) return Optional.empty();
    long beforeNs = cpuNs;
    @SuppressWarnings("deprecation") // Java 17 has no `threadId`.
    long id = thread.getId();
    cpuNs = isHttp ? ManagementFactory.getThreadMXBean().getThreadCpuTime(id) : 0;
    if (beforeNs > 0 && cpuNs != beforeNs) movedMs = nowMs;
    return Optional.of(List.of(Results.clipped(samplerName), nowMs - movedMs));
  }

  boolean isBlocked() {
    return Link.nowMs() >= waitsSinceMs + BLOCKED_MS;
  }

  private void run() {
    CURRENT.set(this);
    waits.watchThisThread();
    try {
      jmeter.run();
      if (!hasStarted) throw new Main.Refusal("it could not be started, and the log says why");
    } catch (Throwable error) {
      death = error;
    }
    boolean hasWorked = death == null && !hasMoved && hasSampledInLoop;
    if (held != null && !group.isOpen() && !group.hasLoops) held.settle(Link.nowMs() - loopStartMs);
    endLoop(hasWorked && group.elapsedMs() < group.schedule.endsMs[number] - WAIT_MS);
    if (death != null) group.worker.died(group, actor, death);
    endedAtMs = Link.nowMs();
  }

  private void beginLoop() {
    // JMeter still asks for the next sampler after it has stopped a thread, as in a pause that outlasts the group.
    if (!Failable.getAsBoolean(() -> IS_RUNNING.getBoolean(jmeter))) throw new JMeterStopThreadException();
    endLoop(true);
    awaitLease();
    boolean isShared = group.isDivided && !group.isOpen();
    if (isShared && (hasTakenLastLoop || mustLeave())) throw leave();
    if (group.scenario >= 0 && group.worker.allowed != null) awaitCeilings(isShared);
    if (isShared && group.hasLoops) takeLoop();
    hasSampledInLoop = false;
    actor.iteration++;
    loopStartMs = Link.nowMs();
    group.worker.results.loopStarted(group.scenario);
  }

  private boolean mustLeave() {
    return group.worker.isEnding || (!group.hasLoops && group.hasMoved(number));
  }

  private void awaitCeilings(boolean isShared) {
    Worker worker = group.worker;
    Ceilings ceilings = worker.ceilings;
    if (held == null) held = new HeldLoops(ceilings);
    synchronized (ceilings) {
      for (String kind; (kind = ceilings.begin(worker.allowed, worker.shareOf(null))) != null;) {
        if (isShared && mustLeave()) throw leave();
        double sinceMs = Link.nowMs();
        pause(ceilings);
        held.onWait(kind, Link.nowMs() - sinceMs);
      }
    }
    isAdmitted = true;
  }

  private void takeLoop() {
    Numbers loops = group.loopsOf(number);
    long version = group.worker.rangesVersion;
    JsonNode taken = loops.take(() -> {
      if (group.worker.isEnding) throw leave();
      pause(loops);
    });
    if (taken == null) {
      foundNoLoopIn = version;
      throw leave();
    }
    loop = taken.get(1).asLong() / group.schedule.threads;
    hasTakenLastLoop = loop == group.schedule.loops - 1;
    counts.clear();
  }

  private void endLoop(boolean isComplete) {
    if (isAdmitted) group.worker.ceilings.end();
    double loopMs = Link.nowMs() - loopStartMs;
    if (held != null && group.isOpen()) held.endArrival(loopMs);
    else if (isAdmitted && isComplete && !Double.isNaN(loopMs)) held.onLoop(loopMs);
    isAdmitted = false;
    if (!Double.isNaN(loopStartMs))
      group.worker.results.loopEnded(group.scenario, isComplete ? loopMs : -1);
    loopStartMs = Double.NaN;
  }

  private void awaitLease() {
    while (group.scenario >= 0 && Link.nowMs() >= group.worker.leaseUntilMs)
      synchronized (this) {
        pause(this);
      }
  }

  private void pause(Object monitor) {
    if (isDismissed) throw leave();
    if (group.elapsedMs() >= group.schedule.endsMs[number]) throw new JMeterStopThreadException();
    try {
      monitor.wait(WAIT_MS);
    } catch (InterruptedException interrupted) {
      throw leave();
    }
  }

  private JMeterStopThreadException leave() {
    hasMoved = true;
    return new JMeterStopThreadException();
  }

  /** Replaces the thread group in this thread's copy of the plan. */
  @SuppressWarnings("serial")
  private final class Root extends ThreadGroup implements NoThreadClone, ThreadListener, SampleMonitor {
    Root() {
      LoopController controller = new LoopController();
      int loops = group.hasLoops ? LoopController.INFINITE_LOOP_COUNT : group.schedule.loops;
      controller.setLoops(group.isOpen() ? 1 : loops);
      controller.setName(group.element.getName());
      setName(group.element.getName());
      setSamplerController(controller);
      setRunningVersion(true);
    }

    /** JMeter calls listeners in reverse order, so `beginLoop` runs first and can stop before a CSV row is read. */
    @Override
    public void threadStarted() {
      hasStarted = true;
      addIterationListener(event -> beginLoop());
    }

    @Override
    public void threadFinished() {}

    /** Records exceptions in `death`, because JMeter would only log them and end the thread normally. */
    @Override
    public Sampler next() {
      try {
        return super.next();
      } catch (JMeterStopThreadException | JMeterStopTestException | JMeterStopTestNowException stop) {
        throw stop;
      } catch (RuntimeException | JMeterError error) {
        death = error;
        throw new JMeterStopThreadException();
      }
    }

    @Override
    public void sampleStarting(Sampler sampler) {
      awaitLease();
      synchronized (User.this) {
        if (isDismissed || group.worker.isStopping) throw leave();
        hasSampledInLoop = true;
        actor.onSampleStarting();
        isSampling = !(sampler instanceof TestAction);
        samplerName = sampler.getName();
        isHttp = sampler.getClass().getSimpleName().startsWith("HTTPSampler");
        sampleStartMs = Link.nowMs();
        movedMs = sampleStartMs;
        cpuNs = 0;
      }
    }

    @Override
    public void sampleEnded(Sampler sampler) {
      synchronized (User.this) {
        isSampling = false;
      }
    }
  }
}
