// Lists the rules that deny a claim, the most serious first. The manual's table of exit codes is generated from them.

import { EXIT } from "../../common/errors.ts";
import type { Claim, Summary } from "../../core/summary-type.ts";
import { onOneLine, withoutPrefix } from "../failures.ts";
import { duration } from "../format.ts";
import { followsK6 } from "../k6-conventions.ts";
import { hasOnlyWarmedUp } from "../warm-up.ts";
import { hasFailedOnlyInBrowser, starvedBrowsers } from "./browser.ts";
import { baselineReasons } from "./causes.ts";
import { differencesOf } from "./differences.ts";
import { muchHeldBack } from "./held-back.ts";
import { hasLostTeardown, hasRunOutOfResources, planLimits, shortfallsOf, unreachedRequests } from "./missing-load.ts";
import { plain } from "./reason.ts";
import { type DenyingRule, onlyIf } from "./rule.ts";
import { crossedDefaults, crossedReasons, withoutData, withoutReadings } from "./thresholds.ts";
import { endedIterations, errorEvents, missingMessages, throwingScenarios, uncountedFailures } from "./unserved.ts";
import { mostlyUnanswered, silentScenarios, untested } from "./untested.ts";
import * as warnings from "./warnings.ts";

/** The topic of what a command has judged itself. */
export const OF_COMMAND = "condition";

const UNTESTED = ["untested"] as const;
const EVERYTHING = ["decides", "untested", "cause of failure"] as const;

const decides = (claim: Claim, exitCode: number, label: string) =>
  ({ claim, weight: "decides", exitCode, label }) as const;
const after = ({ durationSeconds }: Summary): string => duration(durationSeconds * 1000);

/** Returns the fields of a rule whose text is an error of the test itself. */
const ownError = (topic: string, exitCode: number, label = topic) =>
  ({ topic, ...decides("test", exitCode, label), warning: true, isNamed: true, explains: UNTESTED }) as const;

/** k6 has separate exit codes for a setup or teardown that has timed out. */
const hasTimedOut = (summary: Summary, phase: "setup" | "teardown"): boolean =>
  followsK6(summary) && summary[phase]?.timedOut === true;
const setupErrors = ({ abort }: Summary): string[] =>
  abort?.cause === "setup" ? [`${onOneLine(abort.reason)}; no load was sent`] : [];
const teardownErrors = ({ teardown }: Summary): string[] =>
  teardown?.outcome === "failed" ? [onOneLine(teardown.error ?? "it gave no reason")] : [];

/** Missing load ranks higher if it may be the cause of another failure. */
function rankOfMissingLoad(summary: Summary): "teardown" | "thresholds" | "usual" {
  if (hasLostTeardown(summary)) return "teardown";
  return summary.refusals?.length || hasRunOutOfResources(summary) ? "thresholds" : "usual";
}

const missingLoad = (rank: ReturnType<typeof rankOfMissingLoad>, when: string): DenyingRule => ({
  topic: "rate not met",
  when,
  ...decides("load", EXIT.rateNotMet, "rate not met"),
  find: (one) => (one.state === "finished" && rankOfMissingLoad(one) === rank ? shortfallsOf(one) : []),
  about: ["load"],
  warning: true,
  explains: UNTESTED,
});

const wasStoppedAtCeiling = ({ abort, durationSeconds }: Summary): boolean =>
  abort?.ceiling === true && durationSeconds > 0;

const isAbortedByThreshold = ({ state, abort }: Summary): boolean => state === "aborted" && abort === undefined;

/** A starved browser is no excuse for a failure, but the target cannot be blamed for its times and timeouts. */
const starvedBrowser = (hasFailed: boolean, when: string): DenyingRule => ({
  topic: "browser short of CPU",
  when,
  ...decides("thresholds", EXIT.rateNotMet, "browser short of CPU"),
  strict: true,
  find: onlyIf((one) => one.state === "finished" && hasFailedOnlyInBrowser(one) === hasFailed, starvedBrowsers),
  about: [],
  warning: true,
});

