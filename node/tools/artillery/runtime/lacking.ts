// Stands in for the properties that Artillery gives a processor and that we cannot supply. Such a property is
// undefined, and using it is a warning, because the code would otherwise go on to send something else in silence.

import { owners } from "../../../engine/javascript/owners.ts";

/** Receives the name of a property as a processor would write it, such as `response.socket`. */
export type OnLacking = (name: string) => void;

export function lackingText(name: string): string {
  return `The processor uses ${name}, which Artillery has. Here it is undefined, and loadswarm ignores what is stored in it.`;
}

function tellUser(name: string): void {
  (owners.getStore() as { onLacking?: OnLacking } | undefined)?.onLacking?.(name);
}

/**
 * Adds those of `names` that `target` does not have. They are not enumerable, so that copying or printing the object
 * uses none of them.
 */
export function withLacking<T extends object>(target: T, prefix: string, names: Iterable<string>, tell = tellUser): T {
  for (const name of names) {
    if (name in target) continue;
    const get = (): void => tell(prefix + name);
    // The code may read what it has stored.
    function set(this: object, value: unknown): void {
      get();
      Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
    }
    Object.defineProperty(target, name, { get, set, configurable: true });
  }
  return target;
}

/** Lists the public members of an object and of its prototypes. */
export function membersOf(object: object | null): string[] {
  if (object === null || object === Object.prototype) return [];
  const own = Object.getOwnPropertyNames(object).filter((name) => !name.startsWith("_"));
  return [...own, ...membersOf(Object.getPrototypeOf(object))];
}
