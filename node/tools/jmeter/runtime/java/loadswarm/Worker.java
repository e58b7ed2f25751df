// Runs a plan's setup, this agent's part of its load, and its teardown on the agent's orders
// (engine/child/contract.ts).

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.*;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.commons.lang3.reflect.FieldUtils;
import org.apache.jmeter.engine.StandardJMeterEngine;
import org.apache.jmeter.reporters.ResultCollector;
import org.apache.jmeter.testbeans.TestBeanHelper;
import org.apache.jmeter.testelement.*;
import org.apache.jmeter.threads.JMeterContextService;
import org.apache.jorphan.collections.HashTree;

final class Worker {
  /** The main loop runs at this interval, so a thread may start up to this much too late. */
  private static final int TURN_MS = 10;
  private static final int BATCH_MS = 250;
  /** Threads are interrupted this long before the agent would kill the process. They then have half of it to end. */
  private static final int CLOSING_MS = 1500;
  /** A batch lists this many of the samples that wait for the target. More would only make it larger. */
  private static final int MAX_WAITING_LISTED = 1000;
  /** The process counts as saturated if its threads spend this fraction of their time waiting for a CPU core. */
  private static final double MAX_WAITING = 0.2;
  /** If threads outlast the end by this much, the other agents are asked whether "Stop Test Now" was the cause. */
  private static final int LINGER_MS = 500;

  final Results results;
  final Script script;
  final SharedValues shared;
  final long seed;
  final Ceilings ceilings = new Ceilings();
  /** The ceilings of the swarm, or null if it has none. */
  volatile JsonNode allowed;
  /** The engine that elements and scripts call to stop the test. */
  final StandardJMeterEngine engine = new StandardJMeterEngine() {
    @Override
    public synchronized void stopTest(boolean now) {
      isStopping = true;
      messages.add(Link.JSON.createObjectNode().put("kind", "stopTest").put("now", now));
    }
  };
  /** The elements that plug-ins have replaced in the engine's tree, as the Parallel Controller does with cookie managers. */
  final Map<Object, Object> substitutes = new IdentityHashMap<>();
  volatile double leaseUntilMs = Double.NEGATIVE_INFINITY;
  /** When the lease was last renewed after it had lapsed. */
  volatile double renewedAtMs = Double.NEGATIVE_INFINITY;
  volatile boolean isEnding;
  /** True from a stop of the test until teardown. No thread begins a sample then. */
  volatile boolean isStopping;
  volatile long rangesVersion = -1;
  /** The agent's answers to `exchangeFiles`. */
  private final Semaphore exchanged = new Semaphore(0);
  private final SetupData setupData;
  private final BlockingQueue<JsonNode> messages = new LinkedBlockingQueue<>();
  private final Collection<TestStateListener> listeners;
  /** The setup or teardown groups that have not ended yet. The groups in one list run concurrently. */
  private final Deque<List<Group>> steps = new ArrayDeque<>();
  private String phase;
  private double phaseAtMs;
  private volatile String phaseError;
  private volatile JsonNode users;
  private Object sentHolds;
  private long idleVersion = -1;
  private double endedAtMs;
  private boolean hasQuit;
  private boolean isLoadOver;
  private double endByMs;
  private double batchAtMs = Link.nowMs();
  private double cpuMs;

  Worker(Script script, JsonNode setup) throws IOException, ReflectiveOperationException {
    this.script = script;
    if (!Link.isSame(script.layout(), setup.get("layout")))
      throw new Main.Refusal("its JMeter finds other thread groups in the plan than the command's did: "
          + Link.JSON.valueToTree(script.layout()));
    results = new Results(setup.get("results").asBoolean(), setup.path("backendHeader").textValue(),
        new Sightings(setup.get("sightings")));
    seed = setup.get("seed").asLong();
    for (List<Group> groups : List.of(script.setup, script.leading, script.load, script.teardown))
      for (Group group : groups) group.worker = this;
    listeners = new ArrayList<>(Script.search(script.tree, TestStateListener.class));
    listeners.removeIf(script.forwarded::containsKey);
    redirectWriters(setup.get("outputs"));
    FieldUtils.writeField(engine, "test", script.tree, true);
    for (TestStateListener listener : listeners) {
      TestBeanHelper.prepare((TestElement) listener);
      listener.testStarted();
    }
    for (ResultCollector writer : script.writers)
      if (FieldUtils.readField(writer, "out", true) instanceof PrintWriter file)
        FieldUtils.writeField(writer, "out", new CsvFormula(file, writer.getSaveConfig().getDelimiter()), true);
    noteSubstitutes(script.tree, (HashTree) FieldUtils.readField(engine, "test", true));
    JMeterContextService.getContext().setSamplingStarted(true);
    setupData = new SetupData(script, setup);
    shared = new SharedValues(setupData, setup.get("sharesValues").asBoolean());
  }

