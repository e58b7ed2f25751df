// Passes the results of a followed run to Locust's `main`, which reports them, and decides the command's exit code.

import type { Companion, FollowOptions, RunSource } from "../../../cli/follow/follow.ts";
import { warn } from "../../../cli/warnings.ts";
import { EXIT } from "../../../common/errors.ts";
import type { Io } from "../../../common/io.ts";
import type { Summary } from "../../../core/summary-type.ts";
import { lenientExitCode } from "../../../summary/judging/judge.ts";
import { unreadyAgents } from "../../../summary/judging/warnings.ts";
import { countedSecondsOf, hasOnlyWarmedUp } from "../../../summary/warm-up.ts";
import { Letters } from "./letters.ts";
import type { LocustMain, MasterJob } from "./locust-main.ts";

/**
 * Returns true if the command should exit with Locust's exit code. That is so if the run finished or a person stopped
 * it (Locust treats both alike), or if the locustfile set an exit code before any user started.
 */
export function isComplete(summary: Summary): boolean {
  const code = lenientExitCode(summary);
  if (summary.differences !== undefined) return false;
  if (code === EXIT.rateNotMet) return summary.iterations.started === 0 && Boolean(summary.locust?.exitCode);
  return code === EXIT.pass || code === EXIT.stoppedByPerson;
}

/** Returns an exit code that the locustfile has set as an unmet condition. Load that is missing decides the run first. */
export function unmetBy(exitCode: number, summary: Summary): { text: string; exitCode: number }[] {
  const isDecided = !isComplete(summary) && lenientExitCode(summary) === EXIT.rateNotMet;
  return exitCode === 0 || isDecided ? [] : [{ text: `the test set the exit code ${exitCode}`, exitCode }];
}

/** Returns true if the failures and exceptions in Locust's statistics, if there are any, all belong to the warm-up. */
function isCleanAfterWarmUp(summary: Summary): boolean {
  const { warmUp, requests, failedIterations } = summary;
  return warmUp !== undefined && !hasOnlyWarmedUp(summary) && requests.failed === 0 && !failedIterations?.exception;
}

export class Reporter {
  /** Set before the run if this command acts as Locust's master, with the agents' processes as its workers. */
  master: MasterJob | null = null;
  letters: Letters;
  readonly #main: LocustMain;
  readonly #isOneProcess: boolean;
  readonly #io: Io;

  /**
   * If `isOneProcess` is true, the process that runs the users fires Locust's `quitting` event itself, because
   * listeners may read variables that the users have changed. Otherwise Locust's `main` fires `init` and `quitting`, as
   * a master does.
   */
  constructor(main: LocustMain, isOneProcess: boolean, io: Io) {
    this.letters = new Letters(io);
    this.#main = main;
    this.#isOneProcess = isOneProcess;
    this.#io = io;
  }

  /** Options that replace loadswarm's progress display and log output with Locust's tables and log. */
  get followOptions(): Partial<FollowOptions> {
    const main = this.#main;
    return {
      progress: {
        update() {},
        untilNextMs: () => 0,
        note: (text) => void this.#io.stderr.write(`${text}\n`),
        stop() {},
      },
      onLog: (line) => main.send({ type: "log", ...line, agent: this.#isOneProcess ? "" : line.agent }),
      beside: (source) => this.#beside(source),
    };
  }

  #beside(source: RunSource): Companion {
    const main = this.#main;
    main.resume(!this.#isOneProcess, this.master);
    main.send({ type: "run" });
    main.onStop = () => void source.stop().catch(() => {});
    const letters = this.letters.open(source, this.master === null ? null : main);
    return {
      update: (summary) => this.#report(summary),
      end: async (summary) => {
        // Locust's tables take the place of the summary, which would say why an agent was left out.
        if (summary !== null && isComplete(summary)) for (const text of unreadyAgents(summary)) warn(text, this.#io);
        try {
          // The files come first, because a listener of `quitting` may read them.
          await letters.end?.(summary);
        } finally {
          main.send({ type: "ended" });
          // The swarm is unreachable, so write the reports now with the results received so far.
          if (summary === null) await this.end();
        }
      },
    };
  }

  #report(summary: Summary): void {
    const { locust, startedAt, state, series, current } = summary;
    if (locust === undefined || startedAt === null) return;
    const users = series.map(({ vus = 0 }) => Math.round(vus));
    this.#main.send({
      type: "report",
      ...locust,
      startedAt: Date.parse(startedAt) / 1000,
      durationSeconds: countedSecondsOf(summary),
      isCleanAfterWarmUp: isCleanAfterWarmUp(summary),
      isRunning: state === "running",
      users: Math.round(current?.vus ?? users.at(-1) ?? 0),
      peakUsers: Math.max(0, ...users),
    });
  }

  /** Tells Locust to print its reports and write its files, and resolves to Locust's exit code. */
  end(): Promise<number> {
    this.#main.resume(!this.#isOneProcess, this.master);
    this.#main.send({ type: "end" });
    return this.#main.exited;
  }
}
