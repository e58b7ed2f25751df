// Tells which release an agent has, by a number that rises with each release: its protocol level.
//
// A run belongs to the release of the agent that published it, and starts only while all members have one release. Agents of
// the next release carry it on, so it survives an upgrade. An older agent that joins during a run gets no share of it.
//
// An agent states its level in the upper bits of its incarnation. The incarnation is signed, and each view lists it, so a
// member's level is known as soon as the member is.

import type { ViewMember } from "../frame.ts";
import type { MemberId, RunRecord, RunSpec } from "../records.ts";
import type { AgreedView } from "./view.ts";

/** Each release raises this by one. Release 0.10 has the level 9. */
export const PROTOCOL_LEVEL = 10;

/** This value is part of the protocol. At ten new incarnations a second, an agent would overflow it after 13 years. */
const INCARNATIONS_PER_LEVEL = 2 ** 32;

export function firstIncarnation(level: number): number {
  return level * INCARNATIONS_PER_LEVEL;
}

export function levelOf({ incarnation }: Pick<ViewMember, "incarnation">): number {
  return Math.floor(incarnation / INCARNATIONS_PER_LEVEL);
}

export function canRun(agent: Pick<ViewMember, "incarnation">, { level = 0 }: Pick<RunSpec, "level">): boolean {
  return levelOf(agent) >= level;
}

/** Returns whether a member keeps the record of a run, which it must in order to decide or confirm anything about it. */
export function canRead(member: Pick<ViewMember, "id" | "incarnation">, { spec, control }: RunRecord): boolean {
  return canRun(member, spec) && control.unreadable?.some((one) => one.member === member.id) !== true;
}

/** Returns the members of these views whose release is older than that of another. */
export function outdatedIn(...views: AgreedView[]): MemberId[] {
  const members = views.flatMap((view) => view.members);
  const newest = members.reduce((level, member) => Math.max(level, levelOf(member)), 0);
  return [...new Set(members.filter((member) => levelOf(member) < newest).map(({ id }) => id))];
}
