// The extension k6/x/redis, which earlier versions of k6 had as k6/experimental/redis.

import exec from "k6/execution";
import { measure } from "loadswarm/script";
import { METHODS, textsOf } from "./redis/arguments.ts";
import { type Client as Connection, clientMakerOf } from "./redis/options.ts";

type Reply = Promise<unknown>;

const CONVERSIONS: Readonly<Record<string, (reply: never) => unknown>> = {
  EXPIRE: Boolean,
  PERSIST: Boolean,
  HSETNX: Boolean,
  SISMEMBER: Boolean,
  HGETALL: (flat: string[]) =>
    Object.fromEntries(flat.flatMap((name, i) => (i % 2 === 0 ? [[name, flat[i + 1]]] : []))),
};

export class Client {
  readonly #connect: (skipsVerifying: boolean) => Connection;
  #connection: Connection | null = null;
  /** The client rejects a command only with "Connection is closed", and reports the reason in an event. */
  #lastError: Error | null = null;
  /** Null if the database is 0. */
  #selecting: Reply | null = null;

  static {
    for (const [method, types] of Object.entries(METHODS)) {
      const command = method.toUpperCase();
      const convert = CONVERSIONS[command];
      Reflect.set(this.prototype, method, function (this: Client, ...args: unknown[]): Reply {
        const reply = this.#send(command, types, args);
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
    return seconds > 0 ? this.#send("SET", "svsi", [key, value, "EX", seconds]) : this.#send("SET", "sv", [key, value]);
  }

  sendCommand(command: string, ...args: unknown[]): Reply {
    return this.#send(String(command).toUpperCase(), "v*", args);
  }

  isConnected(): boolean {
    return this.#connection !== null;
  }

  /** A missing key is an error for the script, as in k6. It is no failure of the server, so the call counts as passed. */
  async #send(command: string, types: string, args: readonly unknown[]): Reply {
    const texts = textsOf(types, args);
    const reply = await measure(command, () => {
      const connection = this.#open();
      const call = (): Reply => connection.call(command, texts);
      return (this.#selecting?.then(call) ?? call()).catch((error: unknown) => {
        throw connection.status === "end" ? (this.#lastError ?? error) : error;
      });
    });
    if (reply === null) throw new Error("redis: nil");
    return reply;
  }

  #open(): Connection {
    if (this.#connection !== null && this.#connection.status !== "end") return this.#connection;
    this.#lastError = null;
    this.#connection = this.#connect(exec.test.options.insecureSkipTLSVerify === true);
    this.#connection.on("error", (error: Error) => (this.#lastError = error));
    this.#selecting = selectDatabase(this.#connection);
    return this.#connection;
  }
}

/** The client would not wait for the answer, and would send its commands to database 0 if the server refuses. */
function selectDatabase(connection: Connection): Reply | null {
  const options = connection.options as { db?: number };
  const { db } = options;
  if (!db) return null;
  options.db = 0;
  return connection.call("SELECT", db).catch((error: unknown) => {
    connection.disconnect();
    throw error;
  });
}

export default { Client };
