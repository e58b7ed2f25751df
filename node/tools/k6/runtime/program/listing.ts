// Patches `Object.keys` and similar functions so that they also see the lazily computed fields of a response.

import { LazyFields } from "../contract.ts";

/** These functions look at the own properties of their first argument, or let another object inherit them. */
const INSPECTING = [
  [
    Object,
    "create entries freeze getOwnPropertyDescriptor getOwnPropertyDescriptors getOwnPropertyNames hasOwn keys values",
  ],
  [Reflect, "getOwnPropertyDescriptor ownKeys"],
] as const;

let isDone = false;

export function listed<T>(value: T): T {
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
  const { assign } = Object;
  const { hasOwnProperty, propertyIsEnumerable } = Object.prototype;
  for (const [holder, names] of INSPECTING)
    for (const name of names.split(" ")) {
      const native = Reflect.get(holder, name) as (value: unknown, key?: unknown) => unknown;
      assign(holder, { [name]: (value: unknown, key?: unknown) => native(listed(value), key) });
    }
  assign(Object, { assign: (target: object, ...sources: unknown[]) => assign(target, ...sources.map(listed)) });
  assign(Object.prototype, {
    hasOwnProperty(this: object, key: PropertyKey): boolean {
      return hasOwnProperty.call(listed(this), key);
    },
    propertyIsEnumerable(this: object, key: PropertyKey): boolean {
      return propertyIsEnumerable.call(listed(this), key);
    },
  });
}

/** The `Proxy` that scripts see. A proxy would pass itself to a response's getters, which need the private fields. */
export const LISTING_PROXY = new Proxy(Proxy, {
  construct: (native, [target, handler]): object => new native(listed(target), handler),
});
