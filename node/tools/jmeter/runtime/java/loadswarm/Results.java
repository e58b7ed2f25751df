// Aggregates the threads' results since the last batch was sent to the agent, in the format of batches.ts.

package loadswarm;

import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.regex.*;
import org.apache.commons.lang3.StringUtils;
import org.apache.jmeter.assertions.AssertionResult;
import org.apache.jmeter.control.TransactionController;
import org.apache.jmeter.protocol.http.sampler.HTTPSampleResult;
import org.apache.jmeter.samplers.*;
import org.apache.jmeter.save.*;
import org.apache.jmeter.threads.JMeterContextService;

final class Results {
  /** Buffered lines of the results file are sent once they reach this length, well below the message size limit. */
  private static final int MAX_LINES_LENGTH = 1 << 20;
  private static final int MAX_TEXT_LENGTH = 1024;

  /** Counts how often each value has occurred. Times are whole milliseconds in JMeter, so they repeat. */
  private static final class Tally {
    final Map<Long, Integer> times = new HashMap<>();
    final List<Object> sightings = new ArrayList<>();
    long sent;
    long received;
  }

  final Stalls stalls = new Stalls();
  final Sightings sightings;
  private final boolean writesFile;
  /** Matches the response header that names the target's instance, if the plan has one. */
  private final Pattern backendLine;
  private final StringWriter lines = new StringWriter();
  private Map<List<Object>, Tally> tallies = new HashMap<>();

  Results(boolean writesFile, String backendHeader, Sightings sightings) {
    this.sightings = sightings;
    this.writesFile = writesFile;
    backendLine =
        backendHeader == null ? null : Pattern.compile("(?im)^" + Pattern.quote(backendHeader) + ":[ \\t]*(\\S.*)");
  }

  static Map<String, Object> startAndEndOfFile(SampleSaveConfiguration format) {
    String xml =
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testResults version=\"" + SaveService.getVERSION() + "\">\n";
    if (format.saveAsXml()) return Link.object("header", xml, "footer", "\n</testResults>\n");
    return Link.object("header",
        format.saveFieldNames() ? CSVSaveService.printableFieldNamesToString(format) + "\n" : "", "footer", "");
  }

  void loopStarted(int scenario) {
    add(0, "started", scenario);
  }

  /** `ms` is the duration of the loop, or negative if the loop was interrupted. */
  void loopEnded(int scenario, double ms) {
    add(Math.round(ms), ms < 0 ? "interrupted" : "completed", scenario);
  }

  void stoppedTest() {
    add(0, "stoppedTest", -1);
  }

  /** Counts a thread that has finished and will not run again. */
  void ended(int scenario) {
    add(0, "ended", scenario);
  }

  synchronized void died(int scenario, String reason, Actor actor) {
    add(0, "died", scenario, reason).sightings.add(Sightings.ofDeath(actor));
  }

  synchronized Map<String, Object> drain() {
    sendLines();
    List<Object> all = new ArrayList<>();
    tallies.forEach((key, tally) -> all.add(Link.object("key", key, "values", tally.times, "sent", tally.sent,
        "received", tally.received, "sightings", tally.sightings)));
    tallies = new HashMap<>();
    return Link.object("tallies", all, "slowest", sightings.drainSlowest());
  }

  private synchronized Tally add(long value, Object... key) {
    Tally tally = tallies.computeIfAbsent(Arrays.asList(key), unused -> new Tally());
    tally.times.merge(value, 1, Integer::sum);
    return tally;
  }

  private void sendLines() {
    if (lines.getBuffer().length() == 0) return;
    String data = Base64.getEncoder().encodeToString(lines.toString().getBytes(StandardCharsets.UTF_8));
    lines.getBuffer().setLength(0);
    Link.send(Link.object("kind", "post", "data", data, "isUrgent", true));
  }

