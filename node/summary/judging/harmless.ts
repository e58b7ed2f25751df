// Lists the rules that deny no claim, each with the reason why. The manual's table of warnings is generated from them.

import type { Summary } from "../../core/summary-type.ts";
import { listedAgentsText } from "../agents.ts";
import { counted } from "../format.ts";
import { nounOf } from "../metrics.ts";
import { briefName } from "../periods.ts";
import { baselineClause, failedCalls, failedChecks, failedRequests } from "./causes.ts";
import { HAPPENED, periodReasons } from "./happened.ts";
import { littleHeldBack } from "./held-back.ts";
import { shortfallsOf } from "./missing-load.ts";
import { agentAdvice, agentRows, instanceRows, outlierTexts } from "./outliers.ts";
import { bursts, inflatedTimings, inflation } from "./own-delay.ts";
import { plain } from "./reason.ts";
import { type HarmlessRule, type OfSummary, onlyIf } from "./rule.ts";
import { defaultHints, ownDelay } from "./thresholds.ts";
import * as warnings from "./warnings.ts";

const BY_THRESHOLDS = "The thresholds judge those requests and checks.";
const BY_MISSING_LOAD = "The rule on missing load judges what that has cost.";
const ONLY_UPWARDS = "That can only make a time too long.";
const NOT_PASSED = "Such a run has not passed.";

const CAUSES: readonly HarmlessRule[] = [
  {
    topic: "own delay",
    when: "A threshold on a time was crossed, and the generator may have added at least half of the excess.",
    harmless: NOT_PASSED,
    claim: null,
    weight: "cause of failure",
    find: ownDelay,
    about: ["times"],
  },
  {
    topic: "requests failed",
    when: "Requests failed.",
    harmless: BY_THRESHOLDS,
    claim: null,
    weight: "cause of failure",
    find: failedRequests,
    about: ["failures"],
    toldBy: ["errors", "no_answer", "unreachable"],
  },
  {
    topic: "calls failed",
    when: "Measured calls failed, although none of their requests did.",
    harmless: BY_THRESHOLDS,
    claim: null,
    weight: "cause of failure",
    find: onlyIf((one) => one.requests.failed === 0, failedCalls),
    about: ["failures"],
  },
  {
    topic: "checks failed",
    when: "Checks failed.",
    harmless: BY_THRESHOLDS,
    claim: null,
    weight: "cause of failure",
    find: failedChecks,
    about: ["checks"],
  },
  {
    topic: "variable not sent",
    when: "The agents lack a variable of your shell that only a library read, or that describes your machine.",
    harmless: "Libraries read many that they do not need.",
    claim: null,
    weight: "doubt",
    find(one) {
      const names = briefName(one.unsentVariables?.join(", ") ?? "");
      return warnings.unsentVariables(one).map((text) => ({ text, brief: `${names} did not reach the test` }));
    },
    warning: true,
    isNamed: true,
  },
  {
    topic: HAPPENED,
    when: "The [timeline](timeline.md) has periods.",
    harmless: "The thresholds and the rule on missing load judge what they have cost.",
    claim: null,
    weight: "cause",
    find: periodReasons,
  },
];

type Texts = readonly [topic: string, when: string, harmless: string];

/** A doubt is mentioned only in the headline of a passed run. */
const doubt = ([topic, when, harmless]: Texts, find: HarmlessRule["find"]): HarmlessRule => ({
  topic,
  when,
  harmless,
  claim: null,
  weight: "doubt",
  find,
});

/** An empty `clause` keeps the warning out of the headline. */
const warns = (texts: Texts, find: HarmlessRule["find"], clause: OfSummary<string>): HarmlessRule => ({
  ...doubt(texts, find),
  warning: true,
  clause,
});

const lostAgents = ({ agents: { lost } }: Summary) => (lost > 0 ? plain(`${counted(lost, "agent")} lost`) : []);
const overload = ({ generator }: Summary) =>
  generator.verdict === "bottleneck" ? plain("the generator was overloaded") : [];

