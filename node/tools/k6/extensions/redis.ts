// The extension k6/x/redis, which earlier versions of k6 had as k6/experimental/redis.

import exec from "k6/execution";
import { cancelWith, measure } from "loadswarm/script";
import { rejectionOf } from "./go-error.ts";
import { integerOf, METHODS, textsOf } from "./redis/arguments.ts";
import { Cluster } from "./redis/cluster.ts";
import { type Options, optionsOf } from "./redis/options.ts";
import { Call, type Servers } from "./redis/pool.ts";
import { type Reply, ReplyError } from "./redis/resp.ts";
import { Sentinel } from "./redis/sentinel.ts";

type Conversion = (reply: never) => unknown;

const CONVERSIONS: Readonly<Record<string, Conversion>> = {
  expire: Boolean,
  persist: Boolean,
  hsetnx: Boolean,
  sismember: Boolean,
  hgetall: (flat: string[]) =>
    Object.fromEntries(flat.flatMap((name, i) => (i % 2 === 0 ? [[name, flat[i + 1]]] : []))),
  // Go's client takes -1 and -2, which mean no expiry and no key, for nanoseconds, and k6 converts them to seconds.
  ttl: (seconds: number) => (seconds < 0 ? seconds / 1e9 : seconds),
};

/** An array may hold errors, as the reply to EXEC does. */
function withGoErrors(reply: Reply): unknown {
  if (reply instanceof ReplyError) return rejectionOf(reply);
  return Array.isArray(reply) ? reply.map(withGoErrors) : reply;
}

export class Client {
  readonly #options: Options;
  #servers: Servers | null = null;

  static {
    for (const [method, types] of Object.entries(METHODS)) {
      const name = method.toLowerCase();
      Reflect.set(this.prototype, method, function (this: Client, ...args: unknown[]): Promise<unknown> {
        return this.#send(name, types, args, CONVERSIONS[name]);
      });
    }
  }

  /** Nothing is sent before the first command, so the init code may call this. */
  constructor(options: unknown) {
    this.#options = optionsOf(options);
  }

  set(key: string, value: unknown, expirationSeconds = 0): Promise<unknown> {
    const expires = Number(integerOf(expirationSeconds)) > 0;
    return this.#send("set", expires ? "svsi" : "sv", [key, value, "ex", expirationSeconds]);
  }

  sendCommand(command: string, ...args: unknown[]): Promise<unknown> {
    return this.#send(String(command ?? ""), "v*", args, withGoErrors, 1);
  }

  isConnected(): boolean {
    return this.#servers !== null;
  }

  /** A missing key is an error for the script, as in k6. It is no failure of the server, so the call counts as passed. */
  async #send(name: string, types: string, args: unknown[], convert?: Conversion, offset = 0): Promise<unknown> {
    try {
      const servers = (this.#servers ??= serversOf(this.#options));
      const command = [name, ...textsOf(types, args, offset)];
      const reply = await measure(name.toUpperCase() || "(empty)", () => {
        const call = new Call();
        cancelWith(() => call.cancel());
        return servers.send(command, call);
      });
      if (reply === null) throw new ReplyError("redis: nil");
      return convert === undefined ? reply : convert(reply as never);
    } catch (error) {
      throw rejectionOf(error as Error);
    }
  }
}

function serversOf(given: Options): Servers {
  const { settings, sentinels } = given;
  const skipsVerifying = settings.tls !== null && exec.test.options.insecureSkipTLSVerify === true;
  const tls = skipsVerifying ? { ...settings.tls, rejectUnauthorized: false } : settings.tls;
  const options = { ...given, settings: { ...settings, tls } };
  return sentinels === null ? new Cluster(options) : new Sentinel(options, sentinels);
}

export default { Client };