  /** Records a sample. A transaction does not count as a request, but each of its sub-results is recorded. */
  private synchronized void record(int scenario, Actor actor, SampleResult result) {
    String label = clipped(result.getSampleLabel());
    String failure = null;
    for (AssertionResult assertion : result.getAssertionResults()) {
      boolean hasFailed = assertion.isFailure() || assertion.isError();
      add(hasFailed ? 0 : 1, "assertion", scenario, label, clipped(assertion.getName()));
      if (hasFailed && failure == null) failure = clipped(assertion.getFailureMessage());
    }
    if (TransactionController.isFromTransactionController(result)) {
      Tally tally = add(result.getTime(), "transaction", scenario, label, failure);
      if (failure != null) tally.sightings.add(Sightings.ofTransaction(result, actor));
      for (SampleResult part : result.getSubResults()) record(scenario, actor, part);
      return;
    }
    stalls.onSample(result);
    String method = result instanceof HTTPSampleResult http ? http.getHTTPMethod() : null;
    String error = result.isSuccessful() ? null : clipped(result.getResponseMessage());
    Tally tally = add(result.getTime(), "sample", scenario, label, clipped(method), clipped(result.getResponseCode()),
        error, failure);
    tally.sent += result.getSentBytes();
    tally.received += result.getBytesAsLong();
    String instance = recordInstance(scenario, label, result);
    if (scenario >= 0) sightings.onSample(label, result, actor, instance);
    if (error == null) return;
    int step = Objects.hash(scenario, label, method, result.getResponseCode());
    tally.sightings.add(sightings.ofFailure(step, failure == null ? error : failure, result, actor, instance));
  }

  /** Returns the value of the header that names the target's instance, or null. */
  private String recordInstance(int scenario, String label, SampleResult result) {
    if (backendLine == null || scenario < 0 || result.getURL() == null) return null;
    Matcher line = backendLine.matcher(result.getResponseHeaders());
    if (!line.find()) return null;
    String origin = result.getURL().getProtocol() + "://" + result.getURL().getAuthority();
    String instance = clipped(line.group(1));
    add(result.getTime(), "instance", scenario, origin, instance, !result.isSuccessful(), label);
    return instance;
  }

  private void write(SampleEvent event) throws IOException {
    SampleSaveConfiguration format = SampleSaveConfiguration.staticConfig();
    event.getResult().setSaveConfig(format);
    StringWriter text = new StringWriter();
    if (format.saveAsXml()) SaveService.saveSampleResult(event, text);
    else CSVSaveService.saveSampleResult(event, new CsvFormula(new PrintWriter(text), format.getDelimiter()));
    synchronized (this) {
      lines.append(text.getBuffer());
      if (lines.getBuffer().length() > MAX_LINES_LENGTH) sendLines();
    }
  }

  /** A sample whose redirect was refused has the refused URL and the first response's sizes, but no status code. */
  private static boolean isHttpResponse(SampleResult result) {
    return result instanceof HTTPSampleResult && result.getURL() != null && result.getLatency() > 0
        && result.getHeadersSize() > 0 && StringUtils.isNumeric(result.getResponseCode());
  }

  static String clipped(String text) {
    return text == null ? "" : text.length() > MAX_TEXT_LENGTH ? text.substring(0, MAX_TEXT_LENGTH) : text;
  }

  /** Scales the counts of threads up to the whole swarm, because JMeter's report plots them. */
  static void scaleThreads(Group group, SampleResult result) {
    int inGroup = Math.max(1, group.visible.getNumberOfThreads() - group.otherThreads);
    int inAll = Math.max(1, JMeterContextService.getNumberOfThreads() - group.worker.shared.otherThreads);
    result.setGroupThreads((int) Math.round(inGroup / group.worker.shareOf(group)));
    result.setAllThreads((int) Math.round(inAll / group.worker.shareOf(null)));
  }

  void take(Group group, Actor actor, SampleEvent event) {
    SampleResult result = event.getResult();
    record(group.scenario, actor, result);
    try {
      if (writesFile) write(event);
      // A plug-in may reach a proxy with a client that the guard cannot see into, so check who has responded.
      if (isHttpResponse(result)) Guard.checkProxied(result.getURL().getHost());
    } catch (IOException error) {
      group.worker.died(group, actor, error);
    } catch (Guard.Refused refused) {
      Link.send(Link.object("kind", "abort", "reason", refused.getMessage()));
    }
  }
}
