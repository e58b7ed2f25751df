// Lists the rules of the verdict, the most serious first. The manual's list is generated from this table.

import { EXIT } from "../../common/errors.ts";
import type { Period, Summary } from "../../core/summary-type.ts";
import { listedAgentsText } from "../agents.ts";
import { onOneLine, withoutPrefix } from "../failures.ts";
import { counted, duration } from "../format.ts";
import { followsK6 } from "../k6-conventions.ts";
import { nounOf } from "../metrics.ts";
import { briefName } from "../periods.ts";
import { hasOnlyWarmedUp } from "../warm-up.ts";
import { baselineClause, baselineReasons, failedCalls, failedRequests } from "./causes.ts";
import { differencesOf } from "./differences.ts";
import { HAPPENED, periodReasons } from "./happened.ts";
import { hasLostTeardown, hasRunOutOfResources, shortfallsOf } from "./missing-load.ts";
import { agentRows, instanceRows, outlierTexts } from "./outliers.ts";
import { bursts, inflatedTimings, inflation } from "./own-delay.ts";
import { plain, type Reason } from "./reason.ts";
import { crossedReasons, ownDelay } from "./thresholds.ts";
import { allFailed, mostlyUnanswered, throwingScenarios, untested } from "./untested.ts";
import * as warnings from "./warnings.ts";

/**
 * - "decides": the first such finding gives the exit code.
 * - "untested": the run is INCOMPLETE, but keeps the exit code that its tool would give.
 * - "cause": one more reason if the run does not pass, and a doubt if it does.
 * - "cause of failure": the same, but no reason for an INCOMPLETE run.
 * - "doubt": never a reason, but the headline of a passed run mentions it.
 */
export type Weight = "decides" | "untested" | "cause" | "cause of failure" | "doubt";

type OfSummary<T> = T | ((summary: Summary) => T);

export interface Rule {
  readonly topic: string;
  /** Says for the manual when the rule applies. */
  readonly when: string;
  readonly weight: Weight;
  readonly exitCode?: number;
  /** The few words with which a list of runs shows a run that this rule has decided. */
  readonly label?: string;
  find(summary: Summary): readonly (string | Reason)[];
  /** Replaces the brief form in the headline of a passed run. */
  readonly clause?: OfSummary<string>;
  /** If set, every report lists the findings under their topic. A function gives them another text there. */
  readonly warning?: true | ((summary: Summary) => string);
  /** Set if the text needs its topic in front of it, because it is the test's own message. */
  readonly isNamed?: true;
  /** The later findings that this one explains, so that they are no reasons of their own. */
  readonly explains?: readonly Weight[];
  /** A headline that names a period of one of these kinds leaves the finding out, unless it has decided the run. */
  readonly toldBy?: readonly Period["kind"][];
}

const UNTESTED = ["untested"] as const;
const EVERYTHING = ["decides", "untested", "cause of failure"] as const;

const decides = (exitCode: number, label: string) => ({ weight: "decides", exitCode, label }) as const;
const onlyIf =
  (applies: (summary: Summary) => boolean, find: Rule["find"]): Rule["find"] =>
  (summary) =>
    applies(summary) ? find(summary) : [];
const after = ({ durationSeconds }: Summary): string => duration(durationSeconds * 1000);

/** Returns the fields of a rule whose text is an error of the test itself. */
const ownError = (topic: string, exitCode: number, label = topic) =>
  ({ topic, ...decides(exitCode, label), warning: true, isNamed: true, explains: UNTESTED }) as const;

const warns = (topic: string, when: string, find: Rule["find"], clause?: OfSummary<string>): Rule => ({
  topic,
  when,
  find,
  weight: "doubt",
  warning: true,
  ...(clause !== undefined && { clause }),
});

/** k6 has separate exit codes for a setup or teardown that has timed out. */
const hasTimedOut = (summary: Summary, phase: "setup" | "teardown"): boolean =>
  followsK6(summary) && summary[phase]?.timedOut === true;
