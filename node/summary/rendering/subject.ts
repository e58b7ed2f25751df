// Says what a run tested: its targets, its load, its time and its cost.

import type { Summary } from "../../core/summary-type.ts";
import { counted, duration, firstNames, trim } from "../format.ts";
import { costTexts } from "../judging/cost.ts";
import { phasesOf, phaseText } from "../metrics.ts";
import { firstLines } from "../selection.ts";
import { hasEnded, hasSequence } from "../state.ts";
import { warmUpTexts } from "../warm-up.ts";

/** Only this many targets and scenarios are named, so that the results stay in view. */
const MAX_NAMED = 4;

/** Returns each fact as a label and its entries. Where there is room, each entry should get its own line. */
export function subjectOf(summary: Summary): [label: string, entries: string[]][] {
  const { targets = [], startedAt, durationSeconds } = summary;
  const scenarios = Object.entries(summary.scenarios);
  const loads = scenarios.map(
    ([name, one]) => (scenarios.length > 1 ? `${name}: ` : "") + (one.load ?? one.executor) + timingText(one, summary),
  );
  const start = startedAt?.replace(/T([\d:]*).*/, " $1 UTC");
  const time =
    start === undefined
      ? hasEnded(summary)
        ? "never started"
        : "not started yet"
      : `${duration(durationSeconds * 1000)} from ${start}`;
  const all: [string, string[]][] = [
    [targets.length > 1 ? "targets" : "target", firstLines(targets, MAX_NAMED - 1, "target")],
    ["load", firstLines(loads, MAX_NAMED - 1, "scenario")],
    ["time", [time]],
    ["warm-up", warmUpTexts(summary)],
    ["renewed", renewalTexts(summary)],
    ["clients", packagesTexts(summary)],
    ["run by", summary.owner === undefined ? [] : [summary.owner]],
    ["changes", firstLines((summary.actions ?? []).map(actionText).reverse(), MAX_NAMED - 1, "change")],
    ["cost", hasEnded(summary) ? costTexts(summary) : []],
    ["against", summary.baseline?.runs.length ? [summary.baseline.runs.join(", ")] : []],
  ];
  return all.filter(([, entries]) => entries.length > 0);
}

/** The run's rates say little about scenarios in sequence, so each gets its own. */
function timingText({ startSeconds, seconds, rate }: Summary["scenarios"][string], summary: Summary): string {
  const hasStarted = startSeconds !== undefined && startSeconds <= summary.durationSeconds;
  const tenths = (value: number): string => duration(Math.round(10 * value) * 100);
  const facts = [
    ...(hasStarted ? [`at ${tenths(startSeconds)}`] : []),
    ...(seconds && hasSequence(summary.scenarios) ? [`${trim(rate!)}/s in ${tenths(seconds)}`] : []),
  ];
  return facts.length === 0 ? "" : ` (${facts.join(", ")})`;
}

function renewalTexts({ renewals }: Summary): string[] {
  return renewals ? [`${counted(renewals.passed, "time")}, every ${duration(1000 * renewals.everySeconds)}`] : [];
}

/** Returns the facts below the title of a page. */
export function factsOf(summary: Summary): ReturnType<typeof subjectOf> {
  const phases = phasesOf(summary).map(([name, phase]): [string, string[]] => [name, [phaseText(phase)]]);
  return [...subjectOf(summary), ...phases, ["run", [summary.run]]];
}

export function actionText({ kind, by, atSeconds }: NonNullable<Summary["actions"]>[number]): string {
  return `${kind} after ${duration(Math.round(atSeconds) * 1000)} by ${by}`;
}

/** Says that a stop has reached only a part of a swarm. */
export function unreachedText(agents: readonly string[]): string {
  return `these agents have not confirmed the stop, and may still be sending load: ${firstNames(agents, 10)}`;
}

/** Returns the connections that packages have made, and the limit of the figures about them. */
function packagesTexts({ packages }: Summary): string[] {
  if (packages === undefined) return [];
  const { connections, uncounted = [] } = packages;
  return [
    ...(connections > 0
      ? [
          `the script's npm packages opened ${counted(connections, "connection")}; a busy generator makes their calls look slower`,
        ]
      : []),
    ...(uncounted.length > 0
      ? [`not counted: what was sent to ${firstNames(uncounted, MAX_NAMED)} outside measure()`]
      : []),
  ];
}