  private void noteSubstitutes(HashTree before, HashTree after) {
    if (before == after) return;
    Object[] ours = before.getArray(), theirs = after.getArray();
    if (ours.length != theirs.length)
      throw new Main.Refusal("a plug-in adds or removes elements of the plan when the test starts");
    for (int i = 0; i < ours.length; i++) {
      if (ours[i] != theirs[i] && theirs[i] instanceof TestElement substitute) {
        substitute.setRunningVersion(true);
        substitutes.put(ours[i], substitute);
      }
      noteSubstitutes(before.getTree(ours[i]), after.getTree(theirs[i]));
    }
  }

  /** Lets listeners write only their samples, to files of the run's folder. The command joins them under one header. */
  private void redirectWriters(JsonNode paths) throws IOException, ReflectiveOperationException {
    Map<String, PrintWriter> files = new HashMap<>();
    for (int i = 0; i < paths.size(); i++) {
      String path = paths.get(i).asText();
      new File(path).getParentFile().mkdirs();
      if (!files.containsKey(path))
        files.put(path, new PrintWriter(new FileOutputStream(path, true), true, StandardCharsets.UTF_8));
      FieldUtils.writeField(script.writers.get(i), "out", files.get(path), true);
      script.writers.get(i).setFilename(path);
    }
  }

  /** Waits while the agent sends the files to the command ("flush"), or fetches those of all agents ("gather"). */
  private void exchangeFiles(String kind) throws InterruptedException {
    if (script.uses("files")) script.writers.forEach(ResultCollector::flushFile);
    Link.send(Link.object("kind", kind));
    double sinceMs = Link.nowMs();
    while (!exchanged.tryAcquire(1, TimeUnit.SECONDS)) Link.send(Link.object("kind", "alive"));
    // A late batch would count as a lack of CPU time.
    batchAtMs += Link.nowMs() - sinceMs;
  }

  void run() throws InterruptedException, IOException {
    new Thread(this::listen, "loadswarm").start();
    new Thread(() -> StopPort.listen(engine), "loadswarm stop port").start();
    results.stalls.start();
    cpuMs = cpuMs();
    Link.send(Link.object("kind", "ready", "hosts", script.hosts, "atMs", Link.nowMs()));
    for (;;) {
      try {
        for (JsonNode message = messages.poll(TURN_MS, TimeUnit.MILLISECONDS); message != null;
            message = messages.poll())
          if (!take(message)) return;
        double runMs = users == null ? 0 : Link.nowMs() - users.get("startMs").asDouble();
        if (phase != null || !isLoadOver) shared.turn(runMs, phase == null && Link.nowMs() >= leaseUntilMs);
        if (phase != null) turnPhase();
        else if (!isLoadOver) turnLoad();
      } catch (Main.Refusal refusal) {
        if (phase != null) failPhase(refusal.getMessage());
        else Link.send(Link.object("kind", "abort", "reason", refusal.getMessage()));
        if (phase == null) end(0, false);
      }
      if (isLoadOver && script.teardown.isEmpty()) return;
      if (Link.nowMs() >= batchAtMs + BATCH_MS) sendBatch(false);
    }
  }

  /** Returns this process's fraction of the active threads of the group `only`, or of all groups if it is null. */
  double shareOf(Group only) {
    double width = users.get("stripe").get("width").asDouble() / (1L << 32);
    int own = 0;
    int all = 0;
    for (Group group : script.load) {
      if (only == null ? group.isOver : group != only) continue;
      own += group.ownActive;
      all += group.allActive;
    }
    // Count at least one thread, as a thread may still finish its loop after it has moved or its group has ended.
    return width == 1 || (all == 0 && width > 0) ? width : Math.max(1.0, own) / Math.max(1, all);
  }

