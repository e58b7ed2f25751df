// Enforces limits on the lists in a frame by scanning its raw bytes before any object is built.
//
// The scan uses the same reader and schema as the decoder, so it counts exactly what would be built. It allocates only
// a few counters.

import protobuf from "protobufjs";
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
import { MAX_TAGS } from "../metrics/series/series.ts";
import { MAX_SLOWEST } from "../metrics/series/traces.ts";
import { BUCKETS } from "../metrics/sketch.ts";
import { LIMITS as PLAN_LIMITS } from "../plan/defaults.ts";
import { CEILING_KINDS } from "../plan/schedule/ceilings.ts";
import { MAX_FACTORS, MAX_RAMPED_SCENARIOS } from "../plan/schedule/scaling.ts";
import { MAX_QUERIES } from "../plan/syntax/observe.ts";
import { invalid } from "./check.ts";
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

const DELIMITED = 2;

interface Field {
  readonly name: string;
  /** The maximum number of entries that the field may have in one message. */
  readonly limit: number;
  /** The index of this field's counter among the counters of its message. */
  readonly counter: number;
  readonly wireType: number;
  /** True if the field is a list of varints, packed or not. */
  readonly numbers: boolean;
  /** True if each byte of the field may become a list entry when it is decoded. */
  readonly expands: boolean;
  readonly shape: Shape | null;
}

/** The description of a message type that the bounds scan needs. */
export interface Shape {
  /** The message's fields, indexed by field number. */
  readonly fields: (Field | undefined)[];
  counters: number;
}

export interface Tally {
  messages: number;
  /** The total number of entries in numeric lists. */
  numbers: number;
}

/** Builds the Shape of a message type. Throws if a repeated field has no entry in LIMITS. */
export function shapeOf(type: protobuf.Type, known = new Map<protobuf.Type, Shape>()): Shape {
  const done = known.get(type);
  if (done !== undefined) return done;
  const shape: Shape = { fields: [], counters: 0 };
  known.set(type, shape);
  for (const field of type.fieldsArray) {
    const name = `${type.name}.${field.name}`;
    const nested = field.resolve().resolvedType;
    const varint = field.type === "uint32" || field.type === "uint64";
    // The scan can count only lists of strings, messages and unsigned varints. Other types are packed differently.
    const countable = varint || field.type === "string" || nested instanceof protobuf.Type;
    const limit = field.repeated ? LIMITS[name] : 1;
    if (limit === undefined || (field.repeated && !countable)) throw new Error(`the list ${name} has no limit`);
    shape.fields[field.id] = {
      name,
      limit,
      counter: shape.counters++,
      wireType: (protobuf.types.basic as Readonly<Record<string, number>>)[field.type] ?? DELIMITED,
      numbers: field.repeated && varint,
      expands: name === "PackedSketch.buckets",
      shape: nested instanceof protobuf.Type ? shapeOf(nested, known) : null,
    };
  }
  return shape;
}

/**
 * Scans a frame and returns its counts. Throws at the first entry over a limit, including a singular field that occurs
 * twice. Time is proportional to the number of bytes, and memory to the depth of the schema.
 */
export function checkBounds(bytes: Uint8Array, frame: Shape): Tally {
  const tally = { messages: 0, numbers: 0 };
  walk(protobuf.Reader.create(bytes), bytes.length, frame, tally);
  return tally;
}

function walk(reader: protobuf.Reader, end: number, shape: Shape, tally: Tally): void {
  if (++tally.messages > MAX_MESSAGES) throw invalid(`a frame has more than ${MAX_MESSAGES} messages`);
  const outer = reader.len;
  if (end > outer) throw invalid("a message is longer than its enclosing message");
  reader.len = end;
  const seen = new Array<number>(shape.counters).fill(0);
  while (reader.pos < end) {
    const tag = reader.tag();
    const wireType = tag & 7;
    const field = shape.fields[tag >>> 3];
    // A known field with the wrong wire type is skipped like an unknown field.
    if (field === undefined || (wireType !== field.wireType && !(field.numbers && wireType === DELIMITED))) {
      reader.skipType(wireType, 0, tag >>> 3);
    } else if (field.shape !== null) {
      count(field, seen, 1);
      walk(reader, reader.size() + reader.pos, field.shape, tally);
    } else if (field.numbers) {
      const entries = wireType === DELIMITED ? packed(reader) : 1;
      if (wireType !== DELIMITED) reader.skipType(wireType);
      count(field, seen, entries);
      countNumbers(tally, entries);
    } else {
      count(field, seen, 1);
      if (field.expands) countNumbers(tally, skipBytes(reader));
      else reader.skipType(wireType);
    }
  }
  if (reader.pos !== end) throw invalid("a message does not end at its declared length");
  reader.len = outer;
}

function countNumbers(tally: Tally, entries: number): void {
  tally.numbers += entries;
  if (tally.numbers > MAX_NUMBERS) throw invalid(`a frame has more than ${MAX_NUMBERS} numbers in lists`);
}

function count(field: Field, seen: number[], entries: number): void {
  const total = seen[field.counter]! + entries;
  if (total > field.limit) throw invalid(`${field.name} has more than ${field.limit} entries`);
  seen[field.counter] = total;
}

/** Skips a length-delimited field and returns its length. */
function skipBytes(reader: protobuf.Reader): number {
  const length = reader.size();
  reader.skip(length);
  return length;
}

/** Skips a packed list of varints and returns how many it has. Each varint ends with a byte below 128. */
function packed(reader: protobuf.Reader): number {
  const end = reader.size() + reader.pos;
  if (end > reader.len) throw invalid("a list is longer than its enclosing message");
  let entries = 0;
  for (let at = reader.pos; at < end; at++) if (reader.buf[at]! < 128) entries++;
  reader.pos = end;
  return entries;
}
