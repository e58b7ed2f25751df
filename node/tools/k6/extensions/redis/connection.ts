// One connection to a Redis server, which serves one call at a time and is closed by any error of its own. The files in
// this folder use callbacks and `then`, because the code after an `await` does not run once an iteration is interrupted.

import type { Buffer } from "node:buffer";
import { connect, isIP, type Socket } from "node:net";
import { clearTimeout, setImmediate, setTimeout } from "node:timers";
import { checkServerIdentity, connect as connectTls, type ConnectionOptions } from "node:tls";
import { authorityOf, endsOf, inGo, ofNetwork, timeoutError } from "../go-error.ts";
import type { Address, Settings } from "./options.ts";
import { type Command, encode, type Reply, ReplyError, ReplyReader } from "./resp.ts";
import { warnOnce } from "./warn.ts";

interface Exchange {
  left: number;
  readonly replies: Reply[];
  resolve(replies: Reply[]): void;
  reject(error: Error): void;
}

export class Connection {
  readonly openedAtMs = Date.now();
  usedAtMs = this.openedAtMs;
  /** The time that the server took to answer the first command. */
  latencyMs = 0;
  /** Gets what a server sends to a subscriber. Without it, a reply that nothing waits for closes the connection. */
  onMessage: ((message: Reply) => void) | null = null;
  readonly #socket: Socket;
  readonly #reader = new ReplyReader();
  readonly #readTimeoutMs: number;
  /** Null once the connection is ready for commands. */
  #opening: Promise<unknown> | null;
  #exchange: Exchange | null = null;
  #timer: NodeJS.Timeout | undefined;
  #error: Error | null = null;
  #ends = "";

  constructor({ host, port }: Address, settings: Settings) {
    const { tls, dialTimeoutMs } = settings;
    this.#readTimeoutMs = settings.readTimeoutMs;
    this.#socket =
      tls === null ? connect({ host, port }) : connectTls({ host, port, ...named(settings.tlsNameOf(host)), ...tls });
    this.#socket
      .setNoDelay()
      .once(tls === null ? "connect" : "secureConnect", () => this.#settle())
      .on("data", (chunk: Buffer) => this.#read(chunk))
      .on("error", (error) => this.close(ofNetwork(error, this.#ends)))
      .on("end", () => this.close())
      .on("close", () => this.close());
    const late = (): Error => timeoutError("connect ETIMEDOUT", `dial tcp ${authorityOf(host, port)}: i/o timeout`);
    this.#opening = this.#expect(0, dialTimeoutMs, late).then(() => this.#introduce(settings));
    this.#opening.then(
      () => (this.#opening = null),
      (error: Error) => this.close(error),
    );
  }

  get isClosed(): boolean {
    return this.#error !== null;
  }

  /** Resolves with a reply for each command, which may be a `ReplyError`. */
  send(commands: readonly Command[]): Promise<Reply[]> {
    return this.#opening?.then(() => this.#write(commands)) ?? this.#write(commands);
  }

  /** The server then forgets a command that blocks. */
  close(error: Error = inGo(new Error("Connection is closed."), "EOF")): void {
    this.#error ??= error;
    this.#socket.destroy();
    this.#settle();
  }

  #introduce({ username, password, database, isReadOnly, clientName }: Settings): Promise<void> {
    const sentAtMs = Date.now();
    this.#ends = endsOf(this.#socket);
    const login = password === "" ? [] : ["auth", username || "default", password];
    const name = clientName === "" ? [] : ["setname", clientName];
    return this.#write([["hello", "2", ...login, ...name]]).then(([greeting]) => {
      this.latencyMs = Date.now() - sentAtMs;
      const commands: Command[] = [];
      // Servers before version 6 do not know HELLO.
      if (greeting instanceof ReplyError && password !== "")
        commands.push(username === "" ? ["auth", password] : ["auth", username, password]);
      if (database > 0) commands.push(["select", String(database)]);
      if (isReadOnly) commands.push(["readonly"]);
      if (clientName !== "") commands.push(["client", "setname", clientName]);
      if (commands.length === 0) return undefined;
      return this.#write(commands).then((replies) => {
        const named = clientName === "" ? null : replies.pop();
        for (const reply of replies) checked(reply);
        // The commands of the script mean the same without a name.
        if (named instanceof ReplyError) warnOnce(`Redis has refused the name of the client: ${named.message}`);
      });
    });
  }

  #write(commands: readonly Command[]): Promise<Reply[]> {
    if (this.#error !== null) return Promise.reject(this.#error);
    this.#socket.write(encode(commands));
    return this.#expect(commands.length, this.#readTimeoutMs, this.#lateReply);
  }

  readonly #lateReply = (): Error => timeoutError("Command timed out", `read tcp ${this.#ends}: i/o timeout`);

  #expect(count: number, timeoutMs: number, late: () => Error): Promise<Reply[]> {
    if (timeoutMs !== Infinity) this.#timer = setTimeout(() => this.#timeOut(late), timeoutMs);
    return new Promise((resolve, reject) => (this.#exchange = { left: count, replies: [], resolve, reject }));
  }

  /** Timers run before sockets are read, so a reply that came in time may still be unread if a script has kept the thread busy. */
  #timeOut(late: () => Error): void {
    const exchange = this.#exchange;
    setImmediate(() => this.#exchange === exchange && this.close(late()));
  }

  #read(chunk: Buffer): void {
    let replies: Reply[];
    try {
      replies = this.#reader.read(chunk);
    } catch (error) {
      return this.close(error as Error);
    }
    for (const reply of replies) {
      const exchange = this.#exchange;
      if (exchange !== null) {
        exchange.replies.push(reply);
        if (--exchange.left === 0) this.#settle();
      } else if (this.onMessage !== null) this.onMessage(reply);
      else this.close();
    }
  }

  #settle(): void {
    const exchange = this.#exchange;
    this.#exchange = null;
    clearTimeout(this.#timer);
    if (this.#error === null) exchange?.resolve(exchange.replies);
    else exchange?.reject(this.#error);
  }
}

/** RFC 6066 allows no IP address as the name of the server, so an address is only checked. */
function named(name: string): ConnectionOptions {
  if (isIP(name) === 0) return { servername: name };
  return { checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate) };
}

/** Throws the reply if it is an error. */
export function checked(reply: Reply | undefined): Reply {
  if (reply instanceof ReplyError) throw reply;
  return reply!;
}