  void died(Group group, Actor actor, Throwable error) {
    String reason = "a thread of " + group.element.getName() + " died: " + Main.reasonOf(error);
    if (group.scenario < 0) phaseError = reason;
    else results.died(group.scenario, reason, actor);
  }

  /** Reads messages. Those that threads wait for are handled right here, because the main thread may be busy. */
  private void listen() {
    for (;;) {
      JsonNode message = Link.read();
      switch (message.get("kind").asText()) {
        case "lease" -> renew(message.get("untilMs").asDouble());
        case "numbers" -> Numbers.receive(message);
        case "recall" -> Link.send(Link.object("kind", "unused", "numbers", Numbers.drainAll(), "running",
            script.load.stream().map(Group::running).toList()));
        case "exchanged" -> exchanged.release();
        default -> messages.add(message);
      }
    }
  }

  private void renew(double untilMs) {
    if (Double.isFinite(leaseUntilMs) && Link.nowMs() >= leaseUntilMs) renewedAtMs = Link.nowMs();
    leaseUntilMs = untilMs;
  }

  /** Handles one message. Returns false if the process should end. */
  private boolean take(JsonNode message) throws IOException, InterruptedException {
    switch (message.get("kind").asText()) {
      case "setupData" -> setupData.apply(message.get("data").asText());
      case "users" -> follow(message);
      case "ranges" -> {
        for (Group group : script.load) group.follow(message);
        rangesVersion = message.get("version").asLong();
      }
      case "starts" -> {
        for (Group group : script.load)
          if (group.isOpen() && group.firstPool == message.get("pool").asInt()) group.starts.receive(message);
      }
      case "shared" -> shared.take(message);
      case "end" -> end(message.path("graceMs").asDouble(), message.path("isLeaving").asBoolean());
      case "interrupt" -> {
        usersOf(script.load).forEach(User::cutOff);
        endByMs = Math.min(endByMs, Link.nowMs());
      }
      case "phase" -> beginPhase(message);
      case "cancel" -> failPhase("it was stopped");
      case "stopTest" -> stopTest(message.get("now").asBoolean());
      case "exit" -> {
        endTest();
        return false;
      }
      default -> {}
    }
    return true;
  }

  private void stopTest(boolean now) {
    if (phase == null) {
      shared.isStopped = true;
      shared.isStoppedNow |= now;
      shared.begin(true);
      return;
    }
    // The groups of `leading` belong to the load, after whose stop teardown may still run.
    setupData.isStopped |= phase.equals("setup");
    setupData.hasLoadBegun = script.leading.stream().anyMatch(Group::hasBegun);
    while (steps.size() > 1) steps.removeLast();
    if (!steps.isEmpty()) usersOf(steps.peek()).forEach(now ? User::interrupt : User::dismiss);
  }

  private void follow(JsonNode message) throws IOException {
    boolean isFirst = users == null;
    users = message;
    allowed = message.get("allowed");
    results.sightings.beginRun(message.get("startMs").asDouble());
    if (isFirst) {
      setupData.apply(null);
      isStopping |= setupData.isStopped;
      if (script.uses("lateGroups") && message.get("isRestarted").asBoolean())
        throw new Main.Refusal("JMeter has crashed, and thread groups that are set during the run cannot continue");
      shared.begin(false);
      Uses.forget();
      Elements.TABLES.clear();
      for (Group group : script.empty) if (!new Schedule(group.element, 0, 1).curve().isEmpty()) throw group.changed();
    }
    for (Group group : script.load) {
      double sinceMs = Link.nowMs() - message.get("startMs").asDouble();
      JsonNode startMs = message.get("startsMs").get(group.scenario);
      // Arrivals that were due before this process joined belonged to another process.
      if (isFirst && message.get("isLate").asBoolean() && !startMs.isNull())
        group.ownedSinceMs = sinceMs - startMs.asDouble();
      group.firstPlace = message.get("firstPlaces").get(group.scenario).asInt();
      group.own(message.get("stripe"), message.get("open"), message.get("held").path(group.scenario));
      group.isOver = message.get("isOver").get(group.scenario).asBoolean();
    }
  }

