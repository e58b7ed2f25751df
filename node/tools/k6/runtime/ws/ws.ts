// The module `k6/ws`. Its `connect` blocks the VU, and runs the socket's handlers and timers until the socket closes.

import { AsyncLocalStorage } from "node:async_hooks";
import { owners } from "../../../../engine/javascript/owners.ts";
import { pulse } from "../../../../engine/session/pulse.ts";
import type { Exchange } from "../../../../protocols/contract/driver.ts";
import { CLOSED_ABRUPTLY, type Closure } from "../../../../protocols/ws/connection.ts";
import { CODES } from "../../../../protocols/ws/frames.ts";
import { claim, isSuspended, resume, type Steps, suspend } from "../contract.ts";
import { responseHeadersOf } from "../http/headers.ts";
import { CANCELLED, Delay } from "../vu/event-loop.ts";
import { errorOf, type Handler, Handlers } from "../vu/handlers.ts";
import type { Vu } from "../vu/vu.ts";
import { errorTextOf, Link, type LinkEvent } from "./link.ts";
import { paramsOf, type SocketParams } from "./params.ts";

const CLOSE_SENT = "websocket: close sent";
/** After this many events, other VUs get their turn. A higher value would let a burst of messages delay them for longer. */
const MAX_EVENTS_IN_TURN = 16;

export function wsModule(vu: Vu): object {
  return {
    connect(url: unknown, ...args: unknown[]): unknown {
      const params = paramsOf(vu, args.length === 2 ? args[0] : null);
      const setUp = args.at(-1);
      if (args.length !== 1 && args.length !== 2) throw new Error("invalid number of arguments to ws.connect");
      if (typeof setUp !== "function") throw new Error("last argument to ws.connect must be a function");
      return resume(new SocketLoop(vu, String(url), params).run(params, setUp as Handler));
    },
  };
}

/** Runs one `ws.connect` call. Any handler may block, so methods that call handlers are generators run by `resume`. */
class SocketLoop {
  readonly #vu: Vu;
  readonly #url: string;
  readonly #link: Link;
  readonly #handlers = new Handlers();
  readonly #delays = new Set<Delay>();
  #wake: (() => void) | null = null;
  /** The code that the socket was closed with, or null while it is open. */
  #closeCode: number | null = null;

  constructor(vu: Vu, url: string, { tags }: SocketParams) {
    this.#vu = vu;
    this.#url = url;
    this.#link = new Link(vu, url, tags, () => {
      if (this.#link.isEnded) for (const delay of this.#delays) delay.cancel();
      else if (this.#wake !== null) vu.loop.later(this.#wake);
      this.#wake = null;
    });
  }

