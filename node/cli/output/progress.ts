// Shows a run's progress. A terminal gets one bar per scenario and live figures. Otherwise a line is printed every few
// seconds.

import type { MultiBar, SingleBar } from "cli-progress";
import { type Io, wantsColour } from "../../common/io.ts";
import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { clipped, MIN_WORD_COLUMNS, padded, widthOf } from "../../summary/columns.ts";
import { counted, duration, trim } from "../../summary/format.ts";
import { changeText } from "../../summary/judging/warnings.ts";
import { waitingText } from "../../summary/queued.ts";
import { select } from "../../summary/selection.ts";
import { hasSequence, stateText } from "../../summary/state.ts";
import { unguarded } from "./guarded-stream.ts";
import { type Figure, liveFigures, liveName, periodFigure, periodStatus, shortfallText } from "./live-figures.ts";
import { endpointLines, figureLines } from "./live-layout.ts";
import { shortfallOf } from "./live-shortfall.ts";

/** Without a terminal, a progress line is printed at this interval. A lower value would flood CI logs. */
const LINE_EVERY_MS = 5000;
/** A progress line may be printed this early. Otherwise a slightly early poll would delay it until the next poll. */
const EARLY_MS = 50;

/** Viewers of CI logs show about this much without scrolling. What does not fit continues on an indented line. */
const MAX_LINE_COLUMNS = 160;
const INDENT = "  ";
/** A log names this many scenarios each time, so that a test with many does not flood it. */
const MAX_LOGGED_SCENARIOS = 5;

/** The time and the live figures take this many rows below the bars. */
const FIGURE_ROWS = 6;

const BAR_COLUMNS = 20;
/** A scenario's line needs this many columns besides its name and its details. */
const FRAME_COLUMNS = BAR_COLUMNS + "    [] 100%  ".length;
/** In a narrow terminal, a long name is shortened to leave this many columns for the details. */
const DETAIL_COLUMNS = 32;
const MIN_NAME_COLUMNS = 10;

const CLEAR_BELOW = "\x1b[J";
const WRAP = "\x1b[?7h";
const NO_WRAP = "\x1b[?7l";

export interface Progress {
  update(summary: Summary): void;
  /** Returns the time until the display needs its next update. There is no point in polling the run any sooner. */
  untilNextMs(): number;
  /** Prints a message without corrupting the progress bars. */
  note(text: string): void;
  /** Stops the progress bars. Later output appears below them. */
  stop(): void;
}

/**
 * Starts the progress display on `stream`, which is stderr if stdout carries data. Without a terminal, notes go to
 * stderr.
 */
export async function startProgress(stream: Io["stdout"], io: Io, lineEveryMs = LINE_EVERY_MS): Promise<Progress> {
  const lines = new LineProgress(stream, io, lineEveryMs);
  if (stream.isTTY !== true) return lines;
  const { default: cliProgress } = await import("cli-progress");
  const bars = new cliProgress.MultiBar({
    stream: unguarded(stream),
    format: "  {scenario}  [{bar}] {percentage}%  {detail}",
    barCompleteChar: "=",
    barIncompleteChar: "-",
    barsize: BAR_COLUMNS,
    hideCursor: true,
    clearOnComplete: false,
    gracefulExit: false,
    emptyOnZero: true,
    // A message overwrites the bars, so even unchanged bars must be redrawn.
    forceRedraw: true,
    fps: 5,
  });
  return new BarProgress(bars, stream, lines, wantsColour(stream, io.env));
}

/** Wraps another tool's progress display, and prints as notes what that cannot show: what happens, and why load is missing. */
export function withShortfallNotes(progress: Progress): Progress {
  const said = new Set<string>();
  let saidPeriod = "";
  return {
    update(summary) {
      progress.update(summary);
      const period = periodFigure(summary);
      if (period !== null && periodStatus(summary) !== saidPeriod) progress.note(printable(period.text));
      saidPeriod = periodStatus(summary);
      const reason = shortfallOf(summary);
      if (reason === null || said.has(reason)) return;
      said.add(reason);
      progress.note(printable(shortfallText(reason)));
    },
    untilNextMs: () => progress.untilNextMs(),
    note: (text) => progress.note(text),
    stop: () => progress.stop(),
  };
}

class BarProgress implements Progress {
  readonly #bars: MultiBar;
  readonly #stream: Io["stdout"];
  /** Replaces the bars if they do not fit the terminal, because the cursor cannot reach rows that have scrolled off. */
  readonly #lines: LineProgress;
  readonly #byScenario = new Map<string, SingleBar>();
  readonly #figures: SingleBar[] = [];
  readonly #hasColour: boolean;
  /** The lines above the table of endpoints. Only they stay on the screen, because the summary has the final table. */
  #lasting: readonly string[] = [];

