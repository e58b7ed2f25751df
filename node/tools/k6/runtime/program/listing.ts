// Patches `Object.keys` and similar functions so that they also see the lazily computed fields of a response.

import { LazyFields } from "../contract.ts";

let isDone = false;

function listed<T>(value: T): T {
  if (value instanceof LazyFields) value.listFields();
  return value;
}

/**
 * Installs the patches, which cover the calls that the compiler cannot detect. They permanently change the thread's
 * `Object`, so this does nothing outside a sandbox process.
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