  private void turnLoad() throws IOException, InterruptedException {
    boolean isReady = users != null && (rangesVersion >= 0 || script.load.stream().allMatch(group -> group.pools == 0));
    if (isReady && isStopping && !hasQuit) {
      hasQuit = true;
      usersOf(script.load).forEach(User::dismiss);
      results.stoppedTest();
      sendBatch(false);
      Link.send(Link.object("kind", "quit"));
    }
    boolean isBusy = !isReady;
    for (Group group : script.load) {
      JsonNode offset = isReady && !isEnding && !group.hasBegun() ? users.get("startsMs").get(group.scenario) : null;
      double startMs = offset == null || offset.isNull() ? Double.POSITIVE_INFINITY
                                                         : users.get("startMs").asDouble() + offset.asDouble();
      boolean isFirst = offset != null && offset.asDouble() == 0 && !users.get("isLate").asBoolean();
      if (Link.nowMs() >= startMs && (isFirst || shared.isCurrentSince(startMs))) group.begin(startMs);
      isBusy |= group.turn(!isEnding && !isStopping);
    }
    if (users != null) reportHolds();
    long version = isBusy ? -1 : rangesVersion;
    if (version != idleVersion) {
      // The run may end, and teardown may begin, as soon as all agents are idle.
      if (idleVersion < 0) exchangeFiles("flush");
      idleVersion = version;
      sendBatch(false);
    }
    if (!isEnding) return;
    List<User> left = usersOf(script.load);
    if (Link.nowMs() >= endedAtMs + LINGER_MS) shared.begin(true);
    if (shared.isStoppedNow) endByMs = Math.min(endByMs, Link.nowMs());
    if (Link.nowMs() >= endByMs) left.forEach(User::interrupt);
    if (!left.isEmpty() && Link.nowMs() < endByMs + CLOSING_MS / 2) return;
    Link.send(Link.object("kind", "unused", "numbers", Numbers.drainAll()));
    isLoadOver = true;
    if (script.uses("files")) script.writers.forEach(ResultCollector::flushFile);
    if (script.teardown.isEmpty()) endTest();
    sendBatch(false);
    exchangeFiles("flush");
    sendBatch(true);
  }

  /** Tells the agent which threads still run here although they have moved, so that nobody starts them yet. */
  private void reportHolds() throws IOException {
    if (!isEnding && users.get("sinceMs").asDouble() == 0) return;
    var report = Link.object("kind", "holds", "sinceMs", isEnding ? null : users.get("sinceMs"), "vus",
        script.load.stream().map(group -> group.holds(isEnding)).toList());
    if (!report.equals(sentHolds)) Link.send(report);
    sentHolds = report;
  }

  /** Stops the threads. If the agent is leaving, they first finish their current loops, which nobody else would run. */
  private void end(double graceMs, boolean isLeaving) {
    endedAtMs = Link.nowMs();
    isEnding = true;
    endByMs = Link.nowMs() + graceMs - CLOSING_MS;
    if (!isLeaving) usersOf(script.load).forEach(User::dismiss);
  }

  private void endTest() {
    for (TestStateListener listener : listeners) {
      try {
        listener.testEnded();
      } catch (RuntimeException error) {
        System.out.println("WARN " + ((TestElement) listener).getName() + " failed at the end of the test: " + error);
      }
    }
  }

  private void beginPhase(JsonNode message) throws IOException, InterruptedException {
    phase = message.get("phase").asText();
    phaseAtMs = Link.nowMs();
    phaseError = null;
    Elements.TABLES.clear();
    boolean isSetup = phase.equals("setup");
    if (!isSetup) setupData.apply(message.get("data").asText(null));
    if (!isSetup) shared.begin(!script.tearsDownAfterStop);
    if (!isSetup) exchangeFiles("gather");
    isStopping &= isSetup;
    setupData.isStopped |= isStopping;
    List<Group> groups = isSetup ? script.setup : script.teardown;
    if (script.isSerial) groups.forEach(group -> steps.add(List.of(group)));
    else steps.add(groups);
    if (isSetup) script.leading.forEach(group -> steps.add(List.of(group)));
    for (List<Group> step : steps) for (Group group : step) group.startMs = Double.NaN;
  }

