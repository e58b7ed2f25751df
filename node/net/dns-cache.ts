// Keeps the DNS answer for each host name of a thread, and asks again in the background while the name is in use.

import type { LookupAddress } from "node:dns";
import { errorOf } from "../metrics/errors/outcome.ts";
import type { TargetGuard } from "./guard.ts";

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

/** After a refresh, the next one waits this many times as long as it took, so that all threads together leave room. */
const REST_FACTOR = 3;
/** A shorter rest is skipped, because a resolver that fast has room for all. */
const MIN_REST_MS = 20;

/**
 * The names of one guard. A process has only two lookups under way at a time, and the others queue. So refreshes, for
 * which nobody waits, are made one at a time and only while no connection is waiting for a lookup.
 */
class Names {
  readonly byHost = new Map<string, CachedName>();
  readonly toRefresh = new Set<CachedName>();
  /** The lookups that are under way, and the rests after refreshes. */
  #busy = 0;

  onAsking(): void {
    this.#busy++;
  }

  onAnswered(restMs = 0): void {
    if (restMs >= MIN_REST_MS)
      return void setTimeout(() => this.onAnswered(), Math.min(restMs, DNS_REFRESH_MS)).unref();
    this.#busy--;
    this.refreshNext();
  }

  refreshNext(): void {
    if (this.#busy === 0) this.toRefresh.values().next().value?.ask(REST_FACTOR);
  }
}

/** Answers are kept for each guard, because they have passed its allow-list. */
const caches = new WeakMap<TargetGuard, Names>();

export function cachedName(guard: TargetGuard, host: string): CachedName {
  const names = caches.getOrInsertComputed(guard, () => new Names());
  return names.byHost.getOrInsertComputed(host, () => new CachedName(guard, host, names));
}

class CachedName {
  readonly #guard: TargetGuard;
  readonly #host: string;
  readonly #names: Names;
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

  constructor(guard: TargetGuard, host: string, names: Names) {
    this.#guard = guard;
    this.#host = host;
    this.#names = names;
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
    this.ask(0);
  }

  get #isInUse(): boolean {
    return this.#idleRefreshes <= 1;
  }

  #schedule(): void {
    setTimeout(() => this.#refresh(), DNS_REFRESH_MS).unref();
  }

  #refresh(): void {
    for (const watcher of this.#watchers) if (!watcher.hasConnections()) this.#watchers.delete(watcher);
    const names = this.#names;
    if (this.#watchers.size === 0) this.#idleRefreshes++;
    if (this.#isInUse && !this.#isAsking) names.toRefresh.add(this);
    else names.toRefresh.delete(this);
    if (this.#idleRefreshes > TTL_REFRESHES) return void names.byHost.delete(this.#host);
    this.#schedule();
    names.refreshNext();
  }

  /** Asks the resolver. Refreshes then wait for `restFactor` times as long as it took. */
  ask(restFactor: number): void {
    this.#names.toRefresh.delete(this);
    if (this.#isAsking) return;
    this.#isAsking = true;
    this.#names.onAsking();
    const beganMs = performance.now();
    this.#guard.lookup(this.#host, { all: true }, (error, found) => {
      this.#isAsking = false;
      if (error === null) this.#accept(found as LookupAddress[]);
      else this.#onError(error);
      this.#reply(this.#found ?? error!);
      this.#names.onAnswered(restFactor * (performance.now() - beganMs));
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
