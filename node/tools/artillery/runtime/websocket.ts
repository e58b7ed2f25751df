// Runs the scenarios of Artillery's ws engine. Each virtual user keeps one connection open for its whole flow.

import { EventEmitter } from "node:events";
import { threadBudget } from "../../../budget/thread-budget.ts";
import { owners } from "../../../engine/javascript/owners.ts";
import type { Waiter } from "../../../engine/session/gate.ts";
import { Operation } from "../../../engine/session/operation.ts";
import type { ErrorDetail } from "../../../metrics/errors/error-details.ts";
import type { Exchange, PreparedRequest } from "../../../protocols/contract/driver.ts";
import type { Closure, Connection } from "../../../protocols/ws/connection.ts";
import type { Adopter } from "../../../protocols/ws/driver.ts";
import { CODES } from "../../../protocols/ws/frames.ts";
import { SWITCHING_PROTOCOLS } from "../../../protocols/ws/handshake.ts";
import { MAX_UNREAD_BYTES } from "../../../protocols/ws/limits.ts";
import { unsupportedSocketOptions } from "../plan/client-options.ts";
import { artilleryErrorCode, FAILED_CAPTURE } from "../plan/names.ts";
import { listOf } from "../plan/values.ts";
import type { Loose } from "./bundle.ts";
import { applyCaptures, parsed } from "./captures.ts";
import { sequenceOf } from "./flow.ts";
import { headerList } from "./request.ts";
import { fill, isPlain } from "./templates.ts";
import type { Scope } from "./test.ts";
import { Failure, type Task, type User } from "./user.ts";

const NAME = "WebSocket";
const READY_STATES = ["connecting", "open", "closing", "closed"];

export function webSocketFlowOf({ flow }: Loose, scope: Scope, tags: Readonly<Record<string, string>>): Task {
  const handshake = new Handshake(...scope.baseOf(NAME, "ws", tags));
  const links = new WeakMap<User, Link>();
  const steps = sequenceOf(flow, scope, (step) =>
    "connect" in step ? () => undefined : (user) => converse(step["wait"] || step["send"], links.get(user)!, user),
  );
  return async (user) => {
    const link = new Link(user, handshake);
    links.set(user, link);
    await link.open(await destinationOf(flow[0]?.connect, user));
    user.context["ws"] = link.socket;
    await steps(user);
  };
}

/** Returns the connection's target, subprotocols and options. A `connect` function may change them first. */
async function destinationOf(connect: unknown, user: User): Promise<Loose> {
  const { config } = user.scope;
  const own: Loose = isPlain(connect) ? connect : { target: connect };
  const { target = config["target"], headers = config["ws"]?.headers, subprotocols = config["ws"]?.subprotocols } = own;
  // The options of a `connect` step replace those of `config.ws`.
  const options: Loose = isPlain(connect) && !own["function"] ? own : config["ws"];
  const destination = {
    target: fill(target, user.context),
    subprotocols: [...listOf(subprotocols)],
    options: { ...options, ...(headers && { headers: { ...headers } }) },
  };
  if (own["function"]) await user.call(own["function"], [destination, user.context]);
  return destination;
}

/** A step with `capture` or `match` sends its `payload`, if it has one, and then waits for the next message. */
async function converse(written: Loose, link: Link, user: User): Promise<void> {
  const { metrics, config } = user.scope;
  const waits = isPlain(written) && ("capture" in written || "match" in written);
  const payload: unknown = waits ? written["payload"] : written;
  if (payload !== undefined) {
    const message: unknown = fill(payload, user.context);
    metrics.count("websocket.messages_sent");
    metrics.tick("websocket.send_rate");
    if (!link.isOpen)
      throw new Failure(NAME, "WebSocket is not open: readyState 3 (CLOSED)", "the connection is closed").after(
        link.opening,
      );
    await link.send(typeof message === "object" ? JSON.stringify(message) : String(message ?? ""));
  }
  if (!waits) return;
  const text = await new Promise<string | null>((resolve) => {
    const cancel = user.after((Number(config["timeout"] || config["ws"]?.timeout) || 10) * 1000, () => resolve(null));
    link.socket.once("message", (data: Buffer) => {
      cancel();
      resolve(data.toString());
    });
  });
  if (text === null) throw new Failure(NAME, "response timeout").after(link.opening);
  metrics.count("websocket.messages_received");
  metrics.tick("websocket.receive_rate");
  const missed = applyCaptures(written, parsed(text)?.value ?? text, {}, user);
  if (missed !== null) throw new Failure(NAME, FAILED_CAPTURE, missed).after(link.opening);
}

