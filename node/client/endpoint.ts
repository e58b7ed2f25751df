// Describes how a client reaches one agent, and where it finds agents that have no address of their own.

import type { KeyObject } from "node:crypto";

export interface Endpoint {
  /** Messages call the agent by this name. */
  readonly name: string;
  readonly origin: string;
  readonly token: string | null;
  /** This says what to do if the agent does not respond. */
  readonly hint?: string;
  /** This replaces the dispatcher of `fetch`. */
  readonly dispatcher?: unknown;
  /** Returns a route to the same agent on which a probe does not wait behind a large body. */
  readonly secondRoute?: () => Promise<Endpoint>;
  /** Gives the route up, which also fails the requests that are still waiting on it. */
  close?(): void;
}

/** A directory names the agents of a swarm and opens routes to them. Its methods throw `LoadswarmError`. */
export interface Directory {
  /** Returns at least one name, in the order in which to try them. */
  list(): Promise<readonly string[]>;
  /** Returns the same route until that is closed. */
  open(name: string): Promise<Endpoint>;
  /** Returns the key that signs plans for this swarm, if the user may have it. */
  operatorKey?(): Promise<KeyObject | null>;
}

export const endpointAt = (origin: string, token: string | null): Endpoint => ({ name: origin, origin, token });

/** Sends a request with the endpoint's token. A redirect is an error, so the token goes nowhere else. */
export function fetchFrom(
  { origin, token, dispatcher }: Endpoint,
  path: string,
  init: Omit<RequestInit, "headers"> & { readonly headers?: Readonly<Record<string, string>> },
): Promise<Response> {
  const headers = token === null ? init.headers : { ...init.headers, authorization: `Bearer ${token}` };
  return fetch(origin + path, { ...init, headers, redirect: "error", dispatcher } as RequestInit);
}
