// Finds out whether the target stopped answering. Requests that wait fill the agents, so the result must name the
// target before the load that they could not send, and must not advise more of them.

import type { Summary } from "../../core/summary-type.ts";
import { isTooMuch } from "../../metrics/self-diagnosis.ts";
import { counted } from "../format.ts";
import { nounOf } from "../metrics.ts";
import { mainOutage, outageBrief, outageText } from "../outages.ts";
import { MAX_NAME_COLUMNS, type Reason } from "./reason.ts";

/** With a lower share, a few stray timeouts would blame the target for agents that are simply too small. */
const MIN_SILENT_FRACTION = 0.01;

/** The verdict lists this many outages. The charts and the JSON have the others. */
const MAX_LISTED_OUTAGES = 5;

export function errorCount({ errors }: Summary, wanted: string): number {
  return errors.find(({ kind }) => kind === wanted)?.count ?? 0;
}

/**
 * Returns the requests and handshakes that were attempted, of which `part` are to be given as a share. A script's
 * handshakes are no requests, and those of gRPC are counted only if they fail.
 */
export function attemptsOf({ requests, metrics, steps }: Summary, part: number): number {
  const sessions = metrics["ws_sessions"];
  const areRequests = Object.values(steps).some(({ protocol }) => protocol === "ws");
  const handshakes = sessions?.type === "counter" && !areRequests ? sessions.count : 0;
  return Math.max(part, requests.total + requests.unanswered + handshakes);
}

/** Returns the iterations and requests that the agents gave up at one of their limits. */
function shedCount(summary: Summary): number {
  return (summary.iterations.dropped["no_connection"] ?? 0) + errorCount(summary, "generator");
}

/** Returns how many requests and handshakes got no answer, or 0 if they are too few to matter. */
function silentCount(summary: Summary): number {
  const { total, unanswered } = summary.requests;
  // What a stop interrupts is never a timeout, but a healthy target has answered more requests than are in flight.
  const interrupted = unanswered - errorCount(summary, "generator") - errorCount(summary, "idle_close");
  const count = errorCount(summary, "timeout") + (interrupted > total ? interrupted : 0);
  // A short outage is a small part of a long run, so it is also compared with the load that was given up.
  const whole = Math.min(attemptsOf(summary, count), shedCount(summary) || Infinity);
  return isTooMuch(count, whole, MIN_SILENT_FRACTION) ? count : 0;
}

/** Returns true if the agents sent less than planned while the target left requests waiting. */
export function isHeldUpByTarget(summary: Summary): boolean {
  const { vuTime, agents } = summary;
  const hasIdleVus =
    vuTime !== undefined &&
    agents.lost === 0 &&
    isTooMuch(vuTime.lostSeconds, vuTime.plannedSeconds, MIN_SILENT_FRACTION);
  const hasShed = shedCount(summary) > 0;
  if (!hasShed && !hasIdleVus) return false;
  return silentCount(summary) > 0 || (hasShed && summary.outages !== undefined);
}

/** Describes the outages, the main one first. A headline has room only for that one. */
export function outageReasons(summary: Summary): Reason[] {
  const main = mainOutage(summary);
  if (main === undefined) return [];
  const others = summary.outages!.filter((one) => one !== main);
  const [listed, rest] = [others.slice(0, MAX_LISTED_OUTAGES - 1), others.length - (MAX_LISTED_OUTAGES - 1)];
  const brief = outageBrief(main, summary, MAX_NAME_COLUMNS);
  return [main, ...listed]
    .map((one) => outageText(one, summary) + (one === main ? "; check its logs for that time" : ""))
    .concat(
      rest > 0
        ? [`there ${rest === 1 ? "was" : "were"} ${counted(rest, "more outage")}, which the charts of --html show`]
        : [],
    )
    .map((text) => ({ text, brief }));
}

/**
 * Describes the requests that got no answer while others did, if they have cost load or if the failed requests do not
 * show them.
 */
export function silenceOf(summary: Summary): Reason[] {
  const count = silentCount(summary);
  const hasHandshakes = errorCount(summary, "timeout") > summary.requests.failed;
  if (summary.outages !== undefined || count === 0 || !(hasHandshakes || isHeldUpByTarget(summary))) return [];
  const attempts = counted(attemptsOf(summary, count), hasHandshakes ? "attempt" : nounOf(summary));
  const brief = summary.requests.bytesReceived > 0 ? "the target stopped answering" : "the target did not answer";
  return [
    { brief, text: `${brief}: ${count} of ${attempts} got no response in time; check its logs, or lower the load` },
  ];
}
