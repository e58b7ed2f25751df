// Spreads the connections of a pool over the addresses of a host name, and renews them when the addresses change.

import type { LookupAddress } from "node:dns";
import { isIP, type LookupFunction } from "node:net";
import type { ConnectionRules } from "./connection-rules.ts";
import type { TargetGuard } from "./guard.ts";
import { classify } from "./outcome.ts";

/**
 * A name is resolved again at this interval while connections to it are open. A shorter one follows DNS sooner, and
 * makes every load thread of the swarm ask the resolver more often.
 */
export const DNS_REFRESH_MS = 5_000;

/**
 * An address counts as removed once this many refreshes in a row lack it. With one, a resolver that returns a different
 * subset each time would close connections at every refresh.
 */
const MAX_ABSENCES = 2;

/** Connections are renewed in this many steps over five seconds. Fewer steps would hit the target with a burst. */
const RENEWAL_STEPS = 50;
export const RENEWAL_STEP_MS = 100;

export interface Renewable {
  /** The address that the connection leads to, or undefined if it is not connected. */
  readonly address: string | undefined;
  /** Closes the connection as soon as it carries no request, so that the next request opens a new one. */
  renew(): void;
}

export class AddressBook {
  readonly #host: string;
  readonly #guard: TargetGuard;
  readonly #connections: () => Iterable<Renewable>;
  /** Maps each current address to the number of refreshes in a row that lacked it. */
  readonly #absences = new Map<string, number>();
  /** The first turn is random, or all threads of a swarm that need one connection would choose the same address. */
  #turn = Math.floor(Math.random() * 2 ** 20);
  readonly #rules: ConnectionRules | undefined;
  /** An answer is kept only if a script's option `dns` gives it a time to live. */
  #kept: { readonly found: LookupAddress[]; readonly untilMs: number } | null = null;
  #toRenew: Renewable[] = [];
  #refreshTimer: NodeJS.Timeout | null = null;
  #renewalTimer: NodeJS.Timeout | null = null;

  constructor(host: string, guard: TargetGuard, connections: () => Iterable<Renewable>, rules?: ConnectionRules) {
    this.#rules = rules;
    this.#host = host;
    this.#guard = guard;
    this.#connections = connections;
  }

  /** The lookup function for a new connection. It returns what the guard allows, starting with the next address. */
  readonly lookup: LookupFunction = (hostname, options, callback) => {
    const answer = (found: LookupAddress[]): void => {
      const inTurn = (all: LookupAddress[]): LookupAddress[] => rotated(all, this.#turn++);
      const addresses = this.#rules?.choose(found, inTurn) ?? inTurn(found);
      if (addresses instanceof Error) callback(addresses, options.all ? [] : "");
      else if (options.all) callback(null, addresses);
      else callback(null, addresses[0]!.address, addresses[0]!.family);
    };
    if (this.#kept !== null && performance.now() < this.#kept.untilMs)
      return process.nextTick(answer, this.#kept.found);
    this.#guard.lookup(hostname, { ...options, all: true }, (error, found) => {
      if (error !== null) return callback(error, options.all ? [] : "");
      const ttlMs = this.#rules?.ttlMs ?? null;
      // As in k6, open connections stay if the time to live is given, whatever a later answer says.
      if (ttlMs !== null) this.#kept = { found: found as LookupAddress[], untilMs: performance.now() + ttlMs };
      else {
        this.#add(found as LookupAddress[]);
        this.#watch();
      }
      answer(found as LookupAddress[]);
    });
  };

  /** The timer does not keep the process alive, and it is not set again once the pool is empty. */
  #watch(): void {
    if (this.#refreshTimer !== null || isIP(this.#host) !== 0) return;
    this.#refreshTimer = setTimeout(() => this.#refresh(), DNS_REFRESH_MS).unref();
  }

  #refresh(): void {
    this.#refreshTimer = null;
    if ([...this.#connections()].length === 0) return this.#absences.clear();
    this.#watch();
    this.#guard.lookup(this.#host, { all: true }, (error, found) => {
      // A failing resolver says nothing about the target, whereas a name that now leads to a refused address has moved.
      if (error !== null && classify(error) !== "blocked") return;
      for (const [address, absences] of this.#absences) this.#absences.set(address, absences + 1);
      if (error === null) this.#add(found as LookupAddress[]);
      const removed = new Set<string>();
      for (const [address, absences] of this.#absences) if (absences >= MAX_ABSENCES) removed.add(address);
      for (const address of removed) this.#absences.delete(address);
      if (removed.size > 0) this.#renew((address) => removed.has(address));
    });
  }

  /** Records an answer. A new address renews all connections, because only then does it get its even share. */
  #add(found: readonly LookupAddress[]): void {
    const known = this.#absences.size;
    for (const { address } of found) this.#absences.set(address, 0);
    if (known > 0 && this.#absences.size > known) this.#renew(() => true);
  }

  #renew(isAffected: (address: string) => boolean): void {
    const affected = [...this.#connections()].filter(({ address }) => address !== undefined && isAffected(address));
    this.#toRenew = [...new Set([...this.#toRenew, ...affected])];
    if (this.#renewalTimer === null) this.#scheduleStep(RENEWAL_STEPS);
  }

  #scheduleStep(stepsLeft: number): void {
    this.#renewalTimer = setTimeout(() => {
      this.#renewalTimer = null;
      for (const each of this.#toRenew.splice(0, Math.ceil(this.#toRenew.length / stepsLeft))) each.renew();
      if (this.#toRenew.length > 0) this.#scheduleStep(stepsLeft - 1);
    }, RENEWAL_STEP_MS).unref();
  }
}

/**
 * Rotates the addresses of each family, and keeps the family that the system prefers in front. They are sorted first,
 * because a resolver that rotates its answers could cancel this rotation out.
 */
function rotated(addresses: readonly LookupAddress[], turn: number): LookupAddress[] {
  if (addresses.length === 1) return [...addresses];
  return [...Map.groupBy(addresses, ({ family }) => family).values()].flatMap((family) => {
    family.sort((a, b) => (a.address < b.address ? -1 : 1));
    const first = turn % family.length;
    return [...family.slice(first), ...family.slice(0, first)];
  });
}
