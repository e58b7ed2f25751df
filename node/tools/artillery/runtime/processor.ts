// Evaluates a compiled processor once per thread, and maps its errors to positions in the original source files.

import crypto from "node:crypto";
import { createRequire } from "node:module";
import { format, promisify } from "node:util";
import { compileFunction } from "node:vm";
import { LEAST_UPPER_BOUND, originalPositionFor, TraceMap } from "@jridgewell/trace-mapping";
import { withoutColours } from "../../../common/printable.ts";
import { loadEnvFileOf } from "../../../engine/javascript/env-file.ts";
import { fetchFor } from "../../../engine/javascript/fetch.ts";
import { hardenRealm } from "../../../engine/javascript/hardening.ts";
import { type Owner as PackageOwner, owners } from "../../../engine/javascript/owners.ts";
import { headlineOf, isPackageKey, packageOf, SCRIPT_MODULE } from "../../../engine/javascript/package-bundle.ts";
import type { Packages } from "../../../engine/javascript/packages.ts";
import { bundleStackOf, locateFramesWith } from "../../../engine/javascript/stacks.ts";
import { chunksOf } from "../../../engine/javascript/streamed-body.ts";
import type { LogLine } from "../../../engine/resources.ts";
import { ARTILLERY_VERSION } from "../plan/names.ts";
import {
  COMPUTING_MODULES,
  type CompiledProcessor,
  HARMLESS_MODULES,
  HOST,
  type Loose,
  refusedModuleText,
} from "./bundle.ts";
import { type Files, fsModule } from "./files.ts";
import { membersOf, type OnLacking, withLacking } from "./lacking.ts";
import { OwnState } from "./own-state.ts";
import { pathModules } from "./paths.ts";
import { type Measurer, scriptModule } from "./script-module.ts";
import { fill, type TemplateContext } from "./templates.ts";

const require = createRequire(import.meta.url);

/** The virtual user for which processor code runs. `owners` tracks it across timers and promises. */
export interface Owner extends PackageOwner, Measurer {
  /**
   * Maps each pending timer to a `performance.now()` deadline. Until then, a hook that has not called its callback is
   * assumed to be waiting for that timer.
   */
  readonly timers: Map<unknown, number>;
}

/** Returns undefined for the top-level code, and for what that code has started. */
function currentUser(): Owner | undefined {
  const owner = owners.getStore();
  return owner !== undefined && "timers" in owner ? (owner as Owner) : undefined;
}

export interface Surroundings {
  readonly env: Record<string, string>;
  /** The same variables for packages, which list them without a warning. The default is `env`. */
  readonly envOfPackages?: Record<string, string>;
  readonly files: Files;
  log(line: LogLine): void;
  /** Not set while the loader inspects the processor. */
  readonly isOnAgent?: true;
  readonly testRunId?: string;
  readonly onLacking?: OnLacking;
}

/** The longest wait for a processor's function to call its callback, even if timers or WebSockets are still active. */
export const MAX_CALLBACK_WAIT_MS = 600_000;
/** How long a `setInterval` extends the wait for a hook's callback. It needs a limit, as it never ends by itself. */
const MAX_POLLING_MS = 30_000;

export const FILENAME = "artillery-processor";
const STACK_FRAME = /^\s+at (?:async )?(?:(.*) \()?artillery-processor:(\d+):(\d+)\)?$/gm;

/** Node's globals that do no I/O. The processor gets them as parameters, which is much faster than a Proxy lookup. */
const STANDARD_NAMES = `AbortController AbortSignal AggregateError Array ArrayBuffer BigInt BigInt64Array BigUint64Array
  Blob Boolean Buffer DOMException DataView Date Error EvalError Event EventTarget Float32Array Float64Array Function
  Infinity Int16Array Int32Array Int8Array Intl Iterator JSON Map Math NaN Number Object Promise Proxy RangeError
  ReferenceError Reflect RegExp Set String Symbol SyntaxError TextDecoder TextEncoder TypeError URIError URL
  URLSearchParams Uint16Array Uint32Array Uint8Array Uint8ClampedArray WeakMap WeakRef WeakSet atob btoa clearImmediate
  decodeURI decodeURIComponent encodeURI encodeURIComponent escape isFinite isNaN parseFloat parseInt performance
  queueMicrotask setImmediate structuredClone undefined unescape`.split(/\s+/);
