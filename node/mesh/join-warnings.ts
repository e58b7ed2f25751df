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

/** All times are milliseconds on one monotonic clock, and all addresses have the form `host:port`. */
export class JoinWarnings {
  readonly #log: Logger;
  readonly #hasKey: boolean;
  /** Counts the consecutive dials to each address that connected but failed the handshake. */
  readonly #failures = new Map<string, number>();
  #nextSilenceMs: number;
  #nextHandshakeMs: number;

  constructor(log: Logger, hasKey: boolean, nowMs: number) {
    this.#log = log;
    this.#hasKey = hasKey;
    this.#nextSilenceMs = this.#nextHandshakeMs = nowMs + GRACE_MS;
  }

  dialled(address: string, hasHandshakeFailed: boolean): void {
    if (!hasHandshakeFailed) return void this.#failures.delete(address);
    const failures = this.#failures.get(address) ?? 0;
    if (failures > 0 || this.#failures.size < MAX_ADDRESSES) this.#failures.set(address, failures + 1);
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
    const failing = [...this.#failures].filter(([, failures]) => isAlone || failures >= MIN_FAILURES_LINKED);
    if (failing.length === 0) return;
    this.#nextHandshakeMs = nowMs + (isAlone ? WARN_ALONE_MS : WARN_LINKED_MS);
    const addresses = failing.slice(0, MAX_NAMED_ADDRESSES).map(([address]) => address);
    const cause = this.#hasKey
      ? "the agent there has another swarm key or none"
      : "the agent there has a swarm key and this one has none";
    this.#log.warn(
      { addresses, failing: failing.length },
      `cannot join ${addresses.join(", ")}: the connection is accepted but the handshake fails, most likely because ` +
        `${cause}; give all agents the same --swarm-key, and check that this is the other agent's --listen address`,
    );
  }
}