const setupErrors = ({ abort }: Summary): string[] =>
  abort?.cause === "setup" ? [`${onOneLine(abort.reason)}; no load was sent`] : [];
const teardownErrors = ({ teardown }: Summary): string[] =>
  teardown?.outcome === "failed" ? [onOneLine(teardown.error ?? "it gave no reason")] : [];

/** Missing load ranks higher if it may be the cause of another failure. */
function rankOfMissingLoad(summary: Summary): "teardown" | "thresholds" | "usual" | "none" {
  if (summary.state !== "finished") return "none";
  if (hasLostTeardown(summary)) return "teardown";
  return summary.refusals?.length || hasRunOutOfResources(summary) ? "thresholds" : "usual";
}

const missingLoad = (rank: ReturnType<typeof rankOfMissingLoad>, when: string): Rule => ({
  ...warns("rate not met", when, (one) => (rankOfMissingLoad(one) === rank ? shortfallsOf(one) : [])),
  ...(rank !== "none" && { ...decides(EXIT.rateNotMet, "rate not met"), explains: UNTESTED }),
  clause: "some of the load was not sent",
});

const wasStoppedAtCeiling = ({ abort, durationSeconds }: Summary): boolean =>
  abort?.ceiling === true && durationSeconds > 0;

const isAbortedByThreshold = ({ state, abort }: Summary): boolean => state === "aborted" && abort === undefined;

