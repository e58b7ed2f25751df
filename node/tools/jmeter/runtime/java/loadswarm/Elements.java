// Some JMeter elements share state among all threads. This file replaces them with versions that work swarm-wide.

package loadswarm;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.text.DecimalFormat;
import java.util.*;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.apache.commons.lang3.function.Failable;
import org.apache.commons.lang3.math.NumberUtils;
import org.apache.commons.lang3.reflect.*;
import org.apache.jmeter.config.*;
import org.apache.jmeter.control.*;
import org.apache.jmeter.engine.event.*;
import org.apache.jmeter.engine.util.*;
import org.apache.jmeter.functions.*;
import org.apache.jmeter.modifiers.CounterConfig;
import org.apache.jmeter.reporters.ResultSaver;
import org.apache.jmeter.samplers.*;
import org.apache.jmeter.save.CSVSaveService;
import org.apache.jmeter.testbeans.TestBeanHelper;
import org.apache.jmeter.testelement.*;
import org.apache.jmeter.threads.*;
import org.apache.jmeter.timers.ConstantThroughputTimer;
import org.apache.jmeter.timers.Timer;
import org.apache.jmeter.timers.poissonarrivals.*;
import org.apache.jmeter.util.JMeterUtils;
import org.apache.jorphan.util.*;

@SuppressWarnings("serial")
public final class Elements {
  /** A cache of the data files that have been read. It is cleared for each phase, because setup may write files. */
  static final Map<Object, Table> TABLES = new ConcurrentHashMap<>();

  private Elements() {}

  /** Returns the element that a thread uses in place of `node`. Most nodes of the plan are returned unchanged. */
  static Object replace(Object node, User user) {
    Sequence sequence = user.group.sequences.get(node);
    if (sequence != null && node instanceof CSVDataSet csv) return new Rows((CSVDataSet) csv.clone(), sequence, user);
    if (sequence != null && node instanceof CounterConfig counter) return new Counter(counter, sequence, user);
    if (sequence != null && node instanceof ThroughputController own)
      return new Quota((TestElement) own.clone(), sequence, user);
    if (sequence != null && node instanceof RandomVariableConfig random) return new Seeded(random, sequence, user);
    if (sequence != null && node instanceof ResultSaver saver)
      return new Listener(event -> save(saver, event.getResult(), 0, sequence, user));
    Integer backend = user.group.worker.script.forwarded.get(node);
    if (backend != null) return new Listener(event -> Backends.forward(backend, event.getResult()));
    if (!user.group.isDivided) return node;
    if (node instanceof PreciseThroughputTimer timer)
      return new PreciseTimer((PreciseThroughputTimer) timer.clone(), user);
    boolean isForAllThreads = node instanceof ConstantThroughputTimer timer && timer.getCalcMode() > 0;
    return isForAllThreads ? new ConstantTimer((ConstantThroughputTimer) ((TestElement) node).clone(), user) : node;
  }

  private static JMeterVariables variables() {
    return JMeterContextService.getContext().getVariables();
  }

  /** The base class of the replacement elements. Each thread gets its own instance, so JMeter need not clone them. */
  private abstract static class Own extends AbstractTestElement implements NoThreadClone {}

  static final class Listener extends Own implements SampleListener {
    private final Consumer<SampleEvent> onSample;

    Listener(Consumer<SampleEvent> onSample) {
      this.onSample = onSample;
    }

    @Override
    public void sampleOccurred(SampleEvent event) {
      onSample.accept(event);
    }

    @Override
    public void sampleStarted(SampleEvent event) {}

    @Override
    public void sampleStopped(SampleEvent event) {}
  }

  /** Saves a response and its parts under numbers of the swarm. Returns the index of the next part. */
  private static int save(ResultSaver saver, SampleResult result, int index, Sequence sequence, User user) {
    Failable.run(() -> {
      if ((Boolean) MethodUtils.invokeMethod(saver, true, "ignoreSampler", result)) return;
      long number = sequence.take(user);
      synchronized (saver) {
        FieldUtils.writeField(saver, "sequenceNumber", number, true);
        MethodUtils.invokeMethod(saver, true, "saveSample", result, index);
      }
    });
    int next = index + 1;
    for (SampleResult part : result.getSubResults()) next = save(saver, part, next, sequence, user);
    return next;
  }