/** These are the rules that k6 or the swarm itself has, which give the exit code of every command, unless they are strict. */
const OF_EVERY_COMMAND: readonly DenyingRule[] = [
  {
    topic: "partial",
    when: "The command lost its agents, so the summary is [partial](../results.md#partial-summaries).",
    ...decides("thresholds", EXIT.unreachable, "partial"),
    find: (one) => (one.partial ? [`no results came after ${after(one)}, so the end is unknown`] : []),
    warning: (one) =>
      `the agents stopped sending results; these are the last known results, after ${after(one)}, and the outcome is unknown; check the agents with \`loadswarm status\``,
    explains: [...EVERYTHING, "cause"],
  },
  {
    topic: "interrupted",
    when: "All agents were ended while the run was active or waited. The [history](../deploy.md#history) has what was known.",
    ...decides("load", EXIT.unreachable, "interrupted"),
    find(one) {
      if (one.abort?.cause !== "lost") return [];
      const brief = one.abort.reason;
      if (one.startedAt === null) return [{ brief, text: `${brief}; publish it again`, label: "never started" }];
      return [{ brief, text: `${brief}; these are the last known results, after ${after(one)}` }];
    },
    about: [],
    warning: true,
    explains: [...EVERYTHING, "cause"],
  },
  {
    topic: "differs from a local run",
    when: "The agents [lack something](../files-and-variables.md) that the test has on your machine.",
    ...decides("test", EXIT.rateNotMet, "incomplete"),
    find: differencesOf,
    about: [],
    warning: true,
    explains: [...EVERYTHING, "cause"],
  },
  {
    ...ownError("not started", EXIT.invalid),
    claim: "load",
    when: "No agent could run the plan, most did not get its files within ten minutes, or it is above a ceiling.",
    find: (one) =>
      (one.abort?.cause === "unready" || one.abort?.ceiling) && !wasStoppedAtCeiling(one) ? [one.abort.reason] : [],
    explains: EVERYTHING,
  },
  {
    ...ownError("stopped at a ceiling", EXIT.abortedByThreshold),
    claim: "load",
    when: "A [ceiling](../team.md#ceilings) stopped the run.",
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
    topic: "not observed",
    when: "A threshold with `abortOnFail` got no more [readings of the target](../plans/targets.md#missing-readings).",
    ...decides("thresholds", EXIT.rateNotMet, "not observed"),
    find: ({ abort, observed }) => {
      if (abort?.cause !== "blind") return [];
      const brief = `the run was aborted, because ${abort.reason}`;
      return [{ brief, text: observed?.error === undefined ? brief : `${brief}; ${observed.error}` }];
    },
    about: [],
    explains: EVERYTHING,
  },
  {
    topic: "threshold",
    when: "A threshold with `abortOnFail` was crossed. k6 exits with 99 then.",
    ...decides("target", EXIT.abortedByThreshold, "aborted by a threshold"),
    find: onlyIf(isAbortedByThreshold, (one) => [
      ...crossedReasons(one),
      { ...plain(`a threshold aborted the run after ${after(one)}`)[0]!, about: [] },
    ]),
  },
  {
    topic: "stopped",
    when: "A person stopped the run. A run with the duration `forever` is `finished` then, and is judged like any other.",
    ...decides("load", EXIT.stoppedByPerson, "stopped"),
    find: (one) =>
      one.state === "stopped"
        ? [`the run was stopped ${one.startedAt === null ? "before it started" : `after ${after(one)}`}`]
        : [],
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
    claim: "target",
    when: "A script called `exec.test.fail()`.",
    find: ({ markedFailed }) =>
      markedFailed === undefined ? [] : [withoutPrefix(markedFailed.reason) || "by the script"],
  },
  missingLoad("thresholds", "An agent refused a target, or ran out of ports, file descriptors or memory."),
  {
    topic: "warm-up",
    when: "The test ended within its [warm-up](../results.md#warm-up).",
    ...decides("thresholds", EXIT.rateNotMet, "only warmed up"),
    find: onlyIf(
      (one) => one.state === "finished" && one.iterations.started > 0 && hasOnlyWarmedUp(one),
      ({ warmUp }) => {
        const brief = `the test ended within its warm-up of ${duration(1000 * warmUp!.seconds)}`;
        return [{ brief, text: `${brief}, so nothing was measured; make the test longer or the warm-up shorter` }];
      },
    ),
    explains: EVERYTHING,
  },
  starvedBrowser(
    true,
    "A browser was short of CPU, and only its times crossed thresholds, or no more iterations threw than were short of CPU.",
  ),
  {
    topic: "threshold",
    when: "A threshold was crossed.",
    ...decides("target", EXIT.thresholdsFailed, "failed"),
    find: onlyIf((one) => !isAbortedByThreshold(one), crossedReasons),
  },
  {
    topic: OF_COMMAND,
    when: "A condition that the command judges is not met, such as Artillery's `ensure`. The code is then that of the tool.",
    ...decides("target", EXIT.thresholdsFailed, "failed"),
    find: (_, { unmet = [] }) => unmet.map((one) => ({ ...one, brief: one.text })),
    about: ["failures", "unknown"],
  },
  {
    topic: "held back",
    when: "[Ceilings](../team.md#ceilings) held back over 1 % of the load.",
    ...decides("load", EXIT.rateNotMet, "held back by a ceiling"),
    find: onlyIf(({ state }) => state === "finished", muchHeldBack),
    about: ["load"],
    warning: true,
    explains: UNTESTED,
  },
  missingLoad("usual", "[Load is missing](load.md#exit-code-111)."),
];