const OF_EXIT_CODES: readonly Rule[] = [
  {
    topic: "partial",
    when: "The command lost its agents, so the summary is [partial](#partial-summaries).",
    ...decides(EXIT.unreachable, "partial"),
    find: (one) => (one.partial ? [`no results came after ${after(one)}, so the end is unknown`] : []),
    warning: (one) =>
      `the agents stopped sending results; these are the last known results, after ${after(one)}, and the outcome is unknown; check the agents with \`loadswarm status\``,
    explains: [...EVERYTHING, "cause"],
  },
  warns("no quorum", "The run is active, and its agent cannot reach a majority.", warnings.noQuorum),
  {
    topic: "differs from a local run",
    when: "The agents [lack something](files-and-variables.md) that the test has on your machine.",
    ...decides(EXIT.rateNotMet, "incomplete"),
    find: differencesOf,
    warning: true,
    explains: [...EVERYTHING, "cause"],
  },
  {
    ...ownError("not started", EXIT.invalid),
    when: "No agent could run the plan, most did not get its files within ten minutes, or it is above a ceiling.",
    find: (one) =>
      (one.abort?.cause === "unready" || one.abort?.ceiling) && !wasStoppedAtCeiling(one) ? [one.abort.reason] : [],
    explains: EVERYTHING,
  },
  {
    ...ownError("stopped at a ceiling", EXIT.abortedByThreshold),
    when: "The load or the length of the run passed a [ceiling](deploy.md#ceilings).",
    find: (one) => (wasStoppedAtCeiling(one) ? [one.abort!.reason] : []),
  },
  {
    ...ownError("setup failed", EXIT.setupTimeout),
    when: "A script's setup exceeded its timeout.",
    find: onlyIf((one) => hasTimedOut(one, "setup"), setupErrors),
    explains: EVERYTHING,
  },
  {
    ...ownError("setup failed", EXIT.scriptFailed),
    when: "The setup failed otherwise.",
    find: onlyIf((one) => !hasTimedOut(one, "setup"), setupErrors),
    explains: EVERYTHING,
  },
  {
    ...ownError("aborted", EXIT.scriptFailed, "script failed"),
    when: "Init code threw an exception, or the test's process ended five times in a row.",
    find: onlyIf(({ abort }) => abort?.exception === true, warnings.aborted),
  },
  {
    ...ownError("aborted", EXIT.abortedByThreshold, "aborted by the script"),
    when: "A script called `test.abort()`.",
    find: onlyIf(({ abort }) => abort?.exception !== true, warnings.aborted),
  },
  {
    topic: "threshold",
    when: "A threshold with `abortOnFail` was crossed. k6 exits with 99 then.",
    ...decides(EXIT.abortedByThreshold, "aborted by a threshold"),
    find: onlyIf(isAbortedByThreshold, (one) => [
      ...crossedReasons(one),
      `a threshold aborted the run after ${after(one)}`,
    ]),
  },
  {
    topic: "stopped",
    when: "A person stopped the run. A run with the duration `forever` is `finished` then, and is judged like any other.",
    ...decides(EXIT.stoppedByPerson, "stopped"),
    find: (one) =>
      one.state === "stopped"
        ? [`the run was stopped ${one.startedAt === null ? "before it started" : `after ${after(one)}`}`]
        : [],
    clause: "the run was stopped",
  },
  missingLoad("teardown", "The teardown never began, after agents and load were lost."),
  {
    ...ownError("teardown failed", EXIT.teardownTimeout),
    when: "A script's teardown exceeded its timeout.",
    find: onlyIf((one) => hasTimedOut(one, "teardown"), teardownErrors),
  },
  {
    ...ownError("teardown failed", EXIT.scriptFailed),
    when: "The teardown failed otherwise.",
    find: onlyIf((one) => !hasTimedOut(one, "teardown"), teardownErrors),
  },
  {
    ...ownError("marked as failed", EXIT.markedFailed, "failed"),
    when: "A script called `exec.test.fail()`.",
    find: ({ markedFailed }) =>
      markedFailed === undefined ? [] : [withoutPrefix(markedFailed.reason) || "by the script"],
  },
  missingLoad("thresholds", "An agent refused a target, or ran out of ports, file descriptors or memory."),
  {
    topic: "warm-up",
    when: "The test ended within its [warm-up](#warm-up).",
    ...decides(EXIT.rateNotMet, "only warmed up"),
    find: onlyIf(
      (one) => one.state === "finished" && one.iterations.started > 0 && hasOnlyWarmedUp(one),
      ({ warmUp }) => {
        const brief = `the test ended within its warm-up of ${duration(1000 * warmUp!.seconds)}`;
        return [{ brief, text: `${brief}, so nothing was measured; make the test longer or the warm-up shorter` }];
      },
    ),
    explains: EVERYTHING,
  },
  {
    topic: "threshold",
    when: "A threshold was crossed.",
    ...decides(EXIT.thresholdsFailed, "failed"),
    find: onlyIf((one) => !isAbortedByThreshold(one), crossedReasons),
  },
  {
    topic: "own delay",
    when: "A threshold on a time was crossed, and the generator may have added at least half of the excess.",
    weight: "cause of failure",
    find: ownDelay,
  },
  missingLoad("usual", "[Load is missing](results/load.md#exit-code-111)."),
  {
    topic: "baseline",
    when: "The run is worse than its [baselines](results/compare.md#baselines) by more than `--max-worse`.",
    ...decides(EXIT.thresholdsFailed, "failed"),
    find: onlyIf(({ baseline }) => baseline?.result === "failed", baselineReasons),
  },
  {
    topic: "baseline",
    when: "The run could not be judged against its baselines.",
    ...decides(EXIT.rateNotMet, "not compared"),
    find: onlyIf(({ baseline }) => baseline?.result === "incomplete", baselineReasons),
  },
];

