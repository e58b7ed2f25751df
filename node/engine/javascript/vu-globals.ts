// Gives a script and its packages one set of globals in each VU. The script's global object holds whatever either of them
// sets, and packages find Node's globals behind it.

import { type OwnGlobals, owners } from "./owners.ts";

type Globals = Record<PropertyKey, unknown>;

/** k6 has its own versions of these. Packages get Node's, unless the script has replaced one. */
const OF_K6 = "clearInterval clearTimeout console crypto fetch open process setInterval setTimeout".split(" ");
/** The script's versions of these serve its compiled code, so packages never get them. */
const OF_COMPILER: ReadonlySet<PropertyKey> = new Set(["Function", "Proxy", "eval", "global", "globalThis"]);

export class VuGlobals implements OwnGlobals {
  readonly #globals: Globals;
  readonly #initial: Globals = Object.create(null);

  /** `globals` is the script's global object, before any of its code has run. */
  constructor(globals: Globals) {
    this.#globals = globals;
    for (const name of OF_K6) if (name in globals) this.#initial[name] = globals[name];
  }

  /** Returns true if the VU's value is the one that packages must see. */
  has(name: PropertyKey): boolean {
    if (!Object.hasOwn(this.#globals, name) || OF_COMPILER.has(name)) return false;
    return !(name in this.#initial) || this.#globals[name] !== this.#initial[name];
  }

  get(name: PropertyKey): unknown {
    return this.has(name) ? this.#globals[name] : undefined;
  }

  set(name: PropertyKey, value: unknown): boolean {
    return Reflect.set(this.#globals, name, value);
  }

  /** Returns the `globalThis` of the VU's packages. `substitutes` take the place of some of Node's globals. */
  viewWith(substitutes: Globals): Globals {
    // Libraries keep their instances under symbols, as undici does with its dispatcher, and those are not the VU's.
    const isOfNode = (name: PropertyKey): boolean =>
      typeof name === "string" ? Object.hasOwn(globalThis, name) : name === Symbol.toStringTag;
    const get = (globals: Globals, name: PropertyKey): unknown => {
      if (this.has(name)) return globals[name];
      if (name === "globalThis" || name === "global") return view;
      return substitutes[name] ?? Reflect.get(isOfNode(name) ? globalThis : Object.prototype, name);
    };
    const describe = (globals: Globals, name: PropertyKey): PropertyDescriptor | undefined => {
      if (this.has(name)) return Reflect.getOwnPropertyDescriptor(globals, name);
      return isOfNode(name) ? { value: get(globals, name), writable: true, configurable: true } : undefined;
    };
    const view: Globals = new Proxy(this.#globals, {
      get,
      has: (_, name) => this.has(name) || isOfNode(name),
      set: (_, name, value) => this.set(name, value),
      getOwnPropertyDescriptor: describe,
      defineProperty(globals, name, descriptor) {
        // A global of Node keeps the attributes that the new definition leaves out.
        if (isOfNode(name) && !Object.hasOwn(globals, name))
          Reflect.defineProperty(globals, name, describe(globals, name)!);
        return Reflect.defineProperty(globals, name, descriptor);
      },
      ownKeys: (globals) => [...new Set([...Reflect.ownKeys(globals), ...Object.getOwnPropertyNames(globalThis)])],
    });
    return view;
  }
}

/**
 * Makes the thread's real global object lead to the globals of the VU whose code is running, for `fetch` and for every name
 * that Node lacks. Shared packages see that object, and so does code that assigns a variable which it has not declared.
 */
export function routeRealGlobals(thread: { fetch: unknown }): void {
  const ofVu = (name: PropertyKey): OwnGlobals | undefined =>
    typeof name === "string" ? owners.getStore()?.packages?.globals : undefined;
  Object.defineProperty(globalThis, "fetch", {
    get: () => ofVu("fetch")?.get("fetch") ?? thread.fetch,
    set(value) {
      thread.fetch = value;
    },
  });
  const base = Object.getPrototypeOf(globalThis) as object;
  const router = new Proxy(Object.create(Object.getPrototypeOf(base)) as object, {
    get: (target, name) => ofVu(name)?.get(name) ?? Reflect.get(target, name),
    has: (target, name) => ofVu(name)?.has(name) === true || name in target,
    set: (target, name, value, receiver) => ofVu(name)?.set(name, value) ?? Reflect.set(target, name, value, receiver),
  });
  Object.setPrototypeOf(base, router);
}
