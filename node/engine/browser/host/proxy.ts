// The SOCKS5 proxy (RFC 1928) through which one visit sends everything. It is the allow-list, the lease and the stop.

import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { pipeline, Transform } from "node:stream";
import { errorOf } from "../../../metrics/errors/outcome.ts";
import type { TargetGuard } from "../../../net/guard.ts";
import { addressOf, authorityOf } from "../../../net/hosts.ts";
import type { Network } from "../../../net/network.ts";
import { endpointOf, openSocket } from "../../../net/socket.ts";
import { monotonicMs } from "../../../timing/clock.ts";

/** Chromium gives every address as a name. */
const [VERSION, CONNECT, NAME] = [5, 1, 3];
const replyOf = (code: number): Buffer => Buffer.from([VERSION, code, 0, 1, 0, 0, 0, 0, 0, 0]);
/** A shorter wait for the lease only adds to a time. After this long, the iteration is interrupted. */
const MAX_HELD_MS = 1000;

export type Dialled =
  | { readonly ipAddress: string; readonly port: number }
  | { readonly error: ReturnType<typeof errorOf> };

export class VisitProxy {
  readonly port: Promise<number>;
  readonly #server = createServer(
    { noDelay: true },
    (socket) => void this.#serve(socket).catch(() => socket.destroy()),
  );
  readonly #guard: TargetGuard;
  readonly #network: Network | undefined;
  readonly #onHeld: () => void;
  readonly #sockets = new Set<Socket>();
  /** How the latest connection to each `host:port` went. */
  readonly #dialled = new Map<string, Dialled>();
  #untilMs = Number.NEGATIVE_INFINITY;
  #renewed = Promise.withResolvers<void>();

  constructor(guard: TargetGuard, network: Network | undefined, onHeld: () => void) {
    this.#guard = guard;
    this.#network = network;
    this.#onHeld = onHeld;
    this.#server.listen(0, "127.0.0.1");
    this.port = once(this.#server, "listening").then(() => (this.#server.address() as AddressInfo).port);
  }

  permit(untilMs: number): void {
    this.#untilMs = untilMs;
    this.#renewed.resolve();
    this.#renewed = Promise.withResolvers();
  }

  dialledFor(url: string): Dialled | undefined {
    const parsed = URL.parse(url);
    return parsed === null ? undefined : this.#dialled.get(authorityOf(addressOf(parsed)));
  }

  close(): void {
    this.#untilMs = Number.NEGATIVE_INFINITY;
    void this.port.then(() => this.#server.close());
    for (const socket of this.#sockets) socket.destroy();
  }

  async #permitted(): Promise<void> {
    if (monotonicMs() < this.#untilMs) return;
    const timer = setTimeout(this.#onHeld, MAX_HELD_MS);
    while (monotonicMs() >= this.#untilMs) await this.#renewed.promise;
    clearTimeout(timer);
  }

  #keep(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on("error", () => {}).on("close", () => this.#sockets.delete(socket));
  }

  /** Chromium writes each message of the handshake at once, and then waits for the answer. */
  async #serve(client: Socket): Promise<void> {
    await once(this.#keep(client), "data");
    client.write(Buffer.from([VERSION, 0]));
    const [request] = (await once(client, "data")) as [Buffer];
    if (request[1] !== CONNECT || request[3] !== NAME) throw new Error("not a request of Chromium");
    const port = request.readUInt16BE(request.length - 2);
    const authority = authorityOf({ host: request.toString("latin1", 5, request.length - 2), port });
    await this.#permitted();
    // The scheme only selects among the run's own proxies, because TLS is the browser's business.
    const url = new URL(`${port === 443 ? "https" : "http"}://${authority}`);
    const endpoint = endpointOf(url, this.#guard, () => [], { network: this.#network });
    try {
      if (endpoint.refusal !== null) throw endpoint.refusal;
      const target = this.#keep(openSocket({ ...endpoint, isTls: false, forwardingProxy: null }, null));
      client.on("close", () => target.destroy());
      await once(target, "connect");
      this.#dialled.set(authority, { ipAddress: target.remoteAddress ?? "", port: endpoint.target.port });
      client.write(replyOf(0));
      const gate = new Transform({
        transform: (chunk, _, done) => void this.#permitted().then(() => done(null, chunk)),
      });
      pipeline(client, gate, target, () => {});
      pipeline(target, client, () => {});
    } catch (error) {
      this.#dialled.set(authority, { error: errorOf(error as Error) });
      client.end(replyOf(1));
    }
  }
}
