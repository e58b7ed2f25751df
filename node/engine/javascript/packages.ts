// Loads the packages of a k6 script or an Artillery processor in a thread, and passes what they throw to their VU.

import { compileFunction } from "node:vm";
import { orElse } from "../../common/or-else.ts";
import { PACKAGE_SOCKETS } from "../../metrics/series/series.ts";
import type { Refusal } from "../../net/guard.ts";
import type { Recorder } from "../recording/recorder.ts";
import type { Gate } from "../session/gate.ts";
import { seriesKey } from "../session/keys.ts";
import type { TargetList } from "../session/targets.ts";
import { NodeModules, type Surroundings, TIMERS } from "./node-modules.ts";
import { Connections, type Owner, owners } from "./owners.ts";
import { addonText, type PackageBundle, packageOf, REFUSE_ADDON } from "./package-bundle.ts";
import { ownSockets, type SocketSite } from "./sockets.ts";
import { bundleStackOf } from "./stacks.ts";

const FILENAME = "loadswarm-packages";
const STACK_FRAME = /loadswarm-packages:(\d+):\d+\)?$/gm;
/** Enough frames to get from a socket, through Node's modules, to the package that has opened it. */
const CALLER_FRAMES = 60;

/** The scenario or phase that the thread runs. */
export interface PackageScope {
  readonly context: {
    readonly gate: Gate;
    readonly targets: TargetList;
    readonly arena: { readonly series: Recorder };
  };
  recordRefusal(origin: string, refusal: Refusal): unknown;
}

let isWatching = false;

/** It is also the owner of what belongs to no VU, such as a connection that a package opens while it is loaded. */
export class Packages implements Owner, SocketSite {
  readonly connections = new Connections();
  readonly timerFunctions = TIMERS;
  /** Set this to learn that code outside any VU waits for a connection while it is loaded. */
  onInitBlocked?: (error: Error) => void;
  readonly #bundle: PackageBundle;
  readonly #surroundings: Surroundings;
  readonly #modules: NodeModules;
  readonly #loaders: Readonly<Record<string, () => unknown>>;
  #scope: PackageScope | null = null;
  #refusedAddon: Error | null = null;

  constructor(bundle: PackageBundle, surroundings: Surroundings) {
    this.#bundle = bundle;
    this.#surroundings = surroundings;
    // An agent never lets a test reach a cloud's metadata service, so tell the AWS SDK not to look for credentials there.
    const env = new Proxy(surroundings.env, {
      get: (target, name) => (name === "AWS_EC2_METADATA_DISABLED" ? "true" : Reflect.get(target, name)),
    });
    this.#modules = new NodeModules({ ...surroundings, env }, () => this.caller());
    ownSockets(this);
    if (!isWatching) process.on("uncaughtException", onUncaughtException);
    isWatching = true;
    const module = { exports: {} };
    const given = {
      ...this.#modules.globals,
      module,
      require: (name: string) =>
        name.endsWith(".node") ? this.#refuseAddon(this.caller()) : this.#modules.require(name),
      __dirname: "/",
      __filename: "/packages.js",
      [REFUSE_ADDON]: (name: string) => this.#refuseAddon(`the package ${name}`),
    };
    // The inner function lets the bundle declare a variable that has the name of a parameter.
    const body = `(() => {${bundle.code}\n})();`;
    compileFunction(body, Object.keys(given), { filename: FILENAME })(...Object.values(given));
    this.#loaders = module.exports;
  }

  get owner(): Owner {
    return this;
  }

  /** Returns the exports of a package, and loads it if this is the first use. */
  load(key: string): unknown {
    this.#refusedAddon = null;
    try {
      return owners.run(this, this.#loaders[key]!);
    } catch (error) {
      // A package may catch our error, try other builds of its addon, and then throw an error that says less.
      throw this.#refusedAddon ?? error;
    }
  }

  /** Loads all packages, so that no iteration waits for one. The code that imports a package gets its error. */
  preload(): void {
    for (const key of Object.keys(this.#loaders)) orElse(() => this.load(key), null);
  }

  /** Called when a VU of the scope begins. From then on, the sockets that belong to no VU may connect. */
  activate(scope: PackageScope): void {
    if (scope === this.#scope) return;
    this.#scope = scope;
    this.connections.activate(scope.context.gate);
  }

  onConnect(): void {
    const series = this.#scope?.context.arena.series;
    series?.add(series.intern(seriesKey(PACKAGE_SOCKETS, []), "counter"), 1);
  }

  onDial(origin: string): void {
    // A script's list has every origin, and records those that it is asked about.
    this.#scope?.context.targets.has(origin);
  }

  onRefused(origin: string, refusal: Refusal): void {
    this.#scope?.recordRefusal(origin, refusal);
  }

  onUncaught(error: unknown): void {
    if (!this.connections.isClosed) this.#surroundings.log({ level: "error", text: `Uncaught ${String(error)}` });
  }

  caller(): string {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = CALLER_FRAMES;
    const stack = bundleStackOf(new Error());
    Error.stackTraceLimit = stackTraceLimit;
    const lines = this.#bundle.code.split("\n");
    // The bundler writes the path of each file in a comment above its code.
    const running = Array.from(stack.matchAll(STACK_FRAME), ([, line]) =>
      packageOf(lines.findLast((text, i) => i < Number(line) && /^\/\/ \S+$/.test(text)) ?? ""),
    ).filter((name) => name !== null);
    const imported = Object.values(this.#bundle.names).map((name) => packageOf(`node_modules/${name}`)!);
    const name = running.findLast((each) => imported.includes(each)) ?? running.at(-1);
    if (name !== undefined) return `the package ${name}`;
    return imported.length === 0 ? "the test" : [...new Set(imported)].join(" or ");
  }

  #refuseAddon(who: string): never {
    throw (this.#refusedAddon = new Error(addonText(who)));
  }
}

function onUncaughtException(error: unknown): void {
  const owner = owners.getStore();
  if (owner === undefined) throw error;
  owner.onUncaught(error);
}