const failed = decides("target", EXIT.thresholdsFailed, "failed");
const incomplete = (claim: Claim, label: string) => decides(claim, EXIT.rateNotMet, label);

/**
 * Other tools pass a run in spite of these. A test that went wrong comes first, because the target cannot be blamed for
 * what it was then sent.
 */
const STRICT: readonly DenyingRule[] = [
  {
    topic: "packages shared",
    when: "VUs had to [share a package](../packages.md#share-a-package) that `loadswarm.shared` does not list.",
    ...incomplete("test", "packages shared"),
    find: warnings.sharedPackages,
    about: [],
    warning: true,
  },
  {
    topic: "never started",
    when: "The run ended while a scenario still waited for those of its `startAfter`.",
    ...incomplete("test", "incomplete"),
    find: warnings.scenariosNotStarted,
    about: ["load"],
    warning: true,
  },
  {
    topic: "not sent",
    when: "Over 1 % of the requests never reached the target, and the test has no threshold on `http_req_failed`.",
    ...incomplete("load", "rate not met"),
    find: unreachedRequests,
    about: [],
    warning: true,
  },
  {
    topic: "default threshold",
    when: "A [default threshold](../results.md#default-thresholds) was crossed.",
    ...failed,
    find: crossedDefaults,
  },
  {
    topic: "exit code",
    when: "A locustfile set an exit code, which the run then has.",
    ...failed,
    find: warnings.ownExitCode,
    about: ["failures", "unknown"],
  },
  {
    topic: "iterations failed",
    when: "Over 1 % of the iterations threw, or ended for a capture. A threshold on `iteration_failed` replaces this.",
    ...failed,
    find: endedIterations,
    about: ["failures"],
    explains: UNTESTED,
  },
  {
    topic: "scenario failed",
    when: "Every iteration of one scenario, or of one of Locust's user classes, threw.",
    ...failed,
    find: throwingScenarios,
    about: [],
  },
  {
    topic: "not counted",
    when: "Over 1 % failed of what a script's `http_req_failed` leaves out, such as gRPC. A threshold on `checks` replaces this.",
    ...failed,
    find: uncountedFailures,
    about: ["failures"],
    warning: true,
    explains: UNTESTED,
  },
  {
    topic: "error events",
    when: "Over 1 % of the streams sent an event of the type `error`. A threshold on `checks` replaces this.",
    ...failed,
    find: errorEvents,
    about: [],
    warning: true,
  },
  {
    topic: "messages missing",
    when: "Subscribers missed over 1 % of their messages. A threshold on `messages_missing` replaces this.",
    ...failed,
    find: missingMessages,
  },
  starvedBrowser(
    false,
    "A browser was [short of CPU](../browser.md#cpu-and-memory) in over a tenth of its iterations.",
  ),
  {
    topic: "condition skipped",
    when: "A locustfile sets an exit code, and no command followed the run to judge that.",
    ...incomplete("test", "incomplete"),
    find: ({ skipped = [] }) => skipped.map((what) => `a condition was skipped: ${what}`),
    about: [],
  },
  {
    topic: "limited by the plan",
    when: "With what `maxVUs` or `maxDuration` dropped, over 1 % is missing. A threshold on `dropped_iterations` replaces this.",
    ...incomplete("load", "rate not met"),
    find: planLimits,
    about: ["load"],
    warning: true,
  },
  {
    topic: "untested",
    when:
      "No request was sent, or none got a response. Or the generator was the `bottleneck` of a run of VUs, and " +
      "`strained` or worse in over half of its intervals and in at least three.",
    ...incomplete("load", "incomplete"),
    weight: "untested",
    find: untested,
  },
  {
    topic: "untested",
    when: "Over half of the requests got no answer. Those that a threshold on `http_req_failed` or `call_failed` selects do not count.",
    ...incomplete("target", "incomplete"),
    weight: "untested",
    find: mostlyUnanswered,
  },
  {
    topic: "untested",
    when: "Every iteration of a scenario was interrupted before it had sent anything.",
    ...incomplete("load", "incomplete"),
    weight: "untested",
    find: silentScenarios,
  },
  {
    topic: "no data",
    when: "A threshold had no data. Exceptions are a count that holds at 0, a rate that only gets failures, and expressions such as `max>=0`.",
    ...incomplete("thresholds", "no data"),
    weight: "untested",
    find: withoutData,
    about: [],
  },
];

