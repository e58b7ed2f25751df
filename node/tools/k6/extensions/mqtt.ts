// The extension k6/x/mqtt.

import { Counter } from "k6/metrics";
import { measure } from "loadswarm/script";
import { Link, type Settings } from "./mqtt/link.ts";
import { bytesOf, dataReceived, dataSent, errorOf, type Tags } from "./sockets/common.ts";
import { Events } from "./sockets/events.ts";

const sent = new Counter("mqtt_messages_sent");
const received = new Counter("mqtt_messages_received");
const errors = new Counter("mqtt_errors");
const calls = new Counter("mqtt_calls");

/** These are the defaults of Go's client. */
const KEEPALIVE_SECONDS = 30;
const CONNECT_TIMEOUT_MS = 30_000;
const FIRST_RECONNECT_WAIT_MS = 1000;
const MAX_RECONNECT_WAIT_MS = 600_000;

type QoS = 0 | 1 | 2;
type Topics = string | readonly string[] | Readonly<Record<string, CallOptions>>;

interface Credentials {
  readonly username?: string;
  readonly password?: string;
}

interface ClientOptions extends Credentials {
  readonly client_id?: string;
  readonly credentials_provider?: () => Credentials;
  readonly will?: { readonly topic: string; readonly payload?: string; readonly qos?: QoS; readonly retain?: boolean };
  readonly tags?: Tags;
}

/** The extension also takes `clean_session`, and asks for a clean session whatever that says. */
interface ConnectOptions {
  readonly keepalive?: number;
  readonly connect_timeout?: number;
  readonly servers?: readonly string[];
  readonly tags?: Tags;
}

interface CallOptions {
  readonly qos?: QoS;
  readonly retain?: boolean;
  readonly tags?: Tags;
}

