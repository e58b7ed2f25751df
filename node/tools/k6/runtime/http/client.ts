// Caches parsed URLs, operations and encoded request headers for all VUs of a scenario.

import { ANY_SEGMENT, ENDPOINT } from "../../../../metrics/series/endpoints.ts";
import type { Network } from "../../../../net/network.ts";
import type { Driver, HttpOptions, PreparedRequest } from "../../../../protocols/contract/driver.ts";
import type { Body } from "../../../../protocols/contract/request-body.ts";
import { USER_AGENT } from "../../../../protocols/http/user-agent.ts";
import { MAX_CACHED_URLS } from "../vu/limits.ts";
import { networkOfScript } from "../vu/network.ts";
import type { Scope } from "../vu/scope.ts";
import type { TagSet } from "../vu/tags.ts";
import type { ExpectedStatuses } from "./expected.ts";
import { areEqual, asksForWebSocket, sendable } from "./headers.ts";
import { ScriptOperation } from "./operation.ts";
import { type ParsedUrl, parseUrl } from "./url.ts";

/** Limits the `Operation` objects cached per tag set. Only a script that generates methods or statuses reaches it. */
const MAX_OPERATIONS_PER_SET = 16;
/** A full URL cache is cleared after this many misses. Clearing it sooner would create more garbage for unique URLs. */
const MISSES_PER_REFILL = 16 * MAX_CACHED_URLS;
/** A URL caches its encoded request only if the request body is no longer than this. */
const MAX_CACHED_BODY_LENGTH = 4096;
/** The delays before retrying a refused HTTP/2 stream. They match Go's client, which k6 uses. */
const REFUSAL_WAITS_MS = [0, 1000, 2000, 4000, 8000, 16_000, 32_000];

/** The headers last sent to a URL. The drivers also use this object as their cache key for encoded headers. */
class Step {
  headers: readonly string[] = [];
  sent: readonly string[] = [];
  needsHttp1 = false;
  request: PreparedRequest | null = null;
}

/** A parsed URL. It caches the tags, operation and headers of its last request, which the next is likely to reuse. */
export class Target {
  /** This is the URL as the script wrote it. */
  readonly text: string;
  readonly url: ParsedUrl;
  /** The URL that followed this one last time. Only cached URLs are linked, or the chain would leak memory. */
  next: Target | null = null;
  isCached = false;
  tags: TagSet | null = null;
  operation: ScriptOperation | null = null;
  /** The header cache of this URL. URLs that are not cached have none, and share `HttpClient.#firstUse`. */
  step: Step | null = null;
  #site: URL | null = null;

  constructor(text: string) {
    this.text = text;
    this.url = parseUrl(text);
  }

  /** The URL as a `URL` object, which the cookie jar needs. */
  get site(): URL {
    return (this.#site ??= new URL(this.url.origin + this.url.path));
  }
}

/** A single HTTP request as it is sent. Each redirect or authentication challenge causes another `Hop`. */
export interface Hop {
  readonly method: string;
  readonly target: Target;
  readonly body: Body | null;
}

export class HttpClient {
  readonly defaultHeaders: readonly string[];
  readonly #scope: Scope;
  readonly #driver: Driver;
  readonly http: HttpOptions;
  readonly #http1: HttpOptions;
  readonly network: Network | undefined;
  readonly #targets = new Map<string, Target>();
  #misses = 0;
  readonly #firstUse = new Step();
  readonly #onLeftOut = (name: string): void =>
    this.#scope.script.logOnce("warn", `The header ${name} is not sent, here or in k6.`);

  constructor(scope: Scope) {
    const { options } = scope.script;
    this.defaultHeaders = ["User-Agent", options.userAgent ?? USER_AGENT];
    this.#scope = scope;
    this.#driver = scope.context.protocols.driverOf("http");
    const network = networkOfScript(scope);
    this.network = readsOcsp(scope) ? { ...network, key: `${network.key} ocsp`, asksForOcsp: true } : network;
    this.http = {
      version: "auto",
      addsUserAgent: false,
      addsKeepAlive: false,
      refusalWaitsMs: REFUSAL_WAITS_MS,
      passesHeaders: true,
      toleratesHeaders: true,
      // As in k6, the requests of a batch share one HTTP/2 connection.
      streams: 100,
      pool: options.noVUConnectionReuse ? "per-iteration" : "per-vu",
      close: options.noConnectionReuse ? "close" : "keep",
    };
    this.#http1 = { ...this.http, version: 1.1 };
    scope.context.protocols.driverOf("http").clientOf(this.http);
  }

