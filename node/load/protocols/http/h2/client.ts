// Implements the built-in HTTP/2 client. It keeps a connection pool per origin, one timer for all timeouts and one
// buffer for all reads.

import { Deadlines } from "../../../base/deadlines.ts";
import type { Call, Driver, HttpOptions, PreparedRequest, Sink } from "../../../base/driver.ts";
import type { TargetGuard } from "../../../base/guard.ts";
import type { OpenCount } from "../../../base/open-count.ts";
import { Unsent } from "../../../base/unsent-exchange.ts";
import { IdleReaper } from "../idle-reaper.ts";
import { READ_BYTES } from "../limits.ts";
import { Http2Call } from "./call.ts";
import { Origin } from "./origin.ts";

export class Http2Client implements Driver {
  readonly #guard: TargetGuard;
  readonly #count: OpenCount;
  readonly #origins = new Map<string, Origin>();
  readonly #deadlines = new Deadlines();
  readonly #idleReaper = new IdleReaper(() => this.#origins.values());
  /** Caches the most recent origin lookup, because a scenario uses the same origin and options over and over. */
  #latest: Origin | null = null;
  #latestUrl = "";
  #latestHttp: HttpOptions | undefined;
  /** All connections can share this buffer, because each read is fully processed before the next one starts. */
  readonly #readBuffer = Buffer.allocUnsafeSlow(READ_BYTES);

  constructor(guard: TargetGuard, count: OpenCount) {
    this.#guard = guard;
    this.#count = count;
  }

  send(request: PreparedRequest, sink: Sink, nowMs?: number): Call {
    const origin = this.#originOf(request);
    if (origin.refusal !== null) return new Unsent(origin.refusal.kind, sink);
    const message = origin.encoder.encode(request);
    if (message === null) return new Unsent("other", sink);
    const call = new Http2Call(request, message, sink, this.#deadlines, nowMs);
    origin.send(call);
    return call;
  }

  close(): void {
    for (const origin of this.#origins.values()) origin.close();
    this.#origins.clear();
    this.#idleReaper.stop();
    this.#latest = null;
  }

  #originOf({ origin: url, http }: PreparedRequest): Origin {
    if (this.#latest !== null && http === this.#latestHttp && url === this.#latestUrl) return this.#latest;
    this.#latestUrl = url;
    this.#latestHttp = http;
    return (this.#latest = this.#lookUp(url, http));
  }

  #lookUp(url: string, http: HttpOptions | undefined): Origin {
    const streams = http?.streams ?? 1;
    const isAuto = http?.version === "auto";
    const key = streams === 1 && !isAuto ? url : `${url} ${streams} ${isAuto}`;
    const known = this.#origins.get(key);
    if (known !== undefined) return known;
    const protocols = isAuto ? ["h2", "http/1.1"] : ["h2"];
    const origin = new Origin(url, {
      guard: this.#guard,
      count: this.#count,
      idleReaper: this.#idleReaper,
      readBuffer: this.#readBuffer,
      streams,
      protocols,
    });
    this.#origins.set(key, origin);
    return origin;
  }
}
