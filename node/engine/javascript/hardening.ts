// Closes the ways by which a script could have the standard objects hand it `process` or the real global object.
// Freezing those objects would close more, but it makes arrays and regular expressions several times slower for the
// whole thread, the load engine included.

import { EventEmitter } from "node:events";

let isHardened = false;

/** Changes this thread for good, so it acts only in a sandbox process. */
export function hardenRealm(): void {
  if (isHardened || process.permission === undefined) return;
  isHardened = true;
  // A hook for stack traces is handed the receivers of other code's frames.
  const hook: unknown = Reflect.get(Error, "prepareStackTrace");
  Object.defineProperty(Error, "prepareStackTrace", { get: () => hook, set: () => {}, configurable: false });
  // A replacement of one of these functions would see the receiver of every call that goes through it.
  for (const name of ["apply", "bind", "call"]) pin(Function.prototype, name);
  Object.freeze(Reflect);
  // A getter on `Object.prototype` would see each object that lacks its property. `process` and sockets are emitters.
  const copy = Object.create(null, Object.getOwnPropertyDescriptors(Object.prototype)) as object;
  for (const heir of [Object.getPrototypeOf(globalThis), EventEmitter.prototype]) Object.setPrototypeOf(heir, copy);
}

/** Makes a property constant. Unlike a read-only property, it can still be overridden by assignment to an heir. */
function pin(owner: object, name: string): void {
  const value: unknown = Reflect.get(owner, name);
  Object.defineProperty(owner, name, {
    configurable: false,
    get: () => value,
    set(this: object, own: unknown) {
      Object.defineProperty(this, name, { value: own, writable: true, enumerable: true, configurable: true });
    },
  });
}
