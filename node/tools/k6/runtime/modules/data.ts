// The module `k6/data`. A SharedArray is built once in each thread, and its VUs share it frozen.

import { andThen, isAsyncFunction } from "../contract.ts";
import type { Vu } from "../vu/vu.ts";

export function dataModule(vu: Vu): object {
  function SharedArray(name: unknown, build: unknown): unknown {
    if (!vu.isInit) throw new Error("new SharedArray must be called in the init context");
    const key = String(name);
    if (key === "") throw new Error("empty name provided to SharedArray's constructor");
    if (isAsyncFunction(build))
      throw new Error("SharedArray constructor does not support async functions as second argument");
    if (typeof build !== "function")
      throw new Error("a function is expected as the second argument of SharedArray's constructor");
    const { sharedArrays } = vu.script;
    const keep = (items: unknown): unknown => {
      if (!Array.isArray(items)) throw new Error("only arrays can be made into SharedArray");
      // As in k6, the items keep only what JSON can hold.
      const copy = Array.from(items, (item): unknown => JSON.parse(JSON.stringify(item) ?? "null"));
      sharedArrays.set(key, deepFrozen(copy));
      return copy;
    };
    return sharedArrays.get(key) ?? andThen(build(), keep);
  }
  return { SharedArray };
}

/** Freezes data that has no cycles. */
export function deepFrozen<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  for (const member of Array.isArray(value) ? value : Object.values(value)) deepFrozen(member);
  return Object.freeze(value);
}
