// `loadswarm breakpoint` finds the highest load that a target sustains. Each step is a run of its own, on this machine
// or on a swarm.

import { setTimeout as sleep } from "node:timers/promises";
import { fetchChecks } from "../../client/client.ts";
import { readKeyFile } from "../../client/permit.ts";
import { EXIT, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printableLines } from "../../common/printable.ts";
import { standardStream } from "../../common/standard-stream.ts";
import type { Summary } from "../../core/summary-type.ts";
import { type LoadedPlan, parseOrThrow } from "../../loader/files/plan-file.ts";
import type { Loaded } from "../../loader/load.ts";
import { awaitedLoadWarning, namesOf, refuseCleanupAsLoad } from "../../loader/overrides.ts";
import { phaseTimeoutMs } from "../../plan/phase-limits.ts";
import type { Ceiling } from "../../plan/schedule/ceilings.ts";
import { hasFixedIterations } from "../../plan/schedule/iteration-shares.ts";
import { lastScenariosOf } from "../../plan/schedule/sequence.ts";
import { customMetricsOf } from "../../plan/script-settings.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import { METRICS, type MetricName } from "../../plan/syntax/thresholds.ts";
import type { Plan } from "../../plan/types.ts";
import { zonesNeededBy } from "../../plan/zones.ts";
import { sourcesOf } from "../../summary/comparing/moved.ts";
import { findingsOf } from "../../summary/judging/findings.ts";
import { muchHeldBack } from "../../summary/judging/held-back.ts";
import { exitCode, lenientExitCode, withOutcome } from "../../summary/judging/judge.ts";
import { withoutReadings } from "../../summary/judging/thresholds.ts";
import { unobservedTexts } from "../../summary/judging/warnings.ts";
import { summaryText } from "../../summary/rendering/text.ts";
import { hasEnded } from "../../summary/state.ts";
import { lagWarnings } from "../breakpoint/lag.ts";
import { type Range, afterPass, rangeOf, withinCeilings } from "../breakpoint/range.ts";
import { breakpointPage, breakpointText, earlierLine, endingText, loadText, stepLine } from "../breakpoint/report.ts";
import { endingOf, nextLoad } from "../breakpoint/search.ts";
import { StepPlan } from "../breakpoint/step-plan.ts";
import {
  type Breakpoint,
  type Step,
  breakpointOf,
  startedPerSecond,
  stepOf,
  whyDisturbed,
} from "../breakpoint/verdict.ts";
import { bounded } from "../follow/bounded-source.ts";
import { Differences } from "../follow/differences.ts";
import type { RunSource } from "../follow/follow.ts";
import { observerOf, type Observing } from "../follow/observe.ts";
import { swarmSource, watchingClient, clientOf, fetchZones } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { localPrograms } from "../local/local-programs.ts";
import { withLocalSwarm } from "../local/local-swarm.ts";
import { inputFiles } from "../output/input-files.ts";
import { checkFiles, writeFiles } from "../output/output-files.ts";
import { publishPlan } from "../publish/publish-plan.ts";
import { allowedTargets } from "../source/allowed-targets.ts";
import { warnIfUnfollowed } from "../source/follower.ts";
import { loadSource } from "../source/load-source.ts";
import { warn } from "../warnings.ts";

const POLL_MS = 500;
/** The longest pause after a step that passed. It can be short, because the target has no backlog to clear. */
const MAX_PAUSE_AFTER_PASS_MS = 1000;
/** How many times to repeat a step that missed its rate although the agents had spare capacity. */
const MAX_REPEATS = 4;
/** Exit codes of a step's run that count as a pass or a failure. Any other exit code ends the search. */
const JUDGED: readonly number[] = [EXIT.pass, EXIT.thresholdsFailed, EXIT.rateNotMet];

/** Resolves to null if the swarm has been stopped since the last step. */
type Start = (document: string) => Promise<RunSource | null>;

/** The steps so far, and the range as the swarm's ceilings and those steps have lowered it. */
interface Progress {
  range: Range;
  readonly steps: Step[];
}

