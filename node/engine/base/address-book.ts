// Spreads the connections of a pool over the addresses of a host name, and renews them when the addresses change.

import type { LookupAddress } from "node:dns";
import { isIP, type LookupFunction } from "node:net";
import type { ConnectionRules } from "./connection-rules.ts";
import type { TargetGuard } from "./guard.ts";
import { classify } from "./outcome.ts";

/**
 * How often a host name is resolved again while connections to it are open. A shorter interval follows DNS changes
 * sooner, but makes every load thread of the swarm query the resolver more often.
 */
export const DNS_REFRESH_MS = 5_000;

/**
 * An address counts as removed once it is missing from this many DNS answers in a row. With a limit of 1, a resolver
 * that returns a different subset each time would close connections at every refresh.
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
  /** For each known address, the number of consecutive DNS answers from which it was missing. */
  readonly #absences = new Map<string, number>();
  /** The round-robin position. It starts at random, or every thread's first connection would go to the same address. */
  #turn = Math.floor(Math.random() * 2 ** 20);
  readonly #rules: ConnectionRules | undefined;
  /** The cached DNS answer. Answers are cached only if a script's `dns` option sets a time to live. */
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

  /** The DNS lookup function for a new connection. It returns the allowed addresses in round-robin order. */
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
      // As in k6, a script that sets a time to live keeps its open connections even if the addresses change.
      if (ttlMs !== null) this.#kept = { found: found as LookupAddress[], untilMs: performance.now() + ttlMs };
      else {
        this.#add(found as LookupAddress[]);
        this.#watch();
      }
      answer(found as LookupAddress[]);
    });
  };

  /** Schedules the next DNS refresh. The timer does not keep the process alive, and stops once the pool is empty. */
  #watch(): void {
    if (this.#refreshTimer !== null || isIP(this.#host) !== 0) return;
    this.#refreshTimer = setTimeout(() => this.#refresh(), DNS_REFRESH_MS).unref();
  }

  #refresh(): void {
    this.#refreshTimer = null;
    if ([...this.#connections()].length === 0) return this.#absences.clear();
    this.#watch();
    this.#guard.lookup(this.#host, { all: true }, (error, found) => {
      // Ignore resolver failures. A "blocked" error does count, because it means that the name has a new address.
      if (error !== null && classify(error) !== "blocked") return;
      for (const [address, absences] of this.#absences) this.#absences.set(address, absences + 1);
      if (error === null) this.#add(found as LookupAddress[]);
      const removed = new Set<string>();
      for (const [address, absences] of this.#absences) if (absences >= MAX_ABSENCES) removed.add(address);
      for (const address of removed) this.#absences.delete(address);
      if (removed.size > 0) this.#renew((address) => removed.has(address));
    });
  }

  /** Records a DNS answer. If it has a new address, all connections are reopened to spread them evenly again. */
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
 * Rotates the addresses of each family (IPv4 or IPv6), and keeps the family that the system prefers in front. The
 * addresses are sorted first, because a resolver that rotates its answers could cancel this rotation out.
 */
function rotated(addresses: readonly LookupAddress[], turn: number): LookupAddress[] {
  if (addresses.length === 1) return [...addresses];
  return [...Map.groupBy(addresses, ({ family }) => family).values()].flatMap((family) => {
    family.sort((a, b) => (a.address < b.address ? -1 : 1));
    const first = turn % family.length;
    return [...family.slice(first), ...family.slice(0, first)];
  });
}
