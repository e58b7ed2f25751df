// A VU of a script: its own instance of the code, its event loop, its session, and its tags and cookies.

import { Actor } from "../../../../common/actor.ts";
import { Connections, INTERRUPTED, type RequestSender } from "../../../../engine/javascript/owners.ts";
import type { VuPackages } from "../../../../engine/javascript/vu-packages.ts";
import { unwatched } from "../../../../engine/recording/misses.ts";
import type { Sampler } from "../../../../engine/recording/sampler.ts";
import { nameOfCall } from "../../../../engine/session/measured-call.ts";
import { Session } from "../../../../engine/session/session.ts";
import type { Refusal } from "../../../../net/guard.ts";
import { CookieJar } from "../../../../protocols/http/cookies.ts";
import { ASYNC_MARK, type VuHost } from "../contract.ts";
import type { Instance } from "../program/program.ts";
import { CANCELLED, EventLoop, type LoopOwner } from "./event-loop.ts";
import { MAX_WAITING_HANDLERS } from "./limits.ts";
import { METADATA, metadataOf } from "./metadata.ts";
import type { Scope } from "./scope.ts";
import type { Script } from "./script.ts";
import type { TagSet } from "./tags.ts";

/** How the init code, an iteration or a phase has ended. */
export type Outcome =
  | { readonly kind: "returned"; readonly result: unknown }
  /** The text describes an exception, with its place in the user's files. */
  | { readonly kind: "threw"; readonly text: string; readonly isOfPromise?: boolean; readonly result?: unknown }
  /** The whole run must stop. The text is the reason. */
  | { readonly kind: "aborted"; readonly text: string }
  /** The allow-list refused a host, and the session has counted the iteration as dropped. */
  | { readonly kind: "refused"; readonly text: string };

export interface Listener {
  onOutcome(outcome: Outcome): void;
  interrupt?(): void;
}

/** What an iteration has open in a browser. */
export interface BrowserVisit {
  /** Records what is left, before the iteration counts as ended. */
  finish(outcome: Outcome): Promise<void>;
  close(): void;
}

/** Creates a VU's built-in modules and globals. It is injected, as files in this folder may not import the modules. */
export interface Builtins {
  moduleOf(specifier: string, vu: Vu): Record<string, unknown>;
  addGlobals(vu: Vu): void;
  senderOf(scope: Scope, session: Session, vu: Vu | null): RequestSender;
}

/** A script is taken to have promises if its compiled code has one of these words. */
const SIGNS_OF_PROMISES = ["Promise", ASYNC_MARK, "k6/experimental/", "k6/secrets", "subtle"];
const RETURNED: Outcome = { kind: "returned", result: undefined };
const OUTSIDE_ITERATION =
  "A package's listener was ended, because it ran outside an iteration. Wrap it in handler() of loadswarm/script.";

export class Vu implements VuHost, LoopOwner {
  readonly script: Script;
  /** The value of `__VU`. It is 0 while the script is loaded, and in `setup`, `teardown` and `handleSummary`. */
  readonly id: number;
  readonly globals: Record<string, unknown>;
  readonly loop: EventLoop;
  readonly connections: Connections | null;
  readonly packages: VuPackages | null;
  readonly follow: VuHost["follow"];
  /** `activate` sets `scope`, `session` and `tags` after the init code. Until then, the VU cannot send or record. */
  scope: Scope | null = null;
  session: Session | null = null;
  tags: TagSet | null = null;
  /** The path of the current group, such as `::shop::pay`. */
  group = "";
  /** This has the rows of SharedArrays that the init code has read, which every iteration may use. */
  readonly initActor = new Actor();
  /** The value of `__ITER`, or -1 before the first iteration. */
  iteration = -1;
  iterationInScenario = -1;
  iterationInTest = -1;
  isInit = true;
  /** A muted VU logs nothing. */
  isMuted = false;
  /** The VU's cookie jar, or null while the VU has no cookies. */
  cookies: CookieJar | null = null;
  visit: BrowserVisit | null = null;
  readonly #builtins: Builtins;
  readonly #instance: Instance;
  readonly #modules: Record<string, Record<string, unknown>> = {};
  /** Most scripts have no promises, and their iterations end without waiting for Node to report a rejection. */
  readonly #awaitsRejections: boolean;
  #listener: Listener | null = null;
  /** The exported function that was called last. */
  #fn: unknown;
  #sampler: Sampler | null = null;
  #sender: RequestSender | null = null;
  /** `__ENV` as the init code left it, without the variables of any scenario. */
  #env: unknown;

