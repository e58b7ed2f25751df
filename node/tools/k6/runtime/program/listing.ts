// Lets the functions that list the properties of an object find those that a response builds only when they are read.

import { LazyFields } from "../contract.ts";

let isDone = false;

function listed<T>(value: T): T {
  if (value instanceof LazyFields) value.listFields();
  return value;
}

/**
 * The compiler sees only some of their calls, and cannot always tell a response from another value. This changes the
 * thread for good, so it acts only in a sandbox process.
 */
export function listLazyFields(): void {
  if (isDone || process.permission === undefined) return;
  isDone = true;
  const { assign, entries, getOwnPropertyNames, keys, values } = Object;
  assign(Object, {
    assign: (target: object, ...sources: unknown[]) => assign(target, ...sources.map(listed)),
    entries: (value: object) => entries(listed(value)),
    getOwnPropertyNames: (value: object) => getOwnPropertyNames(listed(value)),
    keys: (value: object) => keys(listed(value)),
    values: (value: object) => values(listed(value)),
  });
}
