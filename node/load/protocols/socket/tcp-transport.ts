// Messages over TCP or TLS: sent as they are, answered by a line.

import type { Socket } from "node:net";
import { monotonicMs } from "../../base/clock.ts";
import type { TargetGuard } from "../../base/guard.ts";
import { classify } from "../../base/outcome.ts";
import { type Endpoint, openSocket } from "../../base/socket.ts";
import type { MessageCall } from "./call.ts";
import type { Line, Wire } from "./channel.ts";

const LINE_FEED = 0x0a;
/** How long a target may take to read what was sent before the end. */
const LINGER_MS = 1000;

/** Opens the socket of a wire, and tells the line what becomes of it. `opened`: it may be written to. */
export function openStream(endpoint: Endpoint, guard: TargetGuard, line: Line, opened: () => void): Socket {
  const socket = openSocket(endpoint, guard, null, []);
  socket.once("connect", () => {
    const connectedMs = monotonicMs();
    if (!endpoint.isTls) return opened();
    socket.once("secureConnect", () => {
      line.secured(monotonicMs() - connectedMs);
      opened();
    });
  });
  socket.on("error", (error) => line.lost(classify(error)));
  socket.once("close", () => line.lost("reset"));
  // After our end what still comes is read, and not for ever: unread it would be a reset, which takes from the target what it has not read.
  socket.once("finish", () => setTimeout(() => socket.destroy(), LINGER_MS).unref());
  return socket;
}

export class TcpTransport implements Wire {
  readonly #socket: Socket;

  constructor(endpoint: Endpoint, guard: TargetGuard, line: Line) {
    this.#socket = openStream(endpoint, guard, line, () => line.opened());
    this.#socket.on("data", (bytes: Buffer) => this.#read(bytes, line));
  }

  write(call: MessageCall, done: (error?: Error | null) => void): void {
    const octets = Buffer.from(call.request.body ?? "");
    call.bytesSent += octets.length;
    this.#socket.write(octets, done);
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  #read(bytes: Buffer, line: Line): void {
    line.came(bytes.length);
    const call = line.waiting;
    if (call?.request.message?.isAnswered !== true) return;
    const end = bytes.indexOf(LINE_FEED);
    if (!call.receive(bytes, 0, end < 0 ? bytes.length : end)) line.lost("too_large");
    else if (end >= 0) line.answered();
  }
}
