// Computes when each thread of a group starts and stops, in the same way as JMeter or the group's plug-in.
//
// In JMeter, an Open Model group starts a new thread for each arrival. Here the arrivals are assigned round-robin to a
// fixed set of thread numbers and treated as their loops. They can then move between agents like other loops.

package loadswarm;

import java.lang.reflect.Method;
import java.util.*;
import java.util.stream.*;
import org.apache.commons.lang3.function.Failable;
import org.apache.jmeter.control.LoopController;
import org.apache.jmeter.testelement.TestStateListener;
import org.apache.jmeter.threads.*;
import org.apache.jmeter.threads.ThreadGroup;
import org.apache.jmeter.threads.openmodel.*;
import org.apache.jorphan.collections.ListedHashTree;

final class Schedule {
  static final long NEVER = Long.MAX_VALUE;
  private static final Set<Class<?>> STOCK = Set.of(ThreadGroup.class, SetupThreadGroup.class, PostThreadGroup.class);
  private static final String CONCURRENCY = "com.blazemeter.jmeter.threads.concurrency.ConcurrencyThreadGroup";
  private static final Set<String> SELF_SCHEDULING =
      Set.of("kg.apc.jmeter.threads.UltimateThreadGroup", "kg.apc.jmeter.threads.SteppingThreadGroup");
  /** The same limit as in plan/format.ts. It is checked here too, before the arrays are allocated. */
  private static final int MAX_THREADS = 1_000_000;
  /** The number of arrivals is limited because every agent holds the time of each one. */
  private static final int MAX_ARRIVALS = 10_000_000;
  /**
   * An Open Model group's `threads` stays between MIN_TURNS and MAX_TURNS. Fewer threads would divide unevenly among
   * agents, and more threads would lose more arrivals in a crash.
   */
  private static final int MIN_TURNS = 10;
  private static final int MAX_TURNS = 1000;
  private static final int ARRIVALS_PER_TURN = 2;

  final int threads;
  /** The time of each arrival in an Open Model group. Null for other kinds of group. */
  long[] arrivalsMs;
  /** The highest rate of an Open Model group, per second. */
  private double peakRate;
  /** The number of loops per thread, or negative if the threads loop until their time is over. */
  final int loops;
  final long[] startsMs;
  final long[] endsMs;
  final long endMs;
  /** True if the group starts a replacement whenever a thread stops. */
  final boolean replacesThreads;
  private final AbstractThreadGroup group;

  /** All agents draw the same random arrivals from `seed`. The number of arrivals does not depend on the seed. */
  Schedule(AbstractThreadGroup group, long seed, double factor) {
    this.group = group;
    String kind = group.getClass().getName();
    replacesThreads = kind.equals(CONCURRENCY);
    if (group instanceof OpenModelThreadGroup open) {
      ThreadSchedule steps = Failable.get(() -> ThreadScheduleUtils.ThreadSchedule(open.getScheduleString()));
      drawArrivals(multiplied(steps, factor), open.getRandomSeed() == 0 ? seed : open.getRandomSeed());
      int turns = (int) Math.max(MIN_TURNS, Math.min(MAX_TURNS, peakRate / ARRIVALS_PER_TURN));
      threads = Math.min(arrivalsMs.length, turns);
      loops = threads == 0 ? 0 : (arrivalsMs.length + threads - 1) / threads;
      endMs = Math.round(1000 * steps.getTotalDuration());
      startsMs = new long[threads];
      endsMs = new long[threads];
      Arrays.fill(endsMs, endMs);
      return;
    }
    if (!STOCK.contains(group.getClass()) && !replacesThreads && !SELF_SCHEDULING.contains(kind))
      throw refusal("it is of the kind " + group.getClass().getSimpleName());
    if (replacesThreads && Script.written(group.getProperty("TargetLevel")).contains("__tstFeedback"))
      throw refusal("its number of threads follows the feedback of a timer");
    loops = replacesThreads ? -1 : loopsOf((LoopController) group.getSamplerController().clone());
    int written = loops == 0 ? 0 : Math.max(0, group.getNumThreads());
    // This rounds as `scaledVus` in plan/schedule/vu-time.ts does.
    threads = written == 0 ? 0 : Math.max(1, (int) (written * factor + 0.5));
    if (threads > MAX_THREADS) throw refusal("it has more than " + MAX_THREADS + " threads");
    startsMs = new long[threads];
    endsMs = new long[threads];
    try {
      if (group instanceof ThreadGroup stock) scheduleStock(stock);
      else if (replacesThreads) scheduleConcurrency();
      else askPlugIn(written);
    } catch (ReflectiveOperationException error) {
      throw refusal(Main.reasonOf(error));
    }
    endMs = Arrays.stream(endsMs).max().orElse(0);
  }

