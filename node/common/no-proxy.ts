// Reads the variable NO_PROXY.

import { BlockList, isIP } from "node:net";

/** Matches an entry of NO_PROXY as Go's package httpproxy does. A malformed entry matches nothing. */
export function isExempted(entry: string, { host, port }: { readonly host: string; readonly port: number }): boolean {
  if (entry === "*") return true;
  const [, block, bits] = /^(.+)\/(\d{1,3})$/.exec(entry) ?? [];
  if (block !== undefined) return isInBlock(host, block, Number(bits));
  const [, inBrackets, plain, wantedPort] = /^(?:\[(.+)\]|([^:]*)):(\d*)$/.exec(entry) ?? [];
  const name = inBrackets ?? plain ?? entry;
  if (name === "" || (wantedPort && wantedPort !== String(port))) return false;
  if (isIP(name) !== 0) return isInBlock(host, name, isIP(name) === 4 ? 32 : 128);
  if (isIP(host) !== 0) return false;
  const domain = name.replace(/^\*\./, ".");
  return domain.startsWith(".") ? host.endsWith(domain) : host === domain || host.endsWith(`.${domain}`);
}

function isInBlock(host: string, block: string, bits: number): boolean {
  const [family, hostFamily] = [isIP(block), isIP(host)];
  if (family === 0 || hostFamily === 0 || bits > (family === 4 ? 32 : 128)) return false;
  const list = new BlockList();
  list.addSubnet(block, bits, family === 4 ? "ipv4" : "ipv6");
  return list.check(host, hostFamily === 4 ? "ipv4" : "ipv6");
}
