// Applies the allow-list to every socket of a sandbox's thread, whatever code opens the socket. The drivers check the
// list themselves, but a script can reach Node's own modules through the global object.

import dgram from "node:dgram";
import dns, { type LookupAddress } from "node:dns";
import { isIP, Socket, type SocketConnectOpts } from "node:net";
import { getSystemErrorMap } from "node:util";
import { nodeHook } from "../common/node-hook.ts";
import type { RequestError } from "../metrics/errors/outcome.ts";
import { type GuardPolicy, TargetGuard } from "./guard.ts";
import { hidden } from "./hidden-fields.ts";

/** The prototype of the native objects below Node's sockets. Its methods return 0 or an error number of libuv. */
type Handles = Record<string, (...args: unknown[]) => number>;
type Allows = (address: string) => boolean;

const [EACCES] = [...getSystemErrorMap()].find(([, [name]]) => name === "EACCES")!;

/** These are told of each address that a socket was refused, in the asynchronous context of the code that tried. */
export const refusalListeners = new Set<(address: string, refusal: RequestError) => void>();

/** Permanently patches this thread's sockets, so that traffic to an address that is not allowed fails with EACCES. */
export function confine(policy: GuardPolicy): void {
  const guard = new TargetGuard(policy);
  const named = addressesOfListedNames(guard);
  const allows: Allows = (address) => {
    const refusal = guard.refusalOfHost(address);
    if (refusal === null) return isIP(address) !== 0;
    if (named.has(address) && refusal.errorCode === "NOT_ALLOWED") return true;
    for (const listener of refusalListeners) process.nextTick(listener, address, refusal);
    return false;
  };
  const [tcp, udp] = [streamHandles({ host: "none", port: 1, lookup() {} }), datagramHandles()];
  for (const family of ["", "6"]) {
    check(tcp, `connect${family}`, 1, allows);
    check(udp, `connect${family}`, 0, allows);
    check(udp, `send${family}`, 4, allows);
  }
  // The allow-list cannot name a Unix socket, and no driver uses one.
  check(streamHandles({ path: true as never }), "connect", 0, () => false);
  checkNameServers(allows);
}

/** Wraps `method` to check the address argument at `position`. A `send` on a connected socket has no such argument. */
function check(handles: Handles, method: string, position: number, allows: Allows): void {
  const original = nodeHook<Handles[string]>(handles, method, "the handles of sockets");
  handles[method] = function (this: unknown, ...args) {
    return args.length <= position || allows(String(args[position])) ? original.apply(this, args) : EACCES;
  };
}

/** Patches `dns.lookup` to collect the addresses of allowed host names, because sockets see only addresses. */
function addressesOfListedNames(guard: TargetGuard): ReadonlySet<string> {
  const addresses = new Set<string>();
  type Done = (error: Error | null, found?: string | LookupAddress[], family?: number) => void;
  const original = dns.lookup as (hostname: string, ...rest: unknown[]) => unknown;
  const lookup = (hostname: string, ...rest: unknown[]): unknown => {
    if (typeof hostname !== "string" || !guard.listsName(hostname)) return original(hostname, ...rest);
    const done = rest.pop() as Done;
    return original(hostname, ...rest, ((error, found = [], family) => {
      for (const { address } of typeof found === "string" ? [{ address: found }] : found) addresses.add(address);
      done(error, found, family);
    }) satisfies Done);
  };
  Object.assign(dns, { lookup: Object.defineProperties(lookup, Object.getOwnPropertyDescriptors(original)) });
  return addresses;
}

/** Checks the servers passed to `setServers`, because a DNS resolver uses internal sockets that cannot be patched. */
function checkNameServers(allows: Allows): void {
  const resolvers = Object.getPrototypeOf(dns.Resolver.prototype) as dns.Resolver;
  const setServers = nodeHook<dns.Resolver["setServers"]>(resolvers, "setServers", "the base class of resolvers");
  resolvers.setServers = function (this: dns.Resolver, servers) {
    const list = Array.from(servers, String);
    const refused = list.find((each) => !allows(each.replace(/^\[(.*)\](?::\d+)?$|^([^:]*):\d+$/, "$1$2")));
    if (refused !== undefined) throw Object.assign(new Error(`setServers EACCES ${refused}`), { code: "EACCES" });
    setServers.call(this, list);
  };
}

/** Gets the handle prototype, which Node does not export, from a dummy socket that never connects. */
function streamHandles(options: SocketConnectOpts): Handles {
  const socket = new Socket();
  try {
    socket.connect(options);
  } catch {}
  const handles = Object.getPrototypeOf(Reflect.get(socket, "_handle") ?? {}) as Handles;
  socket.destroy();
  return handles;
}

function datagramHandles(): Handles {
  const socket = dgram.createSocket("udp4");
  const handles = Object.getPrototypeOf(
    hidden<{ handle?: object } | undefined>(socket, "state symbol")?.handle ?? {},
  ) as Handles;
  socket.close();
  return handles;
}
