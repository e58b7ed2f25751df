// Finds the periods for which a summary lacks the results of lost agents.

import type { Snapshot } from "../../metrics/results.ts";
import type { MemberRecord } from "../records.ts";
import type { Summary } from "../summary-type.ts";
import { round } from "./metrics.ts";

/** A summary lists this many agents, so that it stays small when a large swarm is lost. */
const MAX_LISTED = 200;

/**
 * A period begins with the agent's last report that any survivor holds, and ends with its share. Nobody knows when in
 * that period the agent died, so it is an upper bound. `silent` are the members that have neither finished nor
 * responded, and `snapshots` has their reports. Until the run has ended, only those count that a view has removed.
 */
export function unreportedOf(
  silent: readonly MemberRecord[],
  snapshots: readonly Snapshot[],
  { startAtMs, endAtMs }: { readonly startAtMs: number; readonly endAtMs: number },
  hasEnded: boolean,
): Pick<Summary, "unreported"> {
  const reportedMs = new Map(snapshots.map(({ member, atMs }) => [member, atMs]));
  // A member that is too old for the run is "lost" without a view having removed it, and has sent nothing.
  const isLost = ({ state, untilMs }: MemberRecord): boolean =>
    state === "lost" ? Number.isFinite(untilMs) : hasEnded;
  // The members of a lineage that this agent has left have no records, so only their reports name them.
  const known = new Set(silent.map(({ id }) => id));
  const forgotten = snapshots
    .filter(({ member, done }) => hasEnded && !done && !known.has(member))
    .map(({ member }) => ({ id: member, name: "", fromMs: startAtMs, untilMs: endAtMs }));
  const unreported = [...silent.filter(isLost), ...forgotten]
    .map(({ id, name, fromMs, untilMs }) => {
      const afterMs = Math.max(startAtMs, fromMs, reportedMs.get(id) ?? 0);
      const maxSeconds = round((Math.min(untilMs, endAtMs) - afterMs) / 1000);
      return { agent: name || id, afterSeconds: round((afterMs - startAtMs) / 1000), maxSeconds };
    })
    .filter(({ maxSeconds }) => maxSeconds > 0)
    .sort((a, b) => b.maxSeconds - a.maxSeconds || (a.agent < b.agent ? -1 : 1))
    .slice(0, MAX_LISTED);
  return unreported.length === 0 ? {} : { unreported };
}
