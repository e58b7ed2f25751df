// Chooses which of its own addresses an agent advertises to other agents.

import { isIP } from "node:net";
import { invalidConfig } from "../common/errors.ts";
import { CIRCUIT } from "../core/membership/relays.ts";
import { type HostPort, multiaddrOf } from "./discovery.ts";

/**
 * The maximum number of addresses that an agent advertises. A machine may have dozens, mostly on bridges. The complete
 * state of 10,000 members must fit into one frame together with plans; with eight addresses each, no agent could join.
 */
const MAX_ADVERTISED_ADDRESSES = 4;

const LOOPBACK = /^\/ip4\/127\.|^\/ip6\/::1\//;

export function isLoopbackAddress(multiaddr: string): boolean {
  return LOOPBACK.test(multiaddr);
}

/**
 * Returns the multiaddrs to advertise, without the peer id, which would double their size and is in the member record
 * anyway. Loopback comes last, because it leads a remote agent to itself. IPv4 and IPv6 alternate, because a peer may
 * have only one of them.
 */
export function advertisedAddresses(own: readonly string[]): string[] {
  const short = own.map((address) => address.replace(/\/p2p\/.*$/, ""));
  const turns = new Map<string, number>();
  for (const address of short) {
    const sameKind = [...turns.keys()].filter((other) => other.slice(0, 4) === address.slice(0, 4));
    turns.set(address, LOOPBACK.test(address) ? short.length : sameKind.length);
  }
  return short.toSorted((a, b) => turns.get(a)! - turns.get(b)!).slice(0, MAX_ADVERTISED_ADDRESSES);
}

/** The value of --advertise. Port 0 means the port on which the agent listens. */
export type Advertise = HostPort | "none";

/** Throws CONFIG_INVALID. */
export function parseAdvertise(text: string): Advertise {
  if (text === "none") return text;
  const bracketed = isIP(text) === 6 ? `[${text}]` : text;
  const [, inBrackets, plain, port = "0"] =
    /^(?:\[([\da-f:.]+)\]|([\w.-]{1,200}))(?::(\d{1,5}))?$/i.exec(bracketed) ?? [];
  const host = inBrackets ?? plain ?? "";
  const isHost = isIP(host) === 0 ? /[a-z]/i.test(plain ?? "") : /[^0:.]/.test(host);
  if (isHost && Number(port) <= 65_535) return { host, port: Number(port) };
  const hint = "write HOST:PORT, such as 203.0.113.7:7400, or none if this agent can only dial out";
  throw invalidConfig(`--advertise: other agents cannot dial "${text}"`, hint);
}

/** Adds the address from --advertise to the agent's own, in the form that core/membership/relays.ts reads. */
export function withAdvertised(own: readonly string[], advertise: Advertise | null): readonly string[] {
  if (advertise === null) return own;
  const kept = own.slice(0, MAX_ADVERTISED_ADDRESSES - 2);
  if (advertise === "none") return [...kept, CIRCUIT];
  const [{ host }, port] = [advertise, advertise.port || Number(own[0]!.split("/")[4])];
  const address = isIP(host) === 0 ? `/dns/${host}/tcp/${port}` : multiaddrOf(host, port);
  return [...new Set([...kept, address, address + CIRCUIT])];
}
