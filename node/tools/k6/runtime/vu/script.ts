// Holds what all VUs of a script share within one thread: the compiled code, the files and the declared metrics.

import { createRequire } from "node:module";
import { posix } from "node:path";
import { orElse } from "../../../../common/or-else.ts";
import { unpacked } from "../../../../common/packed-json.ts";
import type { Packages } from "../../../../engine/javascript/packages.ts";
import { awaitingStackOf } from "../../../../engine/javascript/stacks.ts";
import { Misses, watchUnset } from "../../../../engine/recording/misses.ts";
import { listingWatcher, missWatcher, type OnMiss } from "../../../../engine/recording/unsent.ts";
import type { LogLine, RunResources } from "../../../../engine/resources.ts";
import type { SessionContext } from "../../../../engine/session/context.ts";
import type { Refusal } from "../../../../net/guard.ts";
import type { CustomMetricType, Plan } from "../../../../plan/types.ts";
import type { Bundle } from "../contract.ts";
import { Program } from "../program/program.ts";
import { MAX_CACHED_ERRORS } from "./limits.ts";
import { type VuOptions, vuOptionsOf } from "./options.ts";

const require = createRequire(import.meta.url);

export interface ScriptSource {
  readonly bundle: Bundle;
  readonly env: Readonly<Record<string, string>>;
  /** The list of the variables that have stayed with the user. */
  readonly unsent?: string;
  /** The script's options, under k6's names. Empty if `isInspected` is true. */
  readonly options: Readonly<Record<string, unknown>>;
  readonly resources: RunResources;
  /** True while the loader runs the init code to learn the script's options, before any run exists. */
  readonly isInspected: boolean;
  readonly missingModules?: Set<string>;
  /** Returns the bytes of a file, or throws. */
  readFile(path: string): Uint8Array;
  /** Receives the serialised rows of each SharedArray that the script builds. */
  onRows?(name: string, file: Uint8Array): void;
}

export interface DeclaredMetric {
  readonly type: CustomMetricType;
  readonly isTime: boolean;
}

interface Host {
  readonly plan: Plan;
  readonly context: SessionContext;
  recordRefusal(origin: string, refusal: Refusal): string;
}

export class Script {
  readonly source: ScriptSource;
  readonly program: Program;
  readonly options: VuOptions;
  /** Null unless the script uses `fetch`, `loadswarm/script` or packages that need Node. */
  readonly packages: Packages | null;
  readonly metrics = new Map<string, DeclaredMetric>();
  readonly sharedArrays = new Map<string, readonly unknown[]>();
  readonly misses = new Misses();
  /** The counters behind `exec.instance`. An "instance" is one load thread here. */
  readonly counts = { iterationsCompleted: 0, iterationsInterrupted: 0, vusActive: 0, vusInitialized: 0 };
  /** True once the init code has run in this thread. */
  isPrepared = false;
  /** True once the script has read a value that only agents have, such as a secret, while it was being inspected. */
  hasReadAgentValue = false;
  /** The latest scope, through which a secret is fetched. The init code has no scope of its own. */
  host: Host | null = null;
  readonly #onMiss: OnMiss;
  readonly #onListing: (() => never) | null;
  #namedVariables: ReadonlySet<string> | undefined;
  #setup: { readonly data: string | null; readonly json: string | null } | null = null;
  readonly #texts = new Map<string, string>();
  readonly #mentions = new Map<string, boolean>();
  readonly #descriptions = new Map<string, string>();
  readonly #warnings = new Set<string>();

