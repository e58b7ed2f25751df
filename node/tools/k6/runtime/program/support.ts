// Provides the runtime helpers that one VU's compiled code calls. A bundle may not come from our compiler, so no public
// member may expose more than a script can access anyway.

import { isBuiltin } from "node:module";
import { posix } from "node:path";
import { andThen, type Callable, COMMON_JS_EXPORTS, responses, suspension, type VuHost } from "../contract.ts";
import { AsyncFrame, Frame } from "./frame.ts";
import { codeMakersOf } from "./generated-code.ts";
import { listed } from "./listing.ts";
import { newPromise, waitingVersionOf } from "./natives.ts";
import { latest, STANDARD } from "./realm.ts";
import { keepOriginal, withOwnProperties } from "./replacements.ts";
import type { Turns } from "./turns.ts";

const { then, catch: otherwise, finally: lastly } = Promise.prototype;

/** The last thrown value that was not an Error, and its line in the compiled code, since such values have no stack. */
export const lastThrown = { value: undefined as unknown, line: 0 };

/** The last error about a module or a global of Node that the script lacked. The loader then gives Node to that code. */
export const lastLack = { error: null as Error | null };

export class Support {
  exports: Record<string, unknown> = {};
  /** The folder of the module whose top level is running, relative to that of the entry script. */
  folder = ".";
  /** The file URL of the entry script's folder. It is set only if the script uses `import.meta`. */
  root = "";
  /** The loaders of modules that the script requires by a computed name. The bundle sets this if there are any. */
  declare required?: Readonly<Record<string, () => unknown>>;
  readonly turns: Turns;
  readonly #host: VuHost;

  constructor(host: VuHost, turns: Turns) {
    this.#host = host;
    this.turns = turns;
  }

  import(specifier: string): Record<string, unknown> {
    return this.#host.require(specifier);
  }

  /** Imports a k6 extension. */
  extension(specifier: string): Record<string, unknown> {
    return this.import(specifier);
  }

  /** Returns the script's `require`. It only loads built-in modules, because the script's files are already bundled. */
  requireOf(modules: readonly string[]): (specifier: string) => unknown {
    return (specifier) => {
      if (modules.includes(specifier)) {
        const module = this.#host.require(specifier);
        return Reflect.get(module, COMMON_JS_EXPORTS) ?? module;
      }
      const error = new Error(
        `The module "${specifier}" is not available. ` +
          "require() loads k6's modules and files that exist. A computed name must be the same for every VU.",
      );
      if (isBuiltin(specifier)) lastLack.error = error;
      throw error;
    };
  }

  /** Returns `require` for a file that computes module names. It records missing modules so that they get bundled. */
  requireIn(folder: string, fallback: Callable): Callable {
    return (specifier) => {
      const text = String(specifier);
      const isRelative = text.startsWith(".");
      if (!isRelative && !/^(k6(\/|$)|\/|file:|https:)/.test(text)) return fallback(text);
      const name = isRelative ? `./${posix.join(folder, text)}` : text;
      if (this.required !== undefined && Object.hasOwn(this.required, name)) return this.required[name]!();
      this.#host.missingModules?.add(name);
      return fallback(text);
    };
  }