  private static String formatted(long value, String format) {
    try {
      return format.isEmpty() ? Long.toString(value) : new DecimalFormat(format).format(value);
    } catch (IllegalArgumentException invalid) {
      // Like JMeter, fall back to the plain number if the format is invalid.
      return Long.toString(value);
    }
  }

  /** Replaces a Random Variable whose threads share a seeded generator. Each thread skips the draws of the others. */
  private static final class Seeded extends Own implements LoopIterationListener {
    private final RandomVariableConfig config;
    private final Sequence sequence;
    private final User user;
    private Random random;
    private long drawn = Long.MAX_VALUE;

    Seeded(RandomVariableConfig config, Sequence sequence, User user) {
      this.config = config;
      this.sequence = sequence;
      this.user = user;
    }

    @Override
    public void iterationStart(LoopIterationEvent event) {
      long min = NumberUtils.toLong(config.getPropertyAsString("minimumValue"));
      long max = NumberUtils.toLong(config.getPropertyAsString("maximumValue"));
      if (min > max) return;
      int range = max - min < 0 ? Integer.MAX_VALUE : (int) Math.min(max - min, Integer.MAX_VALUE - 1) + 1;
      long number = sequence.take(user);
      if (number < drawn) {
        random = new Random(config.getPropertyAsLong("randomSeed"));
        drawn = 0;
      }
      while (drawn++ < number) random.nextInt(range);
      String text = formatted(min + random.nextInt(range), config.getPropertyAsString("outputFormat"));
      variables().put(config.getPropertyAsString("variableName"), text);
    }
  }

  private static final class Rows extends Own implements LoopIterationListener {
    private final CSVDataSet csv;
    private final Sequence sequence;
    private final User user;
    private Table table;
    private String[] names;

    Rows(CSVDataSet csv, Sequence sequence, User user) {
      this.csv = csv;
      this.sequence = sequence;
      this.user = user;
    }

    @Override
    public void iterationStart(LoopIterationEvent event) {
      if (table == null) open();
      long number = sequence.take(user);
      Table.Row row = Failable.get(() -> table.row(number, csv.getRecycle()));
      // If each thread reads the file from its start, a late row does not make the early ones less common.
      user.actor.use(table, row, sequence.isPerThread ? number + 1 : Long.MAX_VALUE);
      String[] values = row.values();
      for (int i = 0; i < names.length && i < values.length; i++) variables().put(names[i].trim(), values[i]);
      if (values.length > 0) return;
      if (csv.getStopThread()) throw new JMeterStopThreadException("End of file: " + csv.getFilename());
      for (String name : names)
        variables().put(name.trim(), JMeterUtils.getPropDefault("csvdataset.eofstring", "<EOF>"));
    }

    private void open() {
      TestBeanHelper.prepare(csv);
      String file = csv.getFilename().trim();
      sequence.checkFile(file, user);
      String delimiter = csv.getDelimiter().isEmpty() ? ","
          : csv.getDelimiter().equals("\\t")          ? "\t"
                                                      : csv.getDelimiter();
      boolean hasNames = csv.getVariableNames() != null && !csv.getVariableNames().isEmpty();
      boolean hasHeader = !hasNames || csv.isIgnoreFirstLine();
      Object key = Arrays.asList(file, csv.getFileEncoding(), delimiter, csv.getQuotedData(), hasHeader);
      table = TABLES.computeIfAbsent(key, unused -> new Table(csv, delimiter, hasHeader));
      try {
        names = hasNames ? JOrphanUtils.split(csv.getVariableNames(), ",")
                         : CSVSaveService.csvSplitString(table.header, delimiter.charAt(0));
      } catch (IOException error) {
        throw new UncheckedIOException(error);
      }
    }
  }