  long totalLoops() {
    return arrivalsMs != null ? arrivalsMs.length : (long) threads * loops;
  }

  boolean isActive(int thread, double atMs) {
    return startsMs[thread] <= atMs && atMs < endsMs[thread];
  }

  int[] activeAt(double atMs) {
    return IntStream.range(0, threads).filter(thread -> isActive(thread, atMs)).toArray();
  }

  /** Returns the thread count over time as (time, count) points, between which it is roughly linear. */
  List<long[]> curve() {
    TreeMap<Long, Integer> changes = new TreeMap<>();
    for (int thread = 0; thread < threads; thread++) {
      if (startsMs[thread] >= endsMs[thread]) continue;
      changes.merge(startsMs[thread], 1, Integer::sum);
      changes.merge(endsMs[thread], -1, Integer::sum);
    }
    List<long[]> points = new ArrayList<>();
    long[] last = null;
    for (var change : changes.headMap(endMs).entrySet()) {
      long atMs = change.getKey();
      if (last != null && atMs - 1 > last[0]) points.add(new long[] {atMs - 1, last[1]});
      last = new long[] {atMs, (last == null ? 0 : last[1]) + change.getValue()};
      points.add(last);
    }
    return simplified(points);
  }

  /** Simplifies the curve with the Ramer-Douglas-Peucker algorithm, to within one thread or 2 %. */
  private List<long[]> simplified(List<long[]> points) {
    if (points.size() < 3) return points;
    long[] first = points.get(0);
    long[] last = points.get(points.size() - 1);
    double slope = (double) (last[1] - first[1]) / (last[0] - first[0]);
    double largest = Math.max(1, threads / 50.0);
    int farthest = 0;
    for (int i = 1; i < points.size() - 1; i++) {
      double distance = Math.abs(points.get(i)[1] - first[1] - slope * (points.get(i)[0] - first[0]));
      if (distance > largest) farthest = i;
      largest = Math.max(largest, distance);
    }
    if (farthest == 0) return List.of(first, last);
    List<long[]> kept = new ArrayList<>(simplified(points.subList(0, farthest + 1)));
    kept.remove(kept.size() - 1);
    kept.addAll(simplified(points.subList(farthest, points.size())));
    return kept;
  }

  private static ThreadSchedule multiplied(ThreadSchedule written, double factor) {
    List<ThreadScheduleStep> steps = new ArrayList<>(written.getSteps());
    steps.replaceAll(step -> step instanceof ThreadScheduleStep.RateStep rate
        ? new ThreadScheduleStep.RateStep(factor * rate.getRate()) : step);
    return new ThreadSchedule() {
      @Override
      public List<ThreadScheduleStep> getSteps() {
        return steps;
      }

      @Override
      public double getTotalDuration() {
        return written.getTotalDuration();
      }
    };
  }

