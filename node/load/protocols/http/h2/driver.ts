// Sends requests with the built-in HTTP/2 client. With `version: auto`, it falls back to HTTP/1.1 for targets that
// decline HTTP/2.

import type { Call, Driver, PreparedRequest, Sink } from "../../../base/driver.ts";
import type { TargetGuard } from "../../../base/guard.ts";
import type { OpenCount } from "../../../base/open-count.ts";
import { Http2Client } from "./client.ts";
import { NegotiatedCall } from "./negotiation.ts";

export class Http2Driver implements Driver {
  readonly #client: Http2Client;
  /** The HTTP/1.1 driver for targets that decline HTTP/2. It is shared, so this driver does not close it. */
  readonly #http1: Driver;
  /** The origins that have declined HTTP/2. */
  readonly #declined = new Set<string>();

  constructor(guard: TargetGuard, count: OpenCount, http1: Driver) {
    this.#client = new Http2Client(guard, count);
    this.#http1 = http1;
  }

  send(request: PreparedRequest, sink: Sink, nowMs?: number): Call {
    if (request.http?.version !== "auto") return this.#client.send(request, sink, nowMs);
    const { origin } = request;
    // Without TLS there is no ALPN to negotiate a version, so `auto` means HTTP/1.1.
    if (!origin.startsWith("https:") || this.#declined.has(origin)) return this.#http1.send(request, sink, nowMs);
    return new NegotiatedCall(this.#client, this.#http1, () => this.#declined.add(origin), request, sink);
  }

  close(): void {
    this.#declined.clear();
    this.#client.close();
  }
}
