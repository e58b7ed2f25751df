// Loads the packages of a k6 script or an Artillery processor in a thread, and passes what they throw to their VU. It holds
// those that the thread's VUs share, and makes each VU's copies of the others.

import type { HeapInfo } from "node:v8";
import { orElse } from "../../common/or-else.ts";
import { MAX_ORIGINS, PACKAGE_SOCKETS, SHARED_PACKAGES, UNCOUNTED_WRITES } from "../../metrics/series/series.ts";
import type { Refusal } from "../../net/guard.ts";
import { authoritiesOf, destinationRulesOf } from "../../net/network.ts";
import { preloadTls } from "../../net/socket.ts";
import { trust, trustSystem } from "../../net/system-trust.ts";
import type { Plan } from "../../plan/types.ts";
import type { Recorder } from "../recording/recorder.ts";
import type { RunResources } from "../resources.ts";
import type { Gate } from "../session/gate.ts";
import { reservedTags, seriesKey } from "../session/keys.ts";
import type { TargetList } from "../session/targets.ts";
import { fetchFor } from "./fetch.ts";
import { hasRequests, observeHttpClients, recordUnreached } from "./http-clients.ts";
import { NodeModules, type Surroundings } from "./node-modules.ts";
import { Connections, INTERRUPTED, type Owner, owners, type RequestSender } from "./owners.ts";
import {
  addonText,
  isModuleKey,
  isPackageKey,
  type PackageBundle,
  packageNamed,
  packageOf,
  REFUSE_ADDON,
} from "./package-bundle.ts";
import { type Loaders, PackageCode } from "./package-code.ts";
import { Sharing } from "./sharing.ts";
import { hookSockets } from "./socket-hooks.ts";
import { currentOwner, type PackageSocket, type SocketSite, useSite } from "./sockets.ts";
import { bundleStackOf } from "./stacks.ts";
import { TIMERS } from "./timers.ts";
import { SharedVariables } from "./variables.ts";
import { routeRealGlobals } from "./vu-globals.ts";
import { type CopySource, VuPackages } from "./vu-packages.ts";

const STACK_FRAME = /loadswarm-packages:(\d+):\d+\)?$/gm;
/** Enough frames to get from a socket, through Node's modules, to the package that has opened it. */
const CALLER_FRAMES = 60;
/**
 * A large buffer takes memory only where it is written to, so a copy's buffers count as far as the process has grown. Up to
 * this size they count anyway, because they may have reused freed memory.
 */
const MIN_TOUCHED_BYTES = 2 ** 20;

/** The scenario or phase that the thread runs. */
export interface PackageScope {
  readonly plan: Plan;
  readonly context: {
    readonly gate: Gate;
    readonly targets: TargetList;
    readonly arena: { readonly series: Recorder };
    readonly resources?: RunResources;
  };
  recordRefusal(origin: string, refusal: Refusal): unknown;
}

/** The owner of a copy that is only measured does nothing. */
const IDLE = { sender: () => null, onUncaught() {}, onRefused() {} };

/** The packages of the latest run. A sandbox has one run, so only tests make several. */
let latest: Packages | undefined;
/** What the thread's `fetch` is for a VU that has not replaced it. */
const thread = { fetch: (input: unknown, init?: RequestInit) => fetchFor(currentOwner(), input, init) };

