// Holds one VU's copies of the packages, which make it a client of its own, like a process of Node.

import type { NodeModules } from "./node-modules.ts";
import { isModuleKey, isPackageKey } from "./package-bundle.ts";
import type { Loaders } from "./package-code.ts";
import { VuGlobals } from "./vu-globals.ts";
import { VuModules } from "./vu-modules.ts";

/** What a VU's copies need of their thread. */
export interface CopySource {
  readonly modules: NodeModules;
  /** Returns the exports of a package that the thread's VUs share. */
  load(key: string): unknown;
  /** Evaluates the bundle once more. */
  copy(require: (name: string) => unknown, globals: Record<string, unknown>): Loaders;
  /** Calls `load`, and throws the error that says most if that fails. */
  loading(load: () => unknown): unknown;
}

/** undici's `setGlobalDispatcher` keeps its argument in this global, and Node's `fetch` sends through that. */
const DISPATCHER = Symbol.for("undici.globalDispatcher.2");

export class VuPackages {
  readonly globals: VuGlobals;
  readonly #source: CopySource;
  readonly #keys: readonly string[];
  #modules: VuModules | undefined;
  #loaders: Loaders | undefined;
  /** undici sets a dispatcher when it is loaded, which does what our `fetch` does. */
  #usualDispatcher: unknown;

  /** `ofScript` is the script's global object, and `keys` are the packages of which the VU has copies. */
  constructor(source: CopySource, ofScript: Record<string, unknown>, keys: readonly string[]) {
    this.#source = source;
    this.globals = new VuGlobals(ofScript);
    this.#keys = keys;
  }

  get modules(): VuModules {
    return (this.#modules ??= new VuModules(this.#source.modules));
  }

  /** The dispatcher that the VU has set for all of its requests, if any. */
  get dispatcher(): unknown {
    const dispatcher = this.globals.get(DISPATCHER);
    return dispatcher === this.#usualDispatcher ? undefined : dispatcher;
  }

  /** Returns the exports of a package or of one of Node's modules. The VU must be the current owner. */
  load(key: string): unknown {
    if (isModuleKey(key)) return this.modules.require(key.slice("npm:".length));
    if (!this.#keys.includes(key)) return this.#source.load(key);
    const require = (name: string): unknown => (isPackageKey(name) ? this.load(name) : this.modules.require(name));
    this.#loaders ??= this.#source.copy(require, this.globals.viewWith(this.modules.globals));
    const exports = this.#source.loading(this.#loaders[key]!);
    this.#usualDispatcher ??= this.globals.get(DISPATCHER);
    return exports;
  }
}
