// Reads lists of IP addresses, ranges and CIDR blocks, in the format of k6's `localIPs`.
//
// The package `ipaddr.js` has no ranges, and reads `::1.2.3.4` as `::ffff:1.2.3.4`, which is another address.

import { isIP } from "node:net";

export interface AddressRange {
  readonly family: number;
  readonly first: bigint;
  readonly count: bigint;
}

/** Reads a list such as `10.0.0.1,10.0.0.5-10.0.0.9,fd00::/120`. Returns null if it is not one. */
export function parseAddressRanges(text: string): AddressRange[] | null {
  const ranges = text.split(",").map((item): AddressRange | null => {
    const [, from = "", to = from, bits] = /^([\da-f:.]+)(?:-([\da-f:.]+)|\/(\d{1,3}))?$/i.exec(item.trim()) ?? [];
    const family = isIP(from);
    if (family === 0 || isIP(to) !== family) return null;
    const first = addressNumber(from);
    if (bits === undefined)
      return addressNumber(to) < first ? null : { family, first, count: addressNumber(to) - first + 1n };
    const hostBits = (family === 4 ? 32 : 128) - Number(bits);
    if (hostBits < 0) return null;
    const count = 1n << BigInt(hostBits);
    // As in k6, skip a block's first and last address, which are the network and broadcast addresses.
    const reserved = count > 2n ? 1n : 0n;
    return { family, first: first - (first % count) + reserved, count: count - 2n * reserved };
  });
  return ranges.every((range) => range !== null) ? ranges : null;
}

function addressNumber(address: string): bigint {
  if (!address.includes(":")) return address.split(".").reduce((sum, part) => sum * 256n + BigInt(part), 0n);
  // Normalise with the URL parser, which converts an embedded IPv4 address to hexadecimal.
  const halves = new URL(`http://[${address}]`).hostname.slice(1, -1).split("::");
  const [head = [], tail = []] = halves.map((half) => (half === "" ? [] : half.split(":")));
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill("0"), ...tail];
  return groups.reduce((sum, group) => sum * 65536n + BigInt(`0x${group}`), 0n);
}

export function addressText(number: bigint, family: number): string {
  if (family === 4) return [24n, 16n, 8n, 0n].map((shift) => (number >> shift) & 255n).join(".");
  return number.toString(16).padStart(32, "0").match(/.{4}/g)!.join(":");
}
