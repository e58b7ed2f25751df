// Implements an API client that learns the addresses of the other agents and fails over to one if its agent dies.

import type { KeyObject } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { LoadswarmError, usageError } from "../common/errors.ts";
import { type Call, call, RefusedError, SilenceError, UnavailableError } from "./client.ts";
import { commandText, type SwarmAddress } from "./command-text.ts";
import { type Directory, type Endpoint, endpointAt, NoAgentsError } from "./endpoint.ts";
import { acceptsConnections, whileAwake } from "./liveness-timeout.ts";

/** The client refreshes its list of agents at this interval. */
const REFRESH_MS = 5000;
/** The client waits this long before it tries all known agents again, after none has responded. */
const RETRY_MS = 500;
/** The most agents that the client remembers. A higher value would only make it take longer to try them all. */
const MAX_KNOWN = 64;
/**
 * The client stops trying further agents once this many have replied that they are unavailable. Each agent takes
 * seconds to find that it has no quorum, so asking all of them would only delay the same error.
 */
const MAX_UNAVAILABLE = 3;

export interface FailoverOptions {
  /** The swarm's address as the user gave it. Error hints repeat it in the commands that they suggest. */
  readonly address?: SwarmAddress;
  /** The API token. It is sent only to origins that the user named, because any member can advertise any address. */
  readonly token?: string | null;
  /** The client gives up when no known agent has responded for this long. */
  readonly giveUpMs?: number;
  /** The client calls this once per failover, with the old agent, the new agent and the reason. */
  readonly onMoved?: (from: string, to: string, why: LoadswarmError) => void;
  /** The client calls this when it starts to repeat a request that no known agent has served. */
  readonly onRetrying?: (why: LoadswarmError, giveUpMs: number) => void;
}

/** No agent has responded in time, but one still accepts connections. The caller may go on asking. */
export class SlowError extends LoadswarmError {}

/** The way to the agents of a `Directory` is broken, and nothing shows that they are gone. The caller may go on asking. */
export class OutageError extends LoadswarmError {}

export class FailoverClient {
  /** The number of failed attempts. A failed request may still have taken effect on the agent. */
  failures = 0;
  /** True from a failed attempt until an agent serves a request again. */
  isOutOfReach = false;
  readonly address: SwarmAddress;
  readonly #giveUpMs: number;
  readonly #options: FailoverOptions;
  readonly #openDirectory: (() => Promise<Directory>) | null;
  #directory: Promise<Directory> | undefined;
  /** The agents' origins (or names, with a `Directory`) in the order to try them. The first is the current agent. */
  #known: string[];
  /** The error of the current agent's last request, if that request got no response. */
  #silence: SilenceError | null = null;
  #hasResponded = false;
  /** True from a `SlowError` until an agent serves a request again. */
  #isSlow = false;
  /** True from an `OutageError` until an agent serves a request again. */
  #isInOutage = false;
  #refreshedAtMs = Number.NEGATIVE_INFINITY;

