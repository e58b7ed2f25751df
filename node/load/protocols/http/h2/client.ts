// Implements the built-in HTTP/2 client. It keeps a connection pool per origin, one timer for all timeouts and one
// buffer for all reads.

import { Deadlines } from "../../../base/deadlines.ts";
import type { Call, Driver, HttpOptions, PreparedRequest, Sink } from "../../../base/driver.ts";
import type { TargetGuard } from "../../../base/guard.ts";
import type { OpenCount } from "../../../base/open-count.ts";
import { Unsent } from "../../../base/unsent-exchange.ts";
import { IdleReaper } from "../idle-reaper.ts";
import { READ_BYTES } from "../limits.ts";
import { Pools } from "../pools.ts";
import { unsendable } from "../unsendable.ts";
import { Http2Call } from "./call.ts";
import { Origin } from "./origin.ts";

export class Http2Client implements Driver {
  readonly #guard: TargetGuard;
  readonly #count: OpenCount;
  readonly #origins: Pools<Origin> = new Pools(
    ({ streams = 1, version }) => `${streams} ${version === "auto"}`,
    (url, serverName, http) => this.#createOrigin(url, serverName, http),
  );
  readonly #deadlines = new Deadlines();
  readonly #idleReaper = new IdleReaper(() => this.#origins.all());
  /** All connections can share this buffer, because each read is fully processed before the next one starts. */
  readonly #readBuffer = Buffer.allocUnsafeSlow(READ_BYTES);

  constructor(guard: TargetGuard, count: OpenCount) {
    this.#guard = guard;
    this.#count = count;
  }

  send(request: PreparedRequest, sink: Sink, nowMs?: number): Call {
    const origin = this.#origins.of(request);
    if (origin.refusal !== null) return new Unsent(origin.refusal, sink);
    const message = origin.encoder.encode(request);
    if (message === null) return new Unsent(unsendable(request, true), sink);
    const call = new Http2Call(request, message, sink, this.#deadlines, nowMs);
    origin.send(call);
    return call;
  }

  close(): void {
    for (const origin of this.#origins.all()) origin.close();
    this.#origins.clear();
    this.#idleReaper.stop();
  }

  #createOrigin(url: string, serverName: string | null, { streams = 1, version }: HttpOptions): Origin {
    return new Origin(url, {
      guard: this.#guard,
      count: this.#count,
      idleReaper: this.#idleReaper,
      readBuffer: this.#readBuffer,
      serverName,
      streams,
      protocols: version === "auto" ? ["h2", "http/1.1"] : ["h2"],
    });
  }
}