const OF_CAUSES: readonly Rule[] = [
  {
    topic: "requests failed",
    when: "Requests failed. As in k6, that alone changes no exit code.",
    weight: "cause of failure",
    find: failedRequests,
    toldBy: ["errors", "no_answer"],
    explains: UNTESTED,
  },
  {
    topic: "calls failed",
    when: "Measured calls failed, although none of their requests did. That alone changes no exit code.",
    weight: "cause of failure",
    find: onlyIf((one) => one.requests.failed === 0, failedCalls),
  },
  {
    topic: "untested",
    when:
      "No request got a response, or every iteration threw an exception. Or the generator was the `bottleneck` of a " +
      "run of VUs, and `strained` or worse in over half of its intervals and in at least three.",
    weight: "untested",
    find: untested,
  },
  {
    topic: "untested",
    when: "Over half of the requests got no answer. Those that a threshold on `http_req_failed` or `call_failed` selects do not count.",
    weight: "untested",
    find: mostlyUnanswered,
  },
  {
    topic: "untested",
    when: "Every request or every measured call failed, and neither a check that always passed nor thresholds on failures that select all of them expect that.",
    weight: "untested",
    find: allFailed,
  },
  {
    topic: "untested",
    when: "Every iteration of one scenario, or of one of Locust's user classes, threw an exception.",
    weight: "untested",
    find: throwingScenarios,
  },
  {
    ...warns("variable not sent", "A k6 script read a variable that your shell has and the agents lack.", (one) => {
      const names = briefName(one.unsentVariables?.join(", ") ?? "");
      return warnings.unsentVariables(one).map((text) => ({ text, brief: `${names} did not reach the test` }));
    }),
    weight: "cause",
    isNamed: true,
  },
  { topic: HAPPENED, when: "The [timeline](results/timeline.md) has periods.", weight: "cause", find: periodReasons },
];

const doubt = (topic: string, when: string, textOf: (summary: Summary) => string | false): Rule => ({
  topic,
  when,
  weight: "doubt",
  find: (summary) => (textOf(summary) === false ? [] : plain(textOf(summary) as string)),
});

