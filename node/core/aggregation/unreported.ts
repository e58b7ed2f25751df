// Finds the periods for which a summary lacks the results of lost agents.

import type { Snapshot } from "../../metrics/results.ts";
import type { Members } from "../membership/members.ts";
import type { MemberRecord } from "../records.ts";
import type { Summary } from "../summary-type.ts";
import { round } from "./metrics.ts";

/** A summary lists at most this many lost agents, so that it stays small when much of a large swarm is lost. */
const MAX_LISTED = 200;

/**
 * Returns each lost agent's unreported period, from its last surviving report until its removal or the run's end. This
 * is an upper bound, as the time of death is unknown. `silent` lists the members that have neither finished nor
 * responded, and `snapshots` holds their reports. Until the run has ended, only members removed from the view count.
 */
export function unreportedOf(
  silent: readonly MemberRecord[],
  snapshots: readonly Snapshot[],
  { startAtMs, endAtMs, isFinal }: { readonly startAtMs: number; readonly endAtMs: number; readonly isFinal: boolean },
  members: Members,
): Pick<Summary, "unreported"> {
  const reportedMs = new Map(snapshots.map(({ member, atMs }) => [member, atMs]));
  // Skip members whose version is too old for the run: they are "lost" with no `untilMs`, and sent no load.
  const isLost = ({ state, untilMs }: MemberRecord): boolean => (state === "lost" ? Number.isFinite(untilMs) : isFinal);
  // After this agent leaves a swarm, it has no records of that swarm's members, so find them through their reports.
  const known = new Set(silent.map(({ id }) => id));
  const forgotten = snapshots
    .filter(({ member, done }) => isFinal && !done && !known.has(member))
    .map(({ member }) => ({
      id: member,
      name: members.nameOf(member),
      fromMs: startAtMs,
      untilMs: members.get(member)?.untilMs ?? endAtMs,
    }));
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