  /** Returns the VU's global object. With `isVisible` (the script can access it), standard objects are added to it. */
  globals(isVisible: boolean): Record<string, unknown> {
    const { globals } = this.#host;
    latest.host = this.#host;
    if (!isVisible) return globals;
    const makers = codeMakersOf(() => this.#host);
    for (const [name, value] of Object.entries({ ...STANDARD, ...makers, globalThis: globals, global: globals })) {
      if (!(name in globals)) Object.defineProperty(globals, name, { value, writable: true, configurable: true });
    }
    return globals;
  }

  exportCommonJs(exports: unknown): void {
    this.exports = typeof exports === "function" ? { default: exports, ...exports } : { ...(exports as object) };
  }

  rename(fn: object, name: string): void {
    if (typeof Object.getOwnPropertyDescriptor(fn, "name")?.value !== "string") return;
    Object.defineProperty(fn, "name", { value: name });
  }

  /** Gives the VU a `Math` or `JSON` of its own, which it may change. */
  copy(name: string): void {
    const { globals } = this.#host;
    const original = globals[name] ?? STANDARD[name];
    if (original !== STANDARD[name]) return;
    Object.defineProperty(globals, name, { value: Object.create(original as object), writable: true });
  }

  /** Gives the VU its own version of a constructor such as `Date`, so that it can replace the static methods. */
  own(name: string): unknown {
    const { globals } = this.#host;
    if ((globals[name] ?? STANDARD[name]) === STANDARD[name])
      Object.defineProperty(globals, name, { value: withOwnProperties(STANDARD[name] as object), writable: true });
    return globals[name];
  }

  /** Called before the script replaces a method of a standard prototype, to save the original method. */
  replacing(type: string, name: string): void {
    keepOriginal((STANDARD[type] as Callable).prototype as object, name);
  }

  refuseReplacing(name: string): never {
    throw new TypeError(
      `${name} is shared by all VUs, so code that uses k6's modules, __VU or __ITER cannot replace it, and nothing ` +
        "can replace a method of Function or Promise. Use a function instead.",
    );
  }

  /** Fills in a value's lazy fields before the script copies or enumerates it. This is called without `this`. */
  listed(value: unknown): unknown {
    return listed(value);
  }

  /**
   * Returns a list with what stands in for a response's parsed body, or null if the script must parse it. `read` is the
   * text of a `JsonRead`.
   */
  outline(response: unknown, read: string): [unknown] | null {
    const { JSON: own = JSON } = this.#host.globals;
    return own === JSON ? responses.outlineOf(response, read) : null;
  }

  thrown(value: unknown, line: number): unknown {
    if (!(value instanceof Error)) Object.assign(lastThrown, { value, line });
    return value;
  }

  missing(name: string): never {
    const error = new ReferenceError(`${name} is not defined`);
    if (name in globalThis || name === "__dirname" || name === "__filename") lastLack.error = error;
    throw error;
  }

  /** Returns the script's `open`. As in k6, a path is relative to the module that is being loaded. */
  opener(): Callable {
    return (path, ...rest) => (this.#host.globals.open as Callable)(this.#locate(path), ...rest);
  }

  #locate(path: unknown): unknown {
    if (typeof path !== "string" || path === "") return path;
    if (path.startsWith("file://")) {
      const pathOf = (url: string): string => decodeURIComponent(new URL(url).pathname);
      return this.root === "" ? pathOf(path) : posix.relative(pathOf(this.root), pathOf(path));
    }
    return this.folder === "." || /^([a-z]:)?[/\\]/i.test(path) ? path : posix.join(this.folder, path);
  }

  /** Wraps a CommonJS module's body so that `this.folder` is the module's folder while the body runs. */
  within(folder: string, load: Callable): Callable {
    return (...args) => {
      const outer = this.folder;
      this.folder = folder;
      try {
        return load.apply(args[0], args);
      } finally {
        this.folder = outer;
      }
    };
  }

  meta(url: string): object {
    return { resolve: (path: unknown) => (/^k6(\/|$)/.test(String(path)) ? path : new URL(String(path), url).href) };
  }

  frame(): Frame {
    return new Frame(this.turns);
  }

  asyncFrame(): AsyncFrame {
    return new AsyncFrame(this.turns);
  }

  /** Returns the result of a call that was made where the code cannot wait. Halts the VU if the call blocked. */
  now(result: unknown): unknown {
    if (suspension.promise !== undefined) throw this.turns.findUnawaited();
    return result;
  }

  /** Returns a function equivalent to `new type(executor)`. For the standard `Promise`, the executor may block. */
  creator(type: new (executor: unknown) => unknown): Callable {
    return (type as unknown) === Promise ? newPromise : (executor) => new type(executor);
  }

  waiting(fn: unknown): unknown {
    return waitingVersionOf(fn);
  }

  /** Returns a bound method. A standard method is replaced with a version whose callbacks may block. */
  method(receiver: unknown, name: PropertyKey): Callable {
    const fn = (receiver as Record<PropertyKey, unknown>)[name];
    if (typeof fn !== "function") throw new TypeError(`The property ${String(name)} is not a function`);
    if (fn === then) return (onValue, onError) => this.#then(receiver, onValue, onError);
    if (fn === otherwise) return (onError) => this.#then(receiver, undefined, onError);
    if (fn === lastly) return (onEnd) => this.#finally(receiver, onEnd);
    return (...args) => Reflect.apply(waitingVersionOf(fn) as Callable, receiver, args);
  }

  /** Works like `promise.then`, but queues the handler in `Turns`, so that it cannot run during a blocking call. */
  #then(promise: unknown, onValue: unknown, onError: unknown): Promise<unknown> {
    const { turns } = this;
    const { promise: next, resolve, reject } = Promise.withResolvers();
    const fail = (error: unknown): void => {
      if (turns.halted !== undefined) next.catch(() => {});
      reject(error);
    };
    const context = turns.capture?.();
    const inTurn = (handler: unknown, pass: (outcome: unknown) => void) => (outcome: unknown) => {
      turns.outstanding--;
      turns.take(() => {
        if (typeof handler === "function") return turns.run(() => handler(outcome), resolve, fail);
        pass(outcome);
        turns.release();
      }, context);
    };
    then.call(turns.followed(promise as Promise<unknown>), inTurn(onValue, resolve), inTurn(onError, reject));
    turns.outstanding++;
    return next;
  }

  #finally(promise: unknown, onEnd: unknown): Promise<unknown> {
    if (typeof onEnd !== "function") return this.#then(promise, undefined, undefined);
    const handler = (): unknown => andThen(onEnd(), (result) => Promise.resolve(result).then(() => promise));
    return this.#then(promise, handler, handler);
  }
}
