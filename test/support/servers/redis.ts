// Runs a real Redis server that a test can kill and freeze, with a user, a plain port and a TLS port.

import { execFileSync } from "node:child_process";
import { freePort } from "../free-port.ts";
import { redisMissing } from "../redis.ts";
import { BrokerProcess, LOGIN } from "./broker-process.ts";

export class Redis extends BrokerProcess {
  port!: number;
  url!: string;
  tlsUrl!: string;

  /** The default user has the same password as the user of `LOGIN`. */
  static async start(): Promise<Redis> {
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
      `tls-port ${tlsPort}`,
      `tls-cert-file ${redis.certificate}`,
      `tls-key-file ${redis.key}`,
      "tls-auth-clients no",
    ];
    await redis.start("redis-server", [redis.write("redis.conf", settings.join("\n"))], /Ready to accept/);
    return redis;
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