  constructor(script: Script, id: number, builtins: Builtins) {
    this.script = script;
    this.id = id;
    this.globals = { __VU: id };
    this.connections = script.packages && new Connections();
    if (script.packages !== null) this.follow = (promise) => this.loop.follow(promise);
    this.#builtins = builtins;
    this.#awaitsRejections = id === 0 || SIGNS_OF_PROMISES.some((word) => script.mentions(word));
    builtins.addGlobals(this);
    this.packages = script.packages?.copiesFor(this.globals, this.connections!) ?? null;
    this.#instance = script.program.instantiate(this);
    this.loop = new EventLoop(this.#instance, this);
  }

  get exports(): Record<string, unknown> {
    return this.#instance.exports;
  }

  get missingModules(): Set<string> | undefined {
    return this.script.source.missingModules;
  }

  /** True while the init code, an iteration or a phase is under way. */
  get isRunning(): boolean {
    return this.#listener !== null;
  }

  get variables(): Record<string, string | undefined> {
    return unwatched(Object(this.globals.__ENV));
  }

  sender(): RequestSender | null {
    return this.#sender;
  }

  get #mayRecord(): boolean {
    return this.#listener !== null || this.connections?.isClosed === false;
  }

  require(specifier: string): Record<string, unknown> {
    if (Object.hasOwn(this.#modules, specifier)) return this.#modules[specifier]!;
    return (this.#modules[specifier] = this.#builtins.moduleOf(specifier, this));
  }

  /** Runs the init code. The listener may be called before this method returns. */
  init(listener: Listener): void {
    this.#listener = listener;
    this.loop.runInit(this.#awaitsRejections);
  }

  /**
   * Ends the init context, and lets the VU send and record. As in k6, a later scenario that takes the VU gets its
   * variables and cookies, but not the tags, the metadata or the `env` of the earlier one.
   */
  activate(scope: Scope, session: Session): void {
    if (this.isInit) this.#env = this.globals.__ENV;
    METADATA.delete(this);
    this.group = "";
    this.isInit = false;
    this.scope = scope;
    this.session = session;
    this.tags = scope.tags;
    if (this.connections !== null) {
      const { senderOf } = this.#builtins;
      this.#sender = senderOf(scope, session, this);
      this.script.packages!.activate(scope, () => senderOf(scope, new Session(scope.context, 0), null));
      this.connections.activate(scope.context.gate);
    }
    this.#sampler = scope.context.arena.series.sampler;
    if (this.#sampler !== null) this.#sampler.customMetrics = this.script.metrics;
    if (this.#env === undefined) return;
    const own = scope.scenario?.env ?? {};
    this.globals.__ENV =
      Object.keys(own).length === 0 ? this.#env : this.script.envOf({ ...unwatched(Object(this.#env)), ...own });
    if (this.script.options.freezesEnv) Object.freeze(this.variables);
  }

  /** Calls an exported function within `group`. The listener may be called before this method returns. */
  run(name: string, argument: unknown, group: string, listener: Listener): void {
    this.#listener = listener;
    if (!this.script.options.noCookiesReset) this.cookies = null;
    // An interrupted iteration may have left the VU in a group.
    if (group !== this.group && this.tags !== null) this.enterGroup(group);
    const fn = (this.#fn = this.exports[name]);
    if (typeof fn === "function") this.loop.run(fn as (argument: unknown) => unknown, argument, this.#awaitsRejections);
    else this.onThrown(new TypeError(`The script exports no function "${name}".`));
  }

  enterGroup(path: string): void {
    this.group = path;
    this.tags = this.tags!.with("group", path);
  }

  /** Returns the current tags, or throws if the script may not record now. `use` names the call for the message. */
  tagsFor(use: string): TagSet {
    if (this.#listener === null) throw CANCELLED;
    return this.tagsToRecord(use);
  }

  /** Adds the tag `call` for a request inside `measure`. */
  withCall(tags: TagSet): TagSet {
    return this.session?.isMeasuring === true ? tags.with("call", nameOfCall() ?? tags.get("call") ?? "") : tags;
  }

  /** Like `tagsFor`, for a check or a metric. A package's listener may record those between two iterations. */
  tagsToRecord(use: string): TagSet {
    if (!this.#mayRecord) throw CANCELLED;
    if (this.#sampler !== null) this.#sampler.metadata = metadataOf(this, this.#sampler);
    if (this.tags !== null) return this.tags;
    throw new Error(`${use} in the init context is not supported`);
  }

  jar(): CookieJar {
    return (this.cookies ??= new CookieJar());
  }

  log(level: "debug" | "info" | "warn" | "error", text: string): void {
    if (!this.isMuted && this.#mayRecord) this.script.source.resources.log({ level, text });
  }

  /** Stops the script without telling the listener. The caller must abort the VU's requests. */
  interrupt(): void {
    this.#listener = null;
    this.#closeVisit();
    this.loop.cancel();
    // A VU whose init code has not ended is never used again.
    if (this.isInit) this.connections?.close();
  }

  /** Ends the iteration, which counts as interrupted. */
  giveUp(): void {
    this.#listener?.interrupt?.();
  }

  /** Stops the script and reports `outcome`. If the script is on the stack, the caller must throw the returned error. */
  halt(outcome: Outcome): Error {
    this.loop.cancel();
    this.#end(outcome);
    return CANCELLED;
  }

  unsupported(error: Error): void {
    this.halt({ kind: "aborted", text: this.script.describe(error) });
  }

  onDrained(result: unknown): void {
    this.#end(result === undefined ? RETURNED : { kind: "returned", result });
  }

  onThrown(error: unknown, isOfPromise = false, result?: unknown): void {
    const text = this.script.describe(error);
    // If a function returns the promise of a package without awaiting it, the function is all that is known.
    const hasNoPlace = this.connections !== null && typeof this.#fn === "function" && !text.includes("\n    at ");
    const place = hasNoPlace ? this.script.program.placeOf(this.#fn) : "";
    this.#end({ kind: "threw", text: place === "" ? text : `${text}\n    at ${place}`, isOfPromise, result });
  }

  onStrayRejection(error: unknown): void {
    this.#recordStray(`Uncaught (in promise) ${this.script.describe(error)}`);
  }

  #recordStray(text: string): void {
    if (this.scope !== null) this.scope.recordException(text, this.session?.actor);
    else if (!this.isMuted) this.script.source.resources.log({ level: "error", text });
  }

  onUncaught(error: unknown): void {
    if (this.connections!.isClosed || error === INTERRUPTED) return;
    if (error === CANCELLED) return this.script.logOnce("warn", OUTSIDE_ITERATION);
    if (this.loop.failWith(error)) return;
    this.#recordStray(`Uncaught ${this.script.describe(error)}`);
  }

  onRefused(origin: string, refusal: Refusal): void {
    if (!this.connections!.isClosed) this.refuse(origin, refusal);
  }

  /** Counts a host that the allow-list has refused, and drops the iteration. */
  refuse(origin: string, refusal: Refusal): void {
    if (this.scope === null) return;
    const text = this.scope.recordRefusal(origin, refusal);
    if (!this.isRunning) return;
    this.session!.drop(origin);
    this.halt({ kind: "refused", text });
  }

  onInitBlocked(error: Error): void {
    this.loop.failWith(error);
  }

  onHandlerDropped(): void {
    const text = `Calls of a handler are dropped, because ${MAX_WAITING_HANDLERS} wait for the next iteration of their VU.`;
    this.script.logOnce("warn", text);
  }

  #closeVisit(): void {
    this.visit?.close();
    this.visit = null;
  }

  #end(outcome: Outcome): void {
    const { visit } = this;
    if (visit === null || outcome.kind === "refused" || outcome.kind === "aborted") this.#report(outcome);
    else void visit.finish(outcome).then(() => this.visit === visit && this.#report(outcome));
  }

  #report(outcome: Outcome): void {
    this.#closeVisit();
    const listener = this.#listener;
    this.#listener = null;
    if (this.#sampler !== null) {
      this.#sampler.metadata = metadataOf(this, this.#sampler);
      this.#sampler.iterationTags = this.tags!.tags;
    }
    listener?.onOutcome(outcome);
  }
}

/** Runs the init code or a function of a VU, and resolves with how that ended. */
export function outcomeOf(start: (listener: Listener) => void): Promise<Outcome> {
  return new Promise((resolve) => start({ onOutcome: resolve }));
}
