// Finds what a reader must know before trusting a summary. The rules give each of these warnings its topic.

import type { Summary } from "../../core/summary-type.ts";
import { isTooMuch, MAX_MISSED_FRACTION } from "../../metrics/self-diagnosis.ts";
import { OTHER } from "../../metrics/series/series.ts";
import { BY_SCENARIO_ONLY, LLM_METRICS } from "../../plan/syntax/thresholds.ts";
import { changeText as worseText } from "../change-view.ts";
import { failedIterationCounts, onOneLine, timesText, withoutPrefix } from "../failures.ts";
import { counted, duration, firstNames, percent } from "../format.ts";
import { followsK6 } from "../k6-conventions.ts";
import { baseName, measuredText, nounOf } from "../metrics.ts";
import { shortageAdvice } from "../other-runs.ts";
import { briefName } from "../periods.ts";
import { hasEnded, isFailing } from "../state.ts";
import { hasTooFewVus } from "./cost.ts";
import { attemptsOf, countOfKinds, uncountedOf } from "./counts.ts";
import { isHeldUpByTarget } from "./happened.ts";
import { droppedByPlan } from "./missing-load.ts";
import { advised, type Reason } from "./reason.ts";
import { debugAdvice, testKindOf } from "./test-kind.ts";

/** With these errors a request or its redirect never reached the target. */
const UNSENT_KINDS: ReadonlySet<string> = new Set(["blocked", "capture", "idle_close"]);

export function repeatedPhase(summary: Summary, phase: "setup" | "teardown"): string[] {
  const attempts = summary[phase]?.attempts ?? 0;
  if (attempts < 2) return [];
  const rest =
    phase === "setup"
      ? "; what an earlier attempt created may be left on the target"
      : "; check that it has cleaned up";
  return [`it began ${timesText(attempts)}, because its agent was lost, paused or told to leave${rest}`];
}

export function failedRenewals({ renewals }: Summary): string[] {
  if (!renewals?.failed) return [];
  const { passed, failed, error = "no reason is known", agent } = renewals;
  const part = `${failed} of ${counted(passed + failed, "attempt")} to renew the setup's result failed, so the VUs kept the old value, which may have expired`;
  return [`${part}; the last error${agent ? `, on agent ${briefName(agent)}` : ""}: ${onOneLine(error)}`];
}

export function scenariosNotStarted({ scenarios }: Summary): Reason[] {
  return Object.entries(scenarios).flatMap(([name, { waitsFor }]) =>
    waitsFor
      ? advised(
          `${name} never started, because the agents did not agree that ${waitsFor.join(" and ")} had ended`,
          "check for lost agents, and run the test again",
        )
      : [],
  );
}

/** Describes a scaling step, as in "set to 10 VUs" or "paused". */
export function changeText({ factor, vus }: NonNullable<Summary["changes"]>[number]): string {
  if (vus !== undefined) return `set to ${counted(vus, "VU")}`;
  return factor === 0 ? "paused" : `scaled to ${factor} x the plan`;
}

/** Returns true if a change ends a pause at the load from before it. */
export function isResume(changes: NonNullable<Summary["changes"]>, at: number): boolean {
  const earlier = changes.slice(0, at);
  const { factor = 1, vus } = earlier.findLast((change) => change.factor > 0) ?? {};
  const now = changes[at]!;
  return earlier.at(-1)?.factor === 0 && now.vus === vus && (vus !== undefined || now.factor === factor);
}

export function loadChanges({ changes = [] }: Summary): string[] {
  const all = changes.map((change, i) => {
    return `${isResume(changes, i) ? "resumed" : changeText(change)} at ${duration(change.atSeconds * 1000)}`;
  });
  return all.length === 0 ? [] : [`${all.join(", ")}; the results are for the changed load, and not for the plan's`];
}

