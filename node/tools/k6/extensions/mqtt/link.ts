// One connection to an MQTT broker, with version 3.1.1 and a clean session, as Go's client makes it for k6/x/mqtt.

import type { Duplex } from "node:stream";
import timers from "node:timers";
import { generate, type IConnectPacket, type Packet, parser, type QoS } from "mqtt-packet";
import { createWebSocketStream, WebSocket } from "ws";
import { dial, verifiesCertificates } from "../sockets/common.ts";

const AS_URL = /^(?:([a-z+]+):\/\/)?(?:([^:/?]*)(?::([^/?]*))?@)?(\[[^\]]*\]|[^:/?@]*)(?::(\d+))?([/?].*)?$/s;
const PLAIN_SCHEMES = ["mqtt", "tcp"];
const TLS_SCHEMES = ["mqtts", "ssl", "tls", "tcps", "mqtt+ssl"];
const MAX_ID = 65_535;
/** These are the reasons of CONNACK, from the code 1 on. */
const REFUSALS = [
  "unacceptable protocol version",
  "identifier rejected",
  "server unavailable",
  "bad user name or password",
  "not authorized",
];

export interface Settings {
  readonly url: string;
  readonly timeoutMs: number;
  readonly login: Omit<IConnectPacket, "cmd"> & { readonly keepalive: number };
}

export interface LinkListener {
  onMessage(topic: string, payload: Buffer): void;
  /** The link has closed by itself after the broker had accepted it. */
  onLost(): void;
}

export class Link {
  readonly stream: Duplex;
  /** Settles when the broker has answered. */
  readonly opened: Promise<void>;
  readonly #listener: LinkListener;
  /** What waits for an answer, by the id of its packet. CONNECT has 0. */
  readonly #pending = new Map<number, { resolve(answer: Packet): void; reject(error: Error): void }>();
  #timer: NodeJS.Timeout | undefined;
  #lastId = 0;
  #isOpen = false;
  #isClosed = false;
  #owesPong = false;

  constructor({ url, timeoutMs, login }: Settings, listener: LinkListener) {
    const { stream, credentials } = streamOf(url);
    const packets = parser();
    this.stream = stream;
    this.#listener = listener;
    packets.on("packet", (packet) => this.#receive(packet));
    packets.on("error", (error: Error) => this.#fail(error));
    stream.on("data", (bytes: Buffer) => packets.parse(bytes));
    stream.on("error", (error) => this.#fail(error));
    for (const name of ["end", "close"]) stream.on(name, () => this.#fail(new Error("the connection has closed")));
    if (timeoutMs > 0) this.#timer = timers.setTimeout(() => this.#fail(new Error("connect timed out")), timeoutMs);
    this.opened = this.#ask(0, { cmd: "connect", ...login, ...credentials }).then(
      () => this.#keepAlive(1000 * login.keepalive),
      (error: Error) => {
        this.#fail(error);
        throw error;
      },
    );
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  publish(topic: string, payload: Buffer, qos: QoS, retain: boolean): Promise<unknown> {
    const packet = { cmd: "publish", topic, payload, qos, retain, dup: false } as const;
    if (qos > 0) return this.#request(packet);
    return new Promise<void>((resolve, reject) => {
      this.stream.write(generate(packet), (error) => (error ? reject(error) : resolve()));
    });
  }

  subscribe(topic: string, qos: QoS): Promise<unknown> {
    return this.#request({ cmd: "subscribe", subscriptions: [{ topic, qos }] });
  }

  unsubscribe(topic: string): Promise<unknown> {
    return this.#request({ cmd: "unsubscribe", unsubscriptions: [topic] });
  }

  /** Without DISCONNECT the broker would publish the client's will. */
  close(): void {
    if (this.#isClosed) return;
    if (this.#isOpen) this.stream.end(generate({ cmd: "disconnect" })).resume();
    else this.stream.destroy();
    this.#end(new Error("the client has ended"));
  }

  #request(packet: Packet): Promise<Packet> {
    if (this.#pending.size >= MAX_ID) throw new Error(`${MAX_ID} packets wait for an answer`);
    do this.#lastId = (this.#lastId % MAX_ID) + 1;
    while (this.#pending.has(this.#lastId));
    return this.#ask(this.#lastId, { ...packet, messageId: this.#lastId });
  }

  #ask(id: number, packet: Packet): Promise<Packet> {
    return new Promise((resolve, reject) => {
      this.#send(packet);
      this.#pending.set(id, { resolve, reject });
    });
  }

  #send(packet: Packet): void {
    this.stream.write(generate(packet));
  }

  #receive(packet: Packet): void {
    if (this.#isClosed) return;
    const { cmd, messageId = 0 } = packet;
    this.#owesPong = false;
    if (cmd === "publish") {
      if (packet.qos > 0) this.#send({ cmd: packet.qos === 1 ? "puback" : "pubrec", messageId });
      return this.#listener.onMessage(packet.topic, packet.payload as Buffer);
    }
    if (cmd === "pingresp") return;
    if (cmd === "pubrec") return this.#send({ cmd: "pubrel", messageId });
    if (cmd === "pubrel") return this.#send({ cmd: "pubcomp", messageId });
    if (cmd === "connack") {
      const code = packet.returnCode ?? 0;
      if (code > 0) return this.#fail(new Error(`the broker has refused the client: ${REFUSALS[code - 1] ?? code}`));
      this.#isOpen = true;
    }
    this.#pending.get(messageId)?.resolve(packet);
    this.#pending.delete(messageId);
  }

  #keepAlive(intervalMs: number): void {
    timers.clearTimeout(this.#timer);
    if (intervalMs <= 0 || this.#isClosed) return;
    this.#timer = timers.setInterval(() => {
      // A paused stream may hold the answer.
      if (this.#owesPong && !this.stream.isPaused()) return this.#fail(new Error("the broker does not answer a ping"));
      this.#owesPong = true;
      this.#send({ cmd: "pingreq" });
    }, intervalMs);
  }

  #fail(error: Error): void {
    if (this.#isClosed) return;
    const wasOpen = this.#isOpen;
    this.stream.destroy();
    this.#end(error);
    if (wasOpen) this.#listener.onLost();
  }

  #end(error: Error): void {
    this.#isOpen = false;
    this.#isClosed = true;
    timers.clearTimeout(this.#timer);
    for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
  }
}

/** A stream keeps what is written to it until it has connected. An error does not quote the URL, which may hold a password. */
function streamOf(url: string): { stream: Duplex; credentials: { username?: string; password?: Buffer } } {
  const [, scheme = "tcp", username, password, host = "", port, path = ""] = AS_URL.exec(url) ?? [];
  const credentials = {
    ...(username && { username: decodeURIComponent(username) }),
    ...(password !== undefined && { password: Buffer.from(decodeURIComponent(password)) }),
  };
  if (scheme === "ws" || scheme === "wss") {
    const options = { perMessageDeflate: false, rejectUnauthorized: verifiesCertificates() };
    const socket = new WebSocket(`${scheme}://${host}${port ? `:${port}` : ""}${path}`, "mqtt", options);
    return { stream: createWebSocketStream(socket), credentials };
  }
  if (host === "" || port === undefined || ![...PLAIN_SCHEMES, ...TLS_SCHEMES].includes(scheme))
    throw new Error("the URL must be like mqtt://host:1883, mqtts://host:8883 or ws://host/path");
  return { stream: dial(host.replace(/^\[|\]$/g, ""), Number(port), TLS_SCHEMES.includes(scheme)).socket, credentials };
}
