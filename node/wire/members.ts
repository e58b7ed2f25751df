// Converts member records to and from their wire form. Given an `Authority`, each carries its member's signature.

import type { MemberRecord } from "../core/records.ts";
import { MAX_WORKERS } from "./bounds.ts";
import {
  bytes,
  choice,
  count,
  identifier,
  instant,
  invalid,
  type Loose,
  messages,
  number,
  text,
  texts,
} from "./check.ts";
import { type Authority, SIGNATURE_BYTES } from "./signing.ts";

const STATES = ["alive", "left", "lost"] as const;
/**
 * A frame with more forged records than this is refused. Each check costs 0.1-0.2 ms, and honest agents forward none.
 */
const MAX_FORGED = 16;
/** The minimum weight of a member. Even a fully saturated agent advertises a small fraction of one worker. */
const MIN_WEIGHT = 0.001;
/** The number of signatures that are verified between yields, which takes about 10 ms. */
const SLICE = 64;

/** Encodes a member record. Returns an empty list if its signature is unknown, because no peer would accept it. */
export function memberToWire(member: MemberRecord, authority: Authority | null): Loose[] {
  const signature = authority?.signatureOf(member);
  if (signature === null) return [];
  const times = { fromMs: known(member.fromMs), untilMs: known(member.untilMs) };
  return [{ ...member, state: STATES.indexOf(member.state), ...times, signature }];
}

/**
 * Decodes member records. If `authority` is given, only records signed by their member are kept. The generator yields
 * periodically, because verifying thousands of signatures takes half a second.
 */
export function* membersFromWire(
  wires: readonly Loose[],
  authority: Authority | null,
): Generator<void, MemberRecord[]> {
  const members: MemberRecord[] = [];
  let forged = 0;
  let signatures = 0;
  for (const wire of wires) {
    const member = memberFromWire(wire);
    signatures += 1 + (member.predecessors?.length ?? 0);
    if (authority !== null && signatures >= SLICE) {
      signatures = 0;
      yield;
    }
    const signature = bytes(wire, "signature");
    if (authority === null || authority.verify(member, signature)) members.push(member);
    else if (signature.length === SIGNATURE_BYTES && ++forged > MAX_FORGED) throw invalid("too many forged members");
  }
  return members;
}

function memberFromWire(wire: Loose): MemberRecord {
  const predecessors = messages(wire, "predecessors").map((one) => ({
    id: identifier(one, "id"),
    signature: text(one, "signature"),
  }));
  return {
    ...(predecessors.length > 0 && { predecessors }),
    id: identifier(wire, "id"),
    incarnation: count(wire, "incarnation"),
    state: choice(wire, "state", STATES),
    name: text(wire, "name"),
    zone: text(wire, "zone"),
    addresses: texts(wire, "addresses"),
    api: text(wire, "api"),
    weight: number(wire, "weight", MIN_WEIGHT, MAX_WORKERS),
    view: count(wire, "view"),
    fromMs: instant(wire, "fromMs"),
    untilMs: instant(wire, "untilMs"),
  };
}

function known(ms: number): number | undefined {
  return ms === Number.POSITIVE_INFINITY ? undefined : ms;
}
