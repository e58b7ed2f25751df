// Works out from their addresses which members are relays, and which members can be reached only through a relay.
//
// Both are marked with libp2p's `/p2p-circuit` address.

import type { MemberId, MemberRecord } from "../records.ts";
import type { Members } from "./members.ts";

/** On its own, this address means "reachable only through a relay". As a suffix, it marks the agent's public address. */
export const CIRCUIT = "/p2p-circuit";

/** The number of relays. Each keeps a connection to every outbound-only agent, so one surviving relay is enough. */
const RELAYS = 3;

type Addressed = Pick<MemberRecord, "addresses">;

export function needsRelay({ addresses }: Addressed): boolean {
  return addresses.includes(CIRCUIT);
}

/** Returns the address that an agent was given with --advertise. */
export function publicAddressOf({ addresses }: Addressed): string | undefined {
  return addresses.find((address) => address !== CIRCUIT && address.endsWith(CIRCUIT))?.slice(0, -CIRCUIT.length);
}

/** Returns the relays. They are the oldest members with a public address, so a newcomer never replaces a relay in use. */
export function relaysAmong(members: Members): MemberRecord[] {
  return members
    .present(Number.MAX_VALUE)
    .filter((member) => publicAddressOf(member) !== undefined)
    .sort((a, b) => a.fromMs - b.fromMs)
    .slice(0, RELAYS);
}

/** Returns true if one of two agents is reached through the other, so that their link must stay open. */
export function isLinkToRelay(members: Members, one: MemberId, other: MemberId): boolean {
  const isBehind = (client: MemberId, relay: MemberId): boolean =>
    needsRelay(members.get(client) ?? { addresses: [] }) && relaysAmong(members).some(({ id }) => id === relay);
  return isBehind(one, other) || isBehind(other, one);
}
