// Explains in the log why this agent has not joined the agents at its seed addresses.

import type { Logger } from "./logger.ts";

/** An agent that has just started waits this long before it warns, because its seeds may be starting too. */
const GRACE_MS = 2500;
/** The interval between warnings while the agent has no links. */
const WARN_ALONE_MS = 10_000;
/** The interval between warnings while the agent has links, but some seed address still fails its handshake. */
const WARN_LINKED_MS = 60_000;
/** An agent that has links warns only after this many failures in a row, since a restarting seed causes one failure. */
const MIN_FAILURES_LINKED = 2;
/** The maximum number of addresses whose failed handshakes are counted. */
const MAX_ADDRESSES = 10_000;
const MAX_NAMED_ADDRESSES = 3;

/** A different key can also leave a handshake unfinished, but mostly it breaks one. */
export type HandshakeFailure = "broken" | "unfinished";

/** All times are milliseconds on one monotonic clock, and all addresses have the form `host:port`. */
export class JoinWarnings {
  readonly #log: Logger;
  readonly #hasKey: boolean;
  /** Counts the consecutive dials to each address that connected but failed the handshake. */
  readonly #failures = new Map<string, { readonly count: number; readonly wasBroken: boolean }>();
  #nextSilenceMs: number;
  #nextHandshakeMs: number;

  constructor(log: Logger, hasKey: boolean, nowMs: number) {
    this.#log = log;
    this.#hasKey = hasKey;
    this.#nextSilenceMs = this.#nextHandshakeMs = nowMs + GRACE_MS;
  }

  dialled(address: string, failure: HandshakeFailure | null): void {
    if (failure === null) return void this.#failures.delete(address);
    const { count = 0, wasBroken = false } = this.#failures.get(address) ?? {};
    if (count > 0 || this.#failures.size < MAX_ADDRESSES)
      this.#failures.set(address, { count: count + 1, wasBroken: wasBroken || failure === "broken" });
  }

  /** Forgets the failures of all addresses except `addresses`, because the others will not be dialled again. */
  retain(addresses: readonly string[]): void {
    const kept = new Set(addresses);
    for (const address of this.#failures.keys()) if (!kept.has(address)) this.#failures.delete(address);
  }

  /** Warns that an agent without links found nothing at its seeds, unless a failed handshake explains it better. */
  warnOfSilence(seeds: readonly string[], unresolved: readonly string[], nowMs: number): void {
    if (this.#failures.size > 0 || nowMs < this.#nextSilenceMs) return;
    this.#nextSilenceMs = nowMs + WARN_ALONE_MS;
    const message = `no agent responds at ${seeds.join(", ")} yet; serving alone and still trying`;
    this.#log.warn({ join: seeds, unresolved }, message);
  }

  /** Warns of failed handshakes, even if this agent has links, because agents with the same wrong key link to each other. */
  warnOfHandshakes(isAlone: boolean, nowMs: number): void {
    if (nowMs < this.#nextHandshakeMs) return;
    const failing = [...this.#failures].filter(([, { count }]) => isAlone || count >= MIN_FAILURES_LINKED);
    if (failing.length === 0) return;
    this.#nextHandshakeMs = nowMs + (isAlone ? WARN_ALONE_MS : WARN_LINKED_MS);
    const addresses = failing.slice(0, MAX_NAMED_ADDRESSES).map(([address]) => address);
    const why = this.#explanation(failing.some(([, { wasBroken }]) => wasBroken));
    this.#log.warn(
      { addresses, failing: failing.length },
      `cannot join ${addresses.join(", ")}: the connection is accepted but the handshake ${why}`,
    );
  }

  #explanation(wasBroken: boolean): string {
    const advice = "give all agents the same --swarm-key, and check that this is the other agent's --listen address";
    if (!wasBroken)
      return `times out; one of the two agents may still be starting or be short of CPU; if this goes on, ${advice}`;
    const cause = this.#hasKey ? "has another swarm key or none" : "has a swarm key and this one has none";
    return `fails, most likely because the agent there ${cause}; ${advice}`;
  }
}
