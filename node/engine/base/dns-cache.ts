// Keeps the DNS answer for each host name of a thread, and asks again in the background while the name is in use.

import type { LookupAddress } from "node:dns";
import type { TargetGuard } from "./guard.ts";
import { errorOf } from "./outcome.ts";

/**
 * How often a host name is resolved again while it is in use. A shorter interval follows DNS changes sooner, but makes
 * every load thread of the swarm query the resolver more often.
 */
export const DNS_REFRESH_MS = 5_000;

/** This is k6's default time to live, five minutes, counted in refreshes. */
const TTL_REFRESHES = 60;

/** An address counts as removed once this many answers in a row lack it. With 1, a flapping pod would lose its load. */
const MAX_ABSENCES = 2;

/** A name that was out of use waits this long for the resolver before its old answer serves (as in RFC 8767). */
const MAX_WAIT_MS = 1000;

type Done = (answer: readonly LookupAddress[] | Error) => void;

export interface Watcher {
  hasConnections(): boolean;
  /** Called when the name has gained or lost addresses. `known` also has those that are absent but not yet removed. */
  onChange(found: readonly LookupAddress[], known: ReadonlySet<string>): void;
}

/** Answers are kept for each guard, because they have passed its allow-list. */
const caches = new WeakMap<TargetGuard, Map<string, CachedName>>();

export function cachedName(guard: TargetGuard, host: string): CachedName {
  const names = caches.getOrInsertComputed(guard, () => new Map());
  return names.getOrInsertComputed(host, () => new CachedName(guard, host, () => names.delete(host)));
}

class CachedName {
  readonly #guard: TargetGuard;
  readonly #host: string;
  readonly #evict: () => void;
  readonly #watchers = new Set<Watcher>();
  /** For each address of the last minutes, the number of answers in a row from which it was missing. */
  readonly #absences = new Map<string, number>();
  #found: readonly LookupAddress[] | null = null;
  #waiting: Done[] = [];
  #isAsking = false;
  /** True once the resolver has been seen to return changing subsets of the addresses, as Route 53 and S3 do. */
  #givesSubsets = false;
  #largestAnswer = 0;
  /** The number of replies in a row which said that the name does not exist. */
  #denials = 0;
  /** The number of refreshes at which the name had no connections, since a connection last asked for it. */
  #idleRefreshes = 0;

  constructor(guard: TargetGuard, host: string, evict: () => void) {
    this.#guard = guard;
    this.#host = host;
    this.#evict = evict;
    this.#schedule();
  }

  /** Calls `done` with the allowed addresses, and tells `watcher` of changes for as long as it has connections. */
  resolve(watcher: Watcher, done: Done): void {
    this.#watchers.add(watcher);
    const isCurrent = this.#isInUse;
    this.#idleRefreshes = 0;
    if (this.#found !== null && isCurrent && this.#waiting.length === 0) return process.nextTick(done, this.#found);
    if (this.#waiting.push(done) === 1 && this.#found !== null)
      setTimeout(() => this.#found && this.#reply(this.#found), MAX_WAIT_MS).unref();
    this.#ask();
  }

  get #isInUse(): boolean {
    return this.#idleRefreshes <= 1;
  }

  #schedule(): void {
    setTimeout(() => this.#refresh(), DNS_REFRESH_MS).unref();
  }

  #refresh(): void {
    for (const watcher of this.#watchers) if (!watcher.hasConnections()) this.#watchers.delete(watcher);
    if (this.#watchers.size === 0 && ++this.#idleRefreshes > TTL_REFRESHES) return this.#evict();
    this.#schedule();
    if (this.#isInUse) this.#ask();
  }

  #ask(): void {
    if (this.#isAsking) return;
    this.#isAsking = true;
    this.#guard.lookup(this.#host, { all: true }, (error, found) => {
      this.#isAsking = false;
      if (error === null) this.#accept(found as LookupAddress[]);
      else this.#onError(error);
      this.#reply(this.#found ?? error!);
    });
  }

  #reply(answer: readonly LookupAddress[] | Error): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const done of waiting) done(answer);
  }

  /** The answer outlives any outage of the resolver. If the name is gone, it lasts as long as it would in k6. */
  #onError(error: Error): void {
    const { kind, errorCode } = errorOf(error);
    // A refusal means that the name has a new address, so connections must leave the old ones.
    if (kind === "blocked") this.#accept([]);
    const isDenied = errorCode === "ENOTFOUND" || errorCode === "ENODATA";
    if (kind === "blocked" || (isDenied && ++this.#denials > TTL_REFRESHES)) this.#found = null;
  }

  #accept(found: readonly LookupAddress[]): void {
    const absences = this.#absences;
    const before = this.#found?.length ?? 0;
    // A pod that was briefly not ready comes back too, but it changes the size of the answer.
    this.#givesSubsets ||= found.length === before && found.some(({ address }) => absences.get(address)! > 0);
    // Two pods that become ready and unready together look like subsets, but subsets do not grow.
    if (found.length > this.#largestAnswer) this.#givesSubsets = false;
    this.#largestAnswer = Math.max(this.#largestAnswer, found.length);
    this.#found = found;
    this.#denials = 0;
    for (const [address, count] of absences) absences.set(address, count + 1);
    for (const { address } of found) absences.set(address, 0);
    const limit = this.#givesSubsets ? TTL_REFRESHES : MAX_ABSENCES;
    const known = new Set<string>();
    let isChanged = before > 0 && found.length > before && !this.#givesSubsets;
    for (const [address, count] of absences) {
      if (count < limit) known.add(address);
      isChanged ||= count === limit;
      if (count >= TTL_REFRESHES) absences.delete(address);
    }
    if (isChanged) for (const watcher of this.#watchers) watcher.onChange(found, known);
  }
}
