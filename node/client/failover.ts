// Implements an API client that learns the addresses of the other agents and fails over to one if its agent dies.

import type { KeyObject } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { LoadswarmError } from "../common/errors.ts";
import { type Call, call, RefusedError, SilenceError, UnavailableError } from "./client.ts";
import { commandText, type SwarmAddress } from "./command-text.ts";
import { type Directory, type Endpoint, endpointAt } from "./endpoint.ts";
import { whileAwake } from "./liveness-timeout.ts";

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
  /** Hints name the swarm as the user did. */
  readonly address?: SwarmAddress;
  /** The token goes only to the origins that the user named, because any member can advertise any address. */
  readonly token?: string | null;
  /** The client gives up when no known agent has responded for this long. */
  readonly giveUpMs?: number;
  /** The client calls this once per failover, with the old agent, the new agent and the reason. */
  readonly onMoved?: (from: string, to: string, why: LoadswarmError) => void;
  /** The client calls this when it starts to repeat a request that no known agent has served. */
  readonly onRetrying?: (why: LoadswarmError, giveUpMs: number) => void;
}

export class FailoverClient {
  /** This counts the attempts that an agent did not serve. Any of them may still have had its effect. */
  failures = 0;
  /** This is true from such an attempt until an agent serves a request. */
  isOutOfReach = false;
  readonly address: SwarmAddress;
  readonly #giveUpMs: number;
  readonly #options: FailoverOptions;
  readonly #openDirectory: (() => Promise<Directory>) | null;
  #directory: Promise<Directory> | undefined;
  /** These origins, or names of the directory, are tried in this order. The first one is the current agent. */
  #known: string[];
  /** This is set while the current agent has not responded to its last request. */
  #silence: SilenceError | null = null;
  #hasResponded = false;
  #refreshedAtMs = Number.NEGATIVE_INFINITY;