export class Client {
  readonly #options: ClientOptions;
  readonly #events: Events = new Events(["connect", "reconnect", "end", "error", "message"], {
    pause: () => this.#link?.stream.pause(),
    resume: () => this.#link?.stream.resume(),
    abandon: () => this.#disconnect(),
  });
  #urls: readonly string[] = [];
  #connectOptions: ConnectOptions = {};
  #tags: Tags = {};
  #link: Link | null = null;
  /** Counts the disconnects, so that an attempt to connect can tell that it is no longer wanted. */
  #round = 0;
  #retry: ReturnType<typeof setTimeout> | undefined;

  constructor(options?: ClientOptions | null) {
    this.#options = options ?? {};
  }

  get connected(): boolean {
    return this.#link?.isOpen === true;
  }

  on(event: string, listener: unknown): void {
    this.#events.on(event, listener);
  }

  connect(url: string | ConnectOptions, options?: ConnectOptions): void {
    this.#events.block(this.connectAsync(url, options));
  }

  connectAsync(url: string | ConnectOptions, options?: ConnectOptions): Promise<void> {
    const { client_id, tags } = this.#options;
    const given = (typeof url === "string" ? options : url) ?? {};
    this.#connectOptions = given;
    this.#urls = [...(typeof url === "string" ? [url] : []), ...(given.servers ?? [])];
    const shown = typeof url === "string" ? { url: url.replace(/(?<=^|\/\/)[^/]*@/, "") } : {};
    this.#tags = { proto: "MQTT/3.1.1", ...(client_id && { client_id }), ...shown, ...tags, ...given.tags };
    return this.reconnectAsync();
  }

  reconnect(): void {
    this.#events.block(this.reconnectAsync());
  }

  reconnectAsync(): Promise<void> {
    this.#disconnect();
    this.#events.hold();
    const open = (): Promise<void> =>
      this.#open().catch((error: unknown) => {
        this.#events.release();
        throw error;
      });
    return this.#call("connect", {}, open);
  }

  publish(topic: string, payload: unknown, options?: CallOptions): void {
    this.#events.block(this.publishAsync(topic, payload, options));
  }

  publishAsync(topic: string, payload: unknown, options?: CallOptions): Promise<void> {
    return this.#call("publish", { ...options?.tags, topic }, async () => {
      const bytes = bytesOf(payload);
      await this.#openLink().publish(String(topic), bytes, qosOf(options), options?.retain === true);
      sent.add(1, { ...this.#tags, topic });
      dataSent.add(bytes.length);
    });
  }

  subscribe(topics: Topics, options?: CallOptions): void {
    this.#events.block(this.subscribeAsync(topics, options));
  }

  subscribeAsync(topics: Topics, options?: CallOptions): Promise<void> {
    return this.#callForEach("subscribe", topics, options, (topic, own) =>
      this.#openLink().subscribe(topic, qosOf(own)),
    );
  }

  unsubscribe(topics: Topics, options?: CallOptions): void {
    this.#events.block(this.unsubscribeAsync(topics, options));
  }

  unsubscribeAsync(topics: Topics, options?: CallOptions): Promise<void> {
    return this.#callForEach("unsubscribe", topics, options, (topic) => this.#openLink().unsubscribe(topic));
  }

  end(options?: CallOptions): void {
    this.#events.emitLater("end");
    calls.add(1, { ...this.#tags, method: "end", ...options?.tags });
    this.#disconnect();
    this.#events.release();
  }

  async endAsync(options?: CallOptions): Promise<void> {
    this.end(options);
  }

  /** As in the extension, a call that fails throws only if the script has no listener for errors. */
  #call(method: string, own: Tags, call: () => Promise<unknown>): Promise<void> {
    const tags = { ...this.#tags, method, ...own };
    return measure(`mqtt ${method}`, call).then(
      () => void calls.add(1, tags),
      (cause: unknown) => {
        const error = errorOf("MQTTError", method, cause);
        errors.add(1, tags);
        console.error(`MQTT error during ${method}: ${error.message}`);
        if (!this.#events.emitLater("error", error)) throw error;
      },
    );
  }

  async #callForEach(
    method: string,
    topics: Topics,
    options: CallOptions | undefined,
    call: (topic: string, options?: CallOptions) => Promise<unknown>,
  ): Promise<void> {
    const isList = typeof topics === "string" || Array.isArray(topics);
    const entries = isList
      ? ([topics].flat() as string[]).map((topic) => [topic, options] as const)
      : Object.entries(topics);
    await Promise.all(
      entries.map(([topic, own]) => this.#call(method, { ...options?.tags, topic }, () => call(topic, own))),
    );
  }

  #openLink(): Link {
    if (!this.connected) throw new Error("not connected");
    return this.#link!;
  }

  /** Tries the servers in their order. */
  async #open(): Promise<void> {
    const round = this.#round;
    let failure: unknown = new Error("connect needs a URL or servers");
    for (const url of this.#urls) {
      try {
        this.#link = new Link(this.#settingsFor(url), {
          onMessage: (topic, payload) => this.#receive(topic, payload),
          onLost: () => this.#reopenAfter(0),
        });
        await this.#link.opened;
        return void this.#events.emit("connect");
      } catch (error) {
        failure = error;
        if (round !== this.#round) break;
      }
    }
    throw failure;
  }

  /** Go's client connects again by itself, and leaves it to the script to subscribe again. */
  #reopenAfter(waitMs: number): void {
    const round = this.#round;
    this.#retry = setTimeout(() => {
      this.#events.emitLater("reconnect");
      measure("mqtt connect", () => this.#open()).catch(() => {
        const nextMs = Math.min(MAX_RECONNECT_WAIT_MS, 2 * waitMs || FIRST_RECONNECT_WAIT_MS);
        if (round === this.#round) this.#reopenAfter(nextMs);
      });
    }, waitMs);
  }

  #settingsFor(url: string): Settings {
    const { client_id: clientId = "", credentials_provider: provider, will } = this.#options;
    const { keepalive = KEEPALIVE_SECONDS, connect_timeout: timeoutMs = CONNECT_TIMEOUT_MS } = this.#connectOptions;
    const { username, password } = provider?.() ?? this.#options;
    const login = {
      clientId,
      keepalive: Math.trunc(keepalive),
      clean: true,
      ...(username && { username, ...(password && { password: Buffer.from(password) }) }),
      ...(will && { will: { ...will, payload: Buffer.from(will.payload ?? "") } }),
    };
    return { url, timeoutMs, login };
  }

  #receive(topic: string, payload: Buffer): void {
    calls.add(1, { ...this.#tags, method: "message", topic });
    received.add(1, { ...this.#tags, topic });
    dataReceived.add(payload.length);
    this.#events.emit("message", topic, new Uint8Array(payload).buffer);
  }

  #disconnect(): void {
    this.#round++;
    clearTimeout(this.#retry);
    this.#link?.close();
    this.#link = null;
  }
}

function qosOf(options: CallOptions | undefined): QoS {
  const qos = options?.qos ?? 0;
  if (qos !== 0 && qos !== 1 && qos !== 2) throw new Error("qos must be 0, 1 or 2");
  return qos;
}

export default { Client };
