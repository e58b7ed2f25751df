// Counts what an agent has discarded since its start because of a bound in limits.ts, so that nothing is lost silently.

/**
 * These are the kinds of data that an agent may discard.
 * - ballots: proposals for the next view.
 * - roll_calls: heartbeats, when one window has too many distinct sets of excluded members.
 * - members: member records, mostly of agents that left long ago.
 * - runs: ended runs that were forgotten.
 * - reports: results from non-members, for unknown runs, or too large for a link.
 * - gathers: queries for other agents' results that got only the local results in response.
 */
export const DROPPABLE = ["ballots", "roll_calls", "members", "runs", "reports", "gathers"] as const;

export type Dropped = Record<(typeof DROPPABLE)[number], number>;

export function nothingDropped(): Dropped {
  return { ballots: 0, roll_calls: 0, members: 0, runs: 0, reports: 0, gathers: 0 };
}
