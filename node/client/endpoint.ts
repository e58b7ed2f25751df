// Defines `Endpoint`, a connection to one agent, and `Directory`, which finds agents that have no direct address.

import type { KeyObject } from "node:crypto";
import { hostname } from "node:os";
import { LoadswarmError } from "../common/errors.ts";

export interface Endpoint {
  /** The agent's name in messages to the user. */
  readonly name: string;
  readonly origin: string;
  readonly token: string | null;
  /** The advice to show if the agent does not respond. */
  readonly hint?: string;
  /** If set, `fetch` uses this undici dispatcher instead of its default. */
  readonly dispatcher?: unknown;
  /** Opens a second connection to the same agent, so that a liveness probe does not queue behind a large body. */
  readonly secondRoute?: () => Promise<Endpoint>;
  /** Closes the connection, which also fails its pending requests. */
  close?(): void;
}

/** A `Directory` has seen that the swarm has no agents or was deleted, which no other failure proves. */
export class NoAgentsError extends LoadswarmError {}

/** Lists the agents of a swarm and opens connections to them. Its methods throw `LoadswarmError`. */
export interface Directory {
  /** Returns the names of one or more agents, in the order in which to try them. */
  list(): Promise<readonly string[]>;
  /** Connects to an agent. Later calls return the same endpoint until it is closed. */
  open(name: string): Promise<Endpoint>;
  /** Returns the key that signs plans for this swarm, or null if there is none that the user may read. */
  operatorKey?(): Promise<KeyObject | null>;
  /** Names the agents that were killed for their memory since that Unix time, each only once. It never rejects. */
  warnOfKills?(sinceMs: number): Promise<void>;
}

export const endpointAt = (origin: string, token: string | null): Endpoint => ({ name: origin, origin, token });

/** Sends a request with the endpoint's token. A redirect is an error, so the token goes nowhere else. */
export function fetchFrom(
  { origin, token, dispatcher }: Endpoint,
  path: string,
  init: Omit<RequestInit, "headers"> & { readonly headers?: Readonly<Record<string, string>> },
): Promise<Response> {
  const headers = {
    ...init.headers,
    ...(token !== null && { authorization: `Bearer ${token}` }),
    ...((init.method ?? "GET") !== "GET" && { "loadswarm-user": encodeURIComponent(statedUser()) }),
  };
  return fetch(origin + path, { ...init, headers, redirect: "error", dispatcher } as RequestInit);
}

export function statedUser(): string {
  const { LOADSWARM_USER, USER, USERNAME } = process.env;
  return LOADSWARM_USER || [USER || USERNAME, hostname()].filter(Boolean).join("@");
}