  constructor(bars: MultiBar, stream: Io["stdout"], lines: LineProgress, hasColour: boolean) {
    this.#hasColour = hasColour;
    this.#bars = bars;
    this.#stream = stream;
    this.#lines = lines;
  }

  update(summary: Summary): void {
    const names = Object.keys(summary.scenarios);
    if (this.#byScenario.size === 0 && names.length + FIGURE_ROWS > (this.#stream.rows || Infinity))
      return this.#lines.update(summary);
    // The last column stays free, because some terminals wrap a line that fills it.
    const columns = (this.#stream.columns || Infinity) - 1;
    const longest = Math.max(...names.map((name) => widthOf(printable(name))));
    const width = Math.min(longest, Math.max(MIN_NAME_COLUMNS, columns - FRAME_COLUMNS - DETAIL_COLUMNS));
    const doing = waitingText(summary) ?? (summary.phase && stateText(summary));
    const conditions = [...(doing === undefined ? [] : [doing]), ...conditionsOf(summary)];
    for (const [name, scenario] of Object.entries(summary.scenarios)) {
      const payload = {
        scenario: padded(liveName(name, width), width),
        detail: liveName(detailOf(summary, name), Math.max(MIN_WORD_COLUMNS, columns - width - FRAME_COLUMNS)),
      };
      const value = Math.floor(scenario.progress * 100);
      const look = hasEnd(summary) ? {} : { format: "  {scenario}  {detail}" };
      const bar = this.#byScenario.get(name);
      if (bar === undefined) this.#byScenario.set(name, this.#bars.create(100, value, payload, look));
      else bar.update(value, payload);
    }
    const elapsed = `${duration(Math.floor(summary.durationSeconds) * 1000)} elapsed`;
    const time = summary.state === "scheduled" ? [] : [elapsed, ...remainingOf(summary)];
    const period = periodFigure(summary);
    const rows = [
      period === null ? [] : [period],
      [...conditions, ...time].map((text): Figure => ({ text, tone: "plain" })),
      ...liveFigures(summary, shortfallOf(summary)),
    ].filter((row) => row.length > 0);
    // The last row stays free too, because the cursor goes there when a line is removed.
    const free = (this.#stream.rows || Infinity) - names.length - 1;
    this.#lasting = figureLines(rows, { columns, rows: free }, this.#hasColour);
    this.#draw([...this.#lasting, ...endpointLines(summary, { columns, rows: free - this.#lasting.length })]);
  }

  #draw(lines: readonly string[]): void {
    for (const [i, text] of lines.entries()) {
      // Pass the format as a function, or cli-progress would treat braces in a name as placeholders.
      this.#figures[i] ??= this.#bars.create(1, 0, { text }, { format: (_options, _params, { text }) => text });
      this.#figures[i].update(0, { text });
    }
    const surplus = this.#figures.splice(lines.length);
    for (const bar of surplus.reverse()) this.#bars.remove(bar);
  }

  untilNextMs(): number {
    return 0;
  }

  note(text: string): void {
    if (this.#byScenario.size === 0) {
      this.#stream.write(`${printable(text)}\n`);
      return;
    }
    // Line wrapping is off while bars are shown. It is turned on here so that a long message is not truncated.
    this.#bars.log(`${CLEAR_BELOW}${WRAP}${printable(text)}\n${NO_WRAP}`);
    this.#bars.update();
  }

  stop(): void {
    this.#draw(this.#lasting);
    this.#bars.stop();
  }
}

/** A run may be queued for hours. A longer pause between its lines would make some CI systems end the job as silent. */
const QUEUED_LINE_MS = 60_000;

class LineProgress implements Progress {
  readonly #stream: Io["stdout"];
  readonly #io: Io;
  readonly #everyMs: number;
  #lastMs = Number.NEGATIVE_INFINITY;
  /** The run's state and any problems, as shown in the last line. If they change, a new line is printed at once. */
  #lastStatus: string | null = null;
  #isRunning = false;

  constructor(stream: Io["stdout"], io: Io, everyMs: number) {
    this.#everyMs = everyMs;
    this.#stream = stream;
    this.#io = io;
  }

  update(summary: Summary): void {
    const nowMs = performance.now();
    const conditions = conditionsOf(summary);
    const shortfall = shortfallOf(summary);
    const waiting = waitingText(summary);
    const status = [summary.state, waiting, ...conditions, shortfall, periodStatus(summary)].join();
    const everyMs = waiting === undefined ? this.#everyMs : Math.max(this.#everyMs, QUEUED_LINE_MS);
    if (status === this.#lastStatus && nowMs - this.#lastMs < everyMs - EARLY_MS) return;
    this.#lastMs = nowMs;
    this.#lastStatus = status;
    this.#isRunning = summary.state === "running";
    if (waiting !== undefined)
      return void this.#stream.write(logLines(printable([waiting, ...conditions].join(", ")), []));
    const figures = liveFigures(summary, shortfall).flatMap((row) =>
      row.length === 0 ? [] : row.map(({ text }) => text).join(", "),
    );
    const state = `${stateText(summary)} ${duration(summary.durationSeconds * 1000)}`;
    const head = [state, ...remainingOf(summary), ...conditions].join(", ");
    const period = periodFigure(summary)?.text ?? [];
    this.#stream.write(logLines(head, [period, ...scenarioTexts(summary), ...figures].flat()));
  }

  untilNextMs(): number {
    return this.#isRunning ? this.#lastMs + this.#everyMs - performance.now() : 0;
  }

  note(text: string): void {
    this.#io.stderr.write(`${printable(text)}\n`);
  }

  stop(): void {}
}

/** Joins the parts of a progress line. A part is never split, so that a search of the log finds it. */
function logLines(head: string, parts: readonly string[]): string {
  const lines = [head];
  for (const [i, whole] of parts.entries()) {
    const part = clipped(printable(whole), MAX_LINE_COLUMNS - INDENT.length);
    const longer = lines.at(-1)! + (i === 0 ? INDENT : "; ") + part;
    if (widthOf(longer) <= MAX_LINE_COLUMNS) lines[lines.length - 1] = longer;
    else lines.push(INDENT + part);
  }
  return `${lines.join("\n")}\n`;
}

/** If there are too many scenarios, those that are running are named first. */
function scenarioTexts(summary: Summary): string[] {
  const all = Object.entries(summary.scenarios);
  const isRunning = (progress: number): boolean => progress > 0 && progress < 1;
  const named = select(all, MAX_LOGGED_SCENARIOS, ([, { progress }]) => Number(isRunning(progress)));
  const texts = named.shown.map(
    ([name, { progress }]) =>
      `${liveName(name)}${hasEnd(summary) ? ` ${Math.floor(progress * 100)}%,` : ":"} ${detailOf(summary, name)}`,
  );
  return named.leftOut === 0 ? texts : [...texts, `and ${counted(named.leftOut, "more scenario")}`];
}

/** Returns the time that is left, if it is known. For fixed numbers of iterations it is estimated from the pace so far. */
function remainingOf({ state, phase, scenarios, plannedSeconds, durationSeconds }: Summary): string[] {
  if (state !== "running" || phase !== undefined || plannedSeconds === undefined) return [];
  const all = Object.values(scenarios);
  const left = (seconds: number): string => `${duration(Math.max(0, Math.round(seconds)) * 1000)} left`;
  const limitS = plannedSeconds - durationSeconds;
  if (all.every(({ executor }) => !executor.endsWith("-iterations"))) return [left(limitS)];
  // The pace so far says nothing about a scenario that starts after others.
  if (hasSequence(scenarios)) {
    const isTimed = all.every(({ executor, progress }) => !executor.endsWith("-iterations") || progress === 1);
    return isTimed && all.every(({ waitsFor }) => waitsFor === undefined) ? [left(limitS)] : [];
  }
  const done = Math.min(...all.map(({ progress }) => progress));
  return done === 0 ? [] : [`about ${left(Math.min(limitS, durationSeconds * (1 / done - 1)))}`];
}

/** Returns notes on what is special at the moment: the warm-up, a lost quorum, failed renewals or a `scale` command. */
function conditionsOf({ noQuorum, changes = [], durationSeconds, warmUp, state, renewals }: Summary): string[] {
  const change = changes.findLast(({ atSeconds }) => atSeconds <= durationSeconds);
  const isAsPlanned = change === undefined || (change.factor === 1 && change.vus === undefined);
  const isWarmingUp = state === "running" && durationSeconds < (warmUp?.seconds ?? 0);
  return [
    ...(isWarmingUp ? ["warming up"] : []),
    ...(noQuorum ? ["no quorum"] : []),
    ...(renewals?.failed ? [`${counted(renewals.failed, "renewal")} failed`] : []),
    ...(isAsPlanned ? [] : [changeText(change)]),
  ];
}

function hasEnd({ plannedSeconds }: Summary): boolean {
  return plannedSeconds !== undefined;
}

function detailOf(summary: Summary, name: string): string {
  const { target, iterations, waitsFor } = summary.scenarios[name]!;
  if (waitsFor !== undefined && summary.state === "running") return `waiting for ${waitsFor.join(" and ")}`;
  return counted(iterations.started, "iteration") + (target > 0 ? `, at ${trim(target)}/s` : "");
}
