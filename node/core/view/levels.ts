// Tells which agents can run which plans. Each release that adds plan features has a higher protocol level.
//
// An agent states its level in the upper bits of its incarnation. The incarnation is signed, and each view lists it, so a
// member's level is known as soon as the member is. Agents below `MIN_PROTOCOL_LEVEL` are refused (wire/too-old.ts).

import type { ViewMember } from "../frame.ts";
import type { MemberId, RunRecord, RunSpec } from "../records.ts";
import type { AgreedView } from "./view.ts";

/** The protocol level of this release. Raise it when agents get a plan feature, or divide a run differently. */
export const PROTOCOL_LEVEL = 9;

/** Agents below this level know of absences only in runs that need preparation. */
export const PLAIN_ABSENCES_LEVEL = 9;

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

/** Returns the members of a view that cannot run a plan. */
export function tooOldIn(view: AgreedView, spec: Pick<RunSpec, "level">): MemberId[] {
  return view.members.filter((member) => !canRun(member, spec)).map(({ id }) => id);
}

/** Returns true if a member is of the previous release, and may follow its rules in a protocol that has changed since. */
export function hasOlderMembers(view: AgreedView): boolean {
  return tooOldIn(view, { level: PROTOCOL_LEVEL }).length > 0;
}
