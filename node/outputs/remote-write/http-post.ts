// Sends remote write requests over HTTP, and handles headers, authorization, TLS and timeouts. Callers encode the body.

import { dispatcherFor, throughText } from "../../common/push-proxy.ts";
import type { Protocol } from "./receiver-response.ts";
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
  const { origin, pathname, search } = new URL(settings.url);
  const { ca, cert, key, insecure, identity, proxy = null } = settings;
  const pem = Object.fromEntries(Object.entries({ ca, cert, key }).filter(([, text]) => text !== null));
  const connect = { ...pem, rejectUnauthorized: !insecure };
  const pool = dispatcherFor(origin, proxy, connect, { connectTimeout: timeoutMs });
  let allowedMs = timeoutMs;
  const send: Post = async (body, protocol, signal) => {
    const authorization = settings.authorization === null ? {} : { authorization: await settings.authorization() };
    const request = pool.request({
      origin,
      path: pathname + search,
      method: "POST",
      headers: {
        ...settings.headers,
        ...authorization,
        ...(await identity?.headers(body)),
        "content-type": CONTENT_TYPES[protocol],
        "content-encoding": "snappy",
        "user-agent": settings.userAgent,
        "x-prometheus-remote-write-version": VERSIONS[protocol],
      },
      body,
      signal: AbortSignal.any([signal, AbortSignal.timeout(allowedMs)]),
    });
    const response = await request.catch((error: Error) => {
      throw proxy === null ? error : new Error(`${error.message}${throughText(proxy)}`);
    });
    const [status, text] = [response.statusCode, await beginningOf(response.body)];
    if (identity !== undefined && (status === 401 || status === 403)) {
      // Throw, so that the push stays queued for a retry: the token may have expired, or a new role may not apply yet.
      identity.forget();
      // Keep only the first line, because AWS then echoes the signed headers, including the session token.
      const reason = `${status} ${text.split(/\n|\\n/)[0]}`.trim();
      throw new Error(`the receiver refused the identity (${reason}); ${identity.remedy}`);
    }
    return { status, body: text, header: (name) => response.headers[name]?.toString() ?? null };
  };
  const post: Post = (...request) => {
    const startMs = performance.now();
    return send(...request).finally(() => {
      const tookMs = Math.ceil(performance.now() - startMs);
      allowedMs = Math.min(MAX_TIMEOUTS * timeoutMs, Math.max(timeoutMs, 2 * tookMs));
    });
  };
  return { post, close: () => pool.destroy() };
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
