// Defines and parses the demo target's options.

import { parseArgs } from "node:util";

export interface RedisOptions {
  readonly host: string;
  readonly port: number;
  /** If null, the target does not authenticate. */
  readonly password: string | null;
  readonly usesTls: boolean;
  /** The key under which the hits are counted. */
  readonly key: string;
}

export interface TargetOptions {
  readonly host: string;
  /** The HTTP port; 0 picks a free one. */
  readonly port: number;
  /** Responses are delayed by this long, plus or minus a uniform jitter. The routes that inspect the target are exempt. */
  readonly latencyMs: number;
  readonly jitterMs: number;
  /** The fraction of responses, from 0 to 1, that get status 500. Their requests still count as hits. */
  readonly errorRate: number;
  /** The port of the TCP and UDP sinks; 0 picks a free one, and null disables the sinks. */
  readonly sinkPort: number | null;
  /** The port of the gRPC server; 0 picks a free one, and null disables gRPC. */
  readonly grpcPort: number | null;
  /** The Redis server in which several targets share one hit counter. If null, hits are counted in memory. */
  readonly redis: RedisOptions | null;
}

export const DEFAULT_OPTIONS: TargetOptions = {
  host: "127.0.0.1",
  port: 8080,
  latencyMs: 0,
  jitterMs: 0,
  errorRate: 0,
  sinkPort: null,
  grpcPort: null,
  redis: null,
};

/** No response is delayed by more than this; longer delays are rejected. */
export const MAX_DELAY_MS = 60_000;

/** Parses `20ms`, `1.5s` or plain milliseconds. Returns null for any other text and above MAX_DELAY_MS. */
export function parseDelayMs(text: string): number | null {
  const match = /^(\d+(?:\.\d+)?)(ms|s)?$/.exec(text);
  if (match === null) return null;
  const delayMs = Number(match[1]) * (match[2] === "s" ? 1000 : 1);
  return delayMs <= MAX_DELAY_MS ? delayMs : null;
}

/** Parses `host:port` or `[v6]:port`. Returns null for any other text. */
export function parseAddress(text: string): { host: string; port: number } | null {
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+)):(\d{1,5})$/.exec(text);
  const port = Number(match?.[3]);
  if (match === null || port > 65_535) return null;
  return { host: match[1] ?? match[2]!, port };
}

/**
 * Returns the Redis settings from the environment, or null if REDIS_HOST is unset. An empty variable counts as unset.
 * Throws an Error that names the invalid variable.
 */
export function redisFromEnv(env: Readonly<Record<string, string | undefined>>): RedisOptions | null {
  const host = env["REDIS_HOST"];
  if (!host) return null;
  const port = Number(env["REDIS_PORT"] || 6379);
  if (!(Number.isInteger(port) && port > 0 && port <= 65_535)) throw new Error("REDIS_PORT: expected a port number");
  const ssl = (env["REDIS_SSL"] ?? "").trim();
  const usesTls = /^(true|1|yes|on)$/i.test(ssl);
  // Reading a misspelt value as false would send the password unencrypted.
  if (!usesTls && !/^(false|0|no|off|)$/i.test(ssl)) throw new Error("REDIS_SSL: expected true or false");
  const key = env["REDIS_KEY"] || "loadswarm:total_hits";
  return { host, port, password: env["REDIS_PASSWORD"] || null, usesTls, key };
}

/** Parses the command line. Throws an Error that names the invalid value. */
export function parseOptions(argv: string[], env: Readonly<Record<string, string | undefined>>): TargetOptions {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    args: argv,
    options: { listen: text, latency: text, jitter: text, "error-rate": text, "sink-port": text, "grpc-port": text },
  });
  const address = parseAddress(values.listen ?? `${DEFAULT_OPTIONS.host}:${DEFAULT_OPTIONS.port}`);
  if (address === null) throw new Error(`--listen ${values.listen}: expected HOST:PORT`);
  const delay = (name: "latency" | "jitter"): number => {
    const delayMs = parseDelayMs(values[name] ?? "0");
    if (delayMs === null) throw new Error(`--${name} ${values[name]}: expected a duration up to 60s, like 20ms`);
    return delayMs;
  };
  const errorRate = Number(values["error-rate"] ?? 0);
  if (!(errorRate >= 0 && errorRate <= 1)) throw new Error("--error-rate: expected a number from 0 to 1");
  const port = (name: "sink-port" | "grpc-port"): number | null => {
    const text = values[name];
    if (text !== undefined && !(/^\d{1,5}$/.test(text) && Number(text) <= 65_535))
      throw new Error(`--${name}: expected a port number`);
    return text === undefined ? null : Number(text);
  };
  return {
    ...address,
    latencyMs: delay("latency"),
    jitterMs: delay("jitter"),
    errorRate,
    sinkPort: port("sink-port"),
    grpcPort: port("grpc-port"),
    redis: redisFromEnv(env),
  };
}