  /** `agents` is either a list of origins or a function that opens a `Directory`, which is called at the first request. */
  constructor(agents: readonly string[] | (() => Promise<Directory>), options: FailoverOptions = {}) {
    if (typeof agents !== "function" && agents.length === 0) {
      throw usageError("no agent URL was given", "Give one with --to URL.");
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
   * be idempotent. If no agent has ever responded, the address is probably wrong, so each is tried only once.
   * @throws LoadswarmError UNREACHABLE after `giveUpMs`, which may be a SlowError or an OutageError; RefusedError if an agent rejects the request
   */
  async call(request: Call, giveUpMs = this.#giveUpMs): Promise<Record<string, unknown>> {
    const timeout = whileAwake(giveUpMs);
    using _ = { [Symbol.dispose]: timeout.end };
    for (let round = 0; ; round++) {
      // On a retry, split the remaining time equally among the agents as their timeout, because all of them may be slow
      // from overload.
      const leftMs = round === 0 ? 0 : timeout.leftMs();
      const responseTimeoutMs = this.#isSlow ? giveUpMs : Math.ceil(leftMs / Math.max(1, this.#known.length));
      const attempt = { ...request, responseTimeoutMs };
      const outcome = await this.#round((endpoint) => call(endpoint, attempt), isWorthAnotherAgent);
      if ("response" in outcome) {
        await this.#refreshAgents();
        return outcome.response;
      }
      const { error } = outcome;
      if (!this.#hasResponded) throw error;
      if (timeout.signal.aborted) {
        this.#isSlow = !outcome.isUnlisted && (await this.#isAnyListening(outcome.timedOut));
        if (isResponse(error) && !this.#isSlow) throw error;
        if (error instanceof NoAgentsError) throw error;
        this.#isInOutage = this.#openDirectory !== null && !this.#isSlow;
        const seconds = Math.round(giveUpMs / 1000);
        const none = `none of ${this.#known.length} known agents has responded for ${seconds} s`;
        const message = `${none}; last error: ${error.message}`;
        throw new (this.#isSlow ? SlowError : this.#isInOutage ? OutageError : LoadswarmError)(
          "UNREACHABLE",
          message,
          `The run may still be active. To reconnect: ${commandText("watch", this.address)}`,
          error,
        );
      }
      if (round === 0 && !this.#isSlow && !this.#isInOutage) this.#options.onRetrying?.(error, giveUpMs);
      await sleep(RETRY_MS);
    }
  }

  /**
   * Calls `send` with each known agent in turn until one responds. Unlike `call`, this tries each agent only once and
   * treats an error response as final. @throws what `send` throws; LoadswarmError UNREACHABLE
   */
  async firstResponse<T>(send: (endpoint: Endpoint) => Promise<T>): Promise<T> {
    const outcome = await this.#round(send, (error) => error instanceof SilenceError);
    if ("error" in outcome) throw outcome.error;
    await this.#refreshAgents();
    return outcome.response;
  }

  /** Names the agents that were killed for their memory since that Unix time, if their directory can tell. */
  async warnOfKills(sinceMs: number): Promise<void> {
    await (await this.#directory)?.warnOfKills?.(sinceMs);
  }

  /** Returns the operator's key if the agents' directory has one. The directory is known after the first request. */
  async operatorKey(): Promise<KeyObject | null> {
    return (await (await this.#directory)?.operatorKey?.()) ?? null;
  }

  /** An agent of a `Directory` has shown this already, as its port could be forwarded and the connection stayed open. */
  async #isAnyListening(timedOut: readonly string[]): Promise<boolean> {
    if (this.#openDirectory !== null) return timedOut.length > 0;
    return (await Promise.all(timedOut.map(acceptsConnections))).includes(true);
  }

  /** Tries each known agent once and returns the first response, or else the most informative error. */
  async #round<T>(
    send: (endpoint: Endpoint) => Promise<T>,
    goesOn: typeof isWorthAnotherAgent,
  ): Promise<{ response: T } | { error: LoadswarmError; timedOut: string[]; isUnlisted: boolean }> {
    const errors: LoadswarmError[] = [];
    const timedOut: string[] = [];
    let isUnlisted = false;
    const onUnlisted = (error: LoadswarmError): void => {
      // Report the failure to list the pods first, because it is more informative than the timeout of a single pod.
      errors.unshift(error);
      isUnlisted = true;
    };
    for await (const agent of this.#candidates(onUnlisted)) {
      let endpoint: Endpoint | undefined;
      try {
        const response = await send((endpoint = await this.#open(agent)));
        if (agent !== this.current) this.#moveTo(agent, errors[0]);
        this.#hasResponded = true;
        this.isOutOfReach = this.#isSlow = this.#isInOutage = false;
        this.#silence = null;
        return { response };
      } catch (error) {
        if (!(error instanceof LoadswarmError)) throw error;
        if (!goesOn(error, errors.length === 0 && !this.#hasResponded)) throw error;
        if (error instanceof SilenceError) {
          if (error.isTimeout) timedOut.push(agent);
          endpoint?.close?.();
          if (agent === this.current) this.#silence ??= error;
        }
        errors.push(error);
        this.failures++;
        this.isOutOfReach = true;
        if (errors.filter((each) => each instanceof UnavailableError).length >= MAX_UNAVAILABLE) break;
      }
    }
    return { error: errors.find(isResponse) ?? errors[0]!, timedOut, isUnlisted };
  }

  /**
   * Yields the agents to try. A `Directory` is asked for its list only if there is no current agent, or if the current
   * agent has failed. If listing fails, the error goes to `onUnlisted`.
   */
  async *#candidates(onUnlisted: (error: LoadswarmError) => void): AsyncGenerator<string> {
    if (this.#openDirectory === null) return yield* this.#known;
    if (this.#known.length > 0 && this.#silence === null) yield this.current;
    try {
      yield* await this.#list();
    } catch (error) {
      if (!(error instanceof LoadswarmError && error.code === "UNREACHABLE")) throw error;
      onUnlisted(error);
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

  /** Makes `agent` the current agent. `error` is undefined if the old agent failed during a different request. */
  #moveTo(agent: string, error: LoadswarmError | undefined): void {
    const [from, why] = [this.current, this.#silence ?? error];
    // The current agent has not failed, so this is a late response from the previous agent. Do not switch back.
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
      // Keep unreachable members as a last resort. They may be healthy, while the current agent is the one cut off.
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
 * Returns true if the request should be tried on another agent. A 404 is final only for the very first request. Later,
 * it may come from an agent that has just joined and does not know the run yet. Behind a forwarded port, that new agent
 * may even have the same address as the old one.
 */
function isWorthAnotherAgent(error: LoadswarmError, isFirstContact: boolean): boolean {
  return error instanceof RefusedError ? error.status === 404 && !isFirstContact : error.code === "UNREACHABLE";
}

/** Returns true if the error is a response from an agent. These errors are reported in preference to timeouts. */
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
