// Implements an API client that learns the addresses of the other agents and fails over to one if its agent dies.

import { setTimeout as sleep } from "node:timers/promises";
import { LoadswarmError } from "../../common/errors.ts";
import { type Call, call, RefusedError, UnavailableError } from "./client.ts";

/** The client refreshes its list of agents at this interval. */
const REFRESH_MS = 5000;
/** The client waits this long before it tries all known agents again, after none has responded. */
const RETRY_MS = 500;
/** The client remembers at most this many agents. More would only make each round of attempts longer. */
const MAX_KNOWN = 64;
/**
 * A round ends once this many agents have said that they cannot serve a request. Each takes seconds to find that it has
 * no quorum, so asking all of them would keep the user waiting for the same reason.
 */
const MAX_UNAVAILABLE = 3;

export interface FailoverOptions {
  /** The token goes only to the origins that the user named, because any member can advertise any address. */
  readonly token?: string | null;
  /** The client gives up when no known agent has responded for this long. */
  readonly giveUpMs?: number;
  /** The client calls this once per failover, with the old origin, the new origin and the reason. */
  readonly onMoved?: (from: string, to: string, why: LoadswarmError) => void;
  /** The client calls this when it starts to repeat a request that no known agent has served. */
  readonly onRetrying?: (why: LoadswarmError, giveUpMs: number) => void;
}

export class FailoverClient {
  /** This counts the attempts that an agent did not serve. Any of them may still have had its effect. */
  failures = 0;
  /** This is true from such an attempt until an agent serves a request. */
  isOutOfReach = false;
  readonly #giveUpMs: number;
  readonly #options: FailoverOptions;
  /** The origins are tried in this order. The first one is the current agent. */
  #known: string[];
  #hasResponded = false;
  #refreshedAtMs = Number.NEGATIVE_INFINITY;

  constructor(origins: readonly string[], options: FailoverOptions = {}) {
    if (origins.length === 0) {
      throw new LoadswarmError("USAGE", "no agent URL was given", "Give one with --to URL.");
    }
    this.#known = [...origins];
    this.#giveUpMs = options.giveUpMs ?? 30_000;
    this.#options = options;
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
  async call(request: Call, giveUpMs = this.#giveUpMs): Promise<Record<string, unknown>> {
    const sinceMs = performance.now();
    for (let round = 0; ; round++) {
      const outcome = await this.#round(request);
      if ("response" in outcome) {
        this.#hasResponded = true;
        this.isOutOfReach = false;
        await this.#refreshAgents();
        return outcome.response;
      }
      const { error } = outcome;
      if (!this.#hasResponded) throw error;
      if (performance.now() - sinceMs >= giveUpMs) {
        if (isResponse(error)) throw error;
        const seconds = Math.round(giveUpMs / 1000);
        const none = `none of ${this.#known.length} known agents has responded for ${seconds} s`;
        const message = `${none}; last error: ${error.message}`;
        throw new LoadswarmError(
          "UNREACHABLE",
          message,
          "The run may still be active. To reconnect: loadswarm watch --to URL",
          error,
        );
      }
      if (round === 0) this.#options.onRetrying?.(error, giveUpMs);
      await sleep(RETRY_MS);
    }
  }

  /** Sends a request to one agent, without failing over. Throws the same errors as `call` in client.ts. */
  once(request: Call, origin = this.current): Promise<Record<string, unknown>> {
    const { token = null } = this.#options;
    return call(
      origin,
      token === null ? request : { ...request, headers: { ...request.headers, authorization: `Bearer ${token}` } },
    );
  }

  /** Tries each known agent once and returns the first response, or else the error that explains most. */
  async #round(request: Call): Promise<{ response: Record<string, unknown> } | { error: LoadswarmError }> {
    const before = this.current;
    const errors: LoadswarmError[] = [];
    for (const origin of this.#known) {
      try {
        const response = await this.once(request, origin);
        if (origin !== before) this.#moveTo(origin, errors[0]!);
        return { response };
      } catch (error) {
        if (!(error instanceof LoadswarmError)) throw error;
        // A 404 is not final after a failover, because an agent that has just joined may not know the run yet. Behind a
        // forwarded port, such an agent may even appear at the same address.
        const unknownYet =
          error instanceof RefusedError && error.status === 404 && (origin !== before || this.#hasResponded);
        if (error instanceof RefusedError && !unknownYet) throw error;
        errors.push(error);
        this.failures++;
        this.isOutOfReach = true;
        if (errors.filter((each) => each instanceof UnavailableError).length >= MAX_UNAVAILABLE) break;
      }
    }
    return { error: errors.find(isResponse) ?? errors[0]! };
  }

  #moveTo(origin: string, why: LoadswarmError): void {
    const from = this.current;
    this.#known = [origin, ...this.#known.filter((each) => each !== origin)];
    this.#refreshedAtMs = Number.NEGATIVE_INFINITY;
    this.#options.onMoved?.(from, origin, why);
  }

  /** Refreshes the list of agents. A failure is ignored, because the next request will detect a dead agent. */
  async #refreshAgents(): Promise<void> {
    if (typeof this.#options.token === "string" || performance.now() - this.#refreshedAtMs < REFRESH_MS) return;
    this.#refreshedAtMs = performance.now();
    try {
      const { members } = await call(this.current, { method: "GET", path: "/api/v1/members" });
      if (!Array.isArray(members)) return;
      const alive = members.filter((member) => member?.state === undefined || member.state === "alive");
      // The current agent may be the one that is cut off, so the members that it cannot reach are worth trying last.
      const usable = [...alive, ...members.filter((member) => member?.state === "unreachable")];
      const origins = usable
        .map((member) => reachableOrigin(member?.api, this.current))
        .filter((each) => each !== null);
      this.#known = [...new Set([this.current, ...origins, ...this.#known.slice(1)])].slice(0, MAX_KNOWN);
    } catch (error) {
      if (!(error instanceof LoadswarmError)) throw error;
    }
  }
}

/** Returns true if an agent gave this error as its reason, which says more than the silence of another. */
function isResponse(error: LoadswarmError): boolean {
  return error instanceof RefusedError || error instanceof UnavailableError;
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