export const JOINED: HarmlessRule = warns(
  ["joined", "The command found its plan active, or its `--key` used.", "The verdict is that of the existing run."],
  (_, { hasJoined }) =>
    hasJoined
      ? [
          "this command started no run, and these are the results of one that existed; --queue without --key always starts one",
        ]
      : [],
  "this command joined an existing run",
);

const OF_THE_TEST: readonly HarmlessRule[] = [
  JOINED,
  warns(["no quorum", "The run is active, and its agent cannot reach a majority.", NOT_PASSED], warnings.noQuorum, ""),
  warns(["default threshold", "This says how to replace one that was crossed.", NOT_PASSED], defaultHints, ""),
  doubt(
    ["stopped as planned", "A stop has ended a test of Locust or JMeter.", "That is their usual end."],
    (_, command) => (command.isStopPlanned ? ["the run was stopped"] : []),
  ),
  { ...doubt(["agents lost", "Agents were lost.", BY_MISSING_LOAD], lostAgents), toldBy: ["agent_lost"] },
  {
    ...doubt(["overloaded", "The generator was the `bottleneck` at times.", BY_MISSING_LOAD], overload),
    toldBy: ["overloaded"],
  },
  warns(
    ["rate not met", "Load is missing in a run that has not finished.", NOT_PASSED],
    onlyIf(({ state }) => state !== "finished", shortfallsOf),
    "",
  ),
  warns(["no success", "No request succeeded.", BY_THRESHOLDS], warnings.noSuccess, (one) =>
    one.requests.failed === 0 ? `no ${nounOf(one)} succeeded` : "",
  ),
  warns(
    ["not sent", "Over 1 % of the requests never reached the target.", BY_THRESHOLDS],
    warnings.unsentRequests,
    (one) => `some ${nounOf(one)}s were not sent`,
  ),
  warns(
    [
      "not counted",
      "A script had failures that `http_req_failed` leaves out.",
      "They are few, or a threshold judges them.",
    ],
    warnings.uncountedFailures,
    "there were failures outside http_req_failed",
  ),
  warns(
    ["error events", "Streams sent events of the type `error`.", "They are few, or a threshold judges them."],
    warnings.errorEvents,
    "streams sent error events",
  ),
  warns(
    [
      "sent again",
      "A script repeated requests after a connection was closed.",
      "They were served, and k6 does the same.",
    ],
    warnings.repeatedRequests,
    "requests were sent again",
  ),
  ...(["teardown", "setup"] as const).map((phase) =>
    warns(
      [`${phase} repeated`, `The ${phase} began more than once.`, "The last attempt is judged."],
      (one) => warnings.repeatedPhase(one, phase),
      `the ${phase} was repeated`,
    ),
  ),
  warns(
    [
      "renewal",
      "A [renewal](../plans/setup.md#renewal) failed or timed out.",
      "If the old value has expired, requests fail.",
    ],
    warnings.failedRenewals,
    "attempts to renew the setup failed",
  ),
  warns(
    ["too few VUs", "`maxVUs` keeps more agents from helping.", BY_MISSING_LOAD],
    warnings.tooFewVus,
    "maxVUs is too low to use more agents",
  ),
  warns(
    ["limited by the plan", "`maxVUs` or `maxDuration` dropped over 1 % of the iterations.", "A threshold allows it."],
    warnings.allowedDrops,
    "the plan's limits dropped iterations",
  ),
  warns(
    [
      "iterations failed",
      "Exceptions, checks or captures ended iterations.",
      "They are few, or a threshold judges them.",
    ],
    warnings.failedIterations,
    "iterations ended early",
  ),
  warns(
    ["numbers skipped", "Values of `iterationInTest` were never used.", "Every iteration ran, with another number."],
    warnings.unusedNumbers,
    "iteration numbers were skipped",
  ),
  warns(
    ["held back", "Ceilings held back up to 1 % of the load.", "That much is always tolerated."],
    littleHeldBack,
    "",
  ),
];

