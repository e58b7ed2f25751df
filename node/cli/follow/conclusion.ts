// Adds to the agents' verdict what only the command knows, and gives the command its exit code.

import { EXIT, LoadswarmError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import type { Summary } from "../../core/summary-type.ts";
import { asJoined, baselineCode, judgementOf, lenientExitCode, withOutcome } from "../../summary/judging/judge.ts";
import type { OfCommand } from "../../summary/judging/rule.ts";
import { verdictOf } from "../../summary/judging/verdict.ts";
import { warn } from "../warnings.ts";
import { withCausesInSwarm } from "./differences.ts";

/** A tool whose command line the command takes. Pipelines rely on its exit code, so that is kept. */
export interface Imitated {
  readonly name: string;
  /** `usual` is the code that the run has without the rules that only loadswarm has. */
  exitCodeOf?(summary: Summary, usual: number): number;
}

export interface ConclusionOptions {
  /** The test's file. It is absent if the command only watches the run. */
  readonly source?: string;
  readonly imitates?: Imitated | undefined;
  /** Returns the conditions that the command has judged itself and found unmet. */
  readonly unmetOf?: ((summary: Summary) => NonNullable<OfCommand["unmet"]>) | undefined;
  /** Returns true if a stop was the usual end of this test. */
  readonly isStopPlanned?: ((summary: Summary) => boolean) | undefined;
}

export interface VerdictKeeper {
  /** Undefined for a run in this process. */
  readonly address?: unknown;
  /** True if the command asked for a run, and got one that already existed. */
  readonly hasJoined?: boolean;
  /** Stores the verdict with the run, for what the agents cannot know themselves. */
  keepVerdict?(verdict: Pick<Summary, "outcome" | "baseline" | "observed">): Promise<void>;
}

/**
 * Gives an ended run its verdict. `end` is the agents' summary, and `given` the same with what this machine has added. If
 * that changes the verdict, the agents learn it, so that every later report agrees with this one.
 */
export async function concluded(
  given: Summary,
  end: Summary,
  keeper: VerdictKeeper,
  options: ConclusionOptions,
  io: Io,
): Promise<Summary> {
  const summary = end.outcome?.byCommand ? end : await judgedHere(given, end, keeper, options, io);
  return keeper.hasJoined ? asJoined(summary) : summary;
}

async function judgedHere(
  given: Summary,
  end: Summary,
  keeper: VerdictKeeper,
  options: ConclusionOptions,
  io: Io,
): Promise<Summary> {
  const isOwn = options.source !== undefined;
  const isDiffering = given.differences !== undefined;
  const unmet = isDiffering ? [] : (options.unmetOf?.(given) ?? []);
  const isStopPlanned = !isDiffering && given.state === "stopped" && options.isStopPlanned?.(given) === true;
  const mayBeOfSwarm =
    isOwn && keeper.address !== undefined && unmet.length === 0 && lenientExitCode(end) === EXIT.pass;
  const found = mayBeOfSwarm ? await withCausesInSwarm(given) : given;
  const { baseline, observed, differences, unsentVariables } = found;
  const isNews = unmet.length > 0 || isStopPlanned || baseline !== undefined || observed?.sources !== undefined;
  if (!isNews && (differences ?? unsentVariables) === undefined) return end;
  const summary = withOutcome(found, { unmet, isStopPlanned });
  // A command that only watches may be on another machine than the test came from.
  if (!isNews && !(isOwn && differences !== undefined)) return summary;
  const verdict = { outcome: summary.outcome!, ...(baseline && { baseline }), ...(observed?.sources && { observed }) };
  await keeper.keepVerdict?.(verdict).catch((error: unknown) => {
    if (!(error instanceof LoadswarmError)) throw error;
    warn(`the verdict was not stored with the run, so its report may differ: ${error.message}`, io);
  });
  return summary;
}

/** Returns the command's exit code, and says why if that contradicts the verdict. */
export function exitCodeFor(summary: Summary, { imitates }: ConclusionOptions, io: Io): number {
  const { exitCode: own, result } = judgementOf(summary)!;
  if (imitates === undefined || summary.differences !== undefined) return own;
  const usual = lenientExitCode(summary);
  // The baseline comes last, so that a regression has the same exit code for every tool.
  const code = (imitates.exitCodeOf?.(summary, usual) ?? usual) || baselineCode(summary);
  if ((code === EXIT.pass) !== (result === "passed")) {
    const why = `because this command keeps the code of ${imitates.name}; \`loadswarm run\` would exit with ${own}`;
    io.stderr.write(`The run is ${verdictOf(summary).word}, but the exit code is ${code}, ${why}.\n`);
  }
  return code;
}
