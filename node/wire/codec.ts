// Encodes and decodes the core's frames. Decoding validates every field, so the core never sees an out-of-range value.

import { LoadswarmError } from "../common/errors.ts";
import type { Frame } from "../core/frame.ts";
import { count, invalid, type Loose, message, messages } from "./check.ts";
import { receiptFromWire, receiptToWire } from "./decisions.ts";
import { claimFromWire, claimToWire, handoverFromWire, handoverToWire, passFromWire, passToWire } from "./handover.ts";
import { fromLastRelease, isOfLastRelease, toLastRelease } from "./last-release.ts";
import { memberToWire, membersFromWire } from "./members.ts";
import type { Operators } from "./permit.ts";
import { logsFromWire, logsToWire } from "./phases.ts";
import { queryResponseFromWire, queryResponseToWire, queryFromWire, queryToWire } from "./queries.ts";
import { reportFromWire, reportToWire } from "./reports.ts";
import {
  forgottenFromWire,
  NewerPlan,
  runFromWire,
  runToWire,
  skippedFromWire,
  UnknownPlan,
  unreadableFromWire,
} from "./runs.ts";
import { readFrame, writeFrame } from "./schema.ts";
import { seriesFromWire, seriesToWire } from "./series.ts";
import type { Authority } from "./signing.ts";
import {
  suspicionFromWire,
  suspicionToWire,
  ballotFromWire,
  ballotToWire,
  baseOf,
  chainFromWire,
  chainToWire,
  clockFromWire,
  commitFromWire,
  commitToWire,
  echoFromWire,
  adoptionFromWire,
  adoptionToWire,
  heartbeatFromWire,
  heartbeatToWire,
  peerStatusFromWire,
} from "./views.ts";

/** The maximum size of a frame. The full state of a swarm of 10,000 members needs about 4 MB. */
export const MAX_FRAME_BYTES = 8 * 1024 * 1024;

type Draft = { -readonly [Part in keyof Frame]: Frame[Part] };

/** Decodes a part of a frame, or one entry if the part is a list. Window numbers are offsets from `base`. */
type Decoder<Part> = (wire: Loose, base: number) => Part extends readonly (infer Entry)[] ? Entry : Part;

const DECODERS = Object.entries({
  heartbeats: heartbeatFromWire,
  adoptions: adoptionFromWire,
  ballots: ballotFromWire,
  suspicions: suspicionFromWire,
  echo: echoFromWire,
  clocks: clockFromWire,
  commits: commitFromWire,
  chain: chainFromWire,
  forgotten: forgottenFromWire,
  unreadable: unreadableFromWire,
  reports: reportFromWire,
  query: queryFromWire,
  queryResponse: queryResponseFromWire,
  logs: logsFromWire,
  handover: handoverFromWire,
  claim: claimFromWire,
  pass: passFromWire,
  receipts: receiptFromWire,
  seriesSlice: (wire) => ({ offset: count(wire, "offset"), series: seriesFromWire(message(wire, "series")) }),
} satisfies { [Part in keyof Frame]: Decoder<NonNullable<Frame[Part]>> });

/**
 * Encodes a frame. If `authority` is given, this agent's member record is signed and other records carry their known
 * signatures. A record without a known signature is omitted.
 */
