// Compares what a run has reported with the capture.
//
// A capture cannot show everything. It does not show when the kernel took the bytes of a request, and under TLS a byte
// can be read only with the rest of its record. So a true time is a range [shortest, longest].

import { isFirstOfVu } from "./cases.ts";

/** These are the two bounds of the guarantee. */
const MAX_TOO_SHORT_MS = 1;
const MAX_UNREPORTED_MS = 2;
/** The promise excepts these times, which an unnoticed pause of an idle thread can shorten by up to its length. */
const AFTER_FIRST_BYTE = /^receiving$|Gap$/;
const MAX_UNNOTICED_PAUSE_MS = 50;
/** A lost packet holds up those behind it for about this long. */
const MIN_RETRANSMISSION_MS = 300;

const averageOf = (...all) => all.reduce((sum, ms) => sum + ms, 0) / all.length;

/**
 * Returns the range of each time of one request. It was written at `writtenMs` at the earliest, and had to wait for its
 * connection from `fromMs` on.
 */
function rangesOf({ beganMs, sentMs, firstByte, endMs, events, synMs, synAckMs, tlsMs }, writtenMs, fromMs) {
  const gapOf = (event, i) => [event.firstMs - events[i].lastMs, event.lastMs - events[i].firstMs];
  const gaps = events.slice(1).map(gapOf);
  const ofGaps = (figure) => [0, 1].map((side) => figure(...gaps.map((gap) => gap[side])));
  return {
    duration: [endMs - beganMs, endMs - writtenMs],
    wholeDuration: [endMs - beganMs, endMs - fromMs],
    waiting: [firstByte.firstMs - sentMs, firstByte.lastMs - writtenMs],
    sendingAndWaiting: [firstByte.firstMs - beganMs, firstByte.lastMs - writtenMs],
    receiving: [endMs - firstByte.lastMs, endMs - firstByte.firstMs],
    // For HTTP/2, connecting includes the wait for the target's settings.
    connecting: [synAckMs - synMs, beganMs - synMs - tlsMs],
    tls: [tlsMs, tlsMs],
    firstEvent: events.length > 0 ? [events[0].firstMs - beganMs, events[0].lastMs - fromMs] : null,
    minGap: ofGaps(Math.min),
    maxGap: ofGaps(Math.max),
    avgGap: ofGaps(averageOf),
  };
}

/** Returns each time that the run gives for a request, as [where it stands, its name in `rangesOf`, its value]. */
function reportedFor(name, { tool }, { metrics, steps }, samples) {
  const value = (metric) => samples.find((one) => one.metric === metric && one.data.tags.name === name)?.data.value;
  const tagged = (metric) => metrics[`${metric}{name:${name}}`];
  const hooked = (phase) => metrics[`${name}_${phase}`]?.max;
  const ifSpent = (ms) => (ms > 0 ? ms : undefined);
  return [
    ["the step's duration", tool === "k6" ? "duration" : "wholeDuration", steps[name]?.duration.max],
    ["http_req_waiting", "waiting", tagged("http_req_waiting")?.max],
    ["a sample of http_req_waiting", "waiting", value("http_req_waiting")],
    ["http_req_sending", "sendingAndWaiting", ifSpent(value("http_req_sending") + value("http_req_waiting"))],
    ["http_req_receiving", "receiving", value("http_req_receiving")],
    ["http_req_connecting", "connecting", ifSpent(value("http_req_connecting"))],
    ["http_req_tls_handshaking", "tls", ifSpent(value("http_req_tls_handshaking"))],
    ...["duration", "waiting", "receiving"].map((time) => [`res.timings.${time}`, time, value(`seen_${time}`)]),
    ["Artillery's response time", "waiting", hooked("firstByte")],
    ["Artillery's download", "receiving", hooked("download")],
    ["Artillery's total", "wholeDuration", hooked("total")],
    ["Artillery's tcp", "connecting", ifSpent(hooked("tcp"))],
    ["Artillery's tls", "tls", ifSpent(hooked("tls"))],
    ["sse_time_to_first_event", "firstEvent", tagged("sse_time_to_first_event")?.max],
    ...["min", "max", "avg"].map((of) => [`the ${of} gap`, `${of}Gap`, tagged("sse_time_between_events")?.[of]]),
  ].filter(([, , ms]) => ms !== undefined);
}