/** Returns the baseline's notes and regressions. Regressions that fail the run are omitted, as the verdict lists them. */
export function baselineNotes({ baseline }: Summary): string[] {
  if (baseline === undefined) return [];
  const { result, notes, worse } = baseline;
  if (result === "failed" || worse.length === 0) return notes;
  const rest = worse.length > 1 ? `, and ${worse.length} figures are worse in all` : "";
  const advice = result === "none" ? "; to fail such a run, give --max-worse" : "";
  return [...notes, worseText(worse[0]!) + rest + advice];
}

export function overflow({ overflow }: Summary): string[] {
  if (overflow === undefined) return [];
  return [
    `the tag "${overflow.tag}" has too many values, so some are counted together as ${OTHER}; totals and thresholds ` +
      "are still exact; keep ids out of the tag, for example by giving such requests one fixed name",
  ];
}

export function warnThresholds(summary: Summary): string[] {
  return summary.thresholds
    .filter((result) => !result.ok && !isFailing(result))
    .map(
      (result) =>
        `${result.metric} '${result.expression}' is not met: ${measuredText(result, summary)}; its level is warn, so it does not fail the run`,
    );
}

/** Warns if a k6 threshold's tags matched nothing on a per-scenario metric. Those metrics lack many of k6's tags. */
export function unmeasuredSelectors(summary: Summary): string[] {
  if (!followsK6(summary) || !hasEnded(summary) || summary.iterations.completed === 0) return [];
  const selectors = summary.thresholds
    .filter(({ metric, noData }) => noData && metric.includes("{") && BY_SCENARIO_ONLY.includes(baseName(metric)))
    .map(({ metric }) => metric);
  return [...new Set(selectors)].map(
    (selector) => `${selector} matched nothing, because no sample had these tags; correct the threshold's tags`,
  );
}

export function streamsWithoutUsage(summary: Summary): string[] {
  const streams = summary.metrics["llm_streams_without_usage"];
  if (streams?.type !== "counter" || streams.count === 0) return [];
  return [
    `the tokens of ${counted(streams.count, "stream")} are not counted, because no usage was read; ask for it with ` +
      '"stream_options": {"include_usage": true} in the request, and read each stream to its end',
  ];
}

export function unmeasuredTokens(summary: Summary): string[] {
  const unmeasured = summary.thresholds.find(
    ({ metric, noData }) => noData && baseName(metric).startsWith("llm_time_") && LLM_METRICS.has(baseName(metric)),
  );
  if (unmeasured === undefined || !hasEnded(summary)) return [];
  return [
    `${unmeasured.metric} has a threshold, but no successful stream of a model server gave it a value; check that the test requests a streamed completion, and that it succeeds`,
  ];
}

export function sharedPackages({ packages }: Summary): Reason[] {
  return Array.from(
    Map.groupBy(packages?.shared ?? [], ({ reason }) => reason),
    ([reason, all]) => {
      const [why, advice] =
        reason === "memory"
          ? ["a copy for each VU would not fit the agents' memory", "use more agents or more memory, or"]
          : ["a second copy cannot be loaded in one thread", "keep each login in a client of its own, and"];
      const brief = `VUs shared ${briefName(all.map(({ name }) => name).join(", "))}`;
      const text =
        `VUs shared ${all.map(({ name }) => name).join(", ")}, because ${why}, so one VU may have used another's login; ` +
        `${advice} accept this with "loadswarm": {"shared": [...]} in package.json`;
      return { text, brief: `${brief}, so one may have used another's login` };
    },
  );
}

export function errorEvents(summary: Summary): string[] {
  const count = countOfKinds(summary, (kind) => kind === "error_event");
  if (count === 0) return [];
  const orElse = testKindOf(summary) === "plan" ? ", or if a step expects one, give it until: { event: error }" : "";
  return [`streams sent ${counted(count, "event")} of the type error; check the target's logs${orElse}`];
}

export function absentHeader(summary: Summary): string[] {
  const isAbsent = summary.addresses?.length === 0 && hasEnded(summary) && summary.requests.total > 0;
  return isAbsent
    ? ["no response had the header of --backend-header, so there are no results by instance; check the header's name"]
    : [];
}

