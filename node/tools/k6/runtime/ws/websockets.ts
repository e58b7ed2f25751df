// The module `k6/websockets`. Its sockets do not block: their events run in the VU's event loop, and the iteration
// lasts until all of them have closed.

import { CLOSED_ABRUPTLY, type Closure } from "../../../../protocols/ws/connection.ts";
import { CODES } from "../../../../protocols/ws/frames.ts";
import { andThen } from "../contract.ts";
import { CANCELLED } from "../vu/event-loop.ts";
import { inContext } from "../vu/metric-context.ts";
import type { Vu } from "../vu/vu.ts";
import { blobClassOf, bytesOf } from "./blob.ts";
import { errorTextOf, Link, type LinkEvent } from "./link.ts";
import { paramsOf } from "./params.ts";

type Listener = (event: object) => unknown;
type BlobClass = ReturnType<typeof blobClassOf>;

const STATES = { CONNECTING: 0, OPEN: 1, CLOSING: 2, CLOSED: 3 } as const;
const EVENTS = ["open", "message", "error", "close", "ping", "pong"] as const;
const PARAMS = ["headers", "tags", "jar", "compression"];
const MAX_REASON_BYTES = 123;
const CANNOT_CLOSE = "Failed to execute 'close' on 'WebSocket'";

export function websocketsModule(vu: Vu): object {
  const Blob = blobClassOf(vu);
  class WebSocket extends Socket {
    constructor(url: unknown, protocols?: unknown, params?: unknown) {
      super(vu, Blob, url, protocols, params);
    }
  }
  for (const target of [WebSocket, WebSocket.prototype]) Object.assign(target, STATES);
  return { WebSocket, Blob };
}

