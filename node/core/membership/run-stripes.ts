// Divides one run's load, modelled as a circle, into stripes: by the plan's zones, and then by the members' weights.
//
// A view does not list zones. They come from the members' signed records, and an agent keeps its zone for as long as it
// has its id, so all agents that have those records compute the same stripes.

import { cut, EMPTY_STRIPE, type Stripe, WHOLE_CIRCLE } from "../../plan/schedule/stripe.ts";
import { stripesOfZones } from "../../plan/schedule/zone-stripes.ts";
import type { ViewMember } from "../frame.ts";
import type { MemberId, RunSpec } from "../records.ts";
import { canRun, levelOf } from "../view/levels.ts";
import type { AgreedView } from "../view/view.ts";
import type { Members } from "./members.ts";

/** The zones of a run and of its agents. A run without zones has a single one, which leaves out older agents. */
export interface Zoning {
  readonly stripes: ReadonlyMap<string, Stripe>;
  /** Returns null while the member's record has not arrived. A member that is too old for the run has no zone. */
  zoneOf(member: ViewMember): string | null;
}

const ONE_ZONE = "all";
const ONE_STRIPE = new Map([[ONE_ZONE, WHOLE_CIRCLE]]);

export function zoningOf(spec: Pick<RunSpec, "plan" | "level">, members: Pick<Members, "get">): Zoning {
  const { zones } = spec.plan;
  // An agent that is too old for the run may join during it, and gets no stripe.
  if (zones === undefined) return { stripes: ONE_STRIPE, zoneOf: (member) => (canRun(member, spec) ? ONE_ZONE : "") };
  const zoneOf = (member: ViewMember): string | null => {
    if (!canRun(member, spec)) return "";
    const record = members.get(member.id);
    // A record with another protocol level is only a placeholder (see members.ts), so the zone is still unknown.
    return record !== undefined && levelOf(record) === levelOf(member) ? record.zone : null;
  };
  return { stripes: stripesOfZones(spec.plan), zoneOf };
}

/** The members at `positions` in a view share `stripe`, a part of the load. If there are none, nobody sends that part. */
export interface Group {
  readonly stripe: Stripe;
  readonly positions: readonly number[];
}

/** Returns one group per zone, in stripe order. */
export function groupsIn({ members }: AgreedView, absent: ReadonlySet<MemberId>, zoning: Zoning): Group[] {
  const present = [...members.keys()].filter((position) => !absent.has(members[position]!.id));
  const byZone = Map.groupBy(present, (position) => zoning.zoneOf(members[position]!));
  return Array.from(zoning.stripes, ([zone, stripe]) => ({ stripe, positions: byZone.get(zone) ?? [] }));
}

/** Returns each member's part of the load, by position in the view. */
export function stripesIn({ members }: AgreedView, groups: readonly Group[]): Stripe[] {
  const stripes = members.map(() => EMPTY_STRIPE);
  for (const { stripe, positions } of groups) {
    const weights = positions.map((position) => members[position]!.weight);
    cut(weights, stripe).forEach((part, i) => (stripes[positions[i]!] = part));
  }
  return stripes;
}

export function knowsZones({ members }: AgreedView, zoning: Zoning): boolean {
  return members.every((member) => zoning.zoneOf(member) !== null);
}
