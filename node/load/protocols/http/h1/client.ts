// Implements the built-in HTTP/1.1 client. It keeps a connection pool per origin, one timer for all timeouts and one
// buffer for all reads.

import { Deadlines } from "../../../base/deadlines.ts";
import type { Call, Driver, PreparedRequest, Sink } from "../../../base/driver.ts";
import type { TargetGuard } from "../../../base/guard.ts";
import { OpenCount } from "../../../base/open-count.ts";
import { Unsent } from "../../../base/unsent-exchange.ts";
import { IdleReaper } from "../idle-reaper.ts";
import { READ_BYTES } from "../limits.ts";
import { Http1Call } from "./call.ts";
import { Origin } from "./origin.ts";

export class Http1Client implements Driver {
  readonly #guard: TargetGuard;
  readonly #count: OpenCount;
  readonly #origins = new Map<string, Origin>();
  readonly #deadlines = new Deadlines();
  readonly #idleReaper = new IdleReaper(() => this.#origins.values());
  /** All connections can share this buffer, because each read is fully processed before the next one starts. */
  readonly #readBuffer = Buffer.allocUnsafeSlow(READ_BYTES);

  constructor(guard: TargetGuard, count = new OpenCount()) {
    this.#guard = guard;
    this.#count = count;
  }

  send(request: PreparedRequest, sink: Sink, nowMs?: number): Call {
    const depth = request.http?.pipelining ?? 1;
    const key = depth === 1 ? request.origin : `${request.origin} ${depth}`;
    const origin = this.#origins.get(key) ?? this.#addOrigin(key, request.origin, depth);
    if (origin.refusal !== null) return new Unsent(origin.refusal.kind, sink);
    const message = origin.encoder.encode(request);
    if (message === null) return new Unsent("other", sink);
    const call = new Http1Call(request, message, sink, this.#deadlines, nowMs);
    origin.send(call);
    return call;
  }

  close(): void {
    for (const origin of this.#origins.values()) origin.close();
    this.#origins.clear();
    this.#idleReaper.stop();
  }

  #addOrigin(key: string, url: string, depth: number): Origin {
    const options = {
      guard: this.#guard,
      count: this.#count,
      idleReaper: this.#idleReaper,
      readBuffer: this.#readBuffer,
      depth,
    };
    const origin = new Origin(url, options);
    this.#origins.set(key, origin);
    return origin;
  }
}
