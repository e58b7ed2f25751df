// Provides Node's modules and globals to packages. Most are the real ones. The others would reach the agent's machine,
// which is not the user's, or would get past the lease.

import { Console } from "node:console";
import type * as Fs from "node:fs";
import { isBuiltin } from "node:module";
import { posix, win32 } from "node:path";
import { Writable } from "node:stream";
import { fileURLToPath } from "node:url";
import { callbackify } from "node:util";
import type { LogLine } from "../resources.ts";
import { loadEnvFileOf } from "./env-file.ts";
import { FILE_WRITES, isFileWrite } from "./file-writes.ts";
import { REFUSED_MODULES } from "./package-bundle.ts";
import { PROMISED_TIMERS, TIMERS } from "./timers.ts";

type Exports = Record<string, unknown>;

/** What packages see of the test. */
export interface Surroundings {
  readonly env: Record<string, string | undefined>;
  /** The working directory, in the form of the machine that has published the test. */
  readonly cwd: string;
  /** Returns a file that was sent with the run, or null. */
  readFile(path: string): Uint8Array | null;
  /** Called before a write is refused. A package may catch the error, but what it wanted to keep is lost anyway. */
  onRefusedWrite?(reason: string): void;
  log(line: LogLine): void;
}

export class NodeModules {
  /** The globals that packages get instead of the real ones. */
  readonly globals: Exports;
  readonly #substitutes: Readonly<Record<string, () => unknown>>;
  readonly #made = new Map<string, unknown>();

  /** `caller` returns words for the package whose code is running. */
  constructor(surroundings: Surroundings, caller: () => string) {
    const { env, cwd } = surroundings;
    const streamOf = (level: LogLine["level"]): Writable =>
      new Writable({
        write(chunk: Buffer, _, done) {
          surroundings.log({ level, text: chunk.toString().replace(/\n$/, "") });
          done();
        },
      });
    const [stdout, stderr] = [streamOf("info"), streamOf("error")];
    const loadEnvFile = loadEnvFileOf(env, (path) => (this.require("fs") as typeof Fs).readFileSync(path as string));
    const getBuiltinModule = this.require;
    const ownProcess = processOf({ env, cwd: () => cwd, stdout, stderr, getBuiltinModule, loadEnvFile }, caller);
    const ownConsole = Object.assign(new Console({ stdout, stderr }), {
      Console,
      warn: new Console(streamOf("warn")).log,
    });
    const refusing = (module: string, name: string) =>
      function (): never {
        throw new Error(
          `A test cannot start a process or a thread, but ${caller()} calls ${name} of ${module}. Do that work ` +
            "before the test and pass its result with -e, or use a package that needs no other program.",
        );
      };
    const refused = REFUSED_MODULES.map((module) => {
      const get = (_: unknown, name: string | symbol): unknown =>
        typeof name === "string" && name !== "__esModule" && name !== "then" ? refusing(module, name) : undefined;
      // A bundler's helpers copy the exports that they can list.
      const names = "exec execFile execFileSync execSync fork spawn spawnSync".split(" ");
      return [module, () => new Proxy(Object.fromEntries(names.map((name) => [name, null])), { get })];
    });
    this.globals = { ...TIMERS, process: ownProcess, console: ownConsole };
    this.#substitutes = {
      ...Object.fromEntries(refused),
      console: () => ownConsole,
      process: () => ownProcess,
      fs: () => fsOf(surroundings, caller),
      "fs/promises": () => (this.require("fs") as Exports)["promises"],
      path() {
        const rules = cwd.startsWith("/") ? posix : win32;
        return { ...rules, resolve: (...parts: string[]) => rules.resolve(cwd, ...parts) };
      },
      module: () => ({ ...real("module"), createRequire: () => this.require }),
      timers: () => ({ ...real("timers"), ...TIMERS, promises: this.require("timers/promises") }),
      "timers/promises": () => ({ ...real("timers/promises"), ...PROMISED_TIMERS }),
      worker_threads: () => ({
        ...real("worker_threads"),
        isMainThread: true,
        parentPort: null,
        workerData: null,
        Worker: refusing("worker_threads", "Worker"),
      }),
    };
  }

  /** This is the `require` of packages. Their own files and their dependencies are bundled, and do not get here. */
  readonly require = (specifier: string): unknown => {
    if (!isBuiltin(specifier)) {
      const message = `Cannot find module '${specifier}'. Install it, and require it by a name that is written in the code.`;
      throw Object.assign(new Error(message), { code: "MODULE_NOT_FOUND" });
    }
    const name = specifier.replace(/^node:/, "");
    return this.#made.getOrInsertComputed(name, () => this.#substitutes[name]?.() ?? real(name));
  };
}

