// Implements a DNS server for one name with any number of addresses, as a cluster has for a headless Service.

import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer, isIPv6, type Server, type Socket as Connection } from "node:net";

/**
 * A client without EDNS accepts this many bytes in a datagram, and repeats the query by TCP for more (RFC 1035, 4.2.1).
 */
const DATAGRAM_BYTES = 512;
const HEADER_BYTES = 12;
/** Binding is retried because a free TCP port may be in use for UDP. */
const TRIES = 10;
const TYPE_A = 1;
const TYPE_AAAA = 28;
const TTL_S = 5;
/** A resource record has this many bytes before its address. */
const RECORD_BYTES = 12;

export class NameServer {
  readonly port: number;
  /** The server counts the queries that it received, by transport. */
  readonly asked = { udp: 0, tcp: 0 };
  /** The name currently resolves to these addresses. */
  addresses: readonly string[] = [];
  /** While this is true, the server does not respond. */
  silent = false;
  readonly #name: string;
  readonly #udp: Socket;
  readonly #tcp: Server;

  private constructor(name: string, port: number, udp: Socket, tcp: Server) {
    this.#name = name;
    this.port = port;
    this.#udp = udp;
    this.#tcp = tcp;
    udp.on("message", (question, from) => {
      this.asked.udp++;
      if (!this.silent) udp.send(this.#respond(question, DATAGRAM_BYTES), from.port, from.address);
    });
    tcp.on("connection", (connection) => this.#serve(connection));
  }

  /** Starts the server. With port 0 it picks a port that is free for both UDP and TCP. */
  static async start(name: string, ip: string, port = 0): Promise<NameServer> {
    for (let tries = 1; ; tries++) {
      const tcp = createServer();
      const udp = createSocket("udp4");
      try {
        tcp.listen(port, ip);
        await once(tcp, "listening");
        const bound = (tcp.address() as AddressInfo).port;
        udp.bind(bound, ip);
        await once(udp, "listening");
        return new NameServer(name, bound, udp, tcp);
      } catch (error) {
        // A socket that stayed open would keep the test process from exiting.
        tcp.close();
        udp.close();
        const isTaken = (error as NodeJS.ErrnoException).code === "EADDRINUSE";
        if (!isTaken || port !== 0 || tries === TRIES) throw error;
      }
    }
  }

  async stop(): Promise<void> {
    this.#udp.close();
    this.#tcp.close();
    await once(this.#tcp, "close");
  }

  #serve(connection: Connection): void {
    let received = Buffer.alloc(0);
    connection.on("error", () => {});
    connection.on("data", (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      while (received.length >= 2 && received.length >= 2 + received.readUInt16BE(0)) {
        const end = 2 + received.readUInt16BE(0);
        const response = this.#respond(received.subarray(2, end), 65_535);
        received = received.subarray(end);
        this.asked.tcp++;
        const length = Buffer.alloc(2);
        length.writeUInt16BE(response.length);
        if (!this.silent) connection.write(Buffer.concat([length, response]));
      }
    });
  }

  /**
   * Builds a response that repeats the question and lists the matching addresses, or is marked as truncated (RFC 1035,
   * 4.1).
   */
  #respond(question: Buffer, limitBytes: number): Buffer {
    const { name, type, end } = questionOf(question);
    const known = name === this.#name;
    const records = known
      ? this.addresses.filter((address) => type === (isIPv6(address) ? TYPE_AAAA : TYPE_A)).map(bytesOf)
      : [];
    const sizeBytes = records.reduce((sum, { length }) => sum + RECORD_BYTES + length, end);
    const isTruncated = sizeBytes > limitBytes;
    const response = Buffer.alloc(isTruncated ? end : sizeBytes);
    question.copy(response, 0, 0, end);
    const [authoritative, truncated, noSuchName] = [0x0400, isTruncated ? 0x0200 : 0, known ? 0 : 3];
    response.writeUInt16BE(0x8000 | (question.readUInt16BE(2) & 0x0100) | authoritative | truncated | noSuchName, 2);
    response.writeUInt16BE(1, 4);
    response.writeUInt16BE(isTruncated ? 0 : records.length, 6);
    response.writeUInt32BE(0, 8);
    if (isTruncated) return response;
    let at = end;
    for (const address of records) {
      // A record has a pointer to the question's name, the type, the class IN, the TTL and the address.
      response.writeUInt16BE(0xc00c, at);
      response.writeUInt16BE(type, at + 2);
      response.writeUInt16BE(1, at + 4);
      response.writeUInt32BE(TTL_S, at + 6);
      response.writeUInt16BE(address.length, at + 10);
      response.set(address, at + RECORD_BYTES);
      at += RECORD_BYTES + address.length;
    }
    return response;
  }
}

function questionOf(message: Buffer): { name: string; type: number; end: number } {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (let length = message.readUInt8(at); length > 0; length = message.readUInt8(at)) {
    labels.push(message.toString("ascii", at + 1, at + 1 + length).toLowerCase());
    at += 1 + length;
  }
  return { name: labels.join("."), type: message.readUInt16BE(at + 1), end: at + 5 };
}

/** Converts an IPv4 address, or a hexadecimal IPv6 address with at most one `::` (RFC 4291, 2.2), to bytes. */
function bytesOf(address: string): Uint8Array {
  if (!isIPv6(address)) return Uint8Array.from(address.split("."), Number);
  const [head, tail] = address.split("::").map((part) => (part === "" ? [] : part.split(":"))) as [string[], string[]?];
  const groups =
    tail === undefined ? head : [...head, ...Array.from({ length: 8 - head.length - tail.length }, () => "0"), ...tail];
  return Uint8Array.from(
    groups.flatMap((group) => [Number.parseInt(group, 16) >> 8, Number.parseInt(group, 16) & 255]),
  );
}