  private static final class Counter extends Own implements LoopIterationListener {
    private final CounterConfig counter;
    private final Sequence sequence;
    private final User user;

    Counter(CounterConfig counter, Sequence sequence, User user) {
      this.counter = counter;
      this.sequence = sequence;
      this.user = user;
    }

    @Override
    public void iterationStart(LoopIterationEvent event) {
      long start = counter.getStart();
      long end = counter.getEnd();
      long step = counter.getIncrement();
      long number = start > end ? 0 : sequence.take(user);
      if (step > 0 && start <= end && end != Long.MAX_VALUE) number %= (end - start) / step + 1;
      variables().put(counter.getVarName(), formatted(start + number * step, counter.getFormat()));
    }
  }

  /** Replaces the function `__counter`. JMeter creates one instance for each call in the plan. */
  public static final class CounterFunction extends IterationCounter {
    /** Collects the instances that JMeter creates while it compiles one element of the plan. */
    static List<CounterFunction> created;
    Sequence sequence;
    private List<CompoundVariable> parameters;

    public CounterFunction() {
      if (created != null) created.add(this);
    }

    @Override
    public void setParameters(Collection<CompoundVariable> given) throws InvalidVariableException {
      super.setParameters(given);
      parameters = List.copyOf(given);
    }

    boolean isPerThread() {
      return Boolean.parseBoolean(parameters.get(0).execute());
    }

    @Override
    public String execute(SampleResult previous, Sampler sampler) throws InvalidVariableException {
      User user = User.CURRENT.get();
      if (sequence == null || user == null) return super.execute(previous, sampler);
      String value = Long.toString(sequence.take(user) + 1);
      String name = parameters.size() > 1 ? parameters.get(1).execute().trim() : "";
      if (!name.isEmpty()) variables().put(name, value);
      return value;
    }
  }

  /** Replaces the Throughput Controller. */
  private static final class Quota extends GenericController implements NoThreadClone, LoopIterationListener {
    private final TestElement settings;
    private final Sequence sequence;
    private final User user;
    private boolean runs;
    private boolean isSpent;

    Quota(TestElement settings, Sequence sequence, User user) {
      this.settings = settings;
      this.sequence = sequence;
      this.user = user;
      setName(Script.written(settings.getProperty(TestElement.NAME)));
    }

    @Override
    public void iterationStart(LoopIterationEvent event) {
      if (isSpent) return;
      long number = sequence.take(user);
      if (settings.getPropertyAsInt("ThroughputController.style") == ThroughputController.BYNUMBER) {
        runs = number < settings.getPropertyAsInt("ThroughputController.maxThroughput");
        isSpent = !runs;
      } else runs = runsAmong(number + 1) > runsAmong(number);
    }

    /** Returns how many of the first `count` visits run the controller's children. Halves round down, as in JMeter. */
    private double runsAmong(long count) {
      double percent = Math.min(100, settings.getPropertyAsFloat("ThroughputController.percentThroughput"));
      return Math.ceil(percent * count / 100 - 0.5);
    }

    @Override
    public Sampler next() {
      return runs ? super.next() : null;
    }

    @Override
    public boolean isDone() {
      return isSpent || subControllersAndSamplers.isEmpty();
    }
  }

  /** Replaces the Constant Throughput Timer. Runs JMeter's timer at this process's fraction of the total rate. */
  private static final class ConstantTimer extends Own implements Timer {
    private final ConstantThroughputTimer total;
    private final ConstantThroughputTimer own = new ConstantThroughputTimer();
    private final User user;
    private double carriedMs = Math.random();

    ConstantTimer(ConstantThroughputTimer total, User user) {
      this.total = total;
      this.user = user;
      own.setCalcMode(total.getCalcMode());
    }

