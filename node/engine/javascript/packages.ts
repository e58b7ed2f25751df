// Loads the packages of a k6 script or an Artillery processor in a thread, and passes what they throw to their VU.

import { compileFunction } from "node:vm";
import { orElse } from "../../common/or-else.ts";
import { MAX_ORIGINS, PACKAGE_SOCKETS, UNCOUNTED_WRITES } from "../../metrics/series/series.ts";
import type { Refusal } from "../../net/guard.ts";
import { destinationRulesOf } from "../../net/network.ts";
import { preloadTls } from "../../net/socket.ts";
import type { Plan } from "../../plan/types.ts";
import type { Recorder } from "../recording/recorder.ts";
import type { Gate } from "../session/gate.ts";
import { reservedTags, seriesKey } from "../session/keys.ts";
import type { TargetList } from "../session/targets.ts";
import { fetchFor } from "./fetch.ts";
import { hasRequests, observeHttpClients, recordUnreached } from "./http-clients.ts";
import { NodeModules, type Surroundings, TIMERS } from "./node-modules.ts";
import { Connections, INTERRUPTED, type Owner, owners, type RequestSender } from "./owners.ts";
import { addonText, type PackageBundle, packageOf, REFUSE_ADDON } from "./package-bundle.ts";
import { hookSockets } from "./socket-hooks.ts";
import { currentOwner, type PackageSocket, type SocketSite, useSite } from "./sockets.ts";
import { bundleStackOf } from "./stacks.ts";
import { SharedVariables } from "./variables.ts";

const FILENAME = "loadswarm-packages";
const STACK_FRAME = /loadswarm-packages:(\d+):\d+\)?$/gm;
/** Enough frames to get from a socket, through Node's modules, to the package that has opened it. */
const CALLER_FRAMES = 60;

/** The scenario or phase that the thread runs. */
export interface PackageScope {
  readonly plan: Plan;
  readonly context: {
    readonly gate: Gate;
    readonly targets: TargetList;
    readonly arena: { readonly series: Recorder };
  };
  recordRefusal(origin: string, refusal: Refusal): unknown;
}

/** The packages of the latest run. A sandbox has one run, so only tests make several. */
let latest: Packages | undefined;

/** It is also the owner of what belongs to no VU, such as a connection that a package opens while it is loaded. */
export class Packages implements Owner, SocketSite {
  readonly connections = new Connections();
  readonly timerFunctions = TIMERS;
  network: SocketSite["network"];
  /** Set this to learn that code outside any VU waits for a connection while it is loaded. */
  onInitBlocked?: (error: Error) => void;
  readonly #bundle: PackageBundle;
  readonly #surroundings: Surroundings;
  readonly #variables: SharedVariables;
  readonly #modules: NodeModules;
  readonly #loaders: Readonly<Record<string, () => unknown>>;
  /** Maps each origin to the handle of its counter of writes outside `measure`. */
  readonly #uncounted = new Map<string, number>();
  readonly #senders = new Map<PackageScope, RequestSender>();
  #scope: PackageScope | null = null;
  #sender: RequestSender | null = null;
  #refusedAddon: Error | null = null;

