// Sends HTTP requests through the client that the scenario selects (the built-in HTTP/1.1 or HTTP/2 client, or undici),
// and adds redirects and cookies if the scenario enables them.

import { createRequire } from "node:module";
import { OpenCount } from "../../budget/open-count.ts";
import type { TargetGuard } from "../../net/guard.ts";
import type { Call, Driver, HttpOptions, PreparedRequest, Sink } from "../contract/driver.ts";
import { UserPools } from "../contract/user-pools.ts";
import { Http1Client } from "./h1/client.ts";
import { RedirectChain } from "./redirect-chain.ts";

const require = createRequire(import.meta.url);

export class HttpDriver implements Driver {
  readonly #guard: TargetGuard;
  readonly #count: OpenCount;
  readonly #users: UserPools;
  readonly #http1: Http1Client;
  /** The HTTP/2 and undici drivers are loaded only when a scenario needs them. */
  #http2: Driver | null = null;
  #undici: Driver | null = null;

  /** `count` tracks the connections of the built-in clients only, not those of undici. */
  constructor(guard: TargetGuard, count = new OpenCount(), users = new UserPools()) {
    this.#guard = guard;
    this.#count = count;
    this.#users = users;
    this.#http1 = new Http1Client(guard, count, users);
  }

  send(request: PreparedRequest, sink: Sink, nowMs?: number): Call {
    const { http } = request;
    const isPlain = request.cookies === undefined && request.signer === undefined;
    if (http === undefined && isPlain) return this.#http1.send(request, sink, nowMs);
    const client = this.clientOf(http);
    if (http?.redirects === undefined && isPlain) return client.send(request, sink, nowMs);
    return new RedirectChain(client, request, sink);
  }

  /** Returns the client that these options select, loading it on first use. Call this early to preload the client. */
  clientOf(http: Pick<HttpOptions, "client" | "version"> | undefined): Driver {
    if (http?.client === "undici") return (this.#undici ??= this.#loadUndici());
    return (http?.version ?? 1.1) === 1.1 ? this.#http1 : (this.#http2 ??= this.#loadHttp2());
  }

  close(): void {
    this.#http1.close();
    this.#http2?.close();
    this.#undici?.close();
  }

  #loadHttp2(): Driver {
    const { Http2Driver } = require("./h2/driver.ts") as typeof import("./h2/driver.ts");
    return new Http2Driver(this.#guard, this.#count, this.#http1, this.#users);
  }

  #loadUndici(): Driver {
    const { UndiciDriver } = require("./undici.ts") as typeof import("./undici.ts");
    return new UndiciDriver(this.#guard, this.#users);
  }
}
