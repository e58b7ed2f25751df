// Says what a run waits for, so that the command, `status` and the console use the same words.

import type { Queued, Summary } from "../core/summary-type.ts";
import { counted, firstNames } from "./format.ts";
import { runWithOwner } from "./other-runs.ts";

/** A text names at most this many members, so that it stays readable in a swarm of thousands. */
const MAX_NAMED = 10;

export function upgradeText(outdated: readonly string[]): string {
  return `waiting for the upgrade of ${firstNames(outdated, MAX_NAMED)}`;
}

/** Returns undefined if the run waits neither for an upgrade nor for its turn. */
export function waitingText({
  awaitsUpgradeOf,
  queued,
}: Pick<Summary, "awaitsUpgradeOf" | "queued">): string | undefined {
  return awaitsUpgradeOf === undefined ? queued && queuedText(queued) : upgradeText(awaitsUpgradeOf);
}

/** Returns a text such as "queued behind shop-1 of ann and 2 more runs". */
function queuedText({ runsAhead, behind }: Queued): string {
  const [first] = behind;
  if (first === undefined) return "queued, and next";
  const more = runsAhead > 1 ? ` and ${counted(runsAhead - 1, "more run")}` : "";
  return `queued behind ${runWithOwner(first.run, first.owner)}${more}`;
}

/** Returns a warning if the run's turn cannot come by itself, and otherwise null. */
export function endlessWarning(queued: Queued | undefined): string | null {
  const endless = queued?.behind.find((one) => one.endless);
  if (endless === undefined) return null;
  return `run ${runWithOwner(endless.run, endless.owner)} has no end, so this run waits until somebody stops that one`;
}
