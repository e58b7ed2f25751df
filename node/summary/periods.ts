// Puts the periods of a run's timeline into words, so that the progress, the verdict and the charts use the same ones.

import { printable } from "../common/printable.ts";
import { mostSeriousFirst } from "../common/seriousness.ts";
import type { Period, Summary } from "../core/summary-type.ts";
import { clipped } from "./columns.ts";
import { onOneLine } from "./failures.ts";
import { counted, duration, firstNames, trim } from "./format.ts";
import { nounOf } from "./metrics.ts";
import { causeByOtherRun, otherRunText, tookText } from "./other-runs.ts";
import { hasEnded } from "./state.ts";

/** A text names this many endpoints or agents, and counts the others. */
const MAX_NAMES = 3;
/** A name that is longer than a whole line would hide the words around it. */
const MAX_NAME_COLUMNS = 80;

const ERROR_TEXTS: ReadonlyMap<string, string> = new Map([
  ["refused", "refused connections"],
  ["reset", "connection resets"],
  ["timeout", "timeouts"],
  ["dns", "DNS errors"],
  ["tls", "TLS errors"],
  ["check", "failed checks"],
  ["other", "errors"],
]);

const OVERLOAD_TEXTS: ReadonlyMap<string | undefined, string> = new Map([
  ["no_connection", "at a resource limit"],
  ["paused", "paused"],
]);

const LABELS: Readonly<Record<Period["kind"], string>> = {
  no_answer: "no answer",
  errors: "errors",
  slow: "slow",
  slowing: "slowing",
  unreachable: "unreachable",
  agent_lost: "agent lost",
  no_quorum: "no quorum",
  overloaded: "overloaded",
  vu_limit: "no free VU",
  renewal: "renewal overdue",
  overlap: "overlap",
};

const time = (seconds: number): string => duration(1000 * Math.round(seconds));

export const briefName = (name: string): string => clipped(printable(name), MAX_NAME_COLUMNS);

/** An endpoint's path stands for its URL, unless the run has several origins. */
export function endpointText(name: string, { targets = [] }: Summary): string {
  return briefName(onOneLine(targets.length > 1 ? name : name.replace(/^\w+:\/\/[^/]+(?=\/)/, "")));
}

export function periodsOf({ timeline = [] }: Summary): readonly Period[] {
  return timeline;
}

/** Returns the most serious period that is going on now. A run that has ended has none. */
export function currentPeriod(summary: Summary): Period | undefined {
  return hasEnded(summary) ? undefined : mostSeriousFirst(periodsOf(summary)).find(({ ongoing }) => ongoing);
}

/** Returns the few words with which a chart marks a period. They name its endpoints or its agents. */
export function periodLabel(period: Period, summary: Summary): string {
  const { kind, side, detail, otherDetails, total, names = [] } = period;
  const what =
    kind === "errors" && detail !== undefined && otherDetails === undefined ? printable(detail) : LABELS[kind];
  if (names.length === 0 || total || kind === "overlap") return what;
  if (side === "target") return `${what} on ${endpointsOf(period, summary)}`;
  if (kind === "agent_lost") return `${agentsOf(period)} lost`;
  return `${what} ${kind === "unreachable" ? "from" : "on"} ${agentsOf(period)}`;
}

/** Says what happened, for how long and when, as in "the target did not answer for 15s, starting at 4s". */
export function periodBrief(period: Period, summary: Summary): string {
  const { kind, atSeconds, seconds, ongoing } = period;
  const isNow = ongoing === true && !hasEnded(summary);
  const what = whatOf(period, summary, isNow);
  if (kind === "agent_lost") return `${what} at ${time(atSeconds)}`;
  const end = ongoing && !isNow ? ", until the end" : "";
  return `${what} for ${time(Math.max(1, seconds))}, starting at ${time(atSeconds)}${end}`;
}

/** Adds to `periodBrief` how much was affected. */
export function periodText(period: Period, summary: Summary): string {
  const details = [...sizeOf(period, summary), causeByOtherRun(period, summary) ?? [], ...missedOf(period)].flat();
  return periodBrief(period, summary) + (details.length === 0 ? "" : ` (${details.join("; ")})`);
}

