// Implements an API client that learns the addresses of the other agents and fails over to one if its agent dies.

import { setTimeout as sleep } from "node:timers/promises";
import { LoadswarmError } from "../../common/errors.ts";
import { type Call, call, RefusedError } from "./client.ts";

/** The client refreshes its list of agents at this interval. */
const REFRESH_MS = 5000;
/** The client waits this long before it tries all known agents again, after none has responded. */
const RETRY_MS = 500;
/** The client remembers at most this many agents. More would only make each round of attempts longer. */
const MAX_KNOWN = 64;

export interface FailoverOptions {
  /** The client gives up when no known agent has responded for this long. */
  readonly giveUpMs?: number;
  /** The client calls this once per failover, with the old origin, the new origin and the reason. */
  readonly onMoved?: (from: string, to: string, why: string) => void;
}

export class FailoverClient {
  readonly #giveUpMs: number;
  readonly #onMoved: NonNullable<FailoverOptions["onMoved"]>;
  /** The origins are tried in this order. The first one is the current agent. */
  #known: string[];
  #hasResponded = false;
  #refreshedAtMs = Number.NEGATIVE_INFINITY;

  constructor(origins: readonly string[], { giveUpMs = 30_000, onMoved = () => undefined }: FailoverOptions = {}) {
    if (origins.length === 0) {
      throw new LoadswarmError("USAGE", "no agent URL was given", "Give one with --to URL.");
    }
    this.#known = [...origins];
    this.#giveUpMs = giveUpMs;
    this.#onMoved = onMoved;
  }

  /** Returns the origin of the agent that the client currently uses. */
  get current(): string {
    return this.#known[0]!;
  }

  /**
   * Sends a request to the current agent, then to the other known agents in turn, until one responds. The request must
   * be idempotent. If no agent has ever responded, the address is probably wrong, so only one round is tried.
   * @throws LoadswarmError UNREACHABLE after `giveUpMs`; RefusedError if an agent rejects the request
   */
  async call(request: Call): Promise<Record<string, unknown>> {
    const sinceMs = performance.now();
    for (;;) {
      const outcome = await this.#round(request);
      if ("response" in outcome) {
        this.#hasResponded = true;
        await this.#refreshAgents();
        return outcome.response;
      }
      const { error } = outcome;
      if (!this.#hasResponded) throw error;
      if (performance.now() - sinceMs >= this.#giveUpMs) {
        if (error instanceof RefusedError) throw error;
        const seconds = Math.round(this.#giveUpMs / 1000);
        const none = `none of ${this.#known.length} known agents has responded for ${seconds} s`;
        const message = `${none}; last error: ${error.message}`;
        throw new LoadswarmError(
          "UNREACHABLE",
          message,
          "The run may still be active. To reconnect: loadswarm watch --to URL",
          error,
        );
      }
      await sleep(RETRY_MS);
    }
  }

  /** Tries each known agent once and returns the first response, or else the first error. */
  async #round(request: Call): Promise<{ response: Record<string, unknown> } | { error: LoadswarmError }> {
    const before = this.current;
    let first: LoadswarmError | null = null;
    for (const origin of this.#known) {
      try {
        const response = await call(origin, request);
        if (origin !== before) this.#moveTo(origin, first?.message ?? "");
        return { response };
      } catch (error) {
        if (!(error instanceof LoadswarmError)) throw error;
        // A 404 is not final after a failover, because an agent that has just joined may not know the run yet. Behind a
        // forwarded port, such an agent may even appear at the same address.
        const unknownYet =
          error instanceof RefusedError && error.status === 404 && (origin !== before || this.#hasResponded);
        if (error instanceof RefusedError && !unknownYet) throw error;
        first ??= error;
      }
    }
    return { error: first! };
  }

  #moveTo(origin: string, why: string): void {
    const from = this.current;
    this.#known = [origin, ...this.#known.filter((each) => each !== origin)];
    this.#refreshedAtMs = Number.NEGATIVE_INFINITY;
    this.#onMoved(from, origin, why);
  }

  /** Refreshes the list of agents. A failure is ignored, because the next request will detect a dead agent. */
  async #refreshAgents(): Promise<void> {
    if (performance.now() - this.#refreshedAtMs < REFRESH_MS) return;
    this.#refreshedAtMs = performance.now();
    try {
      const { members } = await call(this.current, { method: "GET", path: "/api/v1/members" });
      if (!Array.isArray(members)) return;
      const alive = members.filter((member) => member?.state === undefined || member.state === "alive");
      const origins = alive.map((member) => reachableOrigin(member?.api, this.current)).filter((each) => each !== null);
      this.#known = [...new Set([this.current, ...origins, ...this.#known.slice(1)])].slice(0, MAX_KNOWN);
    } catch (error) {
      if (!(error instanceof LoadswarmError)) throw error;
    }
  }
}

/** Returns a member's API address as an origin, or null if it is invalid or is another machine's loopback address. */
export function reachableOrigin(api: unknown, learntFrom: string): string | null {
  if (typeof api !== "string" || api === "") return null;
  const url = URL.parse(api.includes("://") ? api : `http://${api}`);
  if (url === null || !/^https?:$/.test(url.protocol)) return null;
  const loopback = (hostname: string): boolean => /^(127\.|\[::1\]$|localhost$)/.test(hostname);
  if (loopback(url.hostname) && !loopback(new URL(learntFrom).hostname)) return null;
  return url.origin;
}