/** This rule is not strict, because only our own options give a test such thresholds. */
const UNSEEN: DenyingRule = {
  topic: "not observed",
  when: "A threshold [lacks readings of the target](../plans/targets.md#missing-readings).",
  ...incomplete("thresholds", "not observed"),
  weight: "untested",
  find: onlyIf(({ state }) => state === "finished", withoutReadings),
  about: [],
};

const OF_BASELINES: readonly DenyingRule[] = [
  {
    topic: "baseline",
    when: "The run is worse than its [baselines](../gate.md#baselines) by more than `--max-worse`.",
    ...decides("target", EXIT.thresholdsFailed, "failed"),
    find: onlyIf(({ baseline }) => baseline?.result === "failed", baselineReasons),
    about: ["failures", "times"],
  },
  {
    topic: "baseline",
    when: "With `--max-worse`, the run had no baseline, or could not be judged against its baselines.",
    ...decides("thresholds", EXIT.rateNotMet, "not compared"),
    find: onlyIf(({ baseline }) => baseline?.result === "incomplete", baselineReasons),
    about: [],
  },
];

/** A run that was ended early has not passed in any case, and what it lacks is then no fault. */
const ofFinishedRuns = (rule: DenyingRule): DenyingRule => ({
  ...rule,
  strict: true,
  find: onlyIf(({ state }) => state === "finished", rule.find),
});

export const DENIALS: readonly DenyingRule[] = [
  ...OF_EVERY_COMMAND,
  ...STRICT.map(ofFinishedRuns),
  UNSEEN,
  ...OF_BASELINES,
];