export function encodeFrame(frame: Frame, authority: Authority | null = null): Uint8Array {
  const base = baseOf(frame.peerStatus);
  // The encoder omits undefined values and empty lists.
  return writeFrame({
    hello: frame.hello || undefined,
    members: frame.members?.flatMap((member) => memberToWire(member, authority)),
    runs: frame.runs?.filter((run) => !isOfLastRelease(run)).map(runToWire),
    lastReleaseRuns: frame.runs?.filter(isOfLastRelease).map(runToWire).map(toLastRelease),
    forgotten: frame.forgotten,
    unreadable: frame.unreadable?.map(({ run, reason }) => ({ id: run, reason })),
    reports: frame.reports?.map(reportToWire),
    query: frame.query && queryToWire(frame.query),
    queryResponse: frame.queryResponse && queryResponseToWire(frame.queryResponse),
    seriesSlice: frame.seriesSlice && { ...frame.seriesSlice, series: seriesToWire(frame.seriesSlice.series) },
    logs: frame.logs && logsToWire(frame.logs),
    handover: frame.handover && handoverToWire(frame.handover),
    claim: frame.claim && claimToWire(frame.claim),
    pass: frame.pass && passToWire(frame.pass),
    receipts: frame.receipts?.map(receiptToWire),
    pull: frame.pull || undefined,
    goodbye: frame.goodbye || undefined,
    peerStatus: frame.peerStatus,
    heartbeats: frame.heartbeats?.map((heartbeat) => heartbeatToWire(heartbeat, base)),
    adoptions: frame.adoptions?.map(adoptionToWire),
    ballots: frame.ballots?.map((ballot) => ballotToWire(ballot, base)),
    suspicions: frame.suspicions?.map(suspicionToWire),
    echo: frame.echo,
    clocks: frame.clocks,
    commits: frame.commits?.map((commit) => commitToWire(commit, base)),
    chain: frame.chain && chainToWire(frame.chain, base),
  } satisfies Record<Exclude<keyof Frame, "skipped"> | "lastReleaseRuns", unknown>);
}

/**
 * Decodes and validates a frame. Any invalid input throws WIRE_INVALID. Fields that are empty or false are omitted.
 * With `authority`, member records without their member's signature are dropped and counted. With `operators`, runs
 * without a valid permit get a `refusal`, and those whose plan this version cannot parse are skipped. Both are counted.
 */
export function decodeFrame(
  bytes: Uint8Array,
  authority: Authority | null = null,
  operators: Operators | null = null,
): Frame {
  const decoding = decodeInSlices(bytes, authority, operators);
  for (;;) {
    const { done, value } = decoding.next();
    if (done === true) return value;
  }
}

/** Decodes like `decodeFrame`, but yields every few milliseconds so that the caller can let other work run. */
export function* decodeInSlices(
  bytes: Uint8Array,
  authority: Authority | null,
  operators: Operators | null = null,
): Generator<void, Frame> {
  if (bytes.length > MAX_FRAME_BYTES) throw invalid(`a frame of ${bytes.length} bytes is larger than the limit`);
  let wire: Loose;
  try {
    wire = readFrame(bytes);
  } catch (cause) {
    throw cause instanceof LoadswarmError ? cause : invalid("a frame is not valid protobuf", cause);
  }
  const frame: Draft = {};
  // Decode the peer status first, because the frame's time window numbers are offsets from the time in that status.
  const peerStatus = message(wire, "peerStatus");
  if (peerStatus !== null) frame.peerStatus = peerStatusFromWire(peerStatus);
  addParts(frame, wire, baseOf(frame.peerStatus));
  for (const run of messages(wire, "lastReleaseRuns")) addRun(frame, fromLastRelease(run), operators);
  for (const run of messages(wire, "runs")) addRun(frame, run, operators);
  if (wire["hello"] === true) frame.hello = true;
  if (wire["pull"] === true) frame.pull = true;
  if (wire["goodbye"] === true) frame.goodbye = true;
  const members = messages(wire, "members");
  if (members.length > 0) frame.members = yield* membersFromWire(members, authority);
  return frame;
}

function addParts(frame: Record<string, unknown>, wire: Loose, base: number): void {
  for (const [field, decode] of DECODERS) {
    const part = wire[field] as Loose | Loose[] | null;
    if (part === null) continue;
    if (!Array.isArray(part)) frame[field] = decode(part, base);
    else if (part.length > 0) frame[field] = part.map((one) => decode(one, base));
  }
}

function addRun(frame: Draft, wire: Loose, operators: Operators | null): void {
  try {
    const run = runFromWire(wire);
    frame.runs = [...(frame.runs ?? []), operators?.checked(run) ?? run];
  } catch (cause) {
    if (operators === null || !(cause instanceof UnknownPlan)) throw cause;
    // The plan probably comes from an agent of another version. Drop only the run, because the membership protocol
    // needs the rest of the frame.
    operators.refuse(String(wire["id"]), cause.message);
    if (!(cause instanceof NewerPlan)) frame.skipped = [...(frame.skipped ?? []), skippedFromWire(wire, cause)];
  }
}