export function failedScrapes({ observed }: Summary): string[] {
  if (observed?.error === undefined || observed.failed === 0) return [];
  const [what, advice] =
    observed.queriedSeconds === undefined
      ? ["scrapes", "check that the agents can reach the metrics URL"]
      : ["readings", "thresholds judge only the values that came"];
  return [
    `${observed.failed} of ${observed.scrapes} ${what} of the target's metrics failed: ${observed.error}; ${advice}`,
  ];
}

/** Returns at most one warning for each URL. */
export function unobservedTexts({ observed }: Pick<Summary, "observed">): string[] {
  return (observed?.sources ?? []).flatMap(({ url, scrapes, failed, error, leftOut }) => {
    const why = "they are too many or too long, or the run was too short for two scrapes";
    const problems = [
      ...(failed > 0
        ? [`${failed} of ${scrapes} scrapes failed (${error}); check that the agents can reach this URL`]
        : []),
      ...(leftOut > 0 ? [`${leftOut} series were left out, because ${why}; select fewer metrics, or run longer`] : []),
    ];
    return problems.length === 0 ? [] : [`${url}: ${problems.join("; ")}`];
  });
}

export function foreignMessages({ delivery = {} }: Summary): string[] {
  return Object.entries(delivery).flatMap(([name, { foreign = 0 }]) =>
    foreign > 0
      ? [
          `${name} got ${counted(foreign, "message")} that another run had sent, which are not counted as received; give each run its own topic or queue`,
        ]
      : [],
  );
}

export function unobservedMessages(summary: Summary): string[] {
  const rows = hasEnded(summary) ? Object.entries(summary.delivery ?? {}) : [];
  return rows
    .filter(([, { unobserved }]) => unobserved > 0)
    .map(
      ([name, { unobserved }]) =>
        `${name} did not get ${counted(unobserved, "message")}, because a subscriber joined late or left early; this is not counted as missing; start subscribers before the publishers, and end them later`,
    );
}

export function unreadyAgents({ unready = [] }: Summary): string[] {
  return [...Map.groupBy(unready, ({ reason }) => reason)].map(([reason, all]) => {
    return `${all.length === 1 ? "agent" : "agents"} ${all.map(({ agent }) => agent).join(", ")} had no share of the load for all or part of the run: ${reason}`;
  });
}

/** A warning names this many agents, so that it stays short in a large swarm. */
const MAX_NAMED = 10;

export function shortOfCpu(summary: Summary): string[] {
  const { shortOfCpu: names = [] } = summary.agents;
  if (names.length === 0) return [];
  const who = `${names.length === 1 ? "agent" : "agents"} ${firstNames(names, MAX_NAMED)}`;
  return [
    `${who} had to wait for a core, so the swarm would have been slower to replace a lost agent; ${shortageAdvice(summary, "cpu", "give the agents more CPU")}`,
  ];
}

export function unreportedResults({ unreported = [] }: Summary): string[] {
  if (unreported.length === 0) return [];
  const periods = unreported
    .slice(0, MAX_NAMED)
    .map(
      ({ agent, afterSeconds, maxSeconds }) =>
        `up to ${duration(1000 * maxSeconds)} of ${agent}'s load, starting ${duration(1000 * afterSeconds)} into the run`,
    );
  const more = unreported.length > MAX_NAMED ? `, and those of ${unreported.length - MAX_NAMED} more` : "";
  return [
    `requests that lost agents sent after their last report are not counted: ${periods.join(", ")}${more}; the target may have received more than this summary shows`,
  ];
}

/** Skips iterations that ended because a table ran out, which `missingLoad` reports. */
export function failedIterations(summary: Summary): string[] {
  const {
    failedIterations,
    iterations: { started },
  } = summary;
  const counts = failedIterationCounts(failedIterations && { ...failedIterations, dataExhausted: 0 });
  return counts.map(([why, count]) => `${count} of ${started} were ended by ${why}; ${debugAdvice(summary)}`);
}