  /** Parses `url` or finds it in the cache, or throws an InvalidRequest. `previous` is the VU's last requested URL. */
  targetOf(url: string, previous: Target | null = null): Target {
    // Try the URL that followed `previous` last time. Comparing a newly built string is faster than a Map lookup.
    const expected = previous?.next ?? null;
    if (expected !== null && expected.text === url) return expected;
    const target = wasSeenLately(url) ? (this.#targets.get(url) ?? this.#add(url)) : new Target(url);
    if (previous?.isCached === true) previous.next = target.isCached ? target : null;
    return target;
  }

  #add(url: string): Target {
    const target = new Target(url);
    target.isCached = this.#targets.size < MAX_CACHED_URLS;
    if (target.isCached) this.#targets.set(url, target);
    else if (++this.#misses % MISSES_PER_REFILL === 0) {
      for (const each of this.#targets.values()) {
        each.isCached = false;
        each.next = null;
      }
      this.#targets.clear();
    }
    return target;
  }

  /** Returns the `Operation` that records this request's metrics. The `name` tag defaults to the URL. */
  operationOf({ method, target }: Hop, tags: TagSet, expected: ExpectedStatuses | null): ScriptOperation {
    const latest = target.operation;
    if (target.tags === tags && latest!.method === method && latest!.expected === expected) return latest!;
    const named = tags.get("name") === undefined ? tags.table.ofUrl(tags, target.url.name) : tags;
    const operations = named.operations as ScriptOperation[];
    let operation = operations.find((each) => each.method === method && each.expected === expected);
    if (operation === undefined) {
      operation = new ScriptOperation(this.#scope, this.#driver, named, method, expected);
      if (operations.length < MAX_OPERATIONS_PER_SET) operations.push(operation);
    }
    // The requests of a URL behind a `*` are counted each time, because a frequent one gets a row of its own.
    if (named.get(ENDPOINT)?.includes(ANY_SEGMENT)) return operation;
    target.tags = tags;
    return (target.operation = operation);
  }

  prepare(hop: Hop, headers: readonly string[], timeoutMs: number, keepBody: boolean): PreparedRequest {
    const { method, target, body } = hop;
    const step = target.step ?? (target.isCached ? (target.step = new Step()) : this.#firstUse);
    if (!areEqual(step.headers, headers)) {
      step.headers = headers;
      step.sent = sendable(headers, this.#onLeftOut);
      step.needsHttp1 = asksForWebSocket(headers);
    } else if (step !== this.#firstUse && body === null) {
      const known = step.request;
      const isSame = known !== null && known.method === method && known.headers === step.sent;
      if (isSame && known.timeoutMs === timeoutMs && known.keepBody === keepBody) return known;
    }
    const { origin, path } = target.url;
    const request: PreparedRequest = {
      method,
      origin,
      path,
      headers: step.sent,
      body,
      timeoutMs,
      keepBody,
      compactsBody: true,
      // The HTTP client caches the last body of each `Step`. To save memory, all large bodies share one `Step`.
      step: body === null || (!Array.isArray(body) && body.length <= MAX_CACHED_BODY_LENGTH) ? step : this.#firstUse,
      http: step.needsHttp1 ? this.#http1 : this.http,
      network: this.network,
    };
    if (body === null) step.request = request;
    return request;
  }
}

/** A hash table of 16-bit fingerprints of recent URLs. It is large enough that repeated URLs rarely collide. */
const recentHashes = new Uint16Array(2 ** 15);

/**
 * Returns true if the URL was probably seen recently, judging by its FNV-1a hash. URLs that were not seen skip the
 * cache. V8 copies every string that is looked up in a Map into its old generation, which costs more than parsing.
 */
function wasSeenLately(url: string): boolean {
  let hash = 0x811c9dc5 | 0;
  for (let i = 0; i < url.length; i++) hash = Math.imul(hash ^ url.charCodeAt(i), 0x01000193);
  const place = hash >>> 17;
  const before = recentHashes[place];
  recentHashes[place] = hash;
  return before === (hash & 0xffff);
}

/** Returns true if the script or its tags may use OCSP. It is not requested otherwise, as it enlarges handshakes. */
function readsOcsp({ script, tags }: Scope): boolean {
  const { table } = tags;
  const isTag = table.isSelectedBy("ocsp_status") || table.recorder.sampler?.systemTags.has("ocsp_status") === true;
  return isTag || script.mentions("ocsp");
}

const clients = new WeakMap<Scope, HttpClient>();

export function clientOf(scope: Scope): HttpClient {
  return clients.getOrInsertComputed(scope, () => new HttpClient(scope));
}
