// The connections of a client to one server. As in k6, each command in flight has its own, so one that blocks holds up no other.

import { clearTimeout, setTimeout } from "node:timers";
import { timeoutError } from "../go-error.ts";
import { checked, Connection } from "./connection.ts";
import type { Address, Settings } from "./options.ts";
import { type Command, type Reply, ReplyError } from "./resp.ts";

/** Lets the caller give up a command, wherever it is waiting. */
export class Call {
  isCancelled = false;
  onCancel: (() => void) | null = null;

  cancel(): void {
    this.isCancelled = true;
    this.onCancel?.();
  }
}

/** One server, a cluster, or the master that sentinels name. */
export interface Servers {
  send(command: Command, call: Call): Promise<Reply>;
}

const cancelled = (): Error => new Error("context canceled");

/** Returns true for an error after which another server may be the right one. */
export function isOfServer(error: unknown): boolean {
  return !(error instanceof ReplyError) || error.prefix === "READONLY";
}

export class Pool {
  readonly address: Address;
  latencyMs = 0;
  readonly #settings: Settings;
  /** The connection that was used last is used next, so that MULTI and EXEC of a script reach the same one. */
  readonly #idle: Connection[] = [];
  readonly #waiting = new Set<() => void>();
  #busy = 0;
  #isClosed = false;

  constructor(address: Address, settings: Settings) {
    this.address = address;
    this.#settings = settings;
  }

  /** Sends the commands on one connection, and resolves with the reply to the last. */
  send(commands: readonly Command[], call = new Call()): Promise<Reply> {
    if (call.isCancelled) return Promise.reject(cancelled());
    if (this.#busy >= this.#settings.poolSize) return this.#turn(call).then(() => this.#use(commands, call));
    this.#busy++;
    return this.#use(commands, call);
  }

  /** Closes the idle connections, and each other one after its command. */
  close(): void {
    this.#isClosed = true;
    this.#closeIdle();
  }

  #closeIdle(): void {
    for (const connection of this.#idle.splice(0)) connection.close();
  }

  #turn(call: Call): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (error?: Error): void => {
        this.#waiting.delete(end);
        clearTimeout(timer);
        if (error === undefined) resolve();
        else reject(error);
      };
      const text = "redis: connection pool timeout";
      const timer = setTimeout(() => end(timeoutError(text, text)), this.#settings.poolTimeoutMs);
      call.onCancel = () => end(cancelled());
      this.#waiting.add(end);
    });
  }

  #use(commands: readonly Command[], call: Call): Promise<Reply> {
    let connection: Connection;
    try {
      if (call.isCancelled) throw cancelled();
      connection = this.#take();
    } catch (error) {
      this.#passTurn();
      return Promise.reject(error);
    }
    call.onCancel = () => connection.close(cancelled());
    return connection.send(commands).then(
      (replies) => {
        const reply = replies.at(-1);
        // The server closes the connection after QUIT, but the next command may come before that is seen.
        if (reply === "OK" && commands.at(-1)![0]!.toLowerCase() === "quit") connection.close();
        // The name of the server may lead to the new master by now.
        if (reply instanceof ReplyError && isOfServer(reply)) this.#drop(connection, call);
        else this.#release(connection, call);
        return checked(reply);
      },
      (error) => {
        this.#drop(connection, call);
        throw error;
      },
    );
  }

  #take(): Connection {
    const { maxAgeMs, maxIdleMs, minIdleConnections, poolSize } = this.#settings;
    const nowMs = Date.now();
    const isUsable = ({ isClosed, openedAtMs, usedAtMs }: Connection): boolean =>
      !isClosed && nowMs - openedAtMs < maxAgeMs && nowMs - usedAtMs < maxIdleMs;
    while (this.#idle.length > 0 && !isUsable(this.#idle.at(-1)!)) this.#idle.pop()!.close();
    const connection = this.#idle.pop() ?? new Connection(this.address, this.#settings);
    while (this.#idle.length < Math.min(minIdleConnections, poolSize - this.#busy))
      this.#idle.unshift(new Connection(this.address, this.#settings));
    return connection;
  }

  /** The idle connections lead to the same server, so each of them could fail one more call. */
  #drop(connection: Connection, call: Call): void {
    connection.close();
    if (!call.isCancelled) this.#closeIdle();
    this.#release(connection, call);
  }

  #release(connection: Connection, call: Call): void {
    call.onCancel = null;
    connection.usedAtMs = Date.now();
    this.latencyMs = connection.latencyMs;
    if (this.#isClosed) connection.close();
    else if (!connection.isClosed) this.#idle.push(connection);
    this.#passTurn();
  }

  #passTurn(): void {
    const [next] = this.#waiting;
    if (next === undefined) this.#busy--;
    else next();
  }
}

/** Asks one server after the other until one answers. A server that fails goes to the end of the list. */
export function askInTurn<S, T>(servers: S[], ask: (server: S) => Promise<T>, left = servers.length): Promise<T> {
  const server = servers[0]!;
  return ask(server).catch((error: unknown) => {
    servers.push(...servers.splice(servers.indexOf(server), 1));
    if (left <= 1) throw error;
    return askInTurn(servers, ask, left - 1);
  });
}
