// Reads the parameters of `connect`, `invoke` and `Stream`, and refuses unknown ones as k6 does.

import { HEADER_VALUE_PATTERN } from "../../../../plan/syntax/headers.ts";
import { readDuration } from "../../../../plan/syntax/units.ts";

type Values = Readonly<Record<string, unknown>>;

export interface TlsParams {
  readonly cert?: string;
  readonly key?: string;
  readonly password?: string;
  readonly cacerts?: string | readonly string[];
}

export interface ConnectParams {
  readonly plaintext: boolean;
  readonly reflect: boolean;
  readonly reflectMetadata: readonly string[];
  readonly timeoutMs: number;
  readonly maxReceiveBytes: number;
  readonly maxSendBytes: number;
  readonly authority: string;
  readonly tls: TlsParams;
}

export interface CallParams {
  /** The metadata as alternating names and values. */
  readonly metadata: readonly string[];
  readonly tags: unknown;
  readonly timeoutMs: number | null;
  readonly discardsResponse: boolean;
}

/** These are the defaults of k6. */
const CONNECT_TIMEOUT_MS = 60_000;
const MAX_RECEIVE_BYTES = 4 * 1024 * 1024;

const NO_METADATA: readonly string[] = [];
const NO_PARAMS: CallParams = { metadata: NO_METADATA, tags: undefined, timeoutMs: null, discardsResponse: false };
const CONNECT_KEYS = "plaintext reflect reflectMetadata timeout maxReceiveSize maxSendSize authority tls".split(" ");
const CALL_KEYS = ["metadata", "tags", "timeout", "discardResponseMessage"];
/** These headers are dropped from a script's metadata, because a gRPC client sets them itself. */
const RESERVED = /^(?:content-type|user-agent|te|host|grpc-(?:timeout|encoding|status|message(?:-type)?))$/;

export function connectParamsOf(given: unknown): ConnectParams {
  const params = valuesOf(given, CONNECT_KEYS, "connect");
  const typed = <T>(name: string, fallback: T): T => {
    const value = params[name] ?? fallback;
    if (typeof value !== typeof fallback || (typeof value === "number" && !(value >= 0)))
      throw new TypeError(`invalid ${name} value: '${String(value)}', it needs to be a ${typeof fallback}`);
    return value as T;
  };
  for (const [name, value] of Object.entries(typed("tls", {}))) {
    const texts = name === "cacerts" ? [value].flat() : ["cert", "key", "password"].includes(name) ? [value] : [];
    if (texts.some((text) => typeof text !== "string"))
      throw new TypeError(`invalid tls ${name} value: it needs to be a string`);
  }
  return {
    plaintext: typed("plaintext", false),
    reflect: typed("reflect", false),
    reflectMetadata: metadataOf(params["reflectMetadata"]),
    timeoutMs: timeoutOf(params["timeout"]) ?? CONNECT_TIMEOUT_MS,
    maxReceiveBytes: typed("maxReceiveSize", 0) || MAX_RECEIVE_BYTES,
    maxSendBytes: typed("maxSendSize", 0) || Number.POSITIVE_INFINITY,
    authority: typed("authority", ""),
    tls: typed("tls", {}),
  };
}

export function callParamsOf(given: unknown): CallParams {
  if (given === undefined || given === null) return NO_PARAMS;
  const { metadata, tags, timeout, discardResponseMessage } = valuesOf(given, CALL_KEYS, "call");
  return {
    metadata: metadataOf(metadata),
    tags,
    timeoutMs: timeoutOf(timeout),
    discardsResponse: Boolean(discardResponseMessage),
  };
}

function valuesOf(given: unknown, keys: readonly string[], use: string): Values {
  const values = (given ?? {}) as Values;
  const unknown = Object.keys(values).find((key) => !keys.includes(key));
  if (unknown !== undefined) throw new TypeError(`unknown ${use} param: "${unknown}"; use ${keys.join(", ")}`);
  return values;
}

/** Parses a timeout. A plain number is milliseconds. Returns null, meaning the default, for 0 or no value. */
function timeoutOf(value: unknown): number | null {
  if (value === undefined || value === null) return null;
  const read = readDuration(typeof value === "number" || /^\d+$/.test(String(value)) ? `${String(value)}ms` : value);
  if (!read.ok) throw new TypeError(`invalid timeout value: it ${read.message}`);
  return read.value === 0 ? null : read.value;
}

function metadataOf(given: unknown): readonly string[] {
  if (given === undefined || given === null) return NO_METADATA;
  if (typeof given !== "object") throw new TypeError("invalid metadata: it must be an object with key-value pairs");
  const metadata: string[] = [];
  for (const [written, value] of Object.entries(given)) {
    const name = written.toLowerCase();
    if (RESERVED.test(name)) continue;
    const isBinary = name.endsWith("-bin");
    const text = isBinary ? base64Of(value) : value;
    if (typeof text !== "string" || !HEADER_VALUE_PATTERN.test(text))
      throw new TypeError(`invalid metadata: "${written}" value must be ${isBinary ? "binary" : "a printable string"}`);
    metadata.push(name, text);
  }
  return metadata;
}

function base64Of(value: unknown): string | null {
  if (value instanceof ArrayBuffer) return Buffer.from(value).toString("base64");
  return value instanceof Uint8Array ? Buffer.from(value).toString("base64") : null;
}
