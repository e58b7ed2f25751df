// Turns the options of k6/x/redis into a client for one server, a cluster or the master that sentinels name.

import { Cluster, Redis, type RedisOptions } from "iovalkey";
import { durationMsOf } from "../duration.ts";

/** These are the defaults of Go's client. */
const DIAL_TIMEOUT_MS = 5000;
const READ_TIMEOUT_MS = 3000;

const AS_URL = /^(rediss?):\/\/(?:([^:/?]*)(?::([^/?]*))?@)?(\[[^\]]*\]|[^:/?@]*)(?::(\d+))?(?:\/(\d*))?(?:\?(.*))?$/s;

/** A VU has one connection and repeats no command, so the options for pools and retries are accepted without effect. */
const KEYS = {
  server: "socket username password clientName database maxRetries minRetryBackoff maxRetryBackoff",
  sentinel: "masterName sentinelUsername sentinelPassword",
  socket: `host port tls dialTimeout readTimeout writeTimeout poolSize minIdleConns maxConnAge poolTimeout idleTimeout
    idleCheckFrequency`,
  tls: "ca cert key",
  earlier: `addrs db username password masterName dialTimeout readTimeout writeTimeout maxRetries minRetryBackoff
    maxRetryBackoff poolSize minIdleConns maxConnAge poolTimeout idleTimeout idleCheckFrequency`,
  cluster: "nodes maxRedirects readOnly routeByLatency routeRandomly",
};

// oxlint-disable-next-line typescript/no-explicit-any
type Given = Readonly<Record<string, any>>;

export type Client = Redis | Cluster;

function checked(given: unknown, what: string, keys: string): Given {
  if (typeof given !== "object" || given === null) throw new Error(`invalid options: ${what} must be an object`);
  const unknown = Object.keys(given).find((key) => !keys.split(/\s+/).includes(key));
  if (unknown !== undefined) throw new Error(`invalid options: ${what} has the unknown field "${unknown}"`);
  return given as Given;
}

/** A command that was sent again after a lost connection would reach the server twice and count once. */
function commonOptions(dialTimeoutMs: number, readTimeoutMs: number): RedisOptions {
  return {
    lazyConnect: true,
    enableReadyCheck: false,
    autoResendUnfulfilledCommands: false,
    retryStrategy: () => null,
    connectTimeout: dialTimeoutMs || DIAL_TIMEOUT_MS,
    ...(readTimeoutMs >= 0 && { commandTimeout: readTimeoutMs || READ_TIMEOUT_MS }),
  };
}

function ofUrl(url: string): RedisOptions {
  const match = AS_URL.exec(url);
  // The error does not quote the URL, which may hold a password.
  if (match === null) throw new Error("invalid options: the URL must be like redis://user:password@host:6379/0");
  const [, scheme, username = "", password = "", host = "", port = "6379", db = "", query = ""] = match;
  const parameters = Object.fromEntries(query.split("&").map((pair) => pair.split("=", 2)));
  const timeMsOf = (text = "0"): number => (/^-?\d+$/.test(text) ? 1000 * Number(text) : durationMsOf(text));
  return {
    ...commonOptions(timeMsOf(parameters.dial_timeout), timeMsOf(parameters.read_timeout)),
    host: host.replace(/^\[|\]$/g, "") || "localhost",
    port: Number(port),
    db: Number(parameters.db ?? db),
    username: decodeURIComponent(username),
    password: decodeURIComponent(password),
    connectionName: parameters.client_name,
    ...(scheme === "rediss" && { tls: { rejectUnauthorized: parameters.skip_verify !== "true" } }),
  };
}

function ofServer(given: unknown, moreKeys = ""): RedisOptions {
  if (typeof given === "string") return ofUrl(given);
  const {
    socket,
    username,
    password,
    clientName,
    database = 0,
  } = checked(given, "the argument", `${KEYS.server} ${moreKeys}`);
  const { host, port, tls, dialTimeout = 0, readTimeout = 0 } = checked(socket, "socket", KEYS.socket);
  return {
    ...commonOptions(dialTimeout, readTimeout),
    host: host || "localhost",
    port: port ?? 6379,
    db: database,
    username,
    password,
    connectionName: clientName,
    ...(tls && { tls: { ...checked(tls, "tls", KEYS.tls) } }),
  };
}

/** Until k6 0.47 the options were flat, and several addresses meant a cluster. */
function ofEarlierForm({ addrs, db: database, username, password, masterName, ...rest }: Given): Given {
  const nodes = [addrs].flat().map((address) => {
    const { host, port } = ofUrl(`redis://${address}`);
    const socket = { host, port, dialTimeout: rest["dialTimeout"], readTimeout: rest["readTimeout"] };
    return { socket, database, username, password };
  });
  return nodes.length === 1 || masterName !== undefined ? { ...nodes[0], masterName } : { cluster: { nodes } };
}

function unverifiedIf(skipsVerifying: boolean, options: RedisOptions): RedisOptions {
  return skipsVerifying && options.tls ? { ...options, tls: { ...options.tls, rejectUnauthorized: false } } : options;
}

/** Checks the options, and returns a function that makes a client. That connects with its first command. */
export function clientMakerOf(written: unknown): (skipsVerifying: boolean) => Client {
  const given =
    Object(written).addrs === undefined ? written : ofEarlierForm(checked(written, "the argument", KEYS.earlier));
  const { cluster, masterName: name, sentinelUsername, sentinelPassword } = Object(given) as Given;
  if (cluster === undefined) {
    const options = ofServer(given, KEYS.sentinel);
    if (name === undefined) return (skips) => new Redis(unverifiedIf(skips, options));
    const sentinels = [{ host: options.host!, port: options.port! }];
    const ofSentinels = { name, sentinels, sentinelUsername, sentinelPassword, sentinelRetryStrategy: () => null };
    return (skips) => {
      const own = unverifiedIf(skips, options);
      return new Redis({
        ...own,
        ...ofSentinels,
        ...(own.tls && { sentinelTLS: own.tls, enableTLSForSentinelMode: true }),
      });
    };
  }
  const {
    nodes,
    maxRedirects = 3,
    readOnly,
    routeByLatency,
    routeRandomly,
  } = checked(cluster, "cluster", KEYS.cluster);
  if (!Array.isArray(nodes) || nodes.length === 0) throw new Error("invalid options: cluster.nodes must list a node");
  const all = nodes.map((node) => ofServer(node));
  const { host: _host, port: _port, retryStrategy: _retry, ...redisOptions } = all[0]!;
  const scaleReads = routeByLatency || routeRandomly ? "all" : readOnly ? "slave" : "master";
  const options = { lazyConnect: true, clusterRetryStrategy: () => null, maxRedirections: maxRedirects };
  const addresses = all.map(({ host, port }) => ({ host: host!, port: port! }));
  return (skips) => new Cluster(addresses, { ...options, scaleReads, redisOptions: unverifiedIf(skips, redisOptions) });
}
