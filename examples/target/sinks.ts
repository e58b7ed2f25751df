// Implements the demo target's TCP and UDP sinks, which count and discard whatever they receive.

import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, type AddressInfo, type Server, type Socket } from "node:net";

/** With port 0, binding is tried this many times, because the port that TCP picked may be in use for UDP. */
const ATTEMPTS = 5;
/** A TCP connection that is silent for longer than this is closed. */
const IDLE_MS = 60_000;

export interface SinkStats {
  tcp: { connections: number; bytes: number; messages: number };
  udp: { bytes: number; messages: number };
}

/** Counts bytes and messages. A TCP message ends with a line feed, and a UDP message is one datagram. */
export class Sinks {
  readonly #stats: SinkStats = { tcp: { connections: 0, bytes: 0, messages: 0 }, udp: { bytes: 0, messages: 0 } };
  readonly #open = new Set<Socket>();
  #tcp: Server | null = null;
  #udp: UdpSocket | null = null;

  /** Binds TCP and UDP to the same port and returns it; port 0 picks a free one. Rejects with the socket's error. */
  async listen(host: string, port: number): Promise<number> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#bind(host, port);
      } catch (error) {
        await this.close();
        if (port !== 0 || attempt === ATTEMPTS) throw error;
      }
    }
  }

  stats(): SinkStats {
    return this.#stats;
  }

  reset(): void {
    Object.assign(this.#stats.tcp, { connections: 0, bytes: 0, messages: 0 });
    Object.assign(this.#stats.udp, { bytes: 0, messages: 0 });
  }

  async close(): Promise<void> {
    for (const socket of this.#open) socket.destroy();
    if (this.#tcp?.listening) await new Promise((resolve) => this.#tcp!.close(resolve));
    this.#udp?.close();
    this.#udp = null;
  }

  async #bind(host: string, port: number): Promise<number> {
    const tcp = createServer((socket) => this.#accept(socket));
    this.#tcp = tcp;
    tcp.listen(port, host);
    await once(tcp, "listening");
    const bound = (tcp.address() as AddressInfo).port;
    const udp = createSocket(host.includes(":") ? "udp6" : "udp4");
    this.#udp = udp;
    udp.on("message", (message) => {
      this.#stats.udp.messages++;
      this.#stats.udp.bytes += message.length;
    });
    udp.bind(bound, host);
    await once(udp, "listening");
    return bound;
  }

  #accept(socket: Socket): void {
    const { tcp } = this.#stats;
    tcp.connections++;
    this.#open.add(socket);
    socket.setTimeout(IDLE_MS, () => socket.destroy());
    socket.on("data", (chunk: Buffer) => {
      tcp.bytes += chunk.length;
      for (let at = chunk.indexOf(10); at !== -1; at = chunk.indexOf(10, at + 1)) tcp.messages++;
    });
    // A reset by the client is not an error here, because the data that it sent has been counted.
    socket.on("error", () => socket.destroy());
    socket.on("close", () => this.#open.delete(socket));
  }
}
