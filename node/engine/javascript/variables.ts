// Makes a package's `process.env` the variables of the VU for which it runs.
//
// Each VU has its own copy of the variables, but a shared package is loaded only once for all VUs of a thread. So what it
// sets while it is loaded, as `dotenv/config` does, is noted, and is set again in each VU that imports it.

import { owners } from "./owners.ts";

type Variables = Record<string, string | undefined>;

export class SharedVariables {
  /** This is `process.env` for packages. */
  readonly env: Variables;
  readonly #setByLoading = new Map<string, Variables>();
  #loading: Variables | null = null;

  /** `ofThread` applies outside any VU, and to a VU without variables of its own. */
  constructor(ofThread: Variables) {
    const current = (): Variables => owners.getStore()?.variables ?? ofThread;
    // Only the thread's variables record that a package has missed one.
    const sourceOf = (name: string | symbol): Variables => (name in current() || name in ofThread ? current() : {});
    const set = (name: string | symbol, value: unknown): boolean => {
      if (this.#loading !== null) Reflect.set(this.#loading, name, String(value));
      return Reflect.set(current(), name, String(value));
    };
    this.env = new Proxy<Variables>(
      {},
      {
        // An agent never lets a test reach a cloud's metadata service, so tell the AWS SDK not to look for credentials there.
        get: (_, name) => (name === "AWS_EC2_METADATA_DISABLED" ? "true" : Reflect.get(sourceOf(name), name)),
        has: (_, name) => Reflect.has(sourceOf(name), name),
        getOwnPropertyDescriptor(_, name) {
          const found = Reflect.getOwnPropertyDescriptor(sourceOf(name), name);
          return found && { ...found, configurable: true };
        },
        ownKeys: () => Reflect.ownKeys(current()),
        set: (_, name, value) => set(name, value),
        defineProperty: (_, name, { value }) => set(name, value),
        deleteProperty: (_, name) => Reflect.deleteProperty(current(), name),
      },
    );
  }

  /** Loads a package, or finds it loaded, and gives the VU that imports it the variables that it has set. */
  loading<T>(key: string, load: () => T): T {
    const own = this.#setByLoading.getOrInsert(key, {});
    this.#loading = own;
    try {
      return load();
    } finally {
      this.#loading = null;
      const variables = owners.getStore()?.variables;
      for (const [name, value] of Object.entries(own)) Reflect.set(variables ?? {}, name, value);
    }
  }
}