/** Records a WebSocket handshake. As in a k6 script, it does not count as an HTTP request. */
class Handshake extends Operation {
  override record(request: PreparedRequest, exchange: Exchange): boolean {
    const isFailed = exchange.error !== null || exchange.status !== SWITCHING_PROTOCOLS;
    this.series.traffic(exchange.bytesSent, exchange.bytesReceived);
    this.series.add("ws_sessions", 1);
    // An attempt that the agent gave up at once would make the target look fast.
    if (exchange.error !== "generator") this.series.observe("ws_connecting", exchange.endMs - exchange.startMs);
    if (isFailed) this.failures.request(request, exchange);
    return isFailed;
  }

  /** Lists a connection that the agent gave up. As in Artillery, one that the server drops is no failure by itself. */
  recordLoss({ kind, reason }: ErrorDetail, { actor }: User): void {
    if (kind === "generator" || kind === "timeout") this.failures.unsent(kind, reason, actor);
  }

  override recordUnanswered(bytesSent: number, bytesReceived: number): void {
    this.series.traffic(bytesSent, bytesReceived);
  }
}

/** Wraps a user's WebSocket connection. Messages are queued while the agent has no lease (permission to send load). */
class Link implements Adopter, Waiter {
  /** A processor gets this object as `context.ws`. It imitates the common members of the `ws` package's WebSocket. */
  readonly socket: EventEmitter & Loose = new EventEmitter().setMaxListeners(0);
  /** The examples of the connection's failures show its handshake. */
  opening: { readonly request: PreparedRequest } | null = null;
  readonly #user: User;
  readonly #handshake: Handshake;
  readonly #held: (() => void)[] = [];
  #connection: Connection | null = null;
  #unreadBytes = 0;
  #release = (): void => {};

  constructor(user: User, handshake: Handshake) {
    this.#user = user;
    this.#handshake = handshake;
    const { socket } = this;
    Object.assign(socket, Object.fromEntries(READY_STATES.map((state, i) => [state.toUpperCase(), i])), {
      send: (data: unknown, ...rest: unknown[]) =>
        void this.send(data instanceof Uint8Array ? data : String(data)).then(
          rest.find((each) => typeof each === "function") as () => void,
        ),
      ping: () => this.#write(() => this.#connection!.ping("")),
      close: (code: number = CODES.NORMAL, reason = "") => this.#write(() => this.#connection!.close(code, reason)),
      terminate: () => this.end(),
      addEventListener: (type: string, listener: () => void) => socket.on(`dom ${type}`, listener),
      removeEventListener: (type: string, listener: () => void) => socket.off(`dom ${type}`, listener),
    });
    Object.defineProperty(socket, "readyState", {
      get: () => READY_STATES.indexOf(this.#connection?.state ?? "closed"),
    });
  }

  get isOpen(): boolean {
    return this.#connection?.state === "open";
  }

  async open({ target, subprotocols, options = {} }: Loose): Promise<void> {
    const { scope } = this.#user;
    const refuse = (reason: string, code = reason): never => {
      throw new Failure(NAME, code, `not sent: ${reason}`);
    };
    const url = URL.parse(String(target).replace(/^http/, "ws"));
    if (url === null || !/^wss?:$/.test(url.protocol)) return refuse("the URL is not valid", `Invalid URL: ${target}`);
    const named = Object.entries(options.headers ?? {}).map(([name, value]) => [name.toLowerCase(), value]);
    const { "sec-websocket-protocol": inHeader, upgrade: _, ...headers } = Object.fromEntries(named);
    for (const key of unsupportedSocketOptions(options)) refuse(`the option ${key} is not supported`);
    if (options.origin) headers["origin"] = options.origin;
    if (options.auth) headers["authorization"] ??= `Basic ${Buffer.from(String(options.auth)).toString("base64")}`;
    const compresses = Boolean(options.perMessageDeflate);
    const protocols = [...listOf(subprotocols), ...(inHeader?.split(",") ?? [])].map((name) => String(name).trim());
    const request: PreparedRequest = {
      method: "GET",
      origin: url.origin,
      path: url.pathname + url.search,
      headers: headerList(headers, refuse),
      body: null,
      timeoutMs: Number(options.handshakeTimeout) || scope.timeoutSeconds * 1000,
      keepBody: true,
      network: scope.networks.of(options, options.proxy?.url),
      message: { awaitsReply: false, settings: { subprotocols: protocols, compresses, adopter: this } },
    };
    this.opening = { request };
    const exchange = await this.#user.send(this.#handshake, request);
    if (this.#connection !== null) return;
    if (exchange.status > 0)
      throw new Failure(NAME, `Unexpected server response: ${exchange.status}`).after({ request, exchange });
    throw new Failure(NAME, artilleryErrorCode(exchange.error ?? "other", exchange.reason()), exchange.reason()).after({
      request,
      exchange,
    });
  }

  /** Resolves when the message has been written. */
  send(message: string | Uint8Array): Promise<void> {
    return new Promise((resolve) =>
      this.#write(() => {
        this.#connection!.send(message, typeof message === "string");
        this.#count("ws_msgs_sent");
      }, resolve),
    );
  }

