// Notes the failures and the slowest samples, in the format of engine/child/sightings.ts. Results holds the lock.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.commons.lang3.StringUtils;
import org.apache.jmeter.protocol.http.sampler.HTTPSampleResult;
import org.apache.jmeter.samplers.SampleResult;

final class Sightings {
  /** The place of the details in a sighting. */
  private static final int DETAILS = 5;

  /** A sample is described only at the end of the batch, because a slower one may replace it before. */
  private record Slow(String label, SampleResult result, Object[] sighting) {}

  private final JsonNode settings;
  private final int examples;
  /** Counts the described failures by the hashes of their step and their reason, as the texts may be long. */
  private final Map<Integer, Map<Integer, Integer>> described = new HashMap<>();
  /** The number of causes after the warm-up, and within it. */
  private final int[] causes = new int[2];
  private final PriorityQueue<Long> slowestMs = new PriorityQueue<>();
  private final PriorityQueue<Slow> slow = new PriorityQueue<>(Comparator.comparingLong(one -> one.result.getTime()));
  private long slowFromMs = -1;
  private int usedSpares;
  private double batchAtMs = Link.nowMs();
  private volatile double warmUntilMs = Double.NEGATIVE_INFINITY;

  Sightings(JsonNode settings) {
    this.settings = settings;
    examples = settings.get("examples").asInt();
  }

  void beginRun(double startMs) {
    double warmUpMs = settings.get("warmUpMs").asDouble();
    if (warmUpMs > 0) warmUntilMs = startMs + warmUpMs;
  }

  static Object ofDeath(Actor actor) {
    return new Object[] {Math.round(Link.nowMs()), null, actor.vu, actor.iteration, null, null, actor.rowsOf(null)};
  }

  /** A transaction is no request, so it has no duration and no details. */
  static Object ofTransaction(SampleResult result, Actor actor) {
    return plain(result, null, actor, null);
  }

  /** `step` is the hash of all that tells one cause from another, except `reason`. */
  Object ofFailure(int step, String reason, SampleResult result, Actor actor, String instance) {
    Object[] sighting = plain(result, result.getTime(), actor, instance);
    if (needsDetails(step, reason.hashCode(), isWarm(result) ? 1 : 0)) sighting[DETAILS] = detailsOf(result);
    return sighting;
  }

  /** Keeps a sample if it is among the slowest so far. */
  void onSample(String label, SampleResult result, Actor actor, String instance) {
    if (result.getTime() <= slowFromMs || isWarm(result)) return;
    slowestMs.add(result.getTime());
    if (slowestMs.size() > examples) slowestMs.poll();
    if (slowestMs.size() == examples) slowFromMs = slowestMs.peek();
    slow.add(new Slow(label, result, plain(result, result.getTime(), actor, instance)));
    if (slow.size() > examples) slow.poll();
  }

  /** Ends a batch. */
  List<Object> drainSlowest() {
    List<Object> all = new ArrayList<>();
    for (Slow one; (one = slow.poll()) != null;) {
      one.sighting[DETAILS] = detailsOf(one.result);
      all.add(List.of(one.label, one.sighting));
    }
    batchAtMs = Link.nowMs();
    usedSpares = 0;
    if (Math.abs(batchAtMs - warmUntilMs) < settings.get("warmUpDoubtMs").asDouble()) {
      described.clear();
      Arrays.fill(causes, 0);
    }
    return all;
  }

  /** Uses the agent's rule, for which each sample of a batch has ended as early as it can have. */
  private boolean isWarm(SampleResult result) {
    return batchAtMs - result.getTime() < warmUntilMs;
  }

  private boolean needsDetails(int step, int reason, int period) {
    Map<Integer, Integer> counts = described.getOrDefault(2 * step + period, Map.of());
    if (counts.getOrDefault(reason, 0) >= examples) return false;
    if (!counts.containsKey(reason)) {
      if (counts.size() >= settings.get("causesOfStep").asInt()) return false;
      if (causes[period] >= settings.get("causes").asInt()) return usedSpares++ < settings.get("spares").asInt();
      causes[period]++;
    }
    described.computeIfAbsent(2 * step + period, unused -> new HashMap<>()).merge(reason, 1, Integer::sum);
    return true;
  }

  private static Object[] plain(SampleResult result, Long durationMs, Actor actor, String instance) {
    // A plug-in may leave out the time of its sample.
    long ageMs = result.getStartTime() > 0 ? result.currentTimeInMillis() - result.getStartTime() : 0;
    long atMs = Math.round(Link.nowMs()) - Math.max(0, ageMs);
    return new Object[] {atMs, durationMs, actor.vu, actor.iteration, instance, null, actor.rowsOf(result)};
  }

  private Object detailsOf(SampleResult result) {
    HTTPSampleResult http = result instanceof HTTPSampleResult own ? own : null;
    String code = StringUtils.defaultString(result.getResponseCode());
    int status = code.matches("\\d{1,3}") ? Integer.parseInt(code) : 0;
    String method = http == null ? "" : http.getHTTPMethod();
    var details = Link.object("method", cut(method), "url", cut(result.getUrlAsString()), "status", status);
    if (!settings.get("keepsSamples").asBoolean()) return details;
    // JMeter keeps the cookies apart from the other headers.
    String cookies = http == null || StringUtils.isEmpty(http.getCookies()) ? "" : "Cookie: " + http.getCookies();
    String body = StringUtils.defaultString(http == null ? result.getSamplerData() : http.getQueryString());
    String head = StringUtils.defaultString(result.getRequestHeaders()) + "\n" + cookies;
    details.put("request", message(head, body.getBytes(StandardCharsets.UTF_8), true));
    // Without a response, an HTTP sampler has a stack trace in the place of the body.
    if (http == null || status > 0)
      details.put("response", message(result.getResponseHeaders(), result.getResponseData(), !result.isSuccessful()));
    return details;
  }

  private List<Object> message(String head, byte[] body, boolean isKept) {
    int length = isKept ? Math.min(body.length, settings.get("bodyBytes").asInt()) : 0;
    return List.of(cut(StringUtils.defaultString(head) + "\n"), Arrays.copyOf(body, length), body.length);
  }

  private String cut(String text) {
    return StringUtils.left(StringUtils.defaultString(text), settings.get("textLength").asInt());
  }
}