export async function command(invocation: Invocation<"breakpoint">): Promise<number> {
  const { values, io } = invocation;
  const [source] = invocation.positionals as [string];
  const { to } = values;
  if (to === null && values.queue) throw usageError("--queue needs --to", "Leave it out to search from this machine.");
  const swarm = to === null ? {} : { swarmZones: () => fetchZones(clientOf({ ...values, to }, io), io) };
  const loaded = await loadSource(
    source,
    { ...values, ...swarm, factor: null, rate: null, vus: null, "warm-up": null },
    io,
  );
  io.ownSwarm?.expect(loaded, {});
  refuseCleanupAsLoad(loaded.plan, "breakpoint");
  const progress: Progress = { range: rangeOf(loaded.plan, values, (note) => warn(note, io)), steps: [] };
  warnOfFixedIterations(loaded.plan, io);
  warnIfUnfollowed(loaded, io);
  const files = (["json", "html"] as const).flatMap((name) =>
    values[name] === null ? [] : [{ flag: `--${name}`, file: values[name] }],
  );
  checkFiles(files, [source, ...loaded.files, ...inputFiles(values)], io);
  const onStdout = files.filter(({ file }) => standardStream(file, io) === io.stdout).length;
  if (onStdout > 1) throw usageError("only one output can go to stdout", "Give --html a file.");
  const text = onStdout === 0 ? io.stdout : io.stderr;
  let code: number | null = null;
  try {
    code = await withGenerator(invocation, loaded, (start, ceilings) => {
      progress.range = withinCeilings(progress.range, ceilings);
      return search(invocation, loaded, progress, start, text);
    });
    return code;
  } finally {
    // The steps so far have taken minutes, so they are reported even if the swarm is lost.
    const { steps } = progress;
    const result = resultOf(loaded.plan, progress, code);
    const render = (flag: string): string =>
      flag === "--html" ? breakpointPage(result) : printableLines(`${JSON.stringify(result, null, 2)}\n`);
    if (steps.length > 0)
      await writeFiles(
        files.map((file) => ({ ...file, render: () => render(file.flag) })),
        () => text.write(breakpointText(result)),
        io,
      );
    else if (code !== null) text.write(`${endingText(result).join()}\n`);
  }
}

/** `code` is null if the search has thrown. */
function resultOf({ name, label }: Plan, { range, steps }: Progress, code: number | null): Breakpoint {
  const wasStopped = code === EXIT.stoppedByPerson || code === EXIT.interrupted;
  const endedBy = code === EXIT.pass ? endingOf(steps, range) : wasStopped ? "interrupted" : "error";
  const { max, ceiling } = range;
  return { ...breakpointOf(name, steps, max, endedBy), ...(label && { label }), ...(ceiling && { ceiling }) };
}

function warnOfFixedIterations(plan: Plan, io: Io): void {
  const load = lastScenariosOf(plan);
  const fixed = load.filter(({ executor }) => hasFixedIterations(executor));
  if (fixed.length > 0 && load.length > 1)
    warn(`the users of ${namesOf(fixed)} run for the whole of each step, whatever their iterations`, io);
}

async function withGenerator(
  { values, positionals, io }: Invocation<"breakpoint">,
  loaded: Loaded,
  use: (start: Start, ceilings: readonly Ceiling[]) => Promise<number>,
): Promise<number> {
  const file = maskUrl(positionals[0]!);
  if (values.to === null) {
    const local = { ...values, "allow-target": await allowedTargets(loaded.plan, values["allow-target"], io) };
    return withLocalSwarm(
      { ...local, ...localPrograms(loaded.plan, values, io), localZones: zonesNeededBy(loaded.plan) },
      loaded.hasCode,
      io,
      (swarm) => use((document) => swarm.start(document, file, loaded.blobs), []),
    );
  }
  const client = watchingClient({ ...values, to: values.to }, io, (note) => warn(note, io));
  const operator = values["operator-key"] === null ? null : readKeyFile(values["operator-key"]);
  let after: string | undefined;
  const start: Start = async (document) => {
    const plan = { ...loaded, ...parseOrThrow(document, file, null), blobs: loaded.blobs };
    const { response } = await publishPlan(client, { file, plan, key: null, operator, after }, io);
    after = response.run;
    return bounded(swarmSource(client, response.run), io, (note) => warn(note, io));
  };
  return use(start, (await fetchChecks(client))?.ceilings ?? []);
}