function real(name: string): Exports {
  return process.getBuiltinModule(`node:${name}`) as Exports;
}

function processOf(own: Exports, caller: () => string): object {
  const ignored = `on once addListener prependListener prependOnceListener off removeListener removeAllListeners
    setMaxListeners`.split(/\s+/);
  function ignore(this: unknown): unknown {
    return this;
  }
  const values: Exports = {
    ...own,
    // Listeners are ignored, because a thread ends without emitting any process event.
    ...Object.fromEntries(ignored.map((name) => [name, ignore])),
    listeners: () => [],
    listenerCount: () => 0,
    getMaxListeners: () => 0,
    argv: ["node"],
    execArgv: [],
    emitWarning() {},
    exit(code = 0): never {
      throw new Error(`A test cannot end its process, but ${caller()} calls process.exit(${code}).`);
    },
  };
  // Libraries tell Node from a browser by the tag.
  return { ...pick(process, PROCESS_NAMES), ...values, [Symbol.toStringTag]: "process" };
}

const PROCESS_NAMES = `arch config cpuUsage execPath features hrtime memoryUsage nextTick pid platform release title
  uptime version versions`.split(/\s+/);

function pick(source: object, names: readonly string[]): Exports {
  return Object.fromEntries(names.map((name) => [name, Reflect.get(source, name)]));
}

/** SDKs keep caches and ids in these folders of a user, and work without them, as on any read-only machine. */
const OF_SETTINGS = /[\\/](?:\.cache|\.config|\.local|AppData|Library)(?:[\\/]|$)/;

/** Clients look for optional files, such as `~/.pgpass`. They must find them missing, where the sandbox would throw. */
function fsOf({ readFile, onRefusedWrite }: Surroundings, caller: () => string): Exports {
  const pathOf = (given: unknown): string => (given instanceof URL ? fileURLToPath(given) : String(given));
  const bytesOf = (given: unknown): Buffer => {
    const path = pathOf(given);
    const bytes = readFile(path);
    // All threads share the bytes, so the caller gets a copy.
    if (bytes !== null) return Buffer.from(bytes);
    const message = `ENOENT: no such file, open '${path}'; if it exists, send it with --include`;
    throw Object.assign(new Error(message), { code: "ENOENT", path });
  };
  const stat = (given: unknown): object => ({
    size: bytesOf(given).length,
    isFile: () => true,
    isDirectory: () => false,
  });
  const functions: Record<string, (given: unknown, options?: unknown) => unknown> = {
    readFile(given, options) {
      const encoding = typeof options === "string" ? options : Object(options).encoding;
      return encoding ? bytesOf(given).toString(encoding) : bytesOf(given);
    },
    stat,
    lstat: stat,
    access: (given) => void bytesOf(given),
  };
  const promises = { ...real("fs/promises") };
  const fs: Exports = { ...real("fs"), promises, existsSync: (given: unknown) => readFile(pathOf(given)) !== null };
  for (const [name, sync] of Object.entries(functions)) {
    const later = async (given: unknown, options?: unknown): Promise<unknown> => sync(given, options);
    fs[`${name}Sync`] = sync;
    fs[name] = callbackify(later);
    promises[name] = later;
  }
  for (const name of [...FILE_WRITES, "open"]) {
    const refusing =
      (original: unknown) =>
      (...args: unknown[]): unknown => {
        // A logger writes to the standard streams by their descriptors.
        const isToFile = isFileWrite(name, args[1]) && args[0] !== 1 && args[0] !== 2;
        if (!isToFile) return (original as (...args: unknown[]) => unknown)(...args);
        const reason = `a test cannot write files, but ${caller()} calls fs.${name}; print what it would write with console.log`;
        if (!OF_SETTINGS.test(String(args[0]))) onRefusedWrite?.(reason);
        throw Object.assign(new Error(reason), { code: "EROFS" });
      };
    for (const key of [name, `${name}Sync`]) if (key in fs) fs[key] = refusing(fs[key]);
    const promising = refusing(promises[name]);
    if (name in promises) promises[name] = async (...args: unknown[]) => promising(...args);
  }
  return fs;
}