    @Override
    public long delay() {
      var mode = ConstantThroughputTimer.Mode.values()[own.getCalcMode()];
      boolean isForGroup = mode == ConstantThroughputTimer.Mode.AllActiveThreadsInCurrentThreadGroup
          || mode == ConstantThroughputTimer.Mode.AllActiveThreadsInCurrentThreadGroup_Shared;
      double perMinute = user.group.factor * total.getThroughput();
      double intervalMs = 60_000 / (perMinute * user.group.worker.shareOf(isForGroup ? user.group : null));
      // JMeter's shared modes round each interval to a millisecond. Carry the remainder, or the rate drifts.
      if (mode.compareTo(ConstantThroughputTimer.Mode.AllActiveThreads_Shared) >= 0 && Double.isFinite(intervalMs)) {
        carriedMs += intervalMs;
        intervalMs = Math.floor(carriedMs);
        carriedMs -= intervalMs;
      }
      // The other modes multiply the interval by JMeter's count of threads, which may include those of other agents.
      int all = isForGroup ? user.group.visible.getNumberOfThreads() : JMeterContextService.getNumberOfThreads();
      int others = isForGroup ? user.group.otherThreads : user.group.worker.shared.otherThreads;
      if (mode.compareTo(ConstantThroughputTimer.Mode.AllActiveThreads_Shared) < 0)
        intervalMs *= Math.max(1.0, all - others) / Math.max(1, all);
      own.setThroughput(60_000 / intervalMs);
      return own.delay();
    }
  }

  private static final class PreciseTimer extends Own implements Timer {
    private final PreciseThroughputTimer timer;
    private final User user;

    PreciseTimer(PreciseThroughputTimer timer, User user) {
      this.timer = timer;
      this.user = user;
    }

    @Override
    public long delay() {
      TestBeanHelper.prepare(timer);
      Group group = user.group;
      synchronized (group) {
        if (group.arrivals == null) group.arrivals = new Arrivals(group, timer);
        double atMs = group.arrivals.next(group.factor * timer.getThroughput() / timer.getThroughputPeriod());
        if (atMs >= group.schedule.endsMs[user.number]) throw new JMeterStopThreadException();
        return Math.max(0, Math.round(atMs - group.elapsedMs()));
      }
    }
  }

  /** Generates random sample times that are identical on all agents, and assigns them to active threads round-robin. */
  static final class Arrivals {
    /** The list of active threads is recomputed at this interval. */
    private static final int LIST_EVERY_MS = 100;
    private final Group group;
    private final ConstantPoissonProcessGenerator events;
    /** This timer is used only to hold the rate per second, because `events` reads its rate from a timer. */
    private final PreciseThroughputTimer perSecond = new PreciseThroughputTimer();
    private long count;
    private long listed = -1;
    private int[] active;

    Arrivals(Group group, PreciseThroughputTimer timer) {
      this.group = group;
      Long seed = timer.getRandomSeed();
      long shared = seed == null || seed == 0 ? 2 * (group.worker.seed + group.number) + 1 : seed;
      events = new ConstantPoissonProcessGenerator(
          perSecond, timer.getBatchSize(), timer.getBatchThreadDelay(), timer, shared, false);
    }

    double next(double rate) {
      perSecond.setThroughput(rate);
      for (;;) {
        int[] owned = group.owned;
        // All threads have moved to other agents, so pace the last loop at the rate of a single thread.
        if (owned.length == 0) return group.elapsedMs() + 1000 * group.schedule.threads / rate;
        double atMs = 1000 * events.next();
        long number = count++;
        if (atMs >= group.schedule.endMs) return atMs;
        // Skip the times at which this process could not send, because catching up on them would be a burst.
        if (atMs < Math.max(group.ownedSinceMs, group.worker.renewedAtMs - group.startMs)) continue;
        if ((long) atMs / LIST_EVERY_MS != listed) {
          listed = (long) atMs / LIST_EVERY_MS;
          active = group.schedule.activeAt(listed * LIST_EVERY_MS);
        }
        int thread =
            active.length == 0 ? (int) (number % group.schedule.threads) : active[(int) (number % active.length)];
        if (Arrays.binarySearch(owned, thread) >= 0) return atMs;
      }
    }
  }
}