function whatOf(period: Period, summary: Summary, isNow: boolean): string {
  const { kind, total, detail, count = 1 } = period;
  const was = isNow ? "has been" : "was";
  const were = count === 1 ? was : isNow ? "have been" : "were";
  const endpoints = total ? "" : endpointsOf(period, summary);
  switch (kind) {
    case "no_answer":
      return `the target ${isNow ? "has not answered" : "did not answer"}${endpoints && ` ${endpoints}`}`;
    case "errors": {
      const noun = nounOf(summary);
      const which = total || (period.outage && endpoints) ? `every ${noun}` : `${noun}s`;
      const to = endpoints && ` to ${endpoints}`;
      const causes = [detail, ...(period.otherDetails ?? [])].map((cause) => errorText(cause, summary));
      if (detail === "refused" && causes.length === 1)
        return `the target ${isNow ? "has refused" : "refused"} ${which}${to}`;
      return `the target ${isNow ? "has failed" : "failed"} ${which}${to} with ${causes.slice(0, MAX_NAMES).join(" or ")}${causes.length > MAX_NAMES ? " or other errors" : ""}`;
    }
    case "slow":
      return `the target ${was} slow${endpoints && ` on ${endpoints}`}`;
    case "slowing":
      return `the target ${isNow ? "has been slowing" : "slowed"} down steadily${endpoints && ` on ${endpoints}`}`;
    case "unreachable":
      return `${agentsOf(period)} ${isNow ? (count === 1 ? "has had" : "have had") : "had"} trouble reaching the target`;
    case "agent_lost":
      return `${agentsOf(period)} ${count === 1 ? "was" : "were"} lost`;
    case "no_quorum":
      if (total) return `the swarm of agents ${was} without a quorum`;
      return `${agentsOf(period)} ${were} cut off from the swarm`;
    case "overloaded":
      return `the generator ${was} ${OVERLOAD_TEXTS.get(detail) ?? "overloaded"}${period.names ? ` on ${agentsOf(period)}` : ""}`;
    case "overlap":
      return `${otherRunText(period)} ${period.names === undefined ? (isNow ? "have been" : "were") : was} active too`;
    case "vu_limit":
      return `the test ${was} out of free VUs`;
    case "renewal":
      return `the renewal of the setup's result ${was} overdue`;
  }
}

function endpointsOf({ names = [] }: Period, summary: Summary): string {
  return firstNames(
    names.map((name) => endpointText(name, summary)),
    MAX_NAMES,
  );
}

function agentsOf({ names = [], count = Math.max(1, names.length) }: Period): string {
  if (names.length === 0 || (names.length < count && names.length < MAX_NAMES)) return counted(count, "agent");
  if (count > MAX_NAMES)
    return `agents ${names.slice(0, MAX_NAMES).map(briefName).join(", ")} and ${count - MAX_NAMES} more`;
  return `${count === 1 ? "agent" : "agents"} ${names.map(briefName).join(", ")}`;
}

/** The status of a gRPC call stands for a code, whose name only the list of failures has. */
function errorText(detail = "other", { failures = [], steps }: Summary): string {
  const ofGrpc = failures.find(
    ({ kind, status, name }) => kind === "status" && `status ${status}` === detail && steps[name]?.protocol === "grpc",
  );
  if (ofGrpc !== undefined) return `status ${briefName(ofGrpc.reason.split(":")[0]!)}`;
  return ERROR_TEXTS.get(detail) ?? (detail.startsWith("status ") ? briefName(detail) : `${briefName(detail)} errors`);
}

function sizeOf(period: Period, summary: Summary): string[] {
  const { kind, total, names = [], count = 0, share = 0, slowMs, usualMs, spells } = period;
  const requests = counted(count, nounOf(summary));
  if (kind === "errors")
    return [total ? `all ${requests}` : `${requests}, ${Math.ceil(100 * share)}% of all in that time`];
  if (kind === "slow" && slowMs !== undefined && usualMs !== undefined)
    return [
      `${spells ? `in ${spells} spells, ` : ""}${requests} took about ${duration(slowMs)} instead of ${duration(usualMs)}`,
    ];
  if (kind === "slowing" && slowMs !== undefined && usualMs !== undefined)
    return [`from about ${duration(usualMs)} to ${duration(slowMs)}, without more load`];
  if (kind === "unreachable")
    return [
      `${period.detail ? errorText(period.detail, summary) : "long waits"}, while the other agents had prompt answers`,
    ];
  if (kind === "renewal") return count === 0 ? [] : [`${requests} got ${errorText(period.detail, summary)}`];
  if (kind === "overlap")
    return [
      ...(period.sameTarget ? ["on the same target"] : []),
      ...(period.took ? [`it ${tookText(period.took)}`] : []),
    ];
  const isOfOne = kind === "no_answer" && total && names.length > 0;
  return isOfOne ? [`all requests of that time went to ${endpointsOf(period, summary)}`] : [];
}

function missedOf({ missedIterations, missedVuSeconds }: Period): string[] {
  const missed = [
    ...(missedIterations ? [counted(missedIterations, "iteration")] : []),
    ...(missedVuSeconds ? [`${trim(missedVuSeconds)} VU-seconds`] : []),
  ];
  return missed.length === 0 ? [] : [`${missed.join(" and ")} missed`];
}