class Socket {
  readonly url: string;
  protocol = "";
  /** As in k6, this is null if the server has named none. */
  extensions: readonly string[] | null = null;
  readonly #vu: Vu;
  readonly #Blob: BlobClass;
  readonly #link: Link;
  /** These are the handlers such as `onopen`, by their event. */
  readonly #handlers: Record<string, Listener | null> = {
    open: null,
    message: null,
    error: null,
    close: null,
    ping: null,
    pong: null,
  };
  readonly #listeners = new Map<string, Listener[]>();
  /** These are the listeners of the current event that have not been called yet. */
  readonly #calls: (() => unknown)[] = [];
  /** Calls a handler such as `onmessage` with the group and tags that the VU had when it created the socket. */
  readonly #callHandler: (handler: Listener, event: object) => unknown;
  #state: number = STATES.CONNECTING;
  #binaryType = "blob";
  /** Set if `close` was called while connecting. It closes the socket once the handshake is done. */
  #closeOnOpen: (() => void) | null = null;
  /** The code that the script has given to `close`. */
  #ownCode: number | undefined;
  #isDispatching = false;
  /** Counting takes time for each message, so it is done only for a script that can read the count. */
  readonly #countsBuffered: boolean;
  #bufferedBytes = 0;

  static {
    for (const type of EVENTS)
      Object.defineProperty(this.prototype, `on${type}`, {
        get(this: Socket) {
          return this.#handlers[type];
        },
        set(this: Socket, handler: unknown) {
          if (handler !== undefined && handler !== null && typeof handler !== "function")
            throw new Error(`a value for 'on${type}' should be callable`);
          this.#handlers[type] = (handler ?? null) as Listener | null;
        },
      });
  }

  constructor(vu: Vu, Blob: BlobClass, url: unknown, protocols: unknown, written: unknown) {
    this.url = checkedUrl(url);
    checkParams(written ?? {});
    const params = paramsOf(vu, written);
    this.#vu = vu;
    this.#Blob = Blob;
    this.#countsBuffered = vu.script.mentions("bufferedAmount");
    this.#link = new Link(vu, this.url, params.tags, () => this.#link.isEnded || this.#dispatchSoon());
    this.#callHandler = inContext(vu, (handler: Listener, event: object) => handler(event));
    vu.loop.hold();
    this.#link.open(params, [protocols ?? []].flat().map(String));
    // Bind the methods, because in k6 they still work when they are detached from their socket.
    for (const name of ["send", "ping", "close", "addEventListener"] as const)
      Object.defineProperty(this, name, { value: this[name].bind(this), writable: true, configurable: true });
  }

  toJSON(): object {
    const { url, readyState, bufferedAmount, extensions, protocol, binaryType } = this;
    return { url, readyState, bufferedAmount, extensions, protocol, binaryType, ...STATES };
  }

  get readyState(): number {
    return this.#state;
  }

  get bufferedAmount(): number {
    return Math.max(this.#bufferedBytes, this.#link.backlogBytes);
  }

  get binaryType(): string {
    return this.#binaryType;
  }

  set binaryType(type: string) {
    if (type !== "blob" && type !== "arraybuffer")
      throw new Error(`unknown binaryType ${type}, the supported ones are "blob" and "arraybuffer"`);
    this.#binaryType = type;
  }

  addEventListener(type: unknown, listener: unknown): void {
    if (typeof listener !== "function") throw new Error(`handler for event type "${type}" isn't a callable function`);
    const name = EVENTS.find((each) => each === type);
    if (name === undefined) this.#vu.script.logOnce("warn", `can't add event handler: unknown event type: ${type}`);
    else this.#listeners.set(name, [...(this.#listeners.get(name) ?? []), inContext(this.#vu, listener as Listener)]);
  }

  send(data: unknown): void {
    this.#assertOpen();
    const payload = typeof data === "string" ? data : bytesOf(data);
    if (payload === undefined) throw new Error(`unsupported send type ${typeof data}`);
    if (this.#countsBuffered) this.#countBuffered(Buffer.byteLength(payload));
    this.#link.send(payload);
  }

  /** In this module, k6 counts pings and close frames as sent messages. */
  ping(): void {
    this.#assertOpen();
    this.#link.ping();
    this.#link.count("ws_msgs_sent");
  }

  close(written?: unknown, text?: unknown): void {
    const code = Number(written) | 0 || CODES.NORMAL;
    const reason = String(text ?? "");
    if (code !== CODES.NORMAL && (code < 3000 || code > 4999))
      throw new Error(
        `InvalidAccessError: ${CANNOT_CLOSE}: The code must be 1000 or from 3000 to 4999, but is ${code}`,
      );
    if (Buffer.byteLength(reason) > MAX_REASON_BYTES)
      throw new Error(`SyntaxError: ${CANNOT_CLOSE}: The message must not be greater than ${MAX_REASON_BYTES} bytes`);
    if (this.#state >= STATES.CLOSING || this.#link.isEnded) return;
    const close = (): void => {
      this.#link.close(code, reason);
      this.#link.count("ws_msgs_sent");
    };
    if (this.#state === STATES.OPEN) close();
    else if (!this.#link.cancelHandshake()) this.#closeOnOpen = close;
    this.#state = STATES.CLOSING;
    this.#ownCode = code;
  }

  /** As in k6, a message counts as buffered at least until the code that sent it has returned. */
  #countBuffered(sizeBytes: number): void {
    const { loop } = this.#vu;
    if (this.#bufferedBytes === 0) loop.later(() => loop.call(() => (this.#bufferedBytes = 0)));
    this.#bufferedBytes += sizeBytes;
  }

  #assertOpen(): void {
    if (this.#state !== STATES.OPEN || this.#link.isEnded) throw new Error("InvalidStateError");
  }

  /** Runs the next listener in a separate event loop tick, so its promise callbacks run before the following listener. */
  #dispatchSoon(): void {
    if (this.#isDispatching || (this.#calls.length === 0 && !this.#link.hasEvents)) return;
    this.#isDispatching = true;
    this.#vu.loop.later(() => this.#vu.loop.call(() => this.#dispatch()));
  }

  #dispatch(): unknown {
    this.#vu.session!.noteWait();
    if (this.#calls.length === 0) this.#handle(this.#link.next()!);
    try {
      return andThen(this.#calls.shift()?.(), this.#onDispatched, this.#onListenerThrew);
    } catch (error) {
      return this.#onListenerThrew(error);
    }
  }

  readonly #onDispatched = (): void => {
    this.#isDispatching = false;
    this.#dispatchSoon();
  };

  /** As in k6, the socket still reports an error and its end before the exception ends the iteration. */
  readonly #onListenerThrew = (error: unknown): unknown => {
    if (this.#state === STATES.CLOSED || error === CANCELLED) throw error;
    this.#calls.length = 0;
    this.#end(String(error));
    // The last call would let the iteration end as if nothing had been thrown.
    this.#calls.pop();
    const callNext = (): unknown => {
      if (this.#calls.length === 0) throw error;
      return andThen(this.#calls.shift()!(), callNext);
    };
    return callNext();
  };

  #handle(event: LinkEvent): void {
    if (event.type === "message") this.#receive(event.data);
    else if (event.type === "open") this.#open();
    else if (event.type === "refused") this.#end(event.error);
    else if (event.type === "closed") this.#onClosed(event.closure);
    else this.#emit(event.type, {});
  }

  #onClosed(closure: Closure): void {
    const { code, reason, error } = closure;
    if (error === null) this.#end(errorTextOf(closure), code, reason);
    else if (error === CLOSED_ABRUPTLY) this.#end(errorTextOf(closure), code, "unexpected EOF");
    else if (error.kind === "too_large") this.#end(errorTextOf(closure), code);
    // After a reset or a malformed frame, k6 emits no error.
    else this.#end(null);
  }

  #open(): void {
    const exchange = this.#link.exchange!;
    this.#link.exchange = null;
    this.protocol = exchange.header("sec-websocket-protocol") ?? "";
    const extensions = exchange.values!("sec-websocket-extensions");
    if (extensions.length > 0) this.extensions = extensions;
    if (this.#closeOnOpen !== null) return this.#closeOnOpen();
    this.#state = STATES.OPEN;
    this.#emit("open", {});
  }

  #receive(payload: string | ArrayBuffer): void {
    if (this.#state !== STATES.OPEN) return;
    this.#link.count("ws_msgs_received");
    const data = typeof payload === "string" || this.#binaryType !== "blob" ? payload : new this.#Blob([payload]);
    this.#emit("message", { data, origin: this.url });
  }

  #end(error: string | null, code = this.#ownCode, reason = ""): void {
    this.#state = STATES.CLOSED;
    this.#link.end();
    if (error !== null) this.#emit("error", { error });
    this.#emit("close", code === undefined ? { reason } : { code, reason });
    this.#calls.push(() => this.#vu.loop.release());
  }

  #emit(type: string, fields: object): void {
    const event = { type, target: this, timestamp: performance.timeOrigin + performance.now(), ...fields };
    const handler = this.#handlers[type];
    if (handler) this.#calls.push(() => this.#callHandler(handler, event));
    for (const listener of this.#listeners.get(type) ?? []) this.#calls.push(() => listener(event));
  }
}

/** Unlike `k6/ws`, this module refuses an option that it does not know, and an empty compression. */
function checkParams(params: object): void {
  for (const [name, value] of Object.entries(params)) {
    if (!PARAMS.includes(name)) throw new Error(`unknown WebSocket's option ${name}; use ${PARAMS.join(", ")}`);
    if (name === "compression" && String(value).trim() !== "deflate")
      throw new Error(`unsupported compression algorithm '${value}', supported algorithm is 'deflate'`);
  }
}

function checkedUrl(written: unknown): string {
  if (written === undefined) throw new Error("WebSocket requires a url");
  const url = String(written);
  const scheme = /^([a-z][a-z\d+.-]*):/i.exec(url)?.[1]!.toLowerCase() ?? "";
  if (scheme !== "ws" && scheme !== "wss")
    throw new Error(`WebSocket requires url with scheme ws or wss, but got "${scheme}"`);
  const fragment = /#(.+)/.exec(url)?.[1];
  if (fragment !== undefined) throw new Error(`WebSocket requires no url fragment, but got "${fragment}"`);
  return url;
}