/** A request can have waited in the kernel's buffer, unseen, behind other requests that were not yet acknowledged. */
function earliestWriteMs({ beganMs }, onConnection, { delayMs, loss, protocol }) {
  if (!/h2|grpc/.test(protocol)) return beganMs;
  const acknowledgedMs = 2 * delayMs + (loss > 0 ? MIN_RETRANSMISSION_MS : 0) + MAX_UNREPORTED_MS;
  let earliestMs = beganMs;
  for (const other of onConnection.toSorted((a, b) => b.beganMs - a.beganMs))
    if (other.beganMs < earliestMs && other.sentMs + acknowledgedMs >= earliestMs) earliestMs = other.beganMs;
  return earliestMs;
}

/**
 * Returns the number of comparisons, and a sentence for each fault. `mayBeOfPause` is true if all faults are of one request,
 * and are what an unnoticed pause would cause.
 */
export function judge(drawn, truth, summary, samples) {
  const faults = [];
  const shortened = [];
  const excess = new Map();
  let compared = 0;
  for (const [name, times] of truth) {
    const onConnection = [...truth.values()].filter(({ synMs }) => synMs === times.synMs);
    const writtenMs = earliestWriteMs(times, onConnection, drawn);
    // Several HTTP/2 requests can wait for one connection. Behind the others' bodies, one can leave after the first response.
    const leftMs = isFirstOfVu(name) ? writtenMs : times.beganMs;
    const isNew = leftMs < Math.min(...onConnection.map(({ firstByte }) => firstByte.firstMs));
    const ranges = rangesOf(times, writtenMs, isNew && drawn.protocol !== "ws" ? times.synMs : writtenMs);
    // A WebSocket step waits for a whole message.
    if (drawn.protocol === "ws") ranges.waiting[1] = ranges.duration[1];
    for (const [where, time, ms] of reportedFor(name, drawn, summary, samples)) {
      const [shortestMs, longestMs] = ranges[time];
      // A request that joins a connection under way waits for only a part of its setup.
      const isPartial = /connecting|tls/.test(time) && /h2|grpc/.test(drawn.protocol) && onConnection[0] !== times;
      compared++;
      if (ms < shortestMs - MAX_TOO_SHORT_MS && !isPartial) {
        faults.push(`${where} of ${name} is too short: ${ms.toFixed(1)} ms for ${shortestMs.toFixed(1)}`);
        if (AFTER_FIRST_BYTE.test(time) && ms > shortestMs - MAX_UNNOTICED_PAUSE_MS) shortened.push(name);
      }
      const ofRequests = excess.getOrInsert(where, { isOfSetup: /connecting|tls/.test(time), worst: new Map() }).worst;
      ofRequests.set(name, Math.max(ofRequests.get(name) ?? 0, ms - longestMs));
    }
  }
  // A plan keeps this phase only for the whole run.
  const receiving = summary.metrics.http_req_receiving;
  const shortestMs = averageOf(...truth.values().map((times) => rangesOf(times).receiving[0]));
  if (receiving?.count === truth.size && receiving.avg < shortestMs - MAX_TOO_SHORT_MS)
    faults.push(`the average of http_req_receiving is too short: ${receiving.avg} ms for ${shortestMs.toFixed(1)}`);
  const { addedDelay } = summary.generator;
  for (const [where, { isOfSetup, worst }] of excess)
    faults.push(...unreported(where, worst, (isOfSetup && addedDelay.connecting) || addedDelay));
  return { compared, faults, mayBeOfPause: shortened.length === faults.length && new Set(shortened).size === 1 };
}

/** The run reports how many requests it may have delayed, and by how much at most. */
function unreported(where, worst, { requests, max }) {
  const tooLong = [...worst].filter(([, ms]) => ms > MAX_UNREPORTED_MS).sort((a, b) => b[1] - a[1]);
  const [name, ms] = tooLong[0] ?? [];
  const isCovered = tooLong.length === 0 || (tooLong.length <= requests && ms <= max + MAX_UNREPORTED_MS);
  if (isCovered) return [];
  const reported = `the run reports up to ${max} ms for ${requests}`;
  return [`${where} is too long for ${tooLong.length} requests, for ${name} by ${ms.toFixed(1)} ms, and ${reported}`];
}