  *run(params: SocketParams, setUp: Handler): Steps {
    const link = this.#link;
    // Create the error before waiting, so that its stack trace includes the calling line of the script.
    const thrown = this.#vu.script.options.throws ? new Error() : null;
    link.open(params, []);
    yield this.#wait();
    const first = link.next();
    const { exchange } = link;
    link.exchange = null;
    if (first?.type === "refused") {
      link.end();
      if (thrown !== null) throw Object.assign(thrown, { message: first.error });
      return responseOf("", exchange, first.error);
    }
    const response = responseOf(this.#url, exchange, "");
    try {
      yield setUp(this.#socket());
      yield* this.#handlers.emit("open");
      while (this.#closeCode === null) yield this.#serve();
      while (link.isHolding) yield this.#wait();
    } catch (error) {
      if (!link.isEnded) yield* this.#close(CODES.GOING_AWAY);
      throw error;
    } finally {
      link.end();
    }
    return response;
  }

  /** The promise never settles if the iteration is interrupted, because that ends the link. */
  #wait(): unknown {
    if (this.#link.isEnded) throw CANCELLED;
    return suspend(new Promise<void>((resolve) => (this.#wake = resolve)));
  }

  /** Handles events as they come, without a promise for each, until a handler blocks or the socket closes. */
  #serve(): unknown {
    const link = this.#link;
    if (link.isEnded) throw CANCELLED;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const serve = (): void => {
      try {
        for (let left = MAX_EVENTS_IN_TURN; this.#closeCode === null && !link.isEnded; left--) {
          if (left === 0) return this.#vu.loop.later(wake);
          const event = link.next();
          if (event === undefined) return void (this.#wake = wake);
          if (isSuspended(this.#handle(event))) return resolve(claim());
        }
        resolve(undefined);
      } catch (error) {
        reject(error);
      }
    };
    // A package finds its VU in the asynchronous context, which no promise carries here.
    const wake = owners.getStore() === undefined ? serve : AsyncLocalStorage.bind(serve);
    serve();
    return suspend(promise);
  }

  #handle(event: LinkEvent): unknown {
    pulse();
    this.#vu.loop.markActive();
    if (event.type === "task") return event.run();
    if (event.type === "closed") return resume(this.#onClosed(event.closure));
    if (event.type !== "message") return resume(this.#handlers.emit(event.type));
    this.#link.count("ws_msgs_received");
    return resume(this.#handlers.emit(typeof event.data === "string" ? "message" : "binaryMessage", event.data));
  }

  *#onClosed(closure: Closure): Steps<void> {
    const { code, reason, error } = closure;
    // After a reset or an invalid frame, k6 emits an error for its failed close frame, then closes with 1001.
    if (error !== null && error !== CLOSED_ABRUPTLY) {
      yield* this.#handlers.emit("error", errorOf(error.kind === "protocol" ? CLOSE_SENT : error.reason));
      return yield* this.#close(CODES.GOING_AWAY);
    }
    const text = errorTextOf(closure);
    if (text !== null) yield* this.#handlers.emit("error", { code, text: reason, ...errorOf(text) });
    yield* this.#close(code);
  }

  *#close(code: number): Steps<void> {
    if (this.#closeCode !== null) return;
    this.#closeCode = code;
    this.#link.close(code, "");
    yield* this.#handlers.emit("close", code);
  }

  /** Returns the socket object that the script gets. It keeps `#link`, and so loadswarm's internals, out of reach. */
  #socket(): object {
    const link = this.#link;
    const whileOpen = (write: () => void): unknown =>
      this.#closeCode === null ? write() : resume(this.#handlers.emit("error", errorOf(CLOSE_SENT)));
    const send = (payload: string | Uint8Array): unknown => {
      // As in k6, a message counts even if it cannot be sent.
      if (this.#closeCode !== null) link.count("ws_msgs_sent");
      return whileOpen(() => link.send(payload));
    };
    return {
      on: (name: unknown, handler: unknown) => this.#handlers.add(name, handler),
      send: (message: unknown) => send(String(message ?? "")),
      sendBinary(message: unknown): unknown {
        if (message instanceof ArrayBuffer) return send(new Uint8Array(message));
        const type = message === undefined || message === null ? message : message.constructor?.name;
        throw new Error(`expected ArrayBuffer as argument, received: ${type}`);
      },
      ping: () => whileOpen(() => link.ping()),
      setTimeout: (task: unknown, delayMs: unknown) => this.#schedule("setTimeout", task, Number(delayMs)),
      setInterval: (task: unknown, delayMs: unknown) => this.#schedule("setInterval", task, Number(delayMs)),
      close: (...args: unknown[]) => resume(this.#close(args.length === 0 ? CODES.GOING_AWAY : Number(args[0]) | 0)),
    };
  }

  #schedule(name: "setTimeout" | "setInterval", task: unknown, delayMs: number): void {
    if (typeof task !== "function") throw new TypeError(`${name}'s callback isn't a callable function`);
    if (!(delayMs > 0)) throw new Error(`${name} requires a >0 timeout parameter, received ${delayMs.toFixed(2)}`);
    const link = this.#link;
    let dueMs = performance.now() + delayMs;
    const run = (): unknown => {
      // Like Go's ticker, keep a fixed schedule and skip the ticks that a slow handler has missed.
      dueMs += delayMs * Math.max(1, Math.ceil((performance.now() - dueMs) / delayMs));
      if (name === "setInterval") arm();
      return task();
    };
    const arm = (): void => {
      const delay = new Delay(dueMs - performance.now(), () => {
        this.#delays.delete(delay);
        link.push({ type: "task", run });
      });
      this.#delays.add(delay);
    };
    if (this.#closeCode === null) arm();
  }
}

/** Builds the result of `ws.connect`. As in k6, if the server refuses the upgrade, it has a status but no error. */
function responseOf(url: string, exchange: Exchange | null, error: string): object {
  const status = exchange?.status ?? 0;
  return {
    url,
    status,
    headers: responseHeadersOf(exchange?.headers?.() ?? []),
    body: exchange?.body.toString() ?? "",
    error: status === 0 ? error : "",
  };
}
