// States how long each list in a frame may be. bounds-scan.ts enforces that.

import { MAX_RECEIPTS } from "../core/frame.ts";
import {
  CHAIN_KEPT,
  FORGOTTEN_KEPT,
  FRAME_LISTS,
  HANDOVER,
  LOGS,
  MAX_ABSENCES,
  MAX_SETUP_HASHES,
  MEMBERS_KEPT,
  RECENT_PREDECESSORS,
} from "../core/limits.ts";
import { MAX_ACTIONS } from "../core/runs/actions.ts";
import { MAX_DECISIONS, MAX_MISSES } from "../core/runs/decision-record.ts";
import { MAX_UNREADABLE } from "../core/runs/unreadable-record.ts";
import { DROP_REASONS, MAX_LOADS, MAX_REFUSALS, PHASES } from "../metrics/results.ts";
import { MAX_EXAMPLES, MAX_ROWS } from "../metrics/series/examples.ts";
import { MAX_TAGS } from "../metrics/series/series.ts";
import { MAX_TALLIES, TALLY_KINDS } from "../metrics/series/spread.ts";
import { MAX_SLOWEST } from "../metrics/series/traces.ts";
import { BUCKETS } from "../metrics/sketch.ts";
import { LIMITS as PLAN_LIMITS } from "../plan/defaults.ts";
import { CEILING_KINDS } from "../plan/schedule/ceilings.ts";
import { MAX_FACTORS, MAX_RAMPED_SCENARIOS } from "../plan/schedule/scaling.ts";
import { MAX_QUERIES } from "../plan/syntax/observe.ts";
import { NUMBERS_PER_RANGE } from "./handover.ts";

/** The maximum number of positions in a view. A set of positions therefore takes at most 2 KiB. */
export const MAX_POSITIONS = 16_384;

/** The maximum number of worker threads per agent, and therefore the maximum weight of a member. */
export const MAX_WORKERS = 1024;

/** The maximum number of addresses in one member record. */
export const MAX_ADDRESSES = 16;

/** The maximum number of intervals in a time series. */
const MAX_POINTS = 1000;

/** The maximum number of series in one message. Longer lists travel in slices. */
const MAX_LISTED_SERIES = 10_000;

/** The maximum number of entries in the string table of one list of series. */
const MAX_STRINGS = 100_000;

/**
 * The maximum number of protobuf messages in one frame. The full state of 10,000 members during a mass failure has
 * about 30,000. Decoding one message costs 1 to 8 us.
 */
export const MAX_MESSAGES = 50_000;
/**
 * The maximum number of entries in all numeric lists of a frame, mostly histogram buckets. A report on a plan of 500
 * requests has one to two million. If such a report were refused, agents would block each other as hostile.
 */
export const MAX_NUMBERS = 4_000_000;

/**
 * The maximum length of each list, by message and field. Every repeated field of proto/swarm.proto must be listed here.
 */
export const LIMITS: Readonly<Record<string, number>> = {
  "Frame.members": MEMBERS_KEPT,
  "Frame.clocks": MEMBERS_KEPT,
  "Frame.runs": 200,
  "Frame.lastReleaseRuns": 200,
  "Frame.unreadable": 1,
  "Run.origins": PLAN_LIMITS.targets,
  "Control.unreadable": MAX_UNREADABLE,
  "Frame.forgotten": FORGOTTEN_KEPT,
  "Scaling.factors": MAX_FACTORS,
  "Ramp.scenarios": MAX_RAMPED_SCENARIOS,
  "Ramp.from": MAX_RAMPED_SCENARIOS,
  "Ramp.to": MAX_RAMPED_SCENARIOS,
  "Absences.members": MAX_ABSENCES,
  "Absences.fromMs": MAX_ABSENCES,
  "Absences.untilMs": MAX_ABSENCES,
  "Control.actions": MAX_ACTIONS,
  "Control.ceilings": CEILING_KINDS.length,
  "Control.decisions": MAX_DECISIONS,
  "Control.starts": PLAN_LIMITS.scenarios,
  // Each `Miss` is encoded as five numbers.
  "Decision.misses": 5 * MAX_MISSES,
  "Frame.receipts": MAX_RECEIPTS,
  "Receipt.membersGaps": MAX_POSITIONS,
  "Logs.lines": LOGS.perFrame,
  "Claim.counts": MAX_RAMPED_SCENARIOS,
  "Claim.vus": MAX_NUMBERS,
  "Pass.arrivals": MAX_NUMBERS,
  "Handover.ranges": NUMBERS_PER_RANGE * HANDOVER.maxRanges,
  // Agents send only one report per frame, so this limit is generous.
  "Frame.reports": 16,
  "Frame.heartbeats": FRAME_LISTS.heartbeats,
  "Frame.adoptions": FRAME_LISTS.adoptions,
  "Adoption.membersGaps": MAX_POSITIONS,
  "Frame.ballots": FRAME_LISTS.ballots,
  "Frame.suspicions": FRAME_LISTS.suspicions,
  "Frame.commits": FRAME_LISTS.commits,
  "Member.predecessors": CHAIN_KEPT + RECENT_PREDECESSORS + 1,
  "Chain.commits": 64,
  "View.members": MEMBERS_KEPT,
  "Change.removed": MAX_POSITIONS,
  "Change.added": MEMBERS_KEPT,
  "Change.reweighed": MEMBERS_KEPT,
  "Heartbeat.presentGaps": MAX_POSITIONS,
  "Heartbeat.excludedGaps": MAX_POSITIONS,
  "Ballot.votesGaps": MAX_POSITIONS,
  "Ballot.locksGaps": MAX_POSITIONS,
  "Commit.locksGaps": MAX_POSITIONS,
  "Member.addresses": MAX_ADDRESSES,
  "SetupOutcomes.hashes": MAX_SETUP_HASHES,
  "Query.have": MEMBERS_KEPT,
  "Scope.askGaps": MAX_POSITIONS,
  "Scope.avoidGaps": MAX_POSITIONS,
  "Scope.silentGaps": MAX_POSITIONS,
  "Part.heardGaps": MAX_POSITIONS,
  "Part.reportedGaps": MAX_POSITIONS,
  "Part.doneGaps": MAX_POSITIONS,
  "Part.failedGaps": MAX_POSITIONS,
  "Part.readyGaps": MAX_POSITIONS,
  ...totals("Part"),
  "Part.intervals": MAX_POINTS,
  ...totals("Report"),
  "Report.points": MAX_POINTS,
  "Point.queried": MAX_QUERIES,
  "Scenario.dropped": 2 * DROP_REASONS.length,
  // The limit is doubled because a newer version may have more request phases.
  "Scenario.phases": 2 * PHASES.length,
  "SeriesList.strings": MAX_STRINGS,
  "SeriesList.series": MAX_LISTED_SERIES,
  "Series.tags": 2 * MAX_TAGS,
  "Series.traces": MAX_SLOWEST,
  "Series.examples": MAX_EXAMPLES,
  "Example.rows": MAX_ROWS,
  "Spread.tallies": TALLY_KINDS.length * MAX_TALLIES,
  "Sketch.gap": BUCKETS,
  "Sketch.count": BUCKETS,
};

function totals(of: string): Record<string, number> {
  return {
    [`${of}.scenarios`]: 1000,
    [`${of}.refusals`]: MAX_REFUSALS,
    [`${of}.unready`]: MAX_REFUSALS,
    [`${of}.shortOfCpu`]: MAX_LOADS,
    [`${of}.loads`]: MAX_LOADS,
    [`${of}.recent`]: MAX_POINTS,
  };
}
