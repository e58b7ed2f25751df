// Implements a hit counter that several demo targets share, using INCR on a Redis server over RESP.

import { connect, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { RedisOptions } from "./options.ts";

const TIMEOUT_MS = 2000;
const MAX_WAITING = 10_000;
/** Every expected reply is one short line, so a server that sends more than this without a line end is not Redis. */
const MAX_LINE = 1024;

interface Waiting {
  resolve(value: number): void;
  reject(error: Error): void;
}

/** Redis refused the password or asked for one. Unlike an outage, this does not pass by itself. */
export class RedisAuthError extends Error {}

/** A minimal Redis client for commands with integer replies. It connects on first use and again after an error. */
export class RedisCounter {
  readonly #options: RedisOptions;
  #socket: Socket | null = null;
  #waiting: Waiting[] = [];
  #rest = "";
  /** True while the reply to AUTH is outstanding. */
  #isAuthenticating = false;

  constructor(options: RedisOptions) {
    this.#options = options;
  }

  /**
   * Increments the counter and returns the new total. Rejects if the server is unreachable, returns an error, or is
   * silent for two seconds.
   */
  increment(): Promise<number> {
    return this.#send(["INCR", this.#options.key]);
  }

  total(): Promise<number> {
    return this.#send(["INCRBY", this.#options.key, "0"]);
  }

  async reset(): Promise<void> {
    await this.#send(["DEL", this.#options.key]);
  }

  close(): void {
    this.#fail(new Error("closed"));
  }

  #send(words: string[]): Promise<number> {
    if (this.#waiting.length >= MAX_WAITING)
      return Promise.reject(new Error("too many commands are waiting for Redis"));
    this.#socket ??= this.#open();
    this.#socket.write(encode(words));
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }));
  }

  #open(): Socket {
    const { host, port, password, usesTls } = this.#options;
    const serverName = isIP(host) === 0 ? { servername: host } : {};
    const socket: Socket = usesTls ? connectTls({ host, port, ...serverName }) : connect({ host, port });
    socket.setNoDelay(true);
    const fail = (error: Error): void => {
      if (this.#socket === socket) this.#fail(error);
    };
    socket.setEncoding("latin1").setTimeout(TIMEOUT_MS, () => fail(new Error("Redis did not reply in time")));
    socket.on("data", (chunk) => this.#read(String(chunk)));
    socket.on("error", fail);
    socket.on("close", () => fail(new Error("Redis closed the connection")));
    this.#isAuthenticating = password !== null;
    if (password !== null) {
      socket.write(encode(["AUTH", password]));
      // Commands wait for the reply, or a server without a password would count hits that are reported as failed.
      socket.cork();
    }
    return socket;
  }

  #read(chunk: string): void {
    const lines = (this.#rest + chunk).split("\r\n");
    this.#rest = lines.pop()!;
    if (this.#rest.length > MAX_LINE) return this.#fail(new Error("not a Redis reply"));
    for (const line of lines) {
      if (this.#isAuthenticating) {
        if (line !== "+OK") return this.#fail(authError(line));
        this.#isAuthenticating = false;
        this.#socket?.uncork();
        continue;
      }
      if (line.startsWith("-NOAUTH"))
        return this.#fail(new RedisAuthError("Redis requires a password, but REDIS_PASSWORD is not set"));
      const first = this.#waiting.shift();
      if (/^:-?\d+$/.test(line)) first?.resolve(Number(line.slice(1)));
      else first?.reject(new Error(`Redis replied ${line}`));
    }
  }

  #fail(error: Error): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#rest = "";
    this.#socket?.destroy();
    this.#socket = null;
    for (const each of waiting) each.reject(error);
  }
}

function encode(words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join("")}`;
}

/** Explains a failed AUTH. The reply is never quoted, because a server that lacks the command repeats its arguments. */
function authError(reply: string): Error {
  if (/^-(WRONGPASS|ERR invalid password)/.test(reply))
    return new RedisAuthError("Redis refused the password in REDIS_PASSWORD");
  if (/without any password|no password is set/.test(reply))
    return new RedisAuthError("Redis has no password, but REDIS_PASSWORD is set");
  return new Error("Redis did not accept the AUTH command");
}
