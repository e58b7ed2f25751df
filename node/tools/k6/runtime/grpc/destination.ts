// Caches the network settings, tags and headers of the gRPC calls to one address, for all VUs of a scenario.

import { createPrivateKey } from "node:crypto";
import { getCACertificates } from "node:tls";
import { authoritiesOf, type Network } from "../../../../net/network.ts";
import { trustSystem } from "../../../../net/system-trust.ts";
import { timeoutText } from "../../../../plan/schema/grpc-codes.ts";
import type { Driver, HttpOptions } from "../../../../protocols/contract/driver.ts";
import { areEqual } from "../http/headers.ts";
import { networkOfScript } from "../vu/network.ts";
import type { Scope } from "../vu/scope.ts";
import type { TagSet } from "../vu/tags.ts";
import { CallOperation, ConnectOperation } from "./operation.ts";
import type { ConnectParams, TlsParams } from "./params.ts";

/** Each gRPC client uses one connection for up to `streams` concurrent calls, or fewer if the target says so. */
const HTTP: HttpOptions = { version: 2, streams: 1000, pool: "per-vu" };
/** The cache of destinations is cleared at this size. Only scripts that generate addresses or certificates reach it. */
const MAX_DESTINATIONS = 1000;

/** Cached data for one gRPC method. The HTTP/2 client also uses this object as its cache key for encoded headers. */
export class Step {
  metadata: readonly string[] = [];
  timeoutMs: number | null | undefined;
  headers: readonly string[] = [];
  /** The most recent request message: `text` is its JSON, and `bytes` is its encoded form. */
  text = "";
  bytes: Buffer | null = null;
  readonly operations = new WeakMap<TagSet, CallOperation>();
}

export class Destination {
  readonly scope: Scope;
  readonly origin: string;
  readonly network: Network | undefined;
  readonly http = HTTP;
  readonly http2: Driver;
  readonly connecting: ConnectOperation;
  readonly #address: string;
  readonly #headers: readonly string[];
  readonly #steps = new Map<string, Step>();

  constructor(scope: Scope, address: string, { plaintext, authority, tls }: ConnectParams) {
    const { userAgent } = scope.script.options;
    this.scope = scope;
    this.origin = originOf(address, plaintext);
    this.network = networkFor(scope, plaintext ? {} : tls);
    this.http2 = scope.context.protocols.driverOf("http").clientOf(HTTP);
    this.connecting = new ConnectOperation(scope, scope.tags.with("name", address));
    this.#address = address;
    this.#headers = [
      ..."content-type application/grpc te trailers".split(" "),
      ...(userAgent === null ? [] : ["user-agent", userAgent]),
      ...(authority === "" ? [] : ["host", authority]),
    ];
  }

  stepOf(path: string, metadata: readonly string[], timeoutMs: number | null): Step {
    let step = this.#steps.get(path);
    if (step === undefined) this.#steps.set(path, (step = new Step()));
    if (step.timeoutMs === timeoutMs && areEqual(step.metadata, metadata)) return step;
    const timeout = timeoutMs === null ? [] : ["grpc-timeout", timeoutText(timeoutMs)];
    return Object.assign(step, { metadata, timeoutMs, headers: [...this.#headers, ...timeout, ...metadata] });
  }

  /**
   * Returns the `Operation` that records a call's metrics with k6's gRPC tags. The `name` tag defaults to `path`.
   * `scope` is a parameter because a client stays connected when a later scenario reuses its VU.
   */
  operationOf(scope: Scope, step: Step, path: string, tags: TagSet): CallOperation {
    let operation = step.operations.get(tags);
    if (operation !== undefined) return operation;
    const [, service, method] = path.split("/") as [string, string, string];
    const named = tags.get("name") === undefined ? tags.with("name", path) : tags;
    const all = named.withAll({
      service,
      method,
      ...(tags.table.isSelectedBy("url") && { url: this.#address + path }),
    });
    step.operations.set(tags, (operation = new CallOperation(scope, all)));
    return operation;
  }
}

/** Converts a gRPC address to an origin. It may have a prefix such as `dns:///`, and the default port is 443. */
function originOf(address: string, isPlain: boolean): string {
  const authority = address.replace(/^(?:dns|passthrough):(?:\/\/\/)?(?!\d+$)/, "").replace(/^(?=:\d+$)/, "localhost");
  const port = /:\d+$/.test(authority) ? "" : ":443";
  const url = /[/?#@]/.test(authority) ? null : URL.parse(`${isPlain ? "http" : "https"}://${authority}${port}`);
  if (url === null) throw new TypeError(`"${address}" is not a gRPC address; write it as host:port, without a scheme`);
  return url.origin;
}

/** As in k6, `cacerts` are trusted in addition to the system's CAs, and proxy environment variables are ignored. */
function networkFor(scope: Scope, { cert, key, password, cacerts }: TlsParams): Network {
  if (cacerts !== undefined) trustSystem();
  const own = {
    ...(cacerts === undefined
      ? {}
      : { ca: [cacerts, getCACertificates(), authoritiesOf(scope.script.source.resources) ?? []].flat().join("\n") }),
    ...(cert && key ? { cert, key: password ? decrypted(key, password) : key } : {}),
  };
  return networkOfScript(scope, { tls: own, proxies: undefined });
}

function decrypted(key: string, passphrase: string): string {
  try {
    return createPrivateKey({ key, passphrase }).export({ type: "pkcs8", format: "pem" }) as string;
  } catch (cause) {
    throw new Error("tls.password does not decrypt tls.key", { cause });
  }
}

const destinations = new WeakMap<Scope, Map<string, Destination>>();

export function destinationOf(scope: Scope, address: string, params: ConnectParams): Destination {
  const known = destinations.getOrInsertComputed(scope, () => new Map());
  const key = JSON.stringify([address, params.plaintext, params.authority, params.tls]);
  if (known.size >= MAX_DESTINATIONS) known.clear();
  if (!known.has(key)) known.set(key, new Destination(scope, address, params));
  return known.get(key)!;
}
