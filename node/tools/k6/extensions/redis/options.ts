// Reads the options of k6/x/redis, which name one server, a cluster or sentinels.

import { isIP } from "node:net";
import { unescape } from "node:querystring";
import type { ConnectionOptions } from "node:tls";
import { durationMsOf, MAX_TIMER_MS } from "../duration.ts";

/** These are the defaults of Go's client. */
const DIAL_TIMEOUT_MS = 5000;
const READ_TIMEOUT_MS = 3000;
const POOL_TIMEOUT_MS = 30_000;
const MAX_IDLE_MS = 30 * 60_000;
const MAX_REDIRECTS = 3;
/** Go allows ten connections for each core. This is a fixed number, so that the load does not depend on the agent. */
const POOL_SIZE = 40;

const AS_URL =
  /^(rediss?):\/\/(?:([^:/?]*)(?::([^/?]*))?@)?(\[[^\]]*\]|[^:/?#@]*)(?::(\d+))?(?:\/(\d*)\/?)?(?:\?([^#]*))?(?:#[^@]*)?$/is;

/** No command is repeated, so the options for retries are accepted without effect. */
const KEYS = {
  server: "socket username password clientName database maxRetries minRetryBackoff maxRetryBackoff",
  sentinel: "masterName sentinelUsername sentinelPassword",
  socket: `host port tls dialTimeout readTimeout writeTimeout poolSize minIdleConns maxConnAge poolTimeout idleTimeout
    idleCheckFrequency`,
  tls: "ca cert key",
  earlier: `addrs db username password masterName dialTimeout readTimeout writeTimeout maxRetries minRetryBackoff
    maxRetryBackoff poolSize minIdleConns maxConnAge poolTimeout idleTimeout idleCheckFrequency`,
  cluster: "nodes maxRedirects readOnly routeByLatency routeRandomly",
  url: `db protocol client_name max_retries min_retry_backoff max_retry_backoff dial_timeout read_timeout write_timeout
    pool_fifo pool_size pool_timeout min_idle_conns max_idle_conns conn_max_idle_time idle_timeout conn_max_lifetime
    max_conn_age skip_verify`,
};

// oxlint-disable-next-line typescript/no-explicit-any
type Given = Readonly<Record<string, any>>;

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** What all connections of a client have in common. A time without a limit is `Infinity`. */
export interface Settings {
  readonly username: string;
  readonly password: string;
  readonly clientName: string;
  readonly database: number;
  /** Lets a replica in a cluster answer. */
  readonly isReadOnly: boolean;
  readonly tls: ConnectionOptions | null;
  /** Returns the name that the certificate of the server at this host must have. */
  tlsNameOf(host: string): string;
  readonly dialTimeoutMs: number;
  readonly readTimeoutMs: number;
  readonly poolSize: number;
  readonly poolTimeoutMs: number;
  readonly minIdleConnections: number;
  readonly maxAgeMs: number;
  readonly maxIdleMs: number;
}

export interface Sentinels {
  readonly masterName: string;
  readonly username: string;
  readonly password: string;
}

export interface Options {
  readonly addresses: readonly Address[];
  readonly settings: Settings;
  /** Null unless the addresses are those of sentinels. */
  readonly sentinels: Sentinels | null;
  readonly maxRedirects: number;
  readonly readsFrom: "master" | "replica" | "any" | "nearest";
}

function checked(given: unknown, what: string, keys: string): Given {
  if (typeof given !== "object" || given === null) throw new Error(`invalid options: ${what} must be an object`);
  const unknown = Object.keys(given).find((key) => !keys.split(/\s+/).includes(key));
  if (unknown !== undefined) throw new Error(`invalid options: ${what} has the unknown field "${unknown}"`);
  return given as Given;
}

/** Returns the options in the form of an object. */
function ofUrl(url: string): Given {
  const match = AS_URL.exec(url);
  // The error does not quote the URL, which may hold a password.
  if (match === null) throw new Error("invalid options: the URL must be like redis://user:password@host:6379/0");
  const [, scheme, username = "", password = "", host = "", port, db, query = ""] = match;
  const pairs = query
    .split("&")
    .flatMap((pair) => (pair === "" ? [] : [pair.split(/=(.*)/s, 2).map((part) => unescape(part))]));
  const given: Given = Object.fromEntries(pairs);
  checked(given, "the URL", KEYS.url);
  // A plain number means seconds, and in a URL zero means no limit.
  const inMs = (text?: string): number =>
    !text ? 0 : /^-?\d+$/.test(text) ? 1000 * Number(text) || -1 : durationMsOf(text);
  const socket = {
    host: host.replace(/^\[|\]$/g, ""),
    port,
    dialTimeout: inMs(given["dial_timeout"]),
    readTimeout: inMs(given["read_timeout"]),
    poolSize: given["pool_size"],
    poolTimeout: inMs(given["pool_timeout"]),
    minIdleConns: given["min_idle_conns"],
    maxConnAge: inMs(given["conn_max_lifetime"] ?? given["max_conn_age"]),
    idleTimeout: inMs(given["conn_max_idle_time"] ?? given["idle_timeout"]),
    tls: scheme!.toLowerCase() === "rediss" && { rejectUnauthorized: given["skip_verify"] !== "true" },
  };
  const login = { username: decodeURIComponent(username), password: decodeURIComponent(password) };
  return { socket, ...login, database: given["db"] ?? db, clientName: given["client_name"], isUrl: true };
}

function ofServer(given: unknown, moreKeys = ""): Given {
  if (typeof given === "string") return ofUrl(given);
  const { tls } = checked(
    checked(given, "the argument", `${KEYS.server} ${moreKeys}`)["socket"],
    "socket",
    KEYS.socket,
  );
  if (tls) checked(tls, "tls", KEYS.tls);
  return given as Given;
}

/** Until k6 0.47 the options were flat, and several addresses meant a cluster. */
function ofEarlierForm({ addrs, db: database, username, password, ...rest }: Given): Given[] {
  return [addrs].flat().map((address) => {
    const { host, port } = ofUrl(`redis://${address}`)["socket"];
    return { socket: { ...rest, host, port }, database, username, password };
  });
}

function numberOf(name: string, given: unknown): number {
  const number = Number(given ?? 0);
  if (!Number.isFinite(number)) throw new Error(`invalid options: ${name} must be a number`);
  return number;
}

/** k6 takes these times as milliseconds. */
function timeMsOf(name: string, given: unknown): number {
  return Math.min(numberOf(name, given), MAX_TIMER_MS);
}

function settingsOf({ socket, username, password, clientName, database, isUrl }: Given): Settings {
  const first: string = socket.host || "localhost";
  const limitOf = (name: string, otherwise: number, read = timeMsOf): number => {
    const given = read(name, socket[name]);
    return given < 0 ? Infinity : given || otherwise;
  };
  const readTimeoutMs = limitOf("readTimeout", READ_TIMEOUT_MS);
  const poolTimeoutMs = readTimeoutMs === Infinity ? POOL_TIMEOUT_MS : readTimeoutMs + 1000;
  return {
    username: String(username ?? ""),
    password: String(password ?? ""),
    clientName: String(clientName ?? ""),
    database: numberOf("database", database),
    isReadOnly: false,
    tls: socket.tls || null,
    // k6 checks every server against the host of the first URL. Without a URL, that name replaces only an address.
    tlsNameOf: (host) => (isUrl || (isIP(host) !== 0 && isIP(first) === 0) ? first : host),
    dialTimeoutMs: limitOf("dialTimeout", DIAL_TIMEOUT_MS),
    readTimeoutMs,
    poolSize: limitOf("poolSize", POOL_SIZE, numberOf),
    poolTimeoutMs: timeMsOf("poolTimeout", socket.poolTimeout) || Math.min(poolTimeoutMs, MAX_TIMER_MS),
    minIdleConnections: numberOf("minIdleConns", socket.minIdleConns),
    maxAgeMs: limitOf("maxConnAge", Infinity),
    maxIdleMs: limitOf("idleTimeout", MAX_IDLE_MS),
  };
}

function serversOf(written: unknown): Given[] {
  const { addrs, cluster } = Object(written) as Given;
  if (addrs !== undefined) return ofEarlierForm(checked(written, "the argument", KEYS.earlier));
  if (cluster === undefined) return [ofServer(written, KEYS.sentinel)];
  const { nodes } = checked(cluster, "cluster", KEYS.cluster);
  return Array.isArray(nodes) ? nodes.map((node) => ofServer(node)) : [];
}

/** The nodes of a cluster have the settings of the first. */
export function optionsOf(written: unknown): Options {
  const servers = serversOf(written);
  if (servers.length === 0) throw new Error("invalid options: cluster.nodes must list a node");
  const { cluster = {}, masterName, sentinelUsername, sentinelPassword } = Object(written) as Given;
  const { maxRedirects, readOnly, routeByLatency, routeRandomly } = cluster as Given;
  return {
    addresses: servers.map(({ socket }) => ({
      host: socket.host || "localhost",
      port: numberOf("port", socket.port) || 6379,
    })),
    settings: settingsOf(servers[0]!),
    sentinels: masterName
      ? { masterName, username: String(sentinelUsername ?? ""), password: String(sentinelPassword ?? "") }
      : null,
    maxRedirects: numberOf("maxRedirects", maxRedirects) || MAX_REDIRECTS,
    readsFrom: routeByLatency ? "nearest" : routeRandomly ? "any" : readOnly ? "replica" : "master",
  };
}
