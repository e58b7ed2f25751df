// The extension k6/x/tcp.

import type { Socket as Connection } from "node:net";
import timers from "node:timers";
import { Counter, Trend } from "k6/metrics";
import { measure } from "loadswarm/script";
import { bytesOf, dataReceived, dataSent, dial, errorOf, type Tags } from "./sockets/common.ts";
import { Events } from "./sockets/events.ts";

const resolving = new Trend("tcp_socket_resolving", true);
const connecting = new Trend("tcp_socket_connecting", true);
const duration = new Trend("tcp_socket_duration", true);
// The extension declares tcp_timeouts too, and records nothing in it.
const [sockets, reads, writes, errors] = ["sockets", "reads", "writes", "errors", "timeouts", "partial_writes"].map(
  (name) => new Counter(`tcp_${name}`),
) as [Counter, Counter, Counter, Counter];

/** Node would skip the characters that do not belong to an encoding, and send the rest. */
const ENCODED: Readonly<Record<string, RegExp>> = {
  hex: /^[\da-f]*$/i,
  base64: /^[a-z\d+/\r\n]*={0,2}[\r\n]*$/i,
  base64url: /^[\w\r\n-]*={0,2}$/,
};

interface ConnectOptions {
  readonly port: number | string;
  readonly host?: string | undefined;
  readonly tls?: boolean;
  readonly tags?: Tags;
}

export class Socket {
  readonly #events: Events = new Events(["connect", "data", "close", "error", "timeout"], {
    pause: () => this.#connection?.pause(),
    resume: () => this.#connection?.resume(),
    abandon: () => this.#close(),
  });
  #tags: Tags;
  #state: "disconnected" | "opening" | "open" | "destroyed" = "disconnected";
  #connection: Connection | null = null;
  #openedMs = 0;
  #timeoutMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #bytesRead = 0;
  #bytesWritten = 0;

  constructor(options?: { readonly tags?: Tags } | null) {
    this.#tags = { proto: "TCP", ...options?.tags };
  }

  get ready_state(): string {
    return this.#state;
  }

  get connected(): boolean {
    return this.#state === "open";
  }

  get bytes_read(): number {
    return this.#bytesRead;
  }

  get bytes_written(): number {
    return this.#bytesWritten;
  }

  get local_ip(): string | undefined {
    return this.#connection?.localAddress;
  }

  get local_port(): number | undefined {
    return this.#connection?.localPort;
  }

  get remote_ip(): string | undefined {
    return this.#connection?.remoteAddress;
  }

  get remote_port(): number | undefined {
    return this.#connection?.remotePort;
  }

  on(event: string, listener: unknown): void {
    this.#events.on(event, listener);
  }

  connect(given: number | string | ConnectOptions, host?: string): Promise<void> {
    const options: ConnectOptions = typeof given === "object" && given !== null ? given : { port: given, host };
    return measure("tcp connect", () => this.#open(options)).catch((cause: unknown) => {
      throw this.#report("connect", cause, this.#tags);
    });
  }

  async write(data: unknown, options?: { readonly encoding?: string; readonly tags?: Tags } | null): Promise<void> {
    let bytes: Buffer;
    try {
      bytes = typeof data === "string" ? decoded(data, options?.encoding?.toLowerCase() ?? "") : bytesOf(data);
    } catch (cause) {
      throw this.#report("write", cause, options?.tags);
    }
    await measure("tcp write", () => this.#send(bytes, options?.tags));
  }

  /** As in the extension, only received data restarts the time, and the event repeats. */
  setTimeout(timeoutMs: number): this {
    this.#timeoutMs = Number(timeoutMs);
    timers.clearInterval(this.#timer);
    const isOn = this.connected && this.#timeoutMs > 0;
    this.#timer = isOn ? timers.setInterval(() => this.#events.emit("timeout"), this.#timeoutMs) : undefined;
    return this;
  }

  destroy(): void {
    if (this.#state === "destroyed") return;
    if (this.connected) duration.add(Date.now() - this.#openedMs, this.#tags);
    this.#close();
    this.#events.emitLater("close");
    this.#events.release();
  }

  #close(): void {
    this.#state = "destroyed";
    timers.clearInterval(this.#timer);
    this.#connection?.destroy();
    this.#connection = null;
  }

  #open({ port, host, tls = false, tags }: ConnectOptions): Promise<void> {
    if (this.#state !== "disconnected") throw new Error(`the socket is ${this.#state}`);
    const name = host || "localhost";
    this.#tags = { ...this.#tags, ...tags, host: name, port: String(port) };
    const startMs = Date.now();
    let resolvedMs = startMs;
    const { socket, ready } = dial(name, Number(port), tls);
    this.#connection = socket;
    this.#state = "opening";
    this.#events.hold();
    return new Promise((resolve, reject) => {
      let failure = new Error("the socket was destroyed");
      socket.once("lookup", () => (resolvedMs = Date.now()));
      socket.once(ready, () => {
        this.#state = "open";
        this.#openedMs = Date.now();
        resolving.add(resolvedMs - startMs, this.#tags);
        connecting.add(this.#openedMs - resolvedMs, this.#tags);
        sockets.add(1, this.#tags);
        this.setTimeout(this.#timeoutMs);
        this.#events.emit("connect");
        resolve();
      });
      socket.on("data", (bytes: Buffer) => this.#receive(bytes));
      socket.on("error", (error) => (this.connected ? this.#report("read", error, this.#tags) : (failure = error)));
      socket.on("close", () => {
        if (this.connected) return this.destroy();
        reject(failure);
        if (this.#state !== "opening") return;
        this.#state = "disconnected";
        this.#connection = null;
        this.#events.release();
      });
    });
  }

  #receive(bytes: Buffer): void {
    this.#bytesRead += bytes.length;
    this.#timer?.refresh();
    reads.add(1);
    dataReceived.add(bytes.length);
    this.#events.emit("data", new Uint8Array(bytes));
  }

  #send(bytes: Buffer, tags: Tags | undefined): Promise<void> {
    if (!this.connected) throw new Error("no active connection");
    writes.add(1, tags);
    dataSent.add(bytes.length);
    return new Promise((resolve, reject) => {
      this.#connection!.write(bytes, (error) => {
        if (error) return reject(error);
        this.#bytesWritten += bytes.length;
        resolve();
      });
    });
  }

  #report(method: string, cause: unknown, tags: Tags | undefined): Error {
    const error = errorOf("TCPError", method, cause);
    errors.add(1, tags);
    console.error(`TCP error during ${method}: ${error.message}`);
    this.#events.emitLater("error", error);
    return error;
  }
}

function decoded(text: string, encoding: string): Buffer {
  if (["", "utf8", "utf-8", "ascii"].includes(encoding)) return Buffer.from(text);
  if (!Object.hasOwn(ENCODED, encoding)) throw new Error(`unsupported encoding "${encoding}"`);
  if (!ENCODED[encoding]!.test(text) || (encoding === "hex" && text.length % 2 === 1))
    throw new Error(`the text is not valid ${encoding}`);
  return Buffer.from(text, encoding as BufferEncoding);
}

export default { Socket };
