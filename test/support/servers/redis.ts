// Runs a real Redis server that a test can kill and freeze, with a user, a plain port and a TLS port.
// Needs: redis

import { execFileSync } from "node:child_process";
import { freePort } from "../free-port.ts";
import { redisMissing } from "../redis.ts";
import { BrokerProcess, LOGIN } from "./broker-process.ts";

export class Redis extends BrokerProcess {
  port!: number;
  url!: string;
  tlsUrl!: string;

  /** The default user has the same password as the user of `LOGIN`. `more` are further lines of the configuration. */
  static async start(...more: string[]): Promise<Redis> {
    if (redisMissing !== null) throw new Error(redisMissing);
    const redis = new Redis();
    const [port, tlsPort] = [await freePort(), await freePort()];
    Object.assign(redis, { port, url: `redis://127.0.0.1:${port}`, tlsUrl: `rediss://localhost:${tlsPort}` });
    const settings = [
      "bind 127.0.0.1",
      `port ${port}`,
      'save ""',
      `requirepass ${LOGIN.password}`,
      `user ${LOGIN.username} on >${LOGIN.password} ~* &* +@all`,
      ...redis.#tlsOn(tlsPort),
      ...more,
    ];
    await redis.start("redis-server", [redis.write("redis.conf", settings.join("\n"))], /Ready to accept/);
    return redis;
  }

  /** Starts a sentinel that watches `master` under the name "shop", and decides alone. */
  static async startSentinel(master: Pick<Redis, "port">, host = "127.0.0.1"): Promise<Redis> {
    const sentinel = new Redis();
    const tlsPort = await freePort();
    Object.assign(sentinel, { port: await freePort(), tlsUrl: `rediss://localhost:${tlsPort}` });
    const settings = [
      "bind 127.0.0.1",
      `port ${sentinel.port}`,
      `requirepass ${LOGIN.password}`,
      ...sentinel.#tlsOn(tlsPort),
      `sentinel monitor shop ${host} ${master.port} 1`,
      `sentinel auth-pass shop ${LOGIN.password}`,
      "sentinel down-after-milliseconds shop 2000",
    ];
    await sentinel.start(
      "redis-server",
      [sentinel.write("sentinel.conf", settings.join("\n")), "--sentinel"],
      /\+monitor/,
    );
    return sentinel;
  }

  #tlsOn(port: number): string[] {
    const files = { cert: this.certificate, key: this.key, "ca-cert": this.certificate };
    const settings = Object.entries(files).map(([kind, path]) => `tls-${kind}-file ${path}`);
    return [`tls-port ${port}`, "tls-auth-clients no", ...settings];
  }

  /** Runs a command with Redis's own client and returns the reply. */
  call(...words: string[]): string {
    const env = { ...process.env, REDISCLI_AUTH: LOGIN.password };
    return execFileSync("redis-cli", ["-p", String(this.port), ...words], { env, encoding: "utf8" }).trim();
  }

  /** Returns how often the server has run a command. */
  calls(command: string): number {
    return Number(new RegExp(`cmdstat_${command}:calls=(\\d+)`).exec(this.call("INFO", "commandstats"))?.[1] ?? 0);
  }
}
