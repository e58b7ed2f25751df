// Connects k6/x/sql to MySQL and MariaDB, and reports their results and errors as Go's driver does.

import type { Socket } from "node:net";
import mysql2 from "mysql2";
import { authorityOf, inGo, ofNetwork, timeoutError } from "../go-error.ts";
import type { Connection, Driver, Outcome, Row } from "./connection.ts";
import { type Settings, settingsOf } from "./mysql-settings.ts";
import { parameterOf, typed, valueOf } from "./mysql-values.ts";
import { bytesOf } from "./values.ts";

/** With these numbers a server says that it is read-only, as a former master is. */
const READ_ONLY_ERRORS = new Set([1290, 1792, 1836]);
/** MariaDB sends this error before it closes a connection that was killed. */
const CONNECTION_KILLED = 1927;
/** Behind a load balancer, the number of a connection may be that of a stranger's on another server. */
const IS_OURS = `SELECT 1 FROM information_schema.PROCESSLIST AS other JOIN information_schema.PROCESSLIST AS own
  ON other.USER = own.USER AND SUBSTRING_INDEX(other.HOST, ':', 1) = SUBSTRING_INDEX(own.HOST, ':', 1)
  WHERE own.ID = CONNECTION_ID() AND other.ID = ?`;

type Client = mysql2.Connection & { readonly stream: Socket };
type Failure = mysql2.QueryError & { readonly sqlMessage?: string };
type Fields = readonly mysql2.FieldPacket[];

export const mysql: Driver = (dataSourceName) => {
  const settings = settingsOf(dataSourceName);
  return () => new MysqlConnection(settings);
};

function rowsOf(lists: readonly unknown[][], fields: Fields, settings: Settings): Row[] {
  const names = fields.map(({ table, name }) => (settings.namesTables && table !== "" ? `${table}.${name}` : name));
  return lists.map((list) =>
    Object.fromEntries(list.map((value, i) => [names[i], valueOf(value, fields[i]!.columnType, settings)])),
  );
}

function outcomeOf(result: unknown, fields: unknown[] | undefined, settings: Settings): Outcome {
  // Of several statements, Go returns the first rows and the last count.
  const isSeveral = Array.isArray(result) && (fields?.[0] === undefined || Array.isArray(fields[0]));
  const results: unknown[] = isSeveral ? result : [result];
  const at = results.findIndex(Array.isArray);
  const rows = at < 0 ? [] : rowsOf(results[at] as unknown[][], (isSeveral ? fields![at] : fields) as Fields, settings);
  const { affectedRows = 0, insertId = 0 } = results.at(-1) as Partial<mysql2.ResultSetHeader>;
  return { rows, rowsAffected: affectedRows, lastInsertId: insertId };
}

function described(error: Failure): Error {
  const { errno: number, sqlState = "", sqlMessage: message } = error;
  if (message === undefined) return error.fatal ? inGo(error, "invalid connection") : error;
  const text = `Error ${number}${sqlState && ` (${sqlState})`}: ${message}`;
  return inGo(error, text, { number, message, sql_state: bytesOf(sqlState) });
}

/** The client's own timeout looks like an error of the socket, but names no address. */
function ofConnecting(error: Failure, { host, port }: mysql2.ConnectionOptions): Error {
  if (error.code !== "ETIMEDOUT") return ofNetwork(described(error));
  return timeoutError(error.message, `dial tcp ${authorityOf(host, port)}: i/o timeout`);
}

/** The client's own `destroy` waits for the server to close its side. */
function drop(client: Client): void {
  client.destroy();
  client.stream.destroy();
}

/** A query from another connection is the only way to cancel a statement. */
function kill(options: mysql2.ConnectionOptions, id: number): void {
  const client = mysql2.createConnection(options).on("error", () => {}) as Client;
  const end = (): void => client.end(() => {});
  client.query(IS_OURS, [id], (error, found) => {
    if (error?.fatal) drop(client);
    else if (error === null && (found as unknown[]).length > 0) client.query("KILL ?", [id], end);
    else end();
  });
}

class MysqlConnection implements Connection {
  isBroken = false;
  readonly readTimeoutMs: number;
  readonly #settings: Settings;
  #client!: Client;
  #options!: mysql2.ConnectionOptions;
  /** Null once the connection is open. */
  #connecting: Promise<void> | null;

  constructor(settings: Settings) {
    this.#settings = settings;
    this.readTimeoutMs = settings.readTimeoutMs;
    this.#connecting = this.#connect(settings.attempts);
  }

  run(statement: string, args: readonly unknown[]): Promise<Outcome> {
    return this.#connecting?.then(() => this.#send(statement, args)) ?? this.#send(statement, args);
  }

  abort(): void {
    this.#drop();
    if (this.#connecting === null) kill(this.#options, this.#client.threadId);
  }

  end(): Promise<void> {
    return new Promise((ended) => this.#client.end(() => ended()));
  }

  #drop(): void {
    this.isBroken = true;
    drop(this.#client);
  }

  #send(sql: string, args: readonly unknown[]): Promise<Outcome> {
    const settings = this.#settings;
    const query = { sql, rowsAsArray: true };
    const isPrepared = args.length > 0 && !settings.interpolates;
    return new Promise((resolve, reject) => {
      const values = args.map((argument, i) => parameterOf(argument, i, settings));
      const done = (error: Failure | null, result: unknown, fields?: unknown[]): void => {
        if (error !== null && this.#isFinal(error)) this.#drop();
        // Go prepares a statement for each call. Keeping them would also exhaust the server's limit.
        else if (isPrepared) this.#client.unprepare(query as never);
        if (error === null) resolve(outcomeOf(result, fields, settings));
        else reject(described(error));
      };
      if (isPrepared) this.#client.execute({ ...query, values: values.map(typed) as never }, done);
      else this.#client.query(args.length > 0 ? { ...query, values: values as never } : query, done);
    });
  }

  /** The server closes the connection after an error of the class 08, but the next statement may come before that is seen. */
  #isFinal({ fatal, errno = 0, sqlState = "" }: Failure): boolean {
    if (fatal || sqlState.startsWith("08") || errno === CONNECTION_KILLED) return true;
    return this.#settings.rejectsReadOnly && READ_ONLY_ERRORS.has(errno);
  }

  async #connect([options, ...others]: Settings["attempts"]): Promise<void> {
    const client = mysql2.createConnection(options!) as Client;
    this.#client = client;
    this.#options = options!;
    client.on("error", () => (this.isBroken ||= client === this.#client));
    try {
      await new Promise<void>((resolve, reject) =>
        client.connect((error) => (error ? reject(ofConnecting(error, options!)) : resolve())),
      );
      if (this.#settings.first !== null) await this.#send(this.#settings.first, []);
      this.#connecting = null;
    } catch (error) {
      this.#drop();
      if (others.length === 0 || (error as Failure).code !== "HANDSHAKE_NO_SSL_SUPPORT") throw error;
      this.isBroken = false;
      return this.#connect(others);
    }
  }
}
