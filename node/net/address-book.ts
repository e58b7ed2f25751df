// Spreads the connections of a pool over the addresses of a host name, and moves some when the addresses change.

import type { LookupAddress } from "node:dns";
import { isIP, type LookupFunction } from "node:net";
import { RequestError } from "../metrics/errors/outcome.ts";
import type { ConnectionRules } from "./connection-rules.ts";
import { cachedName, type Watcher } from "./dns-cache.ts";
import type { TargetGuard } from "./guard.ts";

/** Connections are renewed in this many steps over five seconds. Fewer steps would hit the target with a burst. */
const RENEWAL_STEPS = 50;
export const RENEWAL_STEP_MS = 100;

const NO_ADDRESS = new RequestError("dns", "ENODATA: the host name has no address", "ENODATA");

export interface Renewable {
  /** The address that the connection leads to, or undefined if it is not connected. */
  readonly address: string | undefined;
  /** Closes the connection as soon as it carries no request, so that the next request opens a new one. */
  renew(): void;
}

export class AddressBook implements Watcher {
  /** The addresses to which a connection has failed. They come from the name's answers, so they are few. */
  readonly unreached = new Set<string>();
  readonly #host: string;
  readonly #guard: TargetGuard;
  readonly #connections: () => Iterable<Renewable>;
  /** The round-robin position. It starts at random, or every thread's first connection would go to the same address. */
  #turn = randomTurn();
  readonly #rules: ConnectionRules | undefined;
  /** The DNS answer, if a script's `dns` option sets a time to live. */
  #kept: { readonly found: LookupAddress[]; readonly untilMs: number } | null = null;
  #toRenew: Renewable[] = [];
  /** The addresses that the next connections go to, because they have less than their share. */
  #owed: string[] = [];
  #renewalTimer: NodeJS.Timeout | null = null;

  constructor(host: string, guard: TargetGuard, connections: () => Iterable<Renewable>, rules?: ConnectionRules) {
    this.#rules = rules;
    this.#host = host;
    this.#guard = guard;
    this.#connections = connections;
  }

  /** The DNS lookup function for a new connection. It returns the allowed addresses in the order to try them. */
  readonly lookup: LookupFunction = (_, { all = false, family = 0 }, callback) => {
    const answer = (found: readonly LookupAddress[] | Error): void => {
      const usable = found instanceof Error ? found : this.#usable(found, family);
      if (usable instanceof Error) return callback(usable, all ? [] : "");
      const addresses = this.#ordered(usable, all);
      if (all) callback(null, addresses);
      else callback(null, addresses[0]!.address, addresses[0]!.family);
    };
    const ttlMs = isIP(this.#host) === 0 ? (this.#rules?.ttlMs ?? null) : Number.POSITIVE_INFINITY;
    if (ttlMs === null) return cachedName(this.#guard, this.#host).resolve(this, answer);
    // As in k6, a script that sets a time to live keeps its open connections even if the addresses change.
    if (this.#kept !== null && performance.now() < this.#kept.untilMs)
      return process.nextTick(answer, this.#kept.found);
    this.#guard.lookup(this.#host, { all: true }, (error, found) => {
      if (error === null) this.#kept = { found: found as LookupAddress[], untilMs: performance.now() + ttlMs };
      answer(error ?? (found as LookupAddress[]));
    });
  };

  hasConnections(): boolean {
    return this.#connections()[Symbol.iterator]().next().done !== true;
  }

  /** Renews the connections to removed addresses, and those that an address has beyond an equal share. */
  onChange(found: readonly LookupAddress[], known: ReadonlySet<string>): void {
    const open = Map.groupBy(this.#connections(), ({ address }) => address);
    open.delete(undefined);
    this.#owed = [];
    const usable = this.#usable(found, 0);
    const all = usable instanceof Error ? [] : this.#ordered(usable, true);
    // Stay with the family that is in use, since the other one may be out of reach.
    const { family } = all.find(({ address }) => open.has(address)) ?? all[0] ?? {};
    const current = all.filter((each) => each.family === family).map(({ address }) => address);
    const moved = [...open].flatMap(([address, each]) => (known.has(address!) ? [] : each));
    const total = current.reduce((sum, address) => sum + (open.get(address)?.length ?? 0), moved.length);
    // The order of the addresses differs between threads, so the remainders even out over the swarm.
    for (const [i, address] of current.entries()) {
      const share = Math.floor(total / current.length) + (i < total % current.length ? 1 : 0);
      const own = open.get(address) ?? [];
      for (const each of own.slice(share)) moved.push(each);
      for (let count = own.length; count < share; count++) this.#owed.push(address);
    }
    this.#toRenew = moved;
    if (this.#renewalTimer === null) this.#scheduleStep(RENEWAL_STEPS);
  }

  #usable(found: readonly LookupAddress[], family: number | string): readonly LookupAddress[] | Error {
    const usable = family === 0 ? found : found.filter((each) => each.family === family);
    return usable.length === 0 ? NO_ADDRESS : (this.#rules?.usableOf(usable) ?? usable);
  }

  /**
   * Rotates the addresses of each family. They are sorted first, because a resolver that rotates its answers could
   * cancel this rotation out. IPv4 comes first, as in k6, unless the caller cannot try a second address.
   */
  #ordered(addresses: readonly LookupAddress[], triesAll: boolean): LookupAddress[] {
    const owed = this.#owed.pop();
    if (addresses.length === 1) return [...addresses];
    const isOwed = addresses.some(({ address }) => address === owed);
    const turn = isOwed || this.#rules?.isRandom === true ? randomTurn() : this.#turn++;
    const families = [...Map.groupBy(addresses, ({ family }) => family).values()];
    if (this.#rules?.mixesFamilies === true) families.splice(0, 2, [...addresses]);
    else if (triesAll) families.sort((a, b) => a[0]!.family - b[0]!.family);
    return families.flatMap((family) => {
      family.sort((a, b) => (a.address < b.address ? -1 : 1));
      const first = isOwed ? family.findIndex(({ address }) => address === owed) : turn % family.length;
      return [...family.slice(first), ...family.slice(0, first)];
    });
  }

  #scheduleStep(stepsLeft: number): void {
    this.#renewalTimer = setTimeout(() => {
      this.#renewalTimer = null;
      for (const each of this.#toRenew.splice(0, Math.ceil(this.#toRenew.length / stepsLeft))) each.renew();
      if (this.#toRenew.length > 0) this.#scheduleStep(stepsLeft - 1);
    }, RENEWAL_STEP_MS).unref();
  }
}

function randomTurn(): number {
  return Math.floor(Math.random() * 2 ** 20);
}
