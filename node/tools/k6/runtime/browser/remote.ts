// The objects that a script gets from `k6/browser`. Their methods are the rows of the API's table.

import { API, type Row } from "../../../../engine/browser/api.ts";
import type { Address } from "../../../../engine/browser/messages.ts";

export type Remote = Record<string, (...args: unknown[]) => unknown>;

/** The visit to which an object belongs. */
export interface Link {
  encode(args: unknown[]): unknown[];
  call(target: Address, method: string, args: unknown[], row: Row): unknown;
}

export interface Inside {
  readonly link: Link;
  readonly address: Address;
  state: Record<string, unknown>;
}

export const INSIDES = new WeakMap<object, Inside>();

function act({ link, address, state }: Inside, method: string, row: Row, args: unknown[]): unknown {
  if (row.mode === "state") return state[method];
  if (row.gives === undefined) return link.call(address, method, args, row);
  return remoteOf(row.gives, link, { id: address.id, steps: [...address.steps, [method, link.encode(args)]] });
}

/** An object with this prototype is not plain, so it is sent as a whole. */
const PROTOTYPE = {};

/** As in k6, the methods are an object's own properties, and work without `this`. */
export function remoteOf(kind: string, link: Link, address: Address): Remote {
  const remote = Object.create(PROTOTYPE) as Remote;
  const inside = { link, address, state: {} };
  INSIDES.set(remote, inside);
  for (const [method, row] of Object.entries(API[kind]!))
    remote[method] =
      row.mode === "part" ? (act(inside, method, row, []) as never) : (...args) => act(inside, method, row, args);
  return remote;
}