  /** Sets `arrivalsMs` and `peakRate`. */
  private void drawArrivals(ThreadSchedule schedule, long seed) {
    List<ThreadScheduleStep> steps = schedule.getSteps();
    double rate = 0;
    double count = 0;
    for (int i = 0; i < steps.size(); i++) {
      if (steps.get(i) instanceof ThreadScheduleStep.RateStep step) rate = step.getRate();
      peakRate = Math.max(peakRate, rate);
      if (!(steps.get(i) instanceof ThreadScheduleStep.ArrivalsStep step)) continue;
      var next = steps.get(Math.min(i + 1, steps.size() - 1));
      double endRate = next instanceof ThreadScheduleStep.RateStep end ? end.getRate() : rate;
      count += step.getDuration() * (rate + endRate) / 2;
    }
    if (count > MAX_ARRIVALS) throw refusal("it has more than " + MAX_ARRIVALS + " arrivals");
    LongStream.Builder times = LongStream.builder();
    var seconds = new ThreadScheduleProcessGenerator(new Random(seed), schedule);
    while (seconds.hasNext()) times.add(Math.round(1000 * seconds.nextDouble()));
    arrivalsMs = times.build().toArray();
  }

  private static int loopsOf(LoopController controller) {
    int loops = controller.getLoops();
    return loops > 0 && controller.get(controller.getSchema().getContinueForever()) ? -1 : loops;
  }

  private void scheduleStock(ThreadGroup stock) {
    boolean isTimed = stock.getScheduler();
    long delayMs = isTimed ? 1000 * stock.getDelay() : 0;
    long durationMs = 1000 * stock.getDuration();
    if (isTimed && threads > 0 && (delayMs < 0 || durationMs <= 0))
      throw new Main.Refusal(
          "the thread group " + group.getName() + " has a scheduler, but no valid delay and duration");
    double rampMs = 1000.0 * Math.max(0, stock.getRampUp());
    Arrays.setAll(startsMs, thread -> delayMs + Math.round(thread * rampMs / threads));
    Arrays.fill(endsMs, isTimed ? delayMs + durationMs : NEVER);
  }

  private void scheduleConcurrency() throws ReflectiveOperationException {
    if (number("getIterationsLimitAsLong") > 0) throw refusal("it has a limit of iterations");
    double rampMs = 1000.0 * number("getRampUpSeconds");
    long steps = number("getStepsAsLong");
    for (int thread = 0; thread < threads; thread++) {
      // The plug-in rounds its target concurrency, so thread n starts when the target reaches n + 0.5.
      double part = (thread + 0.5) / threads;
      startsMs[thread] = Math.round(rampMs * (steps > 0 ? (Math.ceil(part * steps) - 1) / steps : part));
    }
    Arrays.fill(endsMs, Math.round(rampMs) + 1000 * number("getHoldSeconds"));
  }

  private long number(String getter) throws ReflectiveOperationException {
    return (Long) group.getClass().getMethod(getter).invoke(group);
  }

  /** The plug-in knows only the `written` threads, so each of ours gets the times of the one at its place. */
  private void askPlugIn(int written) throws ReflectiveOperationException {
    if (group instanceof TestStateListener listener) listener.testStarted();
    Method schedule = group.getClass().getDeclaredMethod("scheduleThread", JMeterThread.class, long.class);
    schedule.setAccessible(true);
    JMeterThread probe = new JMeterThread(new ListedHashTree(new LoopController()), null, null);
    for (int thread = 0, asked = 0; thread < threads; thread++) {
      // A plug-in keeps its position between calls, so it must be asked for every thread in order.
      for (; asked <= (thread + 0.5) * written / threads; asked++) {
        probe.setThreadNum(asked);
        schedule.invoke(group, probe, 0L);
      }
      startsMs[thread] = probe.getStartTime();
      endsMs[thread] = probe.getEndTime();
    }
  }

  private Main.Refusal refusal(String why) {
    return new Main.Refusal("the thread group " + group.getName() + " cannot be divided among agents, because " + why);
  }
}
