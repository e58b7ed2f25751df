// Lets a script monkey-patch JavaScript's built-ins, although all VUs of a thread share the standard objects.

/** Holds the original methods of standard prototypes that the script has replaced in this thread. */
const originals = new Map<object, Map<string, PropertyDescriptor>>();

export function keepOriginal(prototype: object, name: string): void {
  const kept = originals.getOrInsert(prototype, new Map());
  kept.getOrInsert(name, Object.getOwnPropertyDescriptor(prototype, name)!);
}

/** Undoes all patches before a VU's init code runs, so that the code wraps the originals, not another VU's wrappers. */
export function restoreOriginals(): void {
  for (const [prototype, kept] of originals)
    for (const [name, descriptor] of kept) Object.defineProperty(prototype, name, descriptor);
}

/** Returns a proxy for a constructor such as `Date`, so that a VU can replace its static members for itself only. */
export function withOwnProperties(original: object): object {
  const own = new Map<PropertyKey, unknown>();
  const standIn: object = new Proxy(original, {
    get: (_, name) => (own.has(name) ? own.get(name) : Reflect.get(original, name)),
    set: (_, name, value) => {
      own.set(name, value);
      return true;
    },
    construct: (type, args, target) =>
      Reflect.construct(type as never, args, target === standIn ? (type as never) : target),
  });
  return standIn;
}
