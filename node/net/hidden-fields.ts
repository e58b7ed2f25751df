// Gives access to what Node knows about its sockets and requests, but offers no interface for.

/** Reads a field that Node keeps under a symbol which it does not export. */
export function hidden<T>(owner: object, name: string): T {
  return Reflect.get(
    owner,
    Object.getOwnPropertySymbols(owner).find(({ description }) => description === name)!,
  );
}
