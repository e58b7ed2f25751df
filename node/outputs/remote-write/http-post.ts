// Sends remote write requests over HTTP, and handles headers, authorization, TLS, redirects and timeouts.

import type { Dispatcher } from "undici";
import { dispatcherFor, throughText } from "../../common/push-proxy.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import type { Protocol, ReceiverResponse } from "./receiver-response.ts";
import type { ReceiverSettings } from "./receiver-settings.ts";
import type { Post } from "./sender.ts";

/** The timeout runs from the start of the request until the response is complete. */
const TIMEOUT_MS = 10_000;
/**
 * A request may take twice as long as the one before it, up to this many timeouts, so that a slow receiver is not sent
 * one push for ever. A higher value would delay the retry after a connection has gone silent.
 */
const MAX_TIMEOUTS = 6;
/** At most this many bytes of a response body are read for the log. */
const BODY_BYTES = 1024;

/** Only these redirects keep the method and the body. Prometheus follows as many. */
const FOLLOWED = [307, 308];
const MAX_REDIRECTS = 10;

const CONTENT_TYPES: Readonly<Record<Protocol, string>> = {
  "1.0": "application/x-protobuf",
  "2.0": "application/x-protobuf;proto=io.prometheus.write.v2.Request",
};
const VERSIONS: Readonly<Record<Protocol, string>> = { "1.0": "0.1.0", "2.0": "2.0.0" };

export interface HttpPost {
  readonly post: Post;
  close(): Promise<void>;
}

export function createHttpPost(settings: ReceiverSettings, timeoutMs = TIMEOUT_MS): HttpPost {
  const receiver = new Receiver(settings, timeoutMs);
  let allowedMs = timeoutMs;
  const send: Post = (body, protocol, signal) =>
    receiver.post(body, protocol, AbortSignal.any([signal, AbortSignal.timeout(allowedMs)]));
  const post: Post = (...request) => {
    const startMs = performance.now();
    return send(...request).finally(() => {
      const tookMs = Math.ceil(performance.now() - startMs);
      allowedMs = Math.min(MAX_TIMEOUTS * timeoutMs, Math.max(timeoutMs, 2 * tookMs));
    });
  };
  return { post, close: () => receiver.close() };
}

class Receiver {
  readonly #settings: ReceiverSettings;
  readonly #url: URL;
  readonly #connectTimeoutMs: number;
  /** The connections to each origin that has been used, the configured one first. */
  readonly #pools = new Map<string, Dispatcher>();

  constructor(settings: ReceiverSettings, connectTimeoutMs: number) {
    this.#settings = settings;
    this.#url = new URL(settings.url);
    this.#connectTimeoutMs = connectTimeoutMs;
    this.#poolOf(this.#url);
  }

  async post(body: Uint8Array, protocol: Protocol, signal: AbortSignal): Promise<ReceiverResponse> {
    let url = this.#url;
    let hasLeftHost = false;
    for (let redirects = 0; ; redirects++) {
      const response = await this.#postTo(url, !hasLeftHost, body, protocol, signal);
      const location = response.status >= 300 && response.status < 400 ? response.header("location") : null;
      if (location === null) return response;
      const next = URL.parse(location, url.href);
      const refusal = whyNotFollowed(response.status, url, next, redirects);
      if (refusal !== null)
        return { ...response, body: `a redirect to ${maskUrl(location)} is not followed, ${refusal}` };
      // Another host must not be able to aim the credentials at some path of the receiver.
      hasLeftHost ||= !isSameHost(this.#url, next!);
      url = next!;
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#pools.values().map((pool) => pool.destroy()));
  }

  async #postTo(
    url: URL,
    isTrusted: boolean,
    body: Uint8Array,
    protocol: Protocol,
    signal: AbortSignal,
  ): Promise<ReceiverResponse> {
    const { identity, userAgent, proxy = null } = this.#settings;
    const request = this.#poolOf(url).request({
      origin: url.origin,
      path: url.pathname + url.search,
      method: "POST",
      headers: {
        ...(isTrusted && (await this.#credentialsFor(url, body))),
        "content-type": CONTENT_TYPES[protocol],
        "content-encoding": "snappy",
        "user-agent": userAgent,
        "x-prometheus-remote-write-version": VERSIONS[protocol],
      },
      body,
      signal,
    });
    const response = await request.catch((error: Error) => {
      throw proxy === null ? error : new Error(`${error.message}${throughText(proxy)}`);
    });
    const [status, text] = [response.statusCode, await beginningOf(response.body)];
    const isRefused = status === 401 || status === 403;
    if (isRefused && isTrusted && identity !== undefined) {
      // Throw, so that the push stays queued for a retry: the token may have expired, or a new role may not apply yet.
      identity.forget();
      // Keep only the first line, because AWS then echoes the signed headers, including the session token.
      const reason = `${status} ${text.split(/\n|\\n/)[0]}`.trim();
      throw new Error(`the receiver refused the identity (${reason}); ${identity.remedy}`);
    }
    const note =
      isRefused && !isTrusted ? `redirected to ${url.origin}, which gets no credentials or custom headers; ` : "";
    return { status, body: note + text, header: (name) => response.headers[name]?.toString() ?? null };
  }

  /** The custom headers count as credentials, because any of them may be a key. */
  async #credentialsFor(url: URL, body: Uint8Array): Promise<Record<string, string>> {
    const { headers, authorization, identity } = this.#settings;
    return {
      ...headers,
      ...(authorization !== null && { authorization: await authorization() }),
      ...(await identity?.headers(body, url)),
    };
  }

  #poolOf(url: URL): Dispatcher {
    const { ca, cert, key, insecure, proxy = null, minTlsVersion: minVersion = "TLSv1.2" } = this.#settings;
    // A receiver that names ever new hosts must not fill the agent with connections.
    const oldest = this.#pools.has(url.origin) || this.#pools.size <= MAX_REDIRECTS ? undefined : [...this.#pools][1];
    if (oldest !== undefined && this.#pools.delete(oldest[0])) void oldest[1].destroy();
    return this.#pools.getOrInsertComputed(url.origin, () => {
      const own = isSameHost(this.#url, url) ? { ca, cert, key } : { ca };
      const pem = Object.fromEntries(Object.entries(own).filter(([, text]) => text !== null));
      const connect = { ...pem, minVersion, rejectUnauthorized: !insecure };
      return dispatcherFor(url.origin, proxy, connect, { connectTimeout: this.#connectTimeoutMs });
    });
  }
}

/** Another port is another server, unless an ingress has only moved the push from HTTP to HTTPS. */
function isSameHost(configured: URL, url: URL): boolean {
  const isUpgrade = configured.protocol === "http:" && url.protocol === "https:" && configured.port + url.port === "";
  return url.origin === configured.origin || (isUpgrade && url.hostname === configured.hostname);
}

function whyNotFollowed(status: number, from: URL, to: URL | null, redirects: number): string | null {
  if (!FOLLOWED.includes(status)) return "because only 307 and 308 keep the push; give the agents that URL";
  if (to === null || !["http:", "https:"].includes(to.protocol)) return "because it is no HTTP URL";
  if (from.protocol === "https:" && to.protocol === "http:") return "because it would leave TLS";
  return redirects < MAX_REDIRECTS ? null : `after ${MAX_REDIRECTS} others`;
}

/** Returns the start of a response body and discards the rest, which closes the connection if much is left. */
async function beginningOf(body: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of body) {
    chunks.push(chunk);
    length += chunk.length;
    if (length >= BODY_BYTES) break;
  }
  return Buffer.concat(chunks).subarray(0, BODY_BYTES).toString("utf8").trim();
}