  resume(): void {
    for (const write of this.#held.splice(0)) write();
  }

  adopt(connection: Connection, release: () => void): void {
    this.#connection = connection;
    this.#release = release;
  }

  end(): void {
    this.#held.length = 0;
    this.#user.session.context.gate.leave(this);
    this.#connection?.leave(CODES.NORMAL);
    this.#release();
  }

  onMessage(bytes: Buffer, from: number, to: number, isBinary: boolean): void {
    const data = Buffer.from(bytes.subarray(from, to));
    this.#user.messages++;
    this.#count("ws_msgs_received");
    this.#emit("message", [data, isBinary], { data: isBinary ? data : data.toString() });
    // Compressed messages can take far more memory than the reads of one turn, so let the listeners have them first.
    this.#unreadBytes += data.length;
    if (this.#unreadBytes <= threadBudget.unreadBytesWithin(MAX_UNREAD_BYTES)) return;
    this.#unreadBytes = 0;
    this.#connection!.setPaused(true);
    setImmediate(() => this.#connection!.setPaused(false));
  }

  onControl(isPing: boolean, payload: string): void {
    this.#emit(isPing ? "ping" : "pong", [Buffer.from(payload)], {});
  }

  onClosed({ code, reason, error }: Closure): void {
    if (error !== null) this.#handshake.recordLoss(error, this.#user);
    this.#emit("close", [code, Buffer.from(reason)], { code, reason });
  }

  /** Emits each event in a separate turn of the event loop, so that the next step can add its listener in time. */
  #emit(type: string, args: readonly unknown[], event: object): void {
    const { socket } = this;
    const deliver = (): void => {
      try {
        socket.emit(type, ...args);
        socket.emit(`dom ${type}`, event);
        socket[`on${type}`]?.(event);
      } catch (error) {
        this.#user.onUncaught(error);
      }
    };
    owners.run(this.#user, () => setImmediate(deliver));
  }

  #write(action: () => void, done = (): void => {}): void {
    const { gate } = this.#user.session.context;
    const write = (): void => {
      if (this.isOpen) action();
      done();
    };
    if (this.#user.isOver) return;
    if (this.#held.length === 0 && gate.isOpen()) return write();
    this.#held.push(write);
    gate.wait(this);
  }

  #count(metric: string): void {
    const connection = this.#connection!;
    this.#handshake.series.add(metric, 1);
    this.#handshake.series.traffic(connection.bytesSent, connection.bytesReceived);
    connection.bytesSent = connection.bytesReceived = 0;
  }
}