const OF_THE_SWARM: readonly HarmlessRule[] = [
  warns(
    ["left out", "Agents refused the run, or were not ready.", "The others took their share."],
    warnings.unreadyAgents,
    ({ unready }) => `the run left out ${listedAgentsText(unready!)}`,
  ),
  warns(
    ["results missing", "Lost agents had results that they never reported.", BY_MISSING_LOAD],
    warnings.unreportedResults,
    ({ unreported }) => `the last results of ${counted(unreported!.length, "agent")} are missing`,
  ),
  warns(
    ["short of CPU", "Agents were short of CPU.", BY_MISSING_LOAD],
    warnings.shortOfCpu,
    ({ agents }) => `${counted(agents.shortOfCpu!.length, "agent")} ran short of CPU`,
  ),
];

const OF_THE_RESULTS: readonly HarmlessRule[] = [
  warns(
    ["not received", "A subscriber joined late or left early.", "The messages were sent, and were not due to it."],
    warnings.unobservedMessages,
    "a subscriber joined late or left early",
  ),
  warns(
    ["from another run", "Messages of another run arrived.", "They are not counted."],
    warnings.foreignMessages,
    "messages of another run arrived",
  ),
  warns(
    ["not observed", "Scrapes failed, or series were left out.", "The rule on missing readings applies."],
    (one) => [...warnings.failedScrapes(one), ...warnings.unobservedTexts(one)],
    ({ observed }) =>
      observed!.failed > 0 ? "scrapes of the target's metrics failed" : "some of the target's metrics are missing",
  ),
  warns(
    ["tokens missing", "Not all tokens were counted.", "The streams are still counted and timed."],
    warnings.streamsWithoutUsage,
    "not all LLM tokens were counted",
  ),
  warns(
    [
      "not measured",
      "A threshold or `--backend-header` matched nothing.",
      "The rule on thresholds without data applies.",
    ],
    (one) => [...warnings.unmeasuredSelectors(one), ...warnings.absentHeader(one), ...warnings.unmeasuredTokens(one)],
    ({ addresses }) =>
      addresses?.length === 0 ? "no response had the backend header" : "a threshold matched no sample",
  ),
  warns(
    ["timings inflated", "The generator [added to the times](timing.md#what-remains).", ONLY_UPWARDS],
    inflatedTimings,
    (one) => inflation(one.generator).brief,
  ),
  warns(
    ["sent in bursts", "The generator was often paused.", "Bursts are no easier for the target."],
    bursts,
    "the generator was paused and sent in bursts",
  ),
  warns(
    ["uneven instance", "An instance of the target stands out.", BY_THRESHOLDS],
    (one) => outlierTexts(instanceRows(one), () => "check that instance of the target"),
    "an instance of the target is slow or failing",
  ),
  warns(
    ["uneven agent", "An agent stands out.", BY_THRESHOLDS],
    (one) => outlierTexts(agentRows(one), (row) => agentAdvice(row, one)),
    "one agent's results differ from the others'",
  ),
  warns(
    ["warn threshold", "A threshold with `level: warn` was crossed.", "The test asks only for a warning."],
    warnings.warnThresholds,
    "",
  ),
  warns(
    ["too many series", "A tag had too many values.", "Totals and thresholds stay exact."],
    warnings.overflow,
    "a tag had too many values",
  ),
  warns(
    ["load changed", "The run was scaled or paused.", "A person ordered that load, and the run is judged against it."],
    warnings.loadChanges,
    "the load was changed",
  ),
  warns(
    ["baseline", "The comparison has notes.", "`--max-worse` decides whether it is a gate."],
    warnings.baselineNotes,
    (one) => baselineClause(one.baseline!),
  ),
];

export const HARMLESS: readonly HarmlessRule[] = [...CAUSES, ...OF_THE_TEST, ...OF_THE_SWARM, ...OF_THE_RESULTS];
