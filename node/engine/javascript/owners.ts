// Says on whose behalf the code of a package runs, and holds back what that code sends while the run may send nothing.

import { AsyncLocalStorage } from "node:async_hooks";
import type { Refusal } from "../../net/guard.ts";
import type { Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import type { Gate } from "../session/gate.ts";
import type { CallSeries } from "../session/measured-call.ts";
import type { Operation } from "../session/operation.ts";
import type { Session } from "../session/session.ts";

/** A VU for which code runs. `owners` follows it through timers, promises and the events of sockets. */
export interface Owner {
  /** Null if the test uses no package. */
  readonly connections: Connections | null;
  /** What packages see as `process.env`, if the VU has variables of its own. */
  readonly variables?: Record<string, string | undefined>;
  /** Set if the VU has globals and copies of packages of its own. */
  readonly packages?: { readonly globals: OwnGlobals; readonly dispatcher: unknown } | null;
  /** Returns null while the init code runs. */
  sender(): RequestSender | null;
  /** Called when code throws and nothing catches the error. */
  onUncaught(error: unknown): void;
  /** Called when the allow-list has refused a socket. The code gets an error too, but may catch that. */
  onRefused(origin: string, refusal: Refusal): void;
  /** Called some time after init code has asked for a connection. If that code is still running, it must fail. */
  onInitBlocked?(error: Error): void;
}

/** The globals that a VU's script or packages have set. */
export interface OwnGlobals {
  has(name: PropertyKey): boolean;
  get(name: PropertyKey): unknown;
  set(name: PropertyKey, value: unknown): boolean;
}

/** Makes the requests of `fetch` and of a package's own client those of a VU. */
export interface RequestSender {
  readonly session: Session;
  readonly fetchSettings: Required<Pick<PreparedRequest, "http" | "network" | "timeoutMs">> & {
    /** Returns headers that replace or add to the usual ones. */
    headersFor?(url: URL): Readonly<Record<string, string>>;
  };
  /** True for a user whose functions may send nothing more. */
  readonly hasEnded?: boolean;
  /** Returns what records a request with the VU's present tags. */
  endpointOf(method: string, url: URL): { operation: Operation; onRecorded?: (exchange: Exchange) => void };
  callsOf(name: string): CallSeries;
  /**
   * Keeps the iteration from ending until the returned function is called. `onReturned` is called if that has not happened
   * when the test's own code has ended.
   */
  hold(onReturned?: () => void): () => void;
}

export const owners = new AsyncLocalStorage<Owner>();

/** A `fetch` rejects with this when its iteration is interrupted. That is no error of the test, also if nothing catches it. */
export const INTERRUPTED = Object.assign(new Error("The iteration was interrupted."), { name: "AbortError" });

/** A socket, and the VUs that have opened it or written to it. There are several if a package has a pool of its own. */
export interface Link {
  readonly users: Set<Connections>;
  close(): void;
}

/** A VU keeps up to this many timers that were cleared. With fewer, it would look for them more often. */
const MIN_SWEPT_TIMERS = 8;

/** The sockets and timers that packages hold for one VU, or for all VUs of a thread. */
export class Connections {
  isClosed = false;
  onClose: (() => void) | null = null;
  /** Null while the init code runs, which has no network. */
  #gate: Gate | null = null;
  #afterInit: (() => void)[] = [];
  readonly #links = new Set<Link>();
  #timers: Set<NodeJS.Timeout> | null = null;
  #sweepAtTimers = MIN_SWEPT_TIMERS;

  get size(): number {
    return this.#links.size;
  }

  get isInit(): boolean {
    return this.#gate === null && !this.isClosed;
  }

  get maySend(): boolean {
    return !this.isClosed && this.#gate !== null && this.#gate.isOpen();
  }

  /** Ends the init code, and opens the connections that it has asked for. */
  activate(gate: Gate): void {
    this.#gate = gate;
    for (const retry of this.#afterInit.splice(0)) retry();
  }

  add(link: Link): void {
    if (this.isClosed) return;
    this.#links.add(link);
    link.users.add(this);
  }

  delete(link: Link): void {
    this.#links.delete(link);
    link.users.delete(this);
  }

  /** A timer that is due in an hour would keep all that its VU had until then, so it is cleared when the VU leaves. */
  addTimer(timer: NodeJS.Timeout): void {
    if (this.isClosed) return clearTimeout(timer);
    const timers = (this.#timers ??= new Set()).add(timer);
    if (timers.size < this.#sweepAtTimers) return;
    // There are several ways to clear a timer, so those that were cleared are found here.
    for (const each of timers) if (Reflect.get(each, "_destroyed") === true) timers.delete(each);
    this.#sweepAtTimers = MIN_SWEPT_TIMERS + 2 * timers.size;
  }

  deleteTimer(timer: NodeJS.Timeout): void {
    this.#timers?.delete(timer);
  }

  /** Calls `send` now or when the gate opens, and never once the VU has left. */
  whenAllowed(send: () => void): void {
    if (this.maySend) return send();
    if (this.isClosed) return;
    // The gate's caller must not run the package's code, which may throw.
    const retry = AsyncLocalStorage.bind(() => process.nextTick(() => this.whenAllowed(send)));
    if (this.#gate === null) this.#afterInit.push(retry);
    else this.#gate.wait({ resume: retry });
  }

  /** Like `whenAllowed`, but init code need not wait. Timers go through this, so that no writes pile up in a pause. */
  unlessPaused(callback: () => void): void {
    if (this.isInit) callback();
    else this.whenAllowed(callback);
  }

  /** Closes the sockets that no other VU uses. The VU's timers no longer fire, and it cannot connect again. */
  close(): void {
    this.isClosed = true;
    this.#afterInit = [];
    this.onClose?.();
    this.onClose = null;
    for (const timer of this.#timers ?? []) clearTimeout(timer);
    this.#timers = null;
    for (const link of this.#links) {
      this.delete(link);
      if (link.users.size === 0) link.close();
    }
  }
}