export function unsentVariables({ unsentVariables: names = [], differences = [] }: Summary): string[] {
  if (names.length === 0 || differences.some(({ kind }) => kind === "variable")) return [];
  return [
    `the test read ${names.join(", ")}, which your shell has but the agents did not get; pass each with --include-env`,
  ];
}

export function aborted({ abort, teardown }: Summary): string[] {
  const reasons = [
    abort?.cause === "script" && abort.reason,
    teardown?.outcome === "aborted" && (teardown.error ?? ""),
  ];
  return reasons
    .filter((reason) => reason !== false)
    .map((reason) => withoutPrefix(reason) || "the script called test.abort()");
}

export function allowedDrops(summary: Summary): string[] {
  const { count, text } = droppedByPlan(summary, [summary.iterations]);
  return isTooMuch(count, summary.iterations.scheduled, MAX_MISSED_FRACTION) ? [text] : [];
}

export function tooFewVus(summary: Summary): string[] {
  if (summary.generator.verdict !== "bottleneck" || !hasTooFewVus(summary) || isHeldUpByTarget(summary)) return [];
  return [
    "the generator was overloaded; each VU can use only one core, and there are too few VUs to use more agents; raise maxVUs",
  ];
}

export function unusedNumbers({ scenarios, agents }: Summary): string[] {
  return Object.entries(scenarios).flatMap(([name, { unusedNumbers: count }]) => {
    if (count === undefined) return [];
    // A lost agent may have used numbers after its last report.
    const numbers = `${agents.lost > 0 ? "up to " : ""}${counted(count, "value")} of iterationInTest`;
    return [`the scenario ${name} skipped ${numbers}; this matters only if the script picks rows of data by it`];
  });
}

export function unsentRequests(summary: Summary): string[] {
  const { errors, steps } = summary;
  const unsent = errors.filter(({ kind }) => UNSENT_KINDS.has(kind));
  const count = unsent.reduce((sum, error) => sum + error.count, 0);
  const total = attemptsOf(summary, count);
  if (!isTooMuch(count, total, MAX_MISSED_FRACTION)) return [];
  const kinds = unsent.map(({ kind }) => `"${kind}"`).join(" and ");
  return [
    `${count} of ${total} ${nounOf({ steps })}s (${percent(count / total)}) did not reach their destination; see ${kinds} in the list of errors`,
  ];
}

export function repeatedRequests(summary: Summary): string[] {
  const count = countOfKinds(summary, (kind) => kind === "repeated");
  if (count === 0) return [];
  return [
    `${counted(count, "request")} had to be sent again, because the target closed a keep-alive connection, and may have arrived twice, as in k6; check the target's keep-alive timeout`,
  ];
}

export function uncountedFailures(summary: Summary): string[] {
  const count = uncountedOf(summary);
  if (count <= 0) return [];
  return [
    `gRPC calls, streams, WebSockets or requests failed ${timesText(count)}, which http_req_failed leaves out, as in k6; to set their limit, add a check and a threshold on checks`,
  ];
}

export function ownExitCode({ exitCodeOfTest: exitCode }: Summary): Reason[] {
  const text = `the test set the exit code ${exitCode}`;
  return exitCode === undefined ? [] : [{ text, brief: text, exitCode }];
}

export function noSuccess(summary: Summary): string[] {
  const {
    state,
    steps,
    requests: { total, failed, unanswered },
  } = summary;
  const isOnlyInterrupted = total === 0 && (state === "stopped" || state === "aborted");
  if (total + unanswered === 0 || failed < total || isOnlyInterrupted) return [];
  return [
    `every ${nounOf({ steps })} failed${unanswered === 0 ? "" : " or was left unanswered"}; ${debugAdvice(summary, "a request and its response")}`,
  ];
}

export function noQuorum(summary: Summary): string[] {
  if (!summary.noQuorum || hasEnded(summary)) return [];
  return [
    "the agent cannot reach a majority of the swarm, so load and results may be missing; check the agents with `loadswarm status`",
  ];
}
