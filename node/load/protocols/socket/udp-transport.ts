// Messages as datagrams of UDP: sent as they are, answered by another one.

import { createSocket, type Socket } from "node:dgram";
import type { TargetGuard } from "../../base/guard.ts";
import { classify } from "../../base/outcome.ts";
import type { Endpoint } from "../../base/socket.ts";
import type { MessageCall } from "./call.ts";
import type { Line, Wire } from "./channel.ts";

export class UdpTransport implements Wire {
  #socket: Socket | null = null;
  #isClosed = false;

  constructor({ host, port }: Endpoint, guard: TargetGuard, line: Line) {
    guard.lookup(host, {}, (error, address, family) => {
      if (this.#isClosed) return;
      if (error !== null) return line.lost(classify(error));
      this.#open(String(address), family === 6 ? "udp6" : "udp4", port, line);
    });
  }

  write(call: MessageCall, done: (error?: Error | null) => void): void {
    const octets = Buffer.from(call.request.body ?? "");
    call.bytesSent += octets.length;
    this.#socket!.send(octets, done);
  }

  end(): void {
    this.destroy();
  }

  destroy(): void {
    this.#isClosed = true;
    this.#socket?.close();
    this.#socket = null;
  }

  /** Connected, it hears that nobody listens, and takes datagrams of its target only. */
  #open(address: string, type: "udp4" | "udp6", port: number, line: Line): void {
    const socket = (this.#socket = createSocket(type));
    socket.on("error", (error) => line.lost(classify(error)));
    socket.on("message", (bytes) => {
      line.came(bytes.length);
      const call = line.waiting;
      if (call?.request.message?.isAnswered !== true) return;
      if (call.receive(bytes)) line.answered();
      else line.lost("too_large");
    });
    socket.connect(port, address, (error?: Error) =>
      error === undefined ? line.opened() : line.lost(classify(error)),
    );
  }
}
