// Posts exports to an OTLP/HTTP collector, with the retries of the specification.
// https://opentelemetry.io/docs/specs/otel/protocol/exporter/

import { STATUS_CODES } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import type { Dispatcher } from "undici";
import { dispatcherFor, proxyFor } from "../../common/push-proxy.ts";
import { backoffMs, retryAfterMs } from "../../metrics/backoff.ts";
import { CollectorSettings, type Environment, MAX_RESPONSE_BYTES } from "./collector-settings.ts";

const GATEWAY_TIMEOUT = 504;
const RETRYABLE = [408, 429, 502, 503, GATEWAY_TIMEOUT];

/** The export was sent, and nothing says whether the collector has stored it. */
export class Unconfirmed extends Error {}

export class Collector {
  readonly warnings: readonly string[];
  readonly #origin: string;
  readonly #pool: Dispatcher;
  readonly #timeoutMs: number;
  /** The URL paths to try. Exports go to the first, and the order is reversed after a 404 or 405. */
  readonly #paths: string[];
  readonly #headers: Record<string, string>;
  #isClosed = false;

  /** `otherPath` is tried if the collector does not know the path of `url`. */
  constructor(url: string, userAgent: string, env: Environment, verifies = true, otherPath?: string) {
    const { warnings, tls, headers, isCompressed, timeoutMs } = new CollectorSettings(userAgent, env, verifies);
    const { origin, pathname, search } = new URL(url);
    this.warnings = warnings;
    this.#origin = origin;
    this.#pool = dispatcherFor(origin, proxyFor(new URL(url), env), tls, { maxResponseSize: MAX_RESPONSE_BYTES });
    this.#timeoutMs = timeoutMs;
    this.#paths = [pathname, ...(otherPath === undefined ? [] : [otherPath])].map((path) => path + search);
    this.#headers = {
      ...headers,
      "content-type": "application/x-protobuf",
      ...(isCompressed ? { "content-encoding": "gzip" } : {}),
    };
  }

  /**
   * Resolves to the body of the collector's successful response, and rejects with the reason of the last failure. A
   * receiver adds deltas up, so if one may have arrived, it is not sent again and the error is `Unconfirmed`.
   */
  async post(message: Uint8Array, isDelta = false): Promise<Uint8Array> {
    const untilMs = performance.now() + this.#timeoutMs;
    const signal = AbortSignal.timeout(this.#timeoutMs);
    const body = this.#headers["content-encoding"] === "gzip" ? await promisify(gzip)(message) : message;
    for (let attempt = 0; ; attempt++) {
      let status: number | null = null;
      let notBeforeMs: number | null = null;
      let wasSent = false;
      // undici asks for the body only once it has a connection.
      const observed = function* (): Generator<Uint8Array> {
        wasSent = true;
        yield body;
      };
      try {
        const response = await this.#pool.request({
          origin: this.#origin,
          path: this.#paths[0]!,
          method: "POST",
          headers: { ...this.#headers, "content-length": String(body.length) },
          body: observed() as unknown as Uint8Array,
          signal,
        });
        status = response.statusCode;
        notBeforeMs = retryAfterMs(String(response.headers["retry-after"]), Date.now());
        if (status >= 200 && status < 300) return await response.body.bytes();
        await response.body.dump();
        if (status === 404 || status === 405) {
          this.#paths.reverse();
          if (attempt < this.#paths.length - 1) continue;
        }
        throw new Error(`${status} ${STATUS_CODES[status] ?? ""}`);
      } catch (error) {
        const mayBeStored = status === null ? wasSent : status < 300 || status === GATEWAY_TIMEOUT;
        if (isDelta && mayBeStored && !this.#isClosed)
          throw new Unconfirmed(
            `${(error as Error).message}; its deltas are not sent again, as they may have been stored`,
          );
        const waitMs = backoffMs(attempt, Math.random(), notBeforeMs);
        const isFinal = (status !== null && !RETRYABLE.includes(status)) || this.#isClosed;
        if (isFinal || performance.now() + waitMs >= untilMs) throw error;
        await sleep(waitMs, null, { ref: false });
      }
    }
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#pool.destroy();
  }
}
