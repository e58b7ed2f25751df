// Connects k6/x/sql to MySQL and MariaDB, with the settings and the types of values of Go's driver.

import { Buffer } from "node:buffer";
import mysql2 from "mysql2";
import { durationMsOf } from "../duration.ts";
import { bytesOf, type Connection, type Driver, type Outcome, type Row, Time } from "./connection.ts";
import { sourceOf } from "./mysql-source.ts";
import { tlsOf } from "./mysql-tls.ts";

/** These parameters tune Go's driver, and change nothing that the server returns. */
const OF_GO = `allowNativePasswords checkConnLiveness connectionAttributes maxAllowedPacket rejectReadOnly timeTruncate
  writeTimeout`.split(/\s+/);

interface Settings {
  readonly attempts: readonly mysql2.ConnectionOptions[];
  /** Sets the variables of the session, or is null. */
  readonly first: string | null;
  readonly interpolates: boolean;
  readonly timeoutMs: number;
}

const isOn = (value = ""): boolean => /^(true|1)$/i.test(value);

export const mysql: Driver = (dataSourceName) => {
  const { parameters, ...address } = sourceOf(dataSourceName);
  const { tls, parseTime, loc, multiStatements, interpolateParams, clientFoundRows, compress, ...rest } = parameters;
  const { charset, collation, timeout = "0", readTimeout = "0", allowCleartextPasswords, ...others } = rest;
  if (loc !== undefined && !["UTC", "Local"].includes(loc)) throw new Error("loc must be UTC or Local.");
  const options: mysql2.ConnectionOptions = {
    ...address,
    charset: collation ?? charset?.split(",")[0] ?? "utf8mb4_general_ci",
    connectTimeout: durationMsOf(timeout),
    compress: isOn(compress),
    dateStrings: !isOn(parseTime),
    enableCleartextPlugin: isOn(allowCleartextPasswords),
    flags: isOn(clientFoundRows) ? [] : ["-FOUND_ROWS"],
    jsonStrings: true,
    multipleStatements: isOn(multiStatements),
    timezone: loc === "Local" ? "local" : "Z",
  };
  // As in Go, any other parameter is a variable of the session, and the server refuses one that it does not know.
  const variables = Object.entries(others).flatMap(([key, value]) => (OF_GO.includes(key) ? [] : `${key} = ${value}`));
  const settings = {
    attempts: tlsOf(tls).map((ssl) => (ssl === null ? options : { ...options, ssl })),
    first: variables.length === 0 ? null : `SET ${variables.join(", ")}`,
    interpolates: isOn(interpolateParams),
    timeoutMs: durationMsOf(readTimeout),
  };
  return () => new MysqlConnection(settings);
};

/** The client would send every number as a double, which MySQL refuses for LIMIT. */
function parameterOf(value: unknown): unknown {
  return Number.isSafeInteger(value) ? mysql2.TypedParameter.BIGINT(value as number) : value;
}

function valueOf(value: unknown): unknown {
  if (typeof value === "string" || value instanceof Uint8Array) return bytesOf(value);
  return value instanceof Date ? new Time(value) : value;
}

function outcomeOf(result: unknown, fields: unknown[] | undefined): Outcome {
  // Of several statements, Go returns the first rows and the last count.
  const isSeveral = Array.isArray(result) && (fields?.[0] === undefined || Array.isArray(fields[0]));
  const results: unknown[] = isSeveral ? result : [result];
  const rows = (results.find(Array.isArray) ?? []) as Row[];
  for (const row of rows) for (const name of Object.keys(row)) row[name] = valueOf(row[name]);
  const { affectedRows = 0, insertId = 0 } = results.at(-1) as Partial<mysql2.ResultSetHeader>;
  return { rows, rowsAffected: affectedRows, lastInsertId: insertId };
}

class MysqlConnection implements Connection {
  isBroken = false;
  readonly #settings: Settings;
  #client!: mysql2.Connection;
  /** Null once the connection is open. */
  #connecting: Promise<void> | null;

  constructor(settings: Settings) {
    this.#settings = settings;
    this.#connecting = this.#connect(settings.attempts);
  }

  run(statement: string, args: readonly unknown[]): Promise<Outcome> {
    return this.#connecting?.then(() => this.#send(statement, args)) ?? this.#send(statement, args);
  }

  abort(): void {
    this.isBroken = true;
    this.#client.destroy();
  }

  end(): Promise<void> {
    return new Promise((ended) => this.#client.end(() => ended()));
  }

  #send(sql: string, args: readonly unknown[]): Promise<Outcome> {
    const { interpolates, timeoutMs } = this.#settings;
    const isPrepared = args.length > 0 && !interpolates;
    const values = args.map((arg) => (arg instanceof ArrayBuffer ? Buffer.from(arg) : (arg ?? null)));
    return new Promise((resolve, reject) => {
      const done = (error: mysql2.QueryError | null, result: unknown, fields?: unknown[]): void => {
        // The response that is still to come would be taken for that of the next statement.
        if (error?.fatal || error?.code === "PROTOCOL_SEQUENCE_TIMEOUT") this.abort();
        // Go prepares a statement for each call. Keeping them would also exhaust the server's limit.
        else if (isPrepared) this.#client.unprepare(sql);
        if (error === null) resolve(outcomeOf(result, fields));
        else reject(error);
      };
      const query = { sql, ...(timeoutMs > 0 && { timeout: timeoutMs }) };
      if (isPrepared) this.#client.execute({ ...query, values: values.map(parameterOf) as never }, done);
      else this.#client.query(args.length > 0 ? { ...query, values: values as never } : query, done);
    });
  }

  async #connect([options, ...others]: Settings["attempts"]): Promise<void> {
    const client = mysql2.createConnection(options!);
    this.#client = client;
    client.on("error", () => (this.isBroken ||= client === this.#client));
    try {
      await new Promise<void>((resolve, reject) => client.connect((error) => (error ? reject(error) : resolve())));
      if (this.#settings.first !== null) await this.#send(this.#settings.first, []);
      this.#connecting = null;
    } catch (error) {
      this.abort();
      if (others.length === 0 || (error as mysql2.QueryError).code !== "HANDSHAKE_NO_SSL_SUPPORT") throw error;
      this.isBroken = false;
      return this.#connect(others);
    }
  }
}