/** These globals are read lazily, because Node loads a library on the first access. */
const LAZY_NAMES = `AsyncDisposableStack ByteLengthQueuingStrategy CloseEvent CompressionStream CountQueuingStrategy
  Crypto CryptoKey CustomEvent DecompressionStream DisposableStack ErrorEvent File Float16Array FormData Headers
  MessageEvent ReadableStream Request Response SubtleCrypto SuppressedError Temporal TextDecoderStream TextEncoderStream
  TransformStream URLPattern WritableStream`.split(/\s+/);
/** The members of the global `artillery` that serve plugins or end the process. */
const OF_PLUGINS = "ext extensionEvents globalEvents plugins shutdown suggestedExitCode telemetry".split(" ");

export class Processor {
  /** The exports are complete once `ready` has resolved. */
  exports: Loose = {};
  isReady = false;
  /** Resolves once the processor has loaded, or rejects if its top-level code throws. */
  readonly ready: Promise<void>;
  /** Null unless the processor imports packages that need Node, or `loadswarm/script`. */
  readonly packages: Packages | null;
  readonly ownState = new OwnState();
  readonly #compiled: CompiledProcessor;
  readonly #surroundings: Surroundings;
  readonly #descriptions = new Map<string, string>();
  #map: TraceMap | undefined;

  constructor(compiled: CompiledProcessor, surroundings: Surroundings) {
    this.#compiled = compiled;
    this.#surroundings = surroundings;
    hardenRealm();
    locateFramesWith((stack) => this.#framesOf(stack));
    process.on("unhandledRejection", (error) => this.#onUncaught(error));
    const packages = (this.packages = this.#loadPackages());
    if (packages === null) {
      process.on("uncaughtException", (error) => {
        if (!bundleStackOf(error).includes(FILENAME)) throw error;
        this.#onUncaught(error);
      });
    }
    this.ready = new Promise((resolve, reject) => {
      if (packages !== null) packages.onInitBlocked = reject;
      (packages === null ? this.#evaluate() : owners.run(packages, () => this.#evaluate())).then(resolve, reject);
    });
    this.ready.catch(() => {});
  }

  /** Returns the message of something that was thrown, followed by its stack in the user's files. */
  describe(error: unknown): string {
    if (!(error instanceof Error)) return withoutColours(format("%s", error));
    const stack = `${error.message}\n${bundleStackOf(error)}`;
    if (this.#descriptions.size > 1000) this.#descriptions.clear();
    return this.#descriptions.getOrInsertComputed(stack, () => {
      const frames = this.#framesOf(stack);
      const headline = headlineOf(error, () => this.packages?.packagesIn(error)[0] ?? packageOf(frames[0] ?? ""));
      return [withoutColours(headline), ...frames].join("\n    at ");
    });
  }

  /** Returns the `file:line:column` of an exported function, or "" if its source is not in the bundle. */
  placeOf(name: string): string {
    return this.#descriptions.getOrInsertComputed(name, () => {
      const { code } = this.#compiled;
      const index = code.indexOf(String(this.exports[name]));
      const lines = code.slice(0, index).split("\n");
      return index < 0 ? "" : this.#locate(lines.length, lines.at(-1)!.length);
    });
  }

  #loadPackages(): Packages | null {
    const { packages: bundle, cwd } = this.#compiled;
    if (bundle === undefined) return null;
    const { env, envOfPackages = env, files, log, isOnAgent } = this.#surroundings;
    const { path } = pathModules(cwd);
    const readFile = (given: string): Uint8Array | null => {
      // What a package finds while it is inspected is sent to the agents, so it must not find the user's credentials.
      const isOutside = /^(?:\.|[a-z]:)/i.test(path.relative(cwd, given));
      return !isOnAgent && isOutside ? null : files.read(path.resolve(given));
    };
    const { Packages } =
      require("../../../engine/javascript/packages.ts") as typeof import("../../../engine/javascript/packages.ts");
    return new Packages(bundle, {
      env: envOfPackages,
      cwd,
      readFile,
      log,
      onRefusedWrite: (reason) => files.onRefusedWrite?.(reason),
    });
  }