  constructor(bundle: PackageBundle, surroundings: Surroundings) {
    this.#bundle = bundle;
    this.#surroundings = surroundings;
    this.#variables = new SharedVariables(surroundings.env);
    this.#modules = new NodeModules({ ...surroundings, env: this.#variables.env }, () => this.caller());
    useSite(this);
    if (latest === undefined) patchThread();
    // oxlint-disable-next-line typescript/no-this-alias
    latest = this;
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

  /** Returns the `process` that packages have. */
  get process(): object {
    return this.#modules.globals["process"] as object;
  }

  /** Returns the exports of a package, and loads it if this is the first use. */
  load(key: string): unknown {
    this.#refusedAddon = null;
    try {
      return this.#variables.loading(key, () => owners.run(this, this.#loaders[key]!));
    } catch (error) {
      // A package may catch our error, try other builds of its addon, and then throw an error that says less.
      throw this.#refusedAddon ?? error;
    }
  }

  /** Loads all packages, so that no iteration waits for one. The code that imports a package gets its error. */
  preload(): void {
    for (const key of Object.keys(this.#loaders)) orElse(() => this.load(key), null);
    if (this.#bundle.sendsHttp !== true) return;
    // Node loads the classes of fetch at their first use.
    void new Response("");
    preloadTls();
  }

  /** Called when a VU of the scope begins. From then on, the sockets that belong to no VU may connect. */
  activate(scope: PackageScope, senderOf: () => RequestSender): void {
    if (scope === this.#scope) return;
    if (scope.context.arena.series !== this.#scope?.context.arena.series) this.#uncounted.clear();
    this.#scope = scope;
    this.#sender = this.#senders.getOrInsertComputed(scope, senderOf);
    this.network ??= destinationRulesOf(scope.plan);
    this.connections.activate(scope.context.gate);
  }

  sender(): RequestSender | null {
    return this.#sender;
  }

  /** Ends what belongs to no VU. */
  close(): void {
    for (const { session } of this.#senders.values()) session.abortCalls();
    this.connections.close();
  }

  onConnect(): void {
    const series = this.#scope?.context.arena.series;
    series?.add(series.intern(seriesKey(PACKAGE_SOCKETS, []), "counter"), 1);
  }

  onDial(origin: string): void {
    // A script's list has every origin, and records those that it is asked about. A client reports its request, which has
    // an origin of its own, only after it has asked for the connection.
    process.nextTick(() => hasRequests(origin) || this.#scope?.context.targets.has(origin));
  }

  onUnreached(link: PackageSocket, error: Error): void {
    recordUnreached(link, error);
  }

  onUncounted(origin: string): void {
    const series = this.#scope?.context.arena.series;
    if (series === undefined || (this.#uncounted.size >= MAX_ORIGINS && !this.#uncounted.has(origin))) return;
    const intern = (): number =>
      series.intern(seriesKey(UNCOUNTED_WRITES, reservedTags({ origin: series.mask(origin) })), "counter");
    series.add(this.#uncounted.getOrInsertComputed(origin, intern), 1);
  }

  onRefused(origin: string, refusal: Refusal): void {
    this.#scope?.recordRefusal(origin, refusal);
  }

  onUncaught(error: unknown): void {
    if (this.connections.isClosed || error === INTERRUPTED) return;
    this.#surroundings.log({ level: "error", text: `Uncaught ${String(error)}` });
  }

  caller(): string {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = CALLER_FRAMES;
    const running = this.packagesIn(new Error());
    Error.stackTraceLimit = stackTraceLimit;
    const imported = Object.values(this.#bundle.names).map((name) => packageOf(`node_modules/${name}`)!);
    const name = running.findLast((each) => imported.includes(each)) ?? running.at(-1);
    if (name !== undefined) return `the package ${name}`;
    return imported.length === 0 ? "the test" : [...new Set(imported)].join(" or ");
  }

  /** Returns the packages in an error's stack, beginning with the one that made the error. */
  packagesIn(error: Error): string[] {
    const lines = this.#bundle.code.split("\n");
    // The bundler writes the path of each file in a comment above its code.
    return Array.from(bundleStackOf(error).matchAll(STACK_FRAME), ([, line]) =>
      packageOf(lines.findLast((text, i) => i < Number(line) && /^\/\/ \S+$/.test(text)) ?? ""),
    ).filter((name) => name !== null);
  }

  #refuseAddon(who: string): never {
    throw (this.#refusedAddon = new Error(addonText(who)));
  }
}

function patchThread(): void {
  hookSockets(() => latest!.caller());
  observeHttpClients();
  globalThis.fetch = (input, init) => fetchFor(currentOwner(), input, init);
  process.on("uncaughtException", onUncaughtException);
}

function onUncaughtException(error: unknown): void {
  const owner = owners.getStore();
  if (owner === undefined) throw error;
  owner.onUncaught(error);
}
