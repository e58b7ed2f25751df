// Implements the built-in HTTP/1.1 client. It keeps a connection pool per origin, one timer for all timeouts and one
// buffer for all reads.

import { Deadlines } from "../../../engine/base/deadlines.ts";
import type { Call, Driver, PreparedRequest, Sink } from "../../../engine/base/driver.ts";
import type { TargetGuard } from "../../../engine/base/guard.ts";
import { OpenCount } from "../../../engine/base/open-count.ts";
import type { Route } from "../../../engine/base/socket.ts";
import { Unsent } from "../../../engine/base/unsent-exchange.ts";
import { UserPools } from "../../../engine/base/user-pools.ts";
import { IdleReaper } from "../idle-reaper.ts";
import { READ_BYTES } from "../limits.ts";
import { Pools } from "../pools.ts";
import { unsendable } from "../unsendable.ts";
import { Http1Call } from "./call.ts";
import { Origin } from "./origin.ts";

export class Http1Client implements Driver {
  readonly #guard: TargetGuard;
  readonly #count: OpenCount;
  readonly #origins: Pools<Origin>;
  readonly #deadlines = new Deadlines();
  readonly #idleReaper = new IdleReaper(() => this.#origins.all());
  /** All connections can share this buffer, because each read is fully processed before the next one starts. */
  readonly #readBuffer = Buffer.allocUnsafeSlow(READ_BYTES);

  constructor(guard: TargetGuard, count = new OpenCount(), users = new UserPools()) {
    this.#guard = guard;
    this.#count = count;
    this.#origins = new Pools(
      users,
      ({ pipelining = 1 }) => String(pipelining),
      (url, route, { pipelining = 1 }) => this.#createOrigin(url, route, pipelining),
    );
  }

  send(request: PreparedRequest, sink: Sink, nowMs?: number): Call {
    const origin = this.#origins.of(request, sink);
    if (origin.refusal !== null) return new Unsent(origin.refusal, sink);
    const message = origin.encoder.encode(request);
    if (message === null) return new Unsent(unsendable(request, false), sink);
    const call = new Http1Call(request, message, sink, this.#deadlines, nowMs);
    origin.send(call);
    return call;
  }

  close(): void {
    for (const origin of this.#origins.all()) origin.close();
    this.#origins.clear();
    this.#idleReaper.stop();
  }

  #createOrigin(url: string, route: Route, depth: number): Origin {
    const options = {
      guard: this.#guard,
      count: this.#count,
      idleReaper: this.#idleReaper,
      readBuffer: this.#readBuffer,
      route,
      depth,
    };
    return new Origin(new URL(url), options);
  }
}
