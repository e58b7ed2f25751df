// Implements the built-in HTTP/1.1 client. It keeps a connection pool per origin, one timer for all timeouts and one
// buffer for all reads.

import { OpenCount } from "../../../budget/open-count.ts";
import type { TargetGuard } from "../../../net/guard.ts";
import { Deadlines } from "../../../timing/deadlines.ts";
import type { Call, Driver, PreparedRequest, Sink } from "../../contract/driver.ts";
import { Unsent } from "../../contract/unsent-exchange.ts";
import { UserPools } from "../../contract/user-pools.ts";
import { READ_BYTES } from "../limits.ts";
import { Pools } from "../pools.ts";
import { unsendable } from "../unsendable.ts";
import { Http1Call } from "./call.ts";
import { Origin } from "./origin.ts";

export class Http1Client implements Driver {
  readonly #origins: Pools<Origin>;
  readonly #deadlines = new Deadlines();

  constructor(guard: TargetGuard, count = new OpenCount(), users = new UserPools()) {
    // All connections can share the buffer, because each read is fully processed before the next one starts.
    const common = { guard, count, readBuffer: Buffer.allocUnsafeSlow(READ_BYTES) };
    this.#origins = new Pools(
      users,
      ({ pipelining = 1 }) => String(pipelining),
      (url, given, { pipelining = 1 }) => new Origin(new URL(url), { ...common, ...given, depth: pipelining }),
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
    this.#origins.close();
  }
}