/** Runs the search, and keeps `progress` up to date. Resolves to the exit code. */
async function search(
  { values, positionals, io }: Invocation<"breakpoint">,
  loaded: LoadedPlan,
  progress: Progress,
  start: Start,
  text: NodeJS.WritableStream,
): Promise<number> {
  const [{ plan }, { range, steps }] = [loaded, progress];
  const { "step-duration": durationMs } = values;
  const recoveryMs = values.recovery ?? durationMs / 2;
  const stepPlan = stepPlanOf(loaded, values, io);
  const observe = values.observe.length > 0 ? await observerOf({ ...values, loaded }, io) : null;
  // On a swarm the next step waits as a scheduled run, so that `status` and `stop` show the search. A test with a setup
  // waits here instead, because its setup would run at once, while the target still recovers.
  const pausesInSwarm = values.to !== null && phaseTimeoutMs(plan, "setup") === null;
  const here = { source: positionals[0]!, python: values.python };
  const differences = new Differences({ ...here, warn: (text) => warn(text, io) }, io.env);
  const stopping = new AbortController();
  const undo = io.onInterrupt(() => (stopping.signal.aborted ? process.exit(EXIT.interrupted) : stopping.abort()));
  try {
    if (stepPlan.earlier.length > 0) {
      warnOfEarlier(plan, io);
      const run = await start(stepPlan.before());
      const code = reportEarlier(run && (await untilEnded(run, differences, stopping.signal)), text);
      if (code !== EXIT.pass) return code;
    }
    let repeats = 0;
    for (let rate: number | null = range.start; rate !== null; rate = nextLoad(steps, progress.range)) {
      const neededMs = steps.at(-1)?.passed === false ? recoveryMs : Math.min(recoveryMs, MAX_PAUSE_AFTER_PASS_MS);
      const pauseMs = steps.length + repeats === 0 ? 0 : neededMs;
      if (!pausesInSwarm) await sleep(pauseMs, null, { signal: stopping.signal }).catch(() => {});
      if (stopping.signal.aborted) return EXIT.stoppedByPerson;
      using observing = observe?.();
      const run = await start(stepPlan.at(rate, range, durationMs, pausesInSwarm ? pauseMs : 0));
      if (run === null) return EXIT.stoppedByPerson;
      const summary = await untilEnded(run, differences, stopping.signal, observing);
      const measured = stepOf(summary, rate, durationMs, range.unit);
      if (!isJudged(summary, measured)) {
        if (summary.state !== "stopped" || summary.differences) text.write(`\n${summaryText(summary)}`);
        return exitCode(summary);
      }
      const step = { ...measured, ...sourcesOf({ ...summary, ...observing?.end(summary) }) };
      for (const { metric, noData } of steps.length + repeats === 0 ? summary.thresholds : [])
        if (noData) warn(`the threshold on ${metric} had no data in the first step`, io);
      const level = loadText(rate, range);
      const disturbance = whyDisturbed(summary);
      if (disturbance !== null && repeats === MAX_REPEATS) {
        const cause = "the agents had spare capacity, so their machines stalled or agents were lost";
        warn(`giving up, because the step at ${level} missed load ${repeats + 1} times; ${cause}`, io);
        return EXIT.rateNotMet;
      }
      repeats = disturbance === null ? 0 : repeats + 1;
      if (repeats > 0) warn(`repeating the step at ${level}: ${disturbance}`, io);
      else text.write(`${stepLine(step, steps.push(step))}\n`);
      if (repeats === 0 && step.passed)
        progress.range = afterPass(progress.range, rate, startedPerSecond(summary, durationMs));
    }
    return EXIT.pass;
  } finally {
    undo();
    const [worst = []] = steps.map(unobservedTexts).sort((a, b) => b.length - a.length);
    for (const problem of worst) warn(`not observed: ${problem}`, io);
  }
}

function stepPlanOf({ plan, document }: LoadedPlan, values: Invocation<"breakpoint">["values"], io: Io): StepPlan {
  const isFraction = (metric: string): boolean =>
    (customMetricsOf(plan)[metric] ?? METRICS[metric as MetricName]) === "rate";
  const warmUpMs = values["warm-up"] ?? plan.warmUpMs ?? 0;
  const stepPlan = new StepPlan(plan, document, isFraction, warmUpMs);
  for (const threshold of stepPlan.leftOut)
    warn(`the threshold ${threshold} is left out, because it asks for a certain amount of load`, io);
  for (const warning of lagWarnings(plan, warmUpMs, values["step-duration"])) warn(warning, io);
  return stepPlan;
}

/** Returns the exit code of the earlier scenarios. `summary` is null if the swarm was stopped before they began. */
function reportEarlier(summary: Summary | null, text: NodeJS.WritableStream): number {
  if (summary === null) return EXIT.stoppedByPerson;
  const code = exitCode(summary);
  text.write(code === EXIT.pass ? `${earlierLine(summary)}\n` : `\n${summaryText(summary)}`);
  return code;
}

/** Returns false if a step's run has ended in a way that says nothing about the rate. */
function isJudged(summary: Summary, { passed }: Step): boolean {
  const isAbortedByThreshold = summary.state === "aborted" && summary.abort === undefined;
  const isOtherTest = findingsOf(summary).some(({ claim }) => claim === "test");
  const hasFault = summary.refusals?.length || isOtherTest || summary.failedIterations?.dataExhausted;
  // A step has not passed if a threshold has not seen it. It may have failed for another reason, though.
  const lacksReadings = withoutReadings(summary).length > 0 && passed;
  const isBlind = summary.abort?.cause === "blind" || lacksReadings;
  const isHeldBack = muchHeldBack(summary).length > 0;
  return (JUDGED.includes(lenientExitCode(summary)) || isAbortedByThreshold) && !hasFault && !isBlind && !isHeldBack;
}

function warnOfEarlier(plan: Plan, io: Io): void {
  const ofLoad = awaitedLoadWarning(plan);
  if (ofLoad !== null) warn(ofLoad, io);
  if ((phaseTimeoutMs(plan, "setup") ?? phaseTimeoutMs(plan, "teardown")) !== null)
    warn(
      "setup and teardown run with the earlier scenarios and again with each step, so they must keep seeded data",
      io,
    );
}

async function untilEnded(
  run: RunSource,
  differences: Differences,
  stopping: AbortSignal,
  observing?: Observing,
): Promise<Summary> {
  for (let isStopped = false; ; await sleep(POLL_MS)) {
    if (stopping.aborted && !isStopped) isStopped = await run.stop().then(() => true);
    const summary = differences.watch(await run.summary(), run);
    observing?.update(summary);
    if (hasEnded(summary)) return summary.differences === undefined ? summary : withOutcome(summary);
  }
}
