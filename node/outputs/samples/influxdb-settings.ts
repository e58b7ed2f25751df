// Reads the settings of the output `influxdb` from its URL and the K6_INFLUXDB_ variables.

import { unescape } from "node:querystring";
import { invalidConfig } from "../../common/errors.ts";
import type { OutputContext } from "./output.ts";
import { booleanOf, intervalMsOf, variablesOf } from "./variables.ts";

export type FieldKind = "string" | "bool" | "float" | "int";

export interface InfluxSettings {
  /** The server's URL, without credentials, query or trailing slash. */
  readonly address: string;
  readonly proxy: string | null;
  readonly authorization: string | null;
  readonly insecure: boolean;
  readonly database: string;
  readonly precision: keyof typeof PRECISIONS;
  readonly retention: string;
  readonly consistency: string;
  readonly intervalMs: number;
  readonly concurrentWrites: number;
  /** The maximum size of a UDP datagram. */
  readonly payloadBytes: number;
  /** The k6 tags that are written as InfluxDB fields instead of InfluxDB tags, each with its field type. */
  readonly fields: ReadonlyMap<string, FieldKind>;
}

/** Maps each of InfluxDB's time units to its length in microseconds. */
export const PRECISIONS = { ns: 0.001, us: 1, u: 1, ms: 1e3, s: 1e6, m: 6e7, h: 3.6e9 } as const;

const PARAMETERS = {
  insecure: "INSECURE",
  payload_size: "PAYLOAD_SIZE",
  precision: "PRECISION",
  retention: "RETENTION",
  consistency: "CONSISTENCY",
  pushInterval: "PUSH_INTERVAL",
  concurrentWrites: "CONCURRENT_WRITES",
  tagsAsFields: "TAGS_AS_FIELDS",
} as const;
const NAMES = ["ADDR", "PROXY", "USERNAME", "PASSWORD", "DB", ...Object.values(PARAMETERS)] as const;
type Given = Partial<Record<(typeof NAMES)[number], string>>;

const EXAMPLE = "For example: --out influxdb=http://localhost:8086/k6";

/** @throws LoadswarmError CONFIG_INVALID, which never repeats the URL, because it may hold a password */
export function influxSettingsOf(argument: string, context: OutputContext): InfluxSettings {
  const given = { ...variablesOf("K6_INFLUXDB_", NAMES, context), ...fromUrl(argument) };
  const address = URL.parse(given.ADDR ?? "http://localhost:8086");
  if (address === null || !/^(https?|udp):$/.test(address.protocol) || (address.protocol === "udp:" && !address.port))
    throw invalidConfig(
      "the address of --out influxdb must begin with http:// or https://, or be udp://HOST:PORT",
      EXAMPLE,
    );
  const { USERNAME: user = unescape(address.username), PASSWORD: password = unescape(address.password) } = given;
  const { PRECISION: precision = "ns", PROXY: proxy = null } = given;
  if (!Object.hasOwn(PRECISIONS, precision))
    throw invalidConfig(`--out influxdb has no precision "${precision}"`, "Choose one of ns, us, ms, s, m, h.");
  if (proxy !== null && !/^https?:$/.test(URL.parse(proxy)?.protocol ?? ""))
    throw invalidConfig("K6_INFLUXDB_PROXY is not an HTTP URL", "For example: http://proxy:3128");
  return {
    address: `${address.protocol}//${address.host}${address.pathname.replace(/\/$/, "")}`,
    proxy,
    authorization: user === "" ? null : `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`,
    insecure: booleanOf(given.INSECURE, "insecure of --out influxdb"),
    database: given.DB ?? "k6",
    precision: precision as keyof typeof PRECISIONS,
    retention: given.RETENTION ?? "",
    consistency: given.CONSISTENCY ?? "",
    intervalMs: intervalMsOf(given.PUSH_INTERVAL ?? "1s", "the push interval of --out influxdb"),
    concurrentWrites: countOf(given.CONCURRENT_WRITES ?? "4", "concurrentWrites"),
    payloadBytes: countOf(given.PAYLOAD_SIZE ?? "512", "payload_size"),
    fields: new Map((given.TAGS_AS_FIELDS ?? "vu,iter,url").split(",").map(fieldOf)),
  };
}

/** Parses the argument of --out influxdb. The database is the URL's last path segment, or the text if it has no host. */
function fromUrl(text: string): Given {
  const url = URL.parse(text, "none://");
  const plain = text.includes("://") ? null : /^\/?([^:?]*)(\?.*)?$/s.exec(text);
  if (plain === null && !url?.host) throw invalidConfig("--out influxdb does not have a valid URL", EXAMPLE);
  const given: Given = {};
  const path = plain?.[1] ?? url!.pathname;
  const database = plain?.[1] ?? path.slice(path.lastIndexOf("/") + 1);
  if (database !== "") given.DB = unescape(database);
  if (plain === null) given.ADDR = `${url!.protocol}//${url!.host}${path.slice(0, path.length - database.length)}`;
  if (plain === null && url!.username !== "")
    Object.assign(given, { USERNAME: unescape(url!.username), PASSWORD: unescape(url!.password) });
  const query = new URLSearchParams(plain === null ? url!.search : plain[2]);
  for (const key of query.keys()) {
    if (!Object.hasOwn(PARAMETERS, key))
      throw invalidConfig(`--out influxdb has no parameter "${key}"`, `It has ${Object.keys(PARAMETERS).join(", ")}.`);
    given[PARAMETERS[key as keyof typeof PARAMETERS]] = query.getAll(key).join(",");
  }
  return given;
}

function countOf(text: string, name: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw invalidConfig(`${name} of --out influxdb must be a positive whole number`, "");
}

function fieldOf(entry: string): [string, FieldKind] {
  const [name = "", kind] = entry.split(":");
  if (/^(string|bool|float|int)$/.test(kind || "string")) return [name, (kind || "string") as FieldKind];
  throw invalidConfig(
    `--out influxdb has no type "${kind}" for the field ${name}`,
    "Choose one of string, bool, float, int.",
  );
}
