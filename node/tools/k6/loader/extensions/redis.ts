// The extension k6/x/redis, which earlier versions of k6 had as k6/experimental/redis.

import { measure } from "loadswarm/script";
import { type Client as Connection, clientMakerOf } from "./redis/options.ts";

type Reply = Promise<unknown>;

/** Each of these methods passes its arguments to the command of its name. */
const COMMANDS =
  `get getSet del getDel exists incr incrBy decr decrBy randomKey mget expire ttl persist lpush rpush lpop rpop
  lrange lindex lset lrem llen hset hsetnx hget hdel hgetall hkeys hvals hlen hincrby sadd srem sismember smembers
  srandmember spop`.split(/\s+/);

const CONVERSIONS: Readonly<Record<string, (reply: never) => unknown>> = {
  EXPIRE: Boolean,
  PERSIST: Boolean,
  HSETNX: Boolean,
  SISMEMBER: Boolean,
  HGETALL: (flat: string[]) =>
    Object.fromEntries(flat.flatMap((name, i) => (i % 2 === 0 ? [[name, flat[i + 1]]] : []))),
};

function textOf(value: unknown, index: number): string {
  if (typeof value === "boolean") return value ? "1" : "0";
  if (typeof value === "string" || typeof value === "number") return String(value);
  throw new TypeError(
    `unsupported type provided for argument at index ${index}, supported types are string, number, and boolean`,
  );
}

export class Client {
  readonly #connect: () => Connection;
  #connection: Connection | null = null;
  /** The client rejects a command only with "Connection is closed", and reports the reason in an event. */
  #lastError: Error | null = null;

  static {
    for (const method of COMMANDS) {
      const command = method.toUpperCase();
      const convert = CONVERSIONS[command];
      Reflect.set(this.prototype, method, function (this: Client, ...args: unknown[]): Reply {
        const reply = this.#send(command, args);
        return convert === undefined ? reply : reply.then(convert as (reply: unknown) => unknown);
      });
    }
  }

  /** Nothing is sent before the first command, so the init code may call this. */
  constructor(options: unknown) {
    this.#connect = clientMakerOf(options);
  }

  set(key: string, value: unknown, expirationSeconds = 0): Reply {
    const seconds = Math.trunc(expirationSeconds);
    return this.#send("SET", seconds > 0 ? [key, value, "EX", seconds] : [key, value]);
  }

  sendCommand(command: string, ...args: unknown[]): Reply {
    return this.#send(String(command).toUpperCase(), args);
  }

  isConnected(): boolean {
    return this.#connection !== null;
  }

  /** A missing key is an error for the script, as in k6. It is no failure of the server, so the call counts as passed. */
  async #send(command: string, args: readonly unknown[]): Reply {
    const texts = args.map(textOf);
    const reply = await measure(command, () => {
      const connection = this.#open();
      return connection.call(command, texts).catch((error: unknown) => {
        throw connection.status === "end" ? (this.#lastError ?? error) : error;
      });
    });
    if (reply === null) throw new Error("redis: nil");
    return reply;
  }

  #open(): Connection {
    if (this.#connection !== null && this.#connection.status !== "end") return this.#connection;
    this.#lastError = null;
    this.#connection = this.#connect();
    this.#connection.on("error", (error: Error) => (this.#lastError = error));
    return this.#connection;
  }
}

export default { Client };
