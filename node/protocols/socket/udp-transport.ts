// Sends each message as one UDP datagram. A reply is also one datagram.

import { createSocket, type Socket } from "node:dgram";
import { threadBudget } from "../../budget/thread-budget.ts";
import { TIMED_OUT } from "../../metrics/errors/error-details.ts";
import { errorOf } from "../../metrics/errors/outcome.ts";
import type { Endpoint } from "../../net/socket.ts";
import { piecesOf, sizeOf } from "../contract/request-body.ts";
import type { MessageCall } from "./call.ts";
import type { TransportEvents, Transport } from "./channel.ts";

export class UdpTransport implements Transport {
  address: string | undefined;
  /** UDP has no handshake, so only the DNS lookup can take time. */
  readonly openingTimeout = TIMED_OUT.resolving;
  #socket: Socket | null = null;
  #isClosed = false;
  #release: (() => void) | null = null;

  constructor({ host, port, addresses, network }: Endpoint, events: TransportEvents) {
    addresses.lookup(host, {}, (error, address, family) => {
      if (this.#isClosed) return;
      if (error !== null) return events.onLost(errorOf(error));
      this.#open(String(address), family === 6 ? "udp6" : "udp4", port, events, network?.rules?.nextLocalAddress());
    });
  }

  write(call: MessageCall, done: (error?: Error | null) => void): void {
    const pieces = piecesOf(call.payload);
    call.bytesSent += sizeOf(pieces);
    this.#socket!.send(pieces, done);
  }

  end(): void {
    this.destroy();
  }

  destroy(): void {
    this.#isClosed = true;
    this.#release?.();
    this.#socket?.close();
    this.#socket = null;
  }

  /** Opens a connected UDP socket, which reports an unreachable port and accepts datagrams only from the target. */
  #open(address: string, type: "udp4" | "udp6", port: number, events: TransportEvents, localAddress?: string): void {
    this.address = address;
    const refusal = threadBudget.refusalOfConnection();
    if (refusal !== null) return void setImmediate(() => this.#isClosed || events.onLost(refusal));
    const socket = (this.#socket = createSocket(type));
    this.#release = threadBudget.hold({ destroy: (error) => socket.emit("error", error) });
    socket.on("error", (error) => events.onLost(errorOf(error)));
    socket.on("message", (bytes) => {
      events.onBytes(bytes.length);
      const call = events.inFlight;
      if (call?.request.message?.awaitsReply !== true) return;
      if (call.receive(bytes)) events.onReply();
      else events.onLost(call.sizeError);
    });
    if (localAddress !== undefined) socket.bind(0, localAddress);
    socket.connect(port, address, (error?: Error) =>
      error === undefined ? events.onOpen() : events.onLost(errorOf(error)),
    );
  }
}