  /** `agents` has the origins of agents, or opens a directory of them on the first request. */
  constructor(agents: readonly string[] | (() => Promise<Directory>), options: FailoverOptions = {}) {
    if (typeof agents !== "function" && agents.length === 0) {
      throw new LoadswarmError("USAGE", "no agent URL was given", "Give one with --to URL.");
    }
    this.#openDirectory = typeof agents === "function" ? agents : null;
    this.#known = typeof agents === "function" ? [] : [...agents];
    this.#giveUpMs = options.giveUpMs ?? 30_000;
    this.#options = options;
    this.address = options.address ?? { to: this.#known.join(","), context: null };
  }

  /** Returns the origin or the name of the agent that the client currently uses. */
  get current(): string {
    return this.#known[0]!;
  }

  /**
   * Sends a request to the current agent, then to the other known agents in turn, until one responds. The request must
   * be idempotent. If no agent has ever responded, the address is probably wrong, so only one round is tried.
   * @throws LoadswarmError UNREACHABLE after `giveUpMs`; RefusedError if an agent rejects the request
   */
  async call(request: Call, giveUpMs = this.#giveUpMs): Promise<Record<string, unknown>> {
    const timeout = whileAwake(giveUpMs);
    using _ = { [Symbol.dispose]: timeout.end };
    for (let round = 0; ; round++) {
      // Agents that are short of CPU may all be late, so those of a later round share the time that is left.
      const leftMs = round === 0 ? 0 : timeout.leftMs();
      const attempt = { ...request, responseTimeoutMs: Math.ceil(leftMs / Math.max(1, this.#known.length)) };
      const outcome = await this.#round((endpoint) => call(endpoint, attempt), isWorthAnotherAgent);
      if ("response" in outcome) {
        await this.#refreshAgents();
        return outcome.response;
      }
      const { error } = outcome;
      if (!this.#hasResponded) throw error;
      if (timeout.signal.aborted) {
        if (isResponse(error)) throw error;
        const seconds = Math.round(giveUpMs / 1000);
        const none = `none of ${this.#known.length} known agents has responded for ${seconds} s`;
        const message = `${none}; last error: ${error.message}`;
        throw new LoadswarmError(
          "UNREACHABLE",
          message,
          `The run may still be active. To reconnect: ${commandText("watch", this.address)}`,
          error,
        );
      }
      if (round === 0) this.#options.onRetrying?.(error, giveUpMs);
      await sleep(RETRY_MS);
    }
  }

  /**
   * Calls `send` with each known agent in turn until one responds at all. Unlike `call`, this makes one round, and takes
   * any response as final. @throws what `send` throws; LoadswarmError UNREACHABLE
   */
  async firstResponse<T>(send: (endpoint: Endpoint) => Promise<T>): Promise<T> {
    const outcome = await this.#round(send, (error) => error instanceof SilenceError);
    if ("error" in outcome) throw outcome.error;
    await this.#refreshAgents();
    return outcome.response;
  }

  /** Returns the operator's key if the agents' directory has one. The directory is known after the first request. */
  async operatorKey(): Promise<KeyObject | null> {
    return (await (await this.#directory)?.operatorKey?.()) ?? null;
  }

  /** Tries each known agent once and returns the first response, or else the error that explains most. */
  async #round<T>(
    send: (endpoint: Endpoint) => Promise<T>,
    goesOn: typeof isWorthAnotherAgent,
  ): Promise<{ response: T } | { error: LoadswarmError }> {
    const errors: LoadswarmError[] = [];
    for await (const agent of this.#candidates(errors)) {
      let endpoint: Endpoint | undefined;
      try {
        const response = await send((endpoint = await this.#open(agent)));
        if (agent !== this.current) this.#moveTo(agent, errors[0]);
        this.#hasResponded = true;
        this.isOutOfReach = false;
        this.#silence = null;
        return { response };
      } catch (error) {
        if (!(error instanceof LoadswarmError)) throw error;
        if (!goesOn(error, errors.length === 0 && !this.#hasResponded)) throw error;
        if (error instanceof SilenceError) {
          endpoint?.close?.();
          if (agent === this.current) this.#silence ??= error;
        }
        errors.push(error);
        this.failures++;
        this.isOutOfReach = true;
        if (errors.filter((each) => each instanceof UnavailableError).length >= MAX_UNAVAILABLE) break;
      }
    }
    return { error: errors.find(isResponse) ?? errors[0]! };
  }

  /** Yields the agents of one round. A directory is asked only if the current agent fails, and may add to `errors`. */
  async *#candidates(errors: LoadswarmError[]): AsyncGenerator<string> {
    if (this.#openDirectory === null) return yield* this.#known;
    if (this.#known.length > 0 && this.#silence === null) yield this.current;
    try {
      yield* await this.#list();
    } catch (error) {
      if (!(error instanceof LoadswarmError && error.code === "UNREACHABLE")) throw error;
      // The failure to list the pods is reported first, because it explains more than one pod's timeout.
      errors.unshift(error);
      this.isOutOfReach = true;
    }
  }

  async #list(): Promise<readonly string[]> {
    const listed = await (await (this.#directory ??= this.#openDirectory!())).list();
    this.#known = [...new Set([...this.#known.slice(0, 1), ...listed])];
    return listed;
  }

  async #open(agent: string): Promise<Endpoint> {
    return (await this.#directory)?.open(agent) ?? endpointAt(agent, this.#options.token ?? null);
  }

  /** `error` is undefined if another request has found the current agent to be silent. */
  #moveTo(agent: string, error: LoadswarmError | undefined): void {
    const [from, why] = [this.current, this.#silence ?? error];
    // A request that was slow, and was served by the previous agent, is no reason to go back there.
    if (why === undefined) return;
    this.#known = [agent, ...this.#known.filter((each) => each !== agent)];
    this.#refreshedAtMs = Number.NEGATIVE_INFINITY;
    this.#options.onMoved?.(from, agent, why);
  }

  /** Refreshes the list of agents. A failure is ignored, because the next request will detect a dead agent. */
  async #refreshAgents(): Promise<void> {
    if (this.#openDirectory !== null || typeof this.#options.token === "string") return;
    if (performance.now() - this.#refreshedAtMs < REFRESH_MS) return;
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

/**
 * A 404 is not final after a failover, because an agent that has just joined may not know the run yet. Behind a
 * forwarded port, such an agent may even appear at the same address.
 */
function isWorthAnotherAgent(error: LoadswarmError, isFirstContact: boolean): boolean {
  return error instanceof RefusedError ? error.status === 404 && !isFirstContact : error.code === "UNREACHABLE";
}

/** Returns true if an agent sent this error. Such an error is reported in preference to another agent's timeout. */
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
