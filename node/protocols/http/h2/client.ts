// Implements the built-in HTTP/2 client. It keeps a connection pool per origin, one timer for all timeouts and one
// buffer for all reads.

import type { OpenCount } from "../../../budget/open-count.ts";
import type { TargetGuard } from "../../../net/guard.ts";
import { Deadlines } from "../../../timing/deadlines.ts";
import type { Call, Driver, Sink } from "../../contract/driver.ts";
import { Unsent } from "../../contract/unsent-exchange.ts";
import { UserPools } from "../../contract/user-pools.ts";
import { READ_BYTES } from "../limits.ts";
import { Pools } from "../pools.ts";
import { unsendable } from "../unsendable.ts";
import { Http2Call } from "./call.ts";
import type { Http2Request } from "./duplex.ts";
import { Origin } from "./origin.ts";
import { withField } from "./request.ts";

export class Http2Client implements Driver {
  readonly #origins: Pools<Origin>;
  readonly #deadlines = new Deadlines();

  constructor(guard: TargetGuard, count: OpenCount, users = new UserPools()) {
    // All connections can share the buffer, because each read is fully processed before the next one starts.
    const common = { guard, count, readBuffer: Buffer.allocUnsafeSlow(READ_BYTES) };
    this.#origins = new Pools(
      users,
      ({ streams = 1, sharesLast = false, version }) => `${streams} ${sharesLast} ${version === "auto"}`,
      (url, given, { streams = 1, sharesLast = false, version }) => {
        const protocols = version === "auto" ? ["h2", "http/1.1"] : ["h2"];
        return new Origin(new URL(url), { ...common, ...given, streams, sharesLast, protocols });
      },
    );
  }

  send(request: Http2Request, sink: Sink, nowMs?: number): Call {
    const origin = this.#origins.of(request, sink);
    if (origin.refusal !== null) return new Unsent(origin.refusal, sink);
    const message = request.duplex === undefined ? origin.encoder.encode(request) : origin.encoder.encodeHead(request);
    if (message === null) return new Unsent(unsendable(request, true), sink);
    const sent = request.traceparent === undefined ? message : withField(message, "traceparent", request.traceparent);
    const call = new Http2Call(request, sent, sink, this.#deadlines, nowMs);
    origin.send(call);
    return call;
  }

  close(): void {
    this.#origins.close();
  }
}