/** It is also the owner of what belongs to no VU, such as a connection that a package opens while it is loaded. */
export class Packages implements Owner, SocketSite, CopySource {
  readonly connections = new Connections();
  readonly timerFunctions = TIMERS;
  readonly modules: NodeModules;
  readonly sharing: Sharing;
  network: SocketSite["network"];
  /** Set this to learn that code outside any VU waits for a connection while it is loaded. */
  onInitBlocked?: (error: Error) => void;
  readonly #bundle: PackageBundle;
  readonly #surroundings: Surroundings;
  readonly #variables: SharedVariables;
  readonly #code: PackageCode;
  #loaders: Loaders | undefined;
  /** The exports of the packages that cannot be loaded again, and the sockets and timers that they made while loading. */
  readonly #loadedOnce = new Map<string, unknown>();
  #connectionsOfLoadedOnce: Connections | null = null;
  #isMeasuring = false;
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
    const log: Surroundings["log"] = (line) => (this.#isMeasuring ? undefined : surroundings.log(line));
    this.modules = new NodeModules({ ...surroundings, log, env: this.#variables.env }, () => this.caller());
    this.#code = new PackageCode(bundle);
    this.sharing = new Sharing(bundle.copied ?? []);
    useSite(this);
    if (latest === undefined) patchThread();
    // oxlint-disable-next-line typescript/no-this-alias
    latest = this;
  }

  get owner(): Owner {
    return this;
  }

  /** Gives a new VU its copies, until its connections close. */
  copiesFor(ofScript: Record<string, unknown>, connections: Connections): VuPackages {
    const { keys, release } = this.sharing.admit();
    connections.onClose = release;
    return new VuPackages(this, ofScript, keys);
  }

  fetch(owner: Owner, input: unknown, init?: RequestInit): Promise<Response> {
    return owners.run(owner, thread.fetch, input, init);
  }

  /** Returns the exports of a shared package, and loads it if this is the first use. */
  load(key: string): unknown {
    if (this.#loadedOnce.has(key)) return this.#loadedOnce.get(key);
    const require = (name: string): unknown =>
      isPackageKey(name) ? this.#loaders![name]!() : this.modules.require(name);
    const loaders = (this.#loaders ??= this.#code.shared({ ...this.modules.globals, ...this.#givenWith(require) }));
    return this.loading(() => this.#variables.loading(key, () => owners.run(this, loaders[key]!)));
  }

  copy(require: (name: string) => unknown, globals: Record<string, unknown>): Loaders {
    return this.#code.copy(this.#givenWith(require), globals);
  }

  loading(load: () => unknown): unknown {
    this.#refusedAddon = null;
    try {
      return load();
    } catch (error) {
      // A package may catch our error, try other builds of its addon, and then throw an error that says less.
      throw this.#refusedAddon ?? error;
    }
  }

  /**
   * Loads all packages, so that no iteration waits for their code to be compiled. The code that imports a package gets its
   * error. With `liveMemory`, which returns the thread's memory without garbage, the copies are measured too.
   */
  preload(liveMemory?: () => HeapInfo): void {
    const { names, copied = [] } = this.#bundle;
    for (const key of Object.keys(names))
      if (!copied.includes(key))
        orElse(() => (isModuleKey(key) ? this.modules.require(names[key]!) : this.load(key)), null);
    if (liveMemory !== undefined && copied.length > 0) this.#measure(copied, liveMemory);
    if (this.#bundle.sendsHttp !== true) return;
    // Node loads the classes of fetch at their first use.
    void new Response("");
    preloadTls();
  }

  /** Called when a VU of the scope begins. From then on, the sockets that belong to no VU may connect. */
  activate(scope: PackageScope, senderOf: () => RequestSender): void {
    if (this.sharing.unrecorded.length > 0) this.#recordShared(scope.context.arena.series);
    if (scope === this.#scope) return;
    if (scope.context.arena.series !== this.#scope?.context.arena.series) this.#uncounted.clear();
    this.#scope = scope;
    this.#sender = this.#senders.getOrInsertComputed(scope, senderOf);
    this.network ??= destinationRulesOf(scope.plan);
    this.connections.activate(scope.context.gate);
    this.#connectionsOfLoadedOnce?.activate(scope.context.gate);
  }

  /** Lets packages trust the authorities that requests trust. Parsing them takes time, so it waits for the first use of TLS. */
  trustAuthorities(): void {
    trustSystem();
    const resources = this.#scope?.context.resources;
    trust((resources && authoritiesOf(resources)) ?? []);
  }

  sender(): RequestSender | null {
    return this.#sender;
  }

  /** Ends what belongs to no VU. */
  close(): void {
    for (const { session } of this.#senders.values()) session.abortCalls();
    this.connections.close();
    this.#connectionsOfLoadedOnce?.close();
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
    const imported = Object.entries(this.#bundle.names).flatMap(([key, name]) =>
      key.startsWith("npm:table:") ? [] : packageNamed(name),
    );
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

  /** Returns the variables that the bundle has beside the globals. */
  #givenWith(require: (name: string) => unknown): Record<string, unknown> {
    return {
      require: (name: string) => (name.endsWith(".node") ? this.#refuseAddon(this.caller()) : require(name)),
      __dirname: "/",
      __filename: "/packages.js",
      [REFUSE_ADDON]: (name: string) => this.#refuseAddon(`the package ${name}`),
    };
  }

  /** Loads each copied package twice for no VU. The first copy has the code compiled, and the second shows its size. */
  #measure(keys: readonly string[], liveMemory: () => HeapInfo): void {
    const [first, second] = [0, 1].map(() => {
      const packages = new VuPackages(this, {}, keys);
      const owner = { ...IDLE, connections: new Connections(), variables: { ...this.#variables.env }, packages };
      const loads = (key: string): boolean =>
        orElse(() => owners.run(owner, () => [packages.load(key)]), null) !== null;
      return { owner, packages, loads };
    });
    this.#isMeasuring = true;
    const loadable = keys.filter(first!.loads);
    let before = liveMemory();
    for (const key of keys) {
      const residentBytes = process.memoryUsage.rss();
      if (!second!.loads(key) && loadable.includes(key)) {
        this.sharing.share(key, "second_load");
        this.#loadedOnce.set(key, first!.packages.load(key));
      }
      const touchedBytes = Math.max(MIN_TOUCHED_BYTES, process.memoryUsage.rss() - residentBytes);
      const after = liveMemory();
      const bufferBytes = Math.min(touchedBytes, after.external_memory - before.external_memory);
      this.sharing.setSize(key, after.used_heap_size - before.used_heap_size + Math.max(0, bufferBytes));
      before = after;
    }
    this.#isMeasuring = false;
    second!.owner.connections.close();
    if (this.#loadedOnce.size === 0) first!.owner.connections.close();
    else this.#connectionsOfLoadedOnce = first!.owner.connections;
  }

  #recordShared(series: Recorder): void {
    for (const { key, reason } of this.sharing.unrecorded.splice(0)) {
      const tags = reservedTags({ package: packageNamed(this.#bundle.names[key]!), reason });
      series.add(series.intern(seriesKey(SHARED_PACKAGES, tags), "counter"), 1);
    }
  }

  #refuseAddon(who: string): never {
    throw (this.#refusedAddon = new Error(addonText(who)));
  }
}

function patchThread(): void {
  hookSockets(
    () => latest!.caller(),
    () => latest!.trustAuthorities(),
  );
  observeHttpClients();
  routeRealGlobals(thread);
  process.on("uncaughtException", onUncaughtException);
}

function onUncaughtException(error: unknown): void {
  const owner = owners.getStore();
  if (owner === undefined) throw error;
  owner.onUncaught(error);
}
