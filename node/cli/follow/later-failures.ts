// Makes sure that the failures of a run can be read after its command has ended, and says with which command.

import { commandText, type SwarmAddress } from "../../client/command-text.ts";
import type { Exchanges } from "../../common/exchange-schema.ts";
import type { Io } from "../../common/io.ts";
import { shellWord } from "../../common/shell-word.ts";
import type { Summary } from "../../core/summary-type.ts";
import { failureReportOf } from "../../summary/failure-report.ts";
import { withoutSamples } from "../../summary/failures.ts";
import { keepFailures } from "./kept-failures.ts";

export interface ExchangeSource {
  /** Undefined for a run in this process. */
  readonly address?: SwarmAddress;
  /** Returns the headers and bodies of the summary's examples. */
  exchanges?(): Promise<Exchanges>;
}

/** Returns the command that shows the failures of a run or a file. `address` is that of the swarm to ask. */
export function failuresCommand(name: string, address?: SwarmAddress): string {
  const command = `failures ${shellWord(name)}`;
  return address === undefined ? `loadswarm ${command}` : commandText(command, address);
}

/**
 * Returns the command that shows the failures of a run that has ended, or undefined if none can. A swarm keeps them
 * itself, unless it ends with this command, as the local one and that of `up --rm` do.
 */
export async function laterFailuresCommand(
  summary: Summary,
  { address, exchanges }: ExchangeSource,
  hasSamples: boolean,
  io: Io,
): Promise<string | undefined> {
  if (exchanges === undefined) return undefined;
  if (address !== undefined && address.upText === undefined) return failuresCommand(summary.run, address);
  const report = hasSamples
    ? failureReportOf(
        summary,
        await Promise.try(exchanges).catch((error: Error) => `they could not be read: ${error.message}`),
      )
    : failureReportOf(withoutSamples(summary), "the run had --no-samples");
  return keepFailures(report, io) ? failuresCommand(summary.run) : undefined;
}
