// Stands in for the handshake and the connection of WebSocket with the whole client of `ws`. It does only what the
// comparison needs: it sends no headers of the plan, counts no bytes and reports no errors.

import type { ClientRequest } from "node:http";
import { WebSocket } from "ws";
import type { OpenCount } from "../../node/budget/open-count.ts";
import { type Endpoint, openSocket } from "../../node/net/socket.ts";
import { ConnectTimings } from "../../node/protocols/contract/connect-timings.ts";
import type { ConnectionListener, Opener } from "../../node/protocols/ws/connection.ts";
import type { Offer } from "../../node/protocols/ws/handshake.ts";

export const SWITCHING_PROTOCOLS = 101;
export const httpOriginOf = (origin: string): string => origin.replace(/^ws/, "http");

/** These settings compress as our own client does. */
const DEFLATE = {
  threshold: 0,
  serverNoContextTakeover: true,
  clientNoContextTakeover: true,
  zlibDeflateOptions: { level: 1 },
};

export class Handshake {
  readonly status = SWITCHING_PROTOCOLS;
  readonly offer: Offer;

  constructor(_request: unknown, offer: Offer) {
    this.offer = offer;
  }

  encode(): string {
    return "";
  }
}

export class Connection {
  bytesSent = 0;
  bytesReceived = 0;
  listener: ConnectionListener | null = null;
  readonly #client: WebSocket;
  #opening: { readonly opener: Opener; request?: ClientRequest } | null;

  constructor(endpoint: Endpoint, { offer }: Handshake, count: OpenCount, opener: Opener) {
    this.#opening = { opener };
    const socket = openSocket(endpoint, null).on("close", () => count.end());
    count.begin();
    const timings: ConnectTimings = new ConnectTimings(socket, false, () => this.#opening!.opener.onConnected(timings));
    this.#client = new WebSocket(`ws://${endpoint.host}:${endpoint.port}`, {
      createConnection: () => socket,
      finishRequest: (request) => (this.#opening!.request = request),
      perMessageDeflate: offer.compresses && DEFLATE,
      skipUTF8Validation: true,
    });
    this.#client.on("message", (data: Buffer, isBinary) => this.listener!.onMessage(data, 0, data.length, isBinary));
    this.#client.on("error", () => {});
    this.#client.once("open", () => {
      this.#opening!.opener.onOpen();
      this.#opening = null;
    });
  }

  requestUpgrade(): void {
    this.#opening!.request!.end();
  }

  send(payload: string): void {
    this.#client.send(payload);
  }

  leave(code: number): void {
    this.#client.close(code);
  }

  destroy(): void {
    this.#client.terminate();
  }
}
