// Tells in `status` which members send none of an active run's load, and why.

import type { RunView } from "../../agent/run-view.ts";
import type { MembersResponse } from "../../client/client.ts";
import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { firstNames } from "../../summary/format.ts";

/** A line names at most this many agents, so that it stays readable in a swarm of thousands. */
const MAX_NAMED = 10;

/** `unready` comes from the run's summary, which has the reasons of only some agents. */
export type RunWithReasons = RunView & Pick<Summary, "unready">;

export function leftOutText(swarm: MembersResponse, runs: readonly RunWithReasons[]): string {
  const self = swarm.members.find(({ id }) => id === swarm.self)?.name ?? swarm.self;
  const lines = [
    ...runs.flatMap(({ run, leftOut = [], unready = [] }) => {
      const reasonOf = (name: string) => unready.find(({ agent }) => agent === name)?.reason;
      return Array.from(Map.groupBy(leftOut, reasonOf), ([reason, names]) => lineOf(run, names, reason));
    }),
    ...(swarm.unreadableRuns ?? []).map(({ run, reason }) => lineOf(run, [self], reason)),
  ];
  return lines.length === 0 ? "" : `\n${lines.join("\n")}\n`;
}

function lineOf(run: string, names: readonly string[], reason: string | undefined): string {
  const subject = `${firstNames(names.toSorted(), MAX_NAMED)} ${names.length === 1 ? "has" : "have"}`;
  return printable(`left out: ${subject} no share of ${run}${reason === undefined ? "" : `: ${reason}`}`);
}