  constructor(source: ScriptSource) {
    this.source = source;
    this.program = new Program(source.bundle);
    this.options = vuOptionsOf(source.options);
    this.#onMiss = missWatcher(source.unsent ?? "", this.misses, source.resources);
    this.#onListing = listingWatcher(source.unsent ?? "", this.misses, source.resources);
    this.packages = packagesOf(source, this.#onMiss);
  }

  /**
   * Returns false if the script cannot access this global, so VUs need not create it. A script that can see the global
   * object may access any name, and its compiled code then contains `globals(true)`.
   */
  mayUse(name: string): boolean {
    return this.mentions(name) || this.mentions("globals(true)");
  }

  mentions(word: string): boolean {
    return this.#mentions.getOrInsertComputed(word, () => this.source.bundle.code.includes(word));
  }

  /** Returns a VU's own `__ENV` with these variables. */
  envOf(variables: object): object {
    const env = { ...variables };
    if (this.options.freezesEnv) Object.freeze(env);
    return watchUnset(env, this.#noteUnset, this.#onListing);
  }

  /** Records a read of an unset variable, unless the code names it as `__ENV.NAME`: those are always sent if set. */
  readonly #noteUnset = (name: string): void => {
    this.#namedVariables ??= new Set(
      Array.from(this.source.bundle.code.matchAll(/(?:__ENV|process\.env)\.(\w+)/g), ([, one]) => one!),
    );
    if (!this.#namedVariables.has(name)) this.#onMiss(name, "test");
  };

  /** Returns a new copy of what setup or its latest renewal returned. */
  setupData(): unknown {
    const { setupData } = this.source.resources;
    if (this.#setup?.data !== setupData) this.#setup = { data: setupData, json: unpacked(setupData) };
    return this.#setup.json === null ? undefined : JSON.parse(this.#setup.json);
  }

  /** Returns a file as text. Strings are immutable, so all VUs share one copy. */
  textOf(path: string): string {
    let text = this.#texts.get(path);
    if (text === undefined) {
      const bytes = this.source.readFile(path);
      this.#texts.set(path, (text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString()));
    }
    return text;
  }

  /** Returns the message of something that the script threw, followed by its stack in the user's files. */
  describe(error: unknown): string {
    const stack = stackOf(error);
    let text = stack === null ? undefined : this.#descriptions.get(stack);
    if (text !== undefined) return text;
    text = this.program.describe(error, this.packages);
    if (this.#descriptions.size >= MAX_CACHED_ERRORS) this.#descriptions.clear();
    if (stack !== null) this.#descriptions.set(stack, text);
    return text;
  }

  /** Logs a message only once. Use this for warnings about API usage, which would repeat in every iteration. */
  logOnce(level: LogLine["level"], text: string): void {
    if (this.#warnings.has(text)) return;
    if (this.#warnings.size < MAX_CACHED_ERRORS) this.#warnings.add(text);
    this.source.resources.log({ level, text });
  }
}

function packagesOf(source: ScriptSource, onMiss: OnMiss): Packages | null {
  const { bundle, env, resources, isInspected } = source;
  if (bundle.packages === undefined) return null;
  // Packages see the script's folder as the root and as their working directory. What they find during the inspection
  // is sent to the agents, so they must not find the credentials in the user's home folder.
  const readFile = (path: string): Uint8Array | null => {
    const name = posix.normalize(path.replace(/^(?:[a-z]:)?[/\\]+/i, ""));
    if (isInspected) return orElse(() => source.readFile(name), null);
    const file = [path, name, `./${name}`].find((each) => Object.hasOwn(resources.files, each));
    return file === undefined ? null : source.readFile(file);
  };
  const { Packages } =
    require("../../../../engine/javascript/packages.ts") as typeof import("../../../../engine/javascript/packages.ts");
  return new Packages(bundle.packages, {
    env: isInspected ? env : watchUnset({ ...env }, (name) => onMiss(name, "library")),
    cwd: "/",
    readFile,
    onRefusedWrite: (reason) => resources.abort(reason, "exception"),
    log: (line) => resources.log(line),
  });
}

function stackOf(error: unknown): string | null {
  try {
    return error instanceof Error && typeof error.stack === "string"
      ? `${error.message}\n${error.stack}${awaitingStackOf(error)}`
      : null;
  } catch {
    // The script's own getter threw.
    return null;
  }
}
