// Follows a local or remote run until it ends, showing its progress and then writing its summary.

import type { StopResponse } from "../../client/client.ts";
import { commandText, type SwarmAddress } from "../../client/command-text.ts";
import { NoAgentsError } from "../../client/endpoint.ts";
import { EXIT, LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { shrinkHeapRegularly } from "../../engine/threads/garbage.ts";
import type { SampleSource } from "../../metrics/samples/page.ts";
import { movedLines, withoutPoints } from "../../summary/comparing/moved.ts";
import { warningsOf, warningText } from "../../summary/judging/findings.ts";
import { withOutcome } from "../../summary/judging/judge.ts";
import { unobservedTexts } from "../../summary/judging/warnings.ts";
import { tablesAtOf, withTablesOf } from "../../summary/live-tables.ts";
import { grafanaNote } from "../../summary/rendering/grafana.ts";
import { actionText, unreachedText } from "../../summary/rendering/subject.ts";
import { asPartial, hasEnded } from "../../summary/state.ts";
import { checkOutputs, failedBy, type OutputOptions, writeOutputs } from "../output/outputs.ts";
import { type Progress, startProgress, withShortfallNotes } from "../output/progress.ts";
import { warn } from "../warnings.ts";
import type { BaselineOptions, Baselines } from "./baselines.ts";
import { type ConclusionOptions, concluded, exitCodeFor, type VerdictKeeper } from "./conclusion.ts";
import { type DifferenceOptions, Differences } from "./differences.ts";
import { Interrupts, type SignalPolicy } from "./interrupts.ts";
import { betterOf, emptySummary } from "./last-known.ts";
import { type ExchangeSource, laterFailuresCommand } from "./later-failures.ts";
import type { MessageSource } from "./messages.ts";
import type { ObserveOptions, Observing } from "./observe.ts";
import { type LogPage, logPrinter, RepeatedErrors } from "./script-log.ts";

/** The summary is polled once a second, which is how often agents report. */
const POLL_MS = 1000;
/** This shorter interval applies once the local agent has finished sending load, because the run is about to end. */
const ENDING_POLL_MS = 200;

/**
 * The polling interval is `POLL_MS` for every `ROWS_PER_POLL` steps and checks, because large summaries are costly to
 * fetch: 5,000 steps take 3 MB.
 */
const ROWS_PER_POLL = 2000;
const MAX_POLL_INTERVALS = 5;

/** A run source polls and stops a run, either through an agent in this process or through an agent's HTTP API. */
export interface RunSource extends VerdictKeeper, ExchangeSource {
  readonly run: string;
  /** The name of the run's plan, if an agent has confirmed that the run exists. */
  readonly plan?: string | undefined;
  /** Undefined for a run in this process. */
  readonly address?: SwarmAddress;
  /**
   * Fetches the run's summary. If the caller already has the large tables, such as the steps, `tablesAtSeconds` says at
   * what time of the run they were taken. The summary of an active run may then omit those tables.
   */
  summary(tablesAtSeconds?: number): Promise<Summary>;
  /** Returns the lines that the run has logged after the position `after`. */
  logs?(after: number): Promise<LogPage>;
  /** As in k6, the lines of `console.debug` are shown only on request. */
  readonly showsDebug?: boolean;
  /** Returns the JSON text that the run's setup returned. */
  setupData?(): Promise<string | null>;
  readonly samples?: SampleSource;
  /** Exchanges messages with the run's child processes. Undefined if another command started the run. */
  readonly messages?: MessageSource | undefined;
  /** Resolves to the agents that have not confirmed the stop, if that is known. */
  stop(options?: { readonly isGraceful: boolean }): Promise<Pick<StopResponse, "unreached"> | void>;
  /** Resolves when the agent in this process has finished sending load. Undefined for a remote run. */
  readonly ending?: Promise<void>;
  /** Returns true while a request is being repeated because no agent has served it. */
  isOutOfReach?(): boolean;
}

/** A side task that runs while a run is followed, such as appending to an output file. */
export interface Companion {
  /** Called with every polled summary, including the final one. */
  update?(summary: Summary): void;
  /** `summary` is null if the run was not followed to its end. */
  end?(summary: Summary | null): Promise<void> | void;
}

export interface FollowOptions
  extends OutputOptions, BaselineOptions, DifferenceOptions, ObserveOptions, ConclusionOptions {
  readonly onInterrupt: SignalPolicy["onInterrupt"];
  /** The command reads these files, so no output may overwrite them. */
  readonly inputs?: readonly string[];
  /** Called after the run has ended. Resolves to true if it printed a summary that replaces our text summary. */
  readonly afterRun?:
    | ((summary: Summary, io: Io, setupData: () => Promise<string | null>) => Promise<boolean>)
    | undefined;
  /** Starts a side task when the run starts. The task's `end` is awaited before `afterRun` is called. */
  readonly beside?: ((source: RunSource) => Companion) | undefined;
  /** Replaces the progress display. */
  readonly progress?: Progress | undefined;
  /** If set, the run's log lines are passed to this function instead of being printed. */
  readonly onLog?: ((line: LogPage["lines"][number]) => void) | undefined;
  readonly "progress-interval"?: number;
  /** Tests shorten the polling interval with this option. */
  readonly pollMs?: number;
}

export interface Follower {
  /** Prints a message without disturbing the progress display. */
  note(text: string): void;
  /**
   * Follows the run, writes the summary and the output files, and resolves to the exit code. `onInterrupt` overrides
   * `FollowOptions.onInterrupt`. @throws LoadswarmError UNREACHABLE if all agents vanish, OUTPUT_FAILED
   */
  finish(source: RunSource, onInterrupt?: SignalPolicy["onInterrupt"]): Promise<number>;
}

/**
 * Checks the output options and starts the progress display.
 * @throws LoadswarmError USAGE if an output cannot be written, or would overwrite an input or another output
 */
export async function follower(options: FollowOptions, io: Io): Promise<Follower> {
  const { inputs = [], baseline = [], "max-worse": maxWorse = null } = options;
  const text = checkOutputs(options, [...inputs, ...baseline], io);
  const isCompared = baseline.length > 0 || maxWorse !== null;
  const baselines = isCompared ? await (await import("./baselines.ts")).baselinesOf(options, io) : null;
  const observe = options.observe?.length ? await (await import("./observe.ts")).observerOf(options, io) : null;
  const progress = await progressOf(options, text, io);
  const write = (summary: Summary, hasText = true, error?: LoadswarmError, failuresCommand?: string): Promise<void> => {
    const shown = error === undefined ? summary : failedBy(summary, [error.message], error.exitCode);
    baselines?.keep?.(shown);
    if (!hasText || options["summary-mode"] === "disabled") warnOfBaseline(shown, io);
    return writeOutputs(shown, { ...options, hasText, followsProgress: true, failuresCommand }, io);
  };
  const finish = async (source: RunSource, onInterrupt = options.onInterrupt): Promise<number> => {
    let known = source.plan === undefined ? null : emptySummary(source.run, source.plan);
    using observing = observe?.();
    const companion = options.beside?.(source);
    const differences = new Differences(options, io.env);
    const onSummary = (summary: Summary): void => {
      known = betterOf(known, differences.watch(summary, onInterrupt === "stop" ? source : null));
      companion?.update?.(summary);
      observing?.update(summary);
    };
    const interrupts = new Interrupts(io, { onInterrupt, isLocal: source.ending !== undefined });
    let end: Summary | null;
    try {
      end = await untilEnded(
        withLogsTo(options.onLog, companion?.update === undefined ? withOlderTables(source) : source),
        options.pollMs ?? POLL_MS,
        interrupts,
        progress,
        onSummary,
      ).finally(() => {
        progress.stop();
        interrupts.close();
      });
    } catch (error) {
      await companion?.end?.(null);
      if (known === null) throw error;
      const lost = asLost(source, error);
      await write(partialOf(known, EXIT.unreachable)).catch((failure) => Promise.reject(both(lost as Error, failure)));
      throw lost;
    }
    if (end === null) {
      await companion?.end?.(null);
      // No agent is reachable, so the user cannot fetch the results later. Write what is known now.
      if (known !== null && source.isOutOfReach?.()) await write(partialOf(known, EXIT.interrupted));
      return EXIT.interrupted;
    }
    const comparison = await comparisonOf(end, baselines, observing);
    const setupData = async (): Promise<string | null> => (await source.setupData?.()) ?? null;
    let isReplaced = false;
    let code: number;
    let failure: LoadswarmError | undefined;
    try {
      await companion?.end?.(end);
      isReplaced =
        (await options.afterRun?.(differences.addTo(end, true), { ...io, stdout: text }, setupData)) ?? false;
    } catch (error) {
      throw (failure = error as LoadswarmError);
    } finally {
      const summary = await concluded({ ...differences.addTo(end, true), ...comparison }, end, source, options, io);
      code = exitCodeFor(summary, options, io);
      const later = await laterFailuresCommand(summary, source, !options["no-samples"], io);
      await write(summary, !isReplaced || summary.differences !== undefined, failure, later);
      baselines?.advise?.(summary);
    }
    return code;
  };
  return { note: (text) => progress.note(text), finish };
}

async function progressOf(options: FollowOptions, text: Io["stdout"], io: Io): Promise<Progress> {
  if (options.progress !== undefined) return withShortfallNotes(options.progress);
  return startProgress(text, io, options["progress-interval"]);
}

async function comparisonOf(end: Summary, baselines: Baselines | null, observing: Observing | undefined) {
  const observed = observing?.end(end) ?? {};
  const baseline = await baselines?.judge({ ...end, ...observed });
  return { ...withoutPoints(observed), ...(baseline && { baseline }) };
}

function both(first: Error, second: LoadswarmError): LoadswarmError {
  return new LoadswarmError(second.code, `${first.message}; ${second.message}`, second.hint, second);
}

function partialOf(known: Summary, exitCode: number): Summary {
  const summary = withOutcome(asPartial(known));
  return { ...summary, outcome: { ...summary.outcome!, exitCode } };
}

/** Prints warnings about the baseline and the observed series, in place of our text summary, which includes them. */
function warnOfBaseline(summary: Summary, io: Io): void {
  for (const warning of warningsOf(summary)) if (warning.topic === "baseline") warn(warningText(warning), io);
  for (const text of unobservedTexts(summary)) warn(`not observed: ${text}`, io);
  for (const line of movedLines(summary.baseline?.moved)) io.stderr.write(`${printable(line)}\n`);
}

/** Builds the error for a run that can no longer be followed, because its agents are gone or have restarted without it. */
function asLost(source: RunSource, error: unknown): unknown {
  if (!(error instanceof LoadswarmError)) return error;
  const isForgotten = error.code === "RUN_UNKNOWN";
  const why = isForgotten ? "the agents that respond no longer know it" : error.message;
  const next = isForgotten
    ? "A run ends when all agents restart. Publish the plan again."
    : error instanceof NoAgentsError
      ? "The run has ended with its agents."
      : `If any agent is left, the run may still be active: ${watchText(source)}`;
  const hint = `The last known summary was written, marked as partial. ${next}`;
  return new LoadswarmError("UNREACHABLE", `lost run ${printable(source.run)} before its end: ${why}`, hint, error);
}

function watchText({ run, address }: RunSource): string {
  return printable(address === undefined ? `loadswarm watch ${run}` : commandText(`watch ${run}`, address));
}

/** Returns the time until the next poll. A large summary is fetched less often, except near the planned end. */
export function pollIntervalMs({ steps, checks, scenarios, durationSeconds }: Summary, pollMs: number): number {
  const intervals = Math.ceil((Object.keys(steps).length + Object.keys(checks).length) / ROWS_PER_POLL);
  const done = Math.min(1, ...Object.values(scenarios).map(({ progress }) => progress));
  const leftMs = done > 0 ? durationSeconds * 1000 * (1 / done - 1) : 0;
  return Math.max(pollMs, Math.min(pollMs * Math.min(intervals, MAX_POLL_INTERVALS), Math.ceil(leftMs)));
}

/** Polls the run until it ends. Returns the final summary, or null if the user exits first. */
async function untilEnded(
  source: RunSource,
  pollMs: number,
  interrupts: Interrupts,
  progress: Progress,
  onSummary: (summary: Summary) => void,
): Promise<Summary | null> {
  using _heap = shrinkHeapRegularly();
  let isEnding = false;
  void source.ending?.then(() => {
    isEnding = true;
    interrupts.wake();
  });
  let isStopping = false;
  let isStopped = false;
  let isLinked = false;
  const told = new Set<string>();
  const note = (text: string): void => progress.note(text);
  using errors = new RepeatedErrors(note);
  const printLogs =
    source.logs === undefined ? null : logPrinter(source.logs, note, source.showsDebug ?? false, errors);
  while (!interrupts.shouldExit) {
    const summary = await interrupts.unlessExiting(source.summary());
    if (summary === null) break;
    onSummary(summary);
    // Until the run starts, its link has no range.
    const grafana =
      isLinked || summary.startedAt === null || hasEnded(summary) ? null : grafanaNote(summary.grafanaLink);
    if (grafana !== null) {
      note(grafana);
      isLinked = true;
    }
    for (const text of (summary.actions ?? []).filter(({ by }) => by !== summary.owner).map(actionText)) {
      if (!told.has(text)) progress.note(printable(`the run was ${text}`));
      told.add(text);
    }
    if (printLogs !== null) await interrupts.unlessExiting(printLogs());
    progress.update(summary);
    if (hasEnded(summary)) return summary;
    // Each poll takes a few milliseconds of CPU away from sending load. A local run reports its end through
    // `source.ending`, so poll it only when the progress display needs an update.
    const pacedMs = pollIntervalMs(summary, pollMs);
    const nextMs = source.ending === undefined ? pacedMs : Math.max(pacedMs, Math.ceil(progress.untilNextMs()));
    if (isStopping || !interrupts.shouldStop)
      await interrupts.wait(isEnding ? ENDING_POLL_MS : isStopping ? pollMs : nextMs);
    if (interrupts.shouldStop && !isStopping) {
      isStopping = true;
      progress.note("stopping; press Ctrl-C again to exit immediately");
      const unreached = await interrupts.unlessExiting(source.stop().then((reply) => reply?.unreached ?? []));
      if (unreached?.length) progress.note(printable(`warning: ${unreachedText(unreached)}`));
      isStopped = unreached?.length === 0;
    }
  }
  const run = printable(source.run);
  // A run on an agent in this process ends when the process exits.
  if (isStopped || source.ending !== undefined) progress.note(`exiting; run ${run} is stopped`);
  else if (interrupts.shouldStop || source.isOutOfReach?.()) {
    const why = interrupts.shouldStop ? ", because its stop was not confirmed" : "";
    progress.note(`exiting; run ${run} may still be running${why}`);
  } else progress.note(`detached; run ${run} continues; to follow it again: ${watchText(source)}`);
  return null;
}

/**
 * Wraps `source` so that a summary's large tables, such as the steps, are refetched only occasionally. The progress
 * display shows only totals from them, and they go into a partial summary if the agents are lost.
 */
function withOlderTables(source: RunSource): RunSource {
  let latest: Summary | null = null;
  return { ...source, summary: async () => (latest = withTablesOf(latest, await source.summary(tablesAtOf(latest)))) };
}

function withLogsTo(onLog: FollowOptions["onLog"], source: RunSource): RunSource {
  if (onLog === undefined || source.logs === undefined) return source;
  const logs = async (after: number): Promise<LogPage> => {
    const { lines, next } = await source.logs!(after);
    for (const line of lines) onLog(line);
    return { lines: [], next };
  };
  return { ...source, logs };
}