const DOUBTS: readonly Rule[] = [
  {
    ...doubt(
      "agents lost",
      "Agents were lost.",
      ({ agents: { lost } }) => lost > 0 && `${counted(lost, "agent")} lost`,
    ),
    toldBy: ["agent_lost"],
  },
  {
    ...doubt(
      "overloaded",
      "The generator was the `bottleneck` at times.",
      ({ generator }) => generator.verdict === "bottleneck" && "the generator was overloaded",
    ),
    toldBy: ["overloaded"],
  },
  doubt("checks failed", "Checks failed.", ({ checks }) => {
    const count = Object.values(checks).filter(({ fails }) => fails > 0).length;
    return count > 0 && `${counted(count, "check")} failed`;
  }),
  missingLoad("none", "Load is missing in a run that has not finished."),
  warns("no success", "No request succeeded.", warnings.noSuccess, (one) =>
    one.requests.failed === 0 ? `no ${nounOf(one)} succeeded` : "",
  ),
  warns(
    "not sent",
    "Over 1 % of the requests never reached the target.",
    warnings.unsentRequests,
    (one) => `some ${nounOf(one)}s were not sent`,
  ),
  warns(
    "not counted",
    "A script had failures that `http_req_failed` leaves out.",
    warnings.uncountedFailures,
    "there were failures outside http_req_failed",
  ),
  warns(
    "packages shared",
    "VUs had to [share a package](packages.md#share-a-package).",
    warnings.sharedPackages,
    "VUs had to share packages",
  ),
  warns("error events", "Streams sent events of the type `error`.", warnings.errorEvents, "streams sent error events"),
  warns(
    "sent again",
    "A script repeated requests after a connection was closed.",
    warnings.repeatedRequests,
    "requests were sent again",
  ),
  ...(["teardown", "setup"] as const).map((phase) =>
    warns(
      `${phase} repeated`,
      `The ${phase} [began more than once](guarantees.md#files-setup-and-teardown).`,
      (one) => warnings.repeatedPhase(one, phase),
      `the ${phase} was repeated`,
    ),
  ),
  warns(
    "renewal",
    "A [renewal](plans/setup.md#renewal) failed or timed out.",
    warnings.failedRenewals,
    "attempts to renew the setup failed",
  ),
  warns(
    "never started",
    "The run ended while a scenario still waited for those of its `startAfter`.",
    warnings.scenariosNotStarted,
    "a scenario never started",
  ),
  warns(
    "too few VUs",
    "`maxVUs` keeps more agents from helping.",
    warnings.tooFewVus,
    "maxVUs is too low to use more agents",
  ),
  warns(
    "limited by the plan",
    "`maxVUs` or `maxDuration` dropped over 1 % of the iterations.",
    warnings.planLimits,
    "the plan's limits dropped iterations",
  ),
  warns(
    "iterations failed",
    "Exceptions, checks or captures ended iterations.",
    warnings.failedIterations,
    "iterations ended early",
  ),
  warns(
    "numbers skipped",
    "Values of `iterationInTest` were never used.",
    warnings.unusedNumbers,
    "iteration numbers were skipped",
  ),
  warns(
    "above a ceiling",
    "A short run passed `--allow-rate`.",
    warnings.rateAboveCeiling,
    "the rate was above --allow-rate",
  ),
  warns(
    "left out",
    "Agents refused the run, or were not ready.",
    warnings.unreadyAgents,
    ({ unready }) => `the run left out ${listedAgentsText(unready!)}`,
  ),
  warns(
    "results missing",
    "Lost agents had results that they never reported.",
    warnings.unreportedResults,
    ({ unreported }) => `the last results of ${counted(unreported!.length, "agent")} are missing`,
  ),
  warns(
    "short of CPU",
    "Agents were [short of CPU](guarantees.md#short-of-cpu).",
    warnings.shortOfCpu,
    ({ agents }) => `${counted(agents.shortOfCpu!.length, "agent")} ran short of CPU`,
  ),
  warns(
    "not received",
    "A subscriber joined late or left early.",
    warnings.unobservedMessages,
    "a subscriber joined late or left early",
  ),
  warns(
    "from another run",
    "Messages of another run arrived.",
    warnings.foreignMessages,
    "messages of another run arrived",
  ),
  warns(
    "not observed",
    "Scrapes failed, or series were left out.",
    (one) => [...warnings.failedScrapes(one), ...warnings.unobservedTexts(one)],
    ({ observed }) =>
      observed!.failed > 0 ? "scrapes of the target's metrics failed" : "some of the target's metrics are missing",
  ),
  warns(
    "tokens missing",
    "Not all tokens were counted.",
    (one) => [...warnings.agentsWithoutTokens(one), ...warnings.streamsWithoutUsage(one)],
    "not all LLM tokens were counted",
  ),
  warns(
    "not measured",
    "A threshold or `--backend-header` matched nothing.",
    (one) => [...warnings.unmeasuredSelectors(one), ...warnings.absentHeader(one), ...warnings.unmeasuredTokens(one)],
    ({ addresses }) =>
      addresses?.length === 0 ? "no response had the backend header" : "a threshold matched no sample",
  ),
  warns(
    "timings inflated",
    "The generator [added to the times](results/timing.md#what-remains).",
    inflatedTimings,
    (one) => inflation(one.generator).brief,
  ),
  warns("sent in bursts", "The generator was often paused.", bursts, "the generator was paused and sent in bursts"),
  warns(
    "uneven instance",
    "An instance of the target [stands out](results/where.md#who-stands-out).",
    (one) => outlierTexts(instanceRows(one), "check that instance of the target"),
    "an instance of the target is slow or failing",
  ),
  warns(
    "uneven agent",
    "An agent stands out.",
    (one) => outlierTexts(agentRows(one), "check that agent's machine and network"),
    "one agent's results differ from the others'",
  ),
  warns("warn threshold", "A threshold with `level: warn` was crossed.", warnings.warnThresholds, ""),
  warns("too many series", "A tag had too many values.", warnings.overflow, "a tag had too many values"),
  warns(
    "load changed",
    "The run was scaled, and its ledger and charts count against the changed load.",
    warnings.loadChanges,
    "the load was changed",
  ),
  warns("baseline", "The comparison has notes.", warnings.baselineNotes, (one) => baselineClause(one.baseline!)),
];

export const RULES: readonly Rule[] = [...OF_EXIT_CODES, ...OF_CAUSES, ...DOUBTS];