  private void turnPhase() throws IOException, InterruptedException {
    if (!steps.isEmpty() && !shared.isCurrentSince(phaseAtMs)) return;
    boolean isSkipped = script.tearsDownAfterStop ? setupData.isStopped && !setupData.hasLoadBegun
                                                  : setupData.isStopped || shared.isStopped;
    if (isSkipped && phase.equals("teardown") && !steps.isEmpty()) {
      System.out.println("The test was stopped, and the plan runs no tearDown group after a shutdown.");
      failPhase(null);
    }
    boolean isBusy = false;
    for (Group group : steps.isEmpty() ? List.<Group>of() : steps.peek()) {
      if (!group.hasBegun()) group.begin(Link.nowMs());
      isBusy |= group.turn(!isStopping) && !(isStopping && group.users.isEmpty());
    }
    if (isBusy) return;
    steps.poll();
    if (!steps.isEmpty() && phaseError == null) return;
    steps.clear();
    sendBatch(false);
    exchangeFiles("flush");
    String data = phase.equals("setup") && phaseError == null ? setupData.write() : null;
    Link.send(Link.object("kind", "phaseEnded", "data", data, "error", phaseError));
    phase = null;
  }

  private void failPhase(String error) {
    if (!steps.isEmpty()) usersOf(steps.peek()).forEach(User::interrupt);
    steps.clear();
    if (error != null) phaseError = error;
  }

  private static List<User> usersOf(List<Group> groups) {
    return groups.stream().flatMap(group -> group.users.values().stream()).toList();
  }

  private void sendBatch(boolean isLast) throws IOException {
    if (!script.forwarded.isEmpty()) Backends.send(setupData.author, shared);
    double nowMs = Link.nowMs();
    double usedMs = cpuMs();
    double elapsedMs = nowMs - batchAtMs;
    double waitingMs = Math.max(elapsedMs - BATCH_MS, elapsedMs * CoreWaits.fractionIn(script.load) / MAX_WAITING);
    double runningMs = (usedMs - cpuMs) / Runtime.getRuntime().availableProcessors();
    double busyMs = Math.min(elapsedMs, Math.max(runningMs, waitingMs));
    batchAtMs = nowMs;
    cpuMs = usedMs;
    List<String> refused = List.copyOf(Guard.REFUSED);
    refused.forEach(Guard.REFUSED::remove);
    var batch = Link.object("kind", "batch", "atMs", nowMs, "elapsedMs", elapsedMs, "busyMs", busyMs, "cpuSeconds",
        usedMs / 1000, "residentBytes", residentBytes(), "lines", List.of(), "leftOut", 0, "refused", refused,
        "hasStarted", users != null, "isLast", isLast, "idleVersion", idleVersion);
    batch.putAll(results.drain());
    batch.putAll(results.stalls.drain());
    var uses = Uses.drain(phase == null ? isLoadOver || idleVersion >= 0 : steps.isEmpty());
    if (uses != null) batch.put("uses", uses);
    if (allowed != null) batch.put("heldBack", ceilings.drain());
    batch.put("blockedUsers", script.load.stream().map(Group::countBlocked).toList());
    var users = script.load.stream().flatMap(group -> group.users.values().stream());
    batch.put("waiting", users.flatMap(user -> user.waiting(nowMs).stream()).limit(MAX_WAITING_LISTED).toList());
    Link.send(batch);
  }

  static double cpuMs() {
    var system =
        (com.sun.management.OperatingSystemMXBean) java.lang.management.ManagementFactory.getOperatingSystemMXBean();
    return Duration.ofNanos(system.getProcessCpuTime()).toMillis();
  }

  private static long residentBytes() throws IOException {
    Path status = Path.of("/proc/self/status");
    if (!Files.exists(status)) return Runtime.getRuntime().totalMemory();
    return Files.readAllLines(status).stream().filter(line -> line.startsWith("VmRSS:"))
        .mapToLong(line -> 1024 * Long.parseLong(line.replaceAll("\\D", ""))).sum();
  }
}
