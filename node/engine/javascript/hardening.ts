// Stops a script from reaching `process` or the real global object through JavaScript's built-in objects. Freezing the
// built-ins would be more thorough, but it makes arrays and regular expressions several times slower for the whole
// thread, including the load engine.

import { EventEmitter } from "node:events";
import { shownStackOf } from "./stacks.ts";

let isHardened = false;

/** Permanently patches this thread's built-in objects. It does nothing outside a sandbox process. */
export function hardenRealm(): void {
  if (isHardened || process.permission === undefined) return;
  isHardened = true;
  // Lock `prepareStackTrace`, because a script's hook could read the `this` of every frame in a stack trace.
  const { prepareStackTrace: ofNode } = Error;
  const hook: typeof ofNode = (error, sites) => shownStackOf(error, ofNode(error, sites));
  Object.defineProperty(Error, "prepareStackTrace", { get: () => hook, set: () => {}, configurable: false });
  // Lock these functions, because a script that replaced one would see the `this` of every call made through it.
  for (const name of ["apply", "bind", "call"]) pin(Function.prototype, name);
  // `Reflect` itself stays open, because reflect-metadata adds its functions there.
  for (const name of Reflect.ownKeys(Reflect))
    Object.defineProperty(Reflect, name, { writable: false, configurable: false });
  // Make `globalThis` and event emitters inherit from a copy of `Object.prototype`. Otherwise a getter that a script
  // adds to the original would receive those objects as `this`.
  const copy = Object.create(null, Object.getOwnPropertyDescriptors(Object.prototype)) as object;
  for (const heir of [Object.getPrototypeOf(globalThis), EventEmitter.prototype]) Object.setPrototypeOf(heir, copy);
}

/** Makes a property constant. Inheriting objects can still override the property, which `writable: false` would forbid. */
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
