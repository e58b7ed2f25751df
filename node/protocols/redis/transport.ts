// Sends commands over one Redis connection, and turns their replies into bodies that checks and captures can read.

import { createRequire } from "node:module";
import type { Socket } from "node:net";
import type * as Valkey from "iovalkey";
import { CLOSED, type ErrorDetail, errorDetail } from "../../metrics/errors/error-details.ts";
import { errorOf } from "../../metrics/errors/outcome.ts";
import type { Endpoint } from "../../net/socket.ts";
import { bufferOf, refusal } from "../broker/message.ts";
import { type Done, LibraryTransport } from "../broker/transport.ts";
import type { PreparedRequest } from "../contract/driver.ts";
import type { MessageCall } from "../socket/call.ts";
import type { TransportEvents, Transports } from "../socket/channel.ts";
import { openStream } from "../socket/tcp-transport.ts";

const { Redis, AbstractConnector } = createRequire(import.meta.url)("iovalkey") as typeof Valkey;

/** A Redis command. `argumentKeys` selects its arguments from the step's `values`. `hasValue` appends the payload. */
interface Command {
  readonly name: string;
  readonly argumentKeys: readonly string[];
  readonly hasValue: boolean;
}

/** The library holds a whole reply, even if nothing reads it. A higher limit would let a target use more memory. */
export const MAX_REPLY_BYTES = 64 * 2 ** 20;

const TOO_LARGE = errorDetail("too_large", `the reply is larger than ${MAX_REPLY_BYTES / 2 ** 20} MiB`);
const NOT_REDIS = errorDetail("protocol", "the reply is not in the Redis protocol");
const OTHER_NODE = errorDetail("refused", "MOVED: the key belongs to another node of the Redis Cluster");

/** These options stop the library from sending its own commands, and from queueing or resending ours. */
const OPTIONS = {
  lazyConnect: true,
  retryStrategy: null,
  enableOfflineQueue: false,
  autoResendUnfulfilledCommands: false,
  enableReadyCheck: false,
  disableClientInfo: true,
  // Integers arrive as strings and keep all their digits. Strings arrive as buffers.
  stringNumbers: true,
  // Turn both off, because a proxied connection has no `setNoDelay` or `setKeepAlive` method.
  noDelay: false,
  keepAlive: null,
};

export const REDIS_TRANSPORTS: Transports = {
  tlsSchemes: ["rediss:"],
  open: (endpoint, events, request) => new RedisTransport(endpoint, events, request),
};

/** Gives the library a socket that is already open, so that it never dials. */
class OpenConnector extends AbstractConnector {
  readonly #socket: Socket;

  constructor({ socket }: { socket: Socket }) {
    super(0);
    this.#socket = socket;
  }

  async connect(): Promise<Socket> {
    return (this.stream = this.#socket);
  }
}

function jsonOf(reply: unknown): string {
  if (reply === null || typeof reply === "string") return String(reply);
  if (Buffer.isBuffer(reply)) return JSON.stringify(reply.toString());
  if (Array.isArray(reply)) return `[${reply.map(jsonOf).join()}]`;
  // An Error is a failed command inside a transaction. Any other object is the reply to HGETALL.
  if (reply instanceof Error) return JSON.stringify({ error: reply.message });
  const members = Object.entries(reply as object).map(([name, value]) => `${JSON.stringify(name)}:${jsonOf(value)}`);
  return `{${members.join()}}`;
}

class RedisTransport extends LibraryTransport {
  #client!: Valkey.Redis;
  #replyBytes = 0;

  constructor(endpoint: Endpoint, events: TransportEvents, request: PreparedRequest) {
    super(events);
    const logIn = (): void => void this.#logIn(request).then(() => this.isClosed || events.onOpen(), this.lose);
    this.sockets.push(openStream(endpoint, events, logIn));
  }

  protected send(call: MessageCall, done: Done): void {
    const { settings, values } = call.request.message!;
    const { name, argumentKeys, hasValue } = settings!["command"] as Command;
    const words: (string | Buffer)[] = argumentKeys.map((key) => values![key]!);
    if (hasValue) words.push(bufferOf(call.payload));
    this.#replyBytes = 0;
    this.#client.callBuffer(name, words).then(
      (reply) => {
        if (!call.request.keepBody) this.acknowledge(call);
        else this.acknowledge(call, Buffer.isBuffer(reply) ? reply : Buffer.from(jsonOf(reply)));
      },
      (error: Error) => (error.name === "ReplyError" ? this.reject(call, this.detailOf(error)) : this.lose(error)),
    );
    done();
  }

  protected detailOf(error: unknown): ErrorDetail {
    const { name, message } = error as Error;
    if (name === "ParserError") return NOT_REDIS;
    if (name !== "ReplyError") return /^(?:Connection is closed|Stream isn't)/.test(message) ? CLOSED : errorOf(error);
    const [, code = "ERR", text = message] = /^([A-Z]{1,30}) (.*)/s.exec(message) ?? [];
    // Cut off the arguments that the server echoes for an unknown command. They differ between requests.
    return code === "MOVED" || code === "ASK" ? OTHER_NODE : refusal(code, text.split(", with args", 1)[0]!);
  }

  async #logIn({ message }: PreparedRequest): Promise<void> {
    const { username, password } = message!.values!;
    const database = message!.settings!["database"] as number;
    const options = { ...OPTIONS, Connector: OpenConnector, socket: this.sockets[0] };
    this.#client = new Redis(options as unknown as Valkey.RedisOptions).on("error", this.lose);
    await this.#client.connect();
    this.sockets[0]!.on("data", ({ length }: Buffer) => {
      this.#replyBytes += length;
      if (this.#replyBytes > MAX_REPLY_BYTES) this.events.onLost(TOO_LARGE);
    });
    if (password !== undefined)
      await this.#client.call("auth", username === undefined ? [password] : [username, password]);
    if (database !== 0) await this.#client.select(database);
  }
}