  #framesOf(stack: string): string[] {
    const frames = Array.from(stack.matchAll(STACK_FRAME), ([, name, line, column]) => {
      const place = this.#locate(Number(line), Number(column) - 1);
      return name === undefined || place === "" ? place : `${name.replace(/^(?:\w+\.)+| \[as .*/g, "")} (${place})`;
    });
    return frames.filter((frame) => frame !== "");
  }

  #locate(line: number, column: number): string {
    const map = (this.#map ??= new TraceMap(this.#compiled.map));
    let found = originalPositionFor(map, { line, column });
    if (found.source === null) found = originalPositionFor(map, { line, column, bias: LEAST_UPPER_BOUND });
    // Skip the modules that the bundler generated. Their names begin with "node:" or "<".
    if (found.source === null || /^(?:node:|<)/.test(found.source)) return "";
    return `${decodeURI(found.source)}:${found.line}:${found.column + 1}`;
  }

  #onUncaught(error: unknown): void {
    const owner = currentUser();
    if (owner === undefined) this.#surroundings.log({ level: "error", text: this.describe(error) });
    else owner.onUncaught(error);
  }

  /** Runs the code in strict mode, so `this` is never the real global object. A Proxy holds undeclared variables. */
  #evaluate(): Promise<void> {
    const paths = pathModules(this.#compiled.cwd);
    const fs = fsModule(this.#surroundings.files, paths);
    const globals = this.#globals(fs);
    // Replace the real `fetch` too, as packages do, so that requests are recorded even if a library reaches the real one.
    if (process.permission !== undefined && this.packages === null) globalThis.fetch = globals["fetch"];
    const scope = new Proxy(globals, { has: () => true });
    const body = `"use strict"; return (async () => {\n${this.#compiled.code}\n})();`;
    const options = { filename: FILENAME, lineOffset: -1 };
    // Check that `body` parses on its own, or it could close the wrapper function and escape the `with` block.
    compileFunction(body, [], options);
    const enclosed = `with (scope) return function (${HOST}, ${STANDARD_NAMES.join(", ")}) { ${body} };`;
    const run = compileFunction(enclosed, ["scope"], options)(scope) as (...values: unknown[]) => Promise<void>;
    const substitutes: Loose = { ...paths, fs, "fs/promises": fs["promises"], process: globals["process"] };
    const host = {
      module: (name: string): unknown => {
        if (isPackageKey(name)) return this.packages!.load(name);
        if (name === SCRIPT_MODULE) return scriptModule(currentUser);
        return (
          substitutes[name] ??
          ([...COMPUTING_MODULES, ...HARMLESS_MODULES].includes(name) ? process.getBuiltinModule(name) : refused(name))
        );
      },
      chunksOf,
      watch: this.ownState.watch,
      // As under Artillery, the members of a default export count as exports.
      done: (exported: Loose): void => {
        this.exports = { __proto__: null, ...exported["default"], ...exported };
        this.isReady = true;
      },
    };
    return run(host, ...STANDARD_NAMES.map((name) => globals[name]));
  }

  #globals(fs: Loose): Loose {
    const { env, log, testRunId = "", onLacking = () => {} } = this.#surroundings;
    const printer =
      (level: LogLine["level"]) =>
      (...args: unknown[]) =>
        log({ level, text: format(...args).replace(/\n$/, "") });
    const [info, error] = [printer("info"), printer("error")];
    const silent = "assert count group groupEnd time timeEnd".split(" ").map((name) => [name, () => {}]);
    const globals: Loose = {
      __proto__: null,
      ...Object.fromEntries(STANDARD_NAMES.map((name) => [name, Reflect.get(globalThis, name)])),
      ...this.#timers(),
      crypto: crypto.webcrypto,
      console: {
        ...Object.fromEntries([...silent, ...["log", "info", "dir", "table", "trace"].map((name) => [name, info])]),
        debug: printer("debug"),
        warn: printer("warn"),
        error,
      },
      artillery: {
        version: ARTILLERY_VERSION,
        testRunId,
        log: info,
        logger: () => ({ log: info }),
        metrics: { event: async (text: unknown) => info(text) },
        util: { template: (value: unknown, context: TemplateContext) => fill(value, context) },
        runtimeOptions: {},
        stash: null,
      },
      process: {
        ...PROCESS,
        env,
        loadEnvFile: loadEnvFileOf(env, fs["readFileSync"]),
        cwd: () => this.#compiled.cwd,
        stdout: { write: info },
        stderr: { write: error },
      },
      fetch: async (input: unknown, init?: RequestInit) => {
        const owner = currentUser();
        if (owner === undefined) throw new Error("fetch works only in the functions of a processor; use `before`");
        return fetchFor(owner, input, init);
      },
      require: (name: string): never => {
        throw new Error(`require("${name}") works only with a name that is written in the code`);
      },
    };
    for (const name of LAZY_NAMES)
      Object.defineProperty(globals, name, { get: () => Reflect.get(globalThis, name), set() {}, configurable: true });
    Object.assign(globals, { global: globals, globalThis: globals, self: globals });
    withLacking(globals["artillery"], "artillery.", OF_PLUGINS, onLacking);
    withLacking(globals["process"], "process.", membersOf(process), onLacking);
    withLacking(globals["console"], "console.", Object.keys(console), onLacking);
    // Unlike the other objects, this one must take a polyfill without a warning, and must fail a test with `in`.
    const get = (_: unknown, name: string | symbol): void => {
      if (typeof name === "string" && Object.hasOwn(globalThis, name)) onLacking(name);
    };
    return Object.setPrototypeOf(globals, new Proxy(Object.create(null), { get }));
  }

  #timers(): Loose {
    // A client queues what it is given, so with packages the timers wait while the run may not send.
    const { setTimeout, setInterval, clearTimeout } = (this.packages?.timerFunctions ??
      globalThis) as typeof globalThis;
    const start =
      (native: typeof setTimeout) =>
      (callback: (...args: unknown[]) => void, delayMs?: number, ...args: unknown[]): NodeJS.Timeout => {
        const timers = currentUser()?.timers;
        const timer: NodeJS.Timeout = native(() => {
          if (native === setTimeout) timers?.delete(timer);
          try {
            callback(...args);
          } catch (error) {
            this.#onUncaught(error);
          }
        }, delayMs);
        const waitMs =
          native !== setTimeout ? MAX_POLLING_MS : Number(delayMs) > MAX_CALLBACK_WAIT_MS ? 0 : MAX_CALLBACK_WAIT_MS;
        timers?.set(timer, performance.now() + waitMs);
        return timer;
      };
    const clear = (timer: NodeJS.Timeout): void => {
      currentUser()?.timers.delete(timer);
      clearTimeout(timer);
    };
    const once = start(setTimeout);
    const pause = (delayMs: number, value: unknown): Promise<unknown> =>
      new Promise((end) => once(end, delayMs, value));
    return {
      setTimeout: Object.assign(once, { [promisify.custom]: pause }),
      setInterval: start(setInterval as typeof setTimeout),
      clearTimeout: clear,
      clearInterval: clear,
    };
  }
}

const PROCESS = {
  argv: [],
  pid: process.pid,
  platform: process.platform,
  arch: process.arch,
  version: process.version,
  versions: { node: process.versions.node },
  hrtime: process.hrtime,
  uptime: () => process.uptime(),
  memoryUsage: () => process.memoryUsage(),
  nextTick: (callback: () => void, ...args: unknown[]) => process.nextTick(callback, ...args),
  // Listeners are ignored, because a thread ends without emitting any process event.
  on() {},
  once() {},
  emitWarning() {},
  exit(code = 0): never {
    throw new Error(`the processor called process.exit(${code})`);
  },
};

/** Returns a stub for a forbidden module. It throws only on use, as a package may import it without using it. */
function refused(name: string): unknown {
  const refuse = (): never => {
    throw new Error(refusedModuleText(name));
  };
  const get = (_: unknown, key: string | symbol): unknown => (key === "__esModule" ? undefined : refuse());
  return new Proxy(function () {}, { get, apply: refuse, construct: refuse, ownKeys: () => ["prototype"] });
}
