// Connects k6/x/sql to PostgreSQL, with the settings and the types of values of Go's lib/pq.

import { Buffer } from "node:buffer";
import { connect } from "node:net";
import type { ConnectionOptions } from "node:tls";
import {
  Client,
  type ClientConfig,
  type CustomTypesConfig,
  type DatabaseError,
  type QueryResult,
  types as pgTypes,
} from "pg";
import { bytesOf, type Connection, type Driver, type Outcome, Time } from "./connection.ts";
import { settingsOf } from "./postgres-source.ts";

declare const open: (path: string) => string;
declare const __ENV: Readonly<Record<string, string | undefined>>;

const { builtins: TYPES, getTypeParser } = pgTypes;
/** The code of a CancelRequest, from the protocol's message formats. */
const CANCEL_REQUEST = 80_877_102;
/** These settings tune Go's driver, and change nothing that the server returns. */
const OF_GO = ["binary_parameters", "disable_prepared_binary_result", "sslsni"];

const asText = (text: string): string => text;

/** Go takes a time without a zone for UTC, and keeps what is no date, such as "infinity", as bytes. */
function timeOf(text: string): unknown {
  const iso = text.replace(" ", "T").replace(/(:\d\d(?:\.\d+)?[+-]\d\d)$/, "$1:00");
  const time = new Time(/T[\d:.]+$/.test(iso) ? `${iso}Z` : iso);
  return Number.isNaN(time.getTime()) ? bytesOf(text) : time;
}

const PARSERS = new Map<number, (text: string) => unknown>([
  ...[TYPES.INT2, TYPES.INT4, TYPES.INT8, TYPES.FLOAT4, TYPES.FLOAT8].map((type) => [type, Number] as const),
  ...[TYPES.CHAR, TYPES.BPCHAR, TYPES.VARCHAR, TYPES.TEXT].map((type) => [type, asText] as const),
  ...[TYPES.DATE, TYPES.TIMESTAMP, TYPES.TIMESTAMPTZ].map((type) => [type, timeOf] as const),
  ...[TYPES.TIME, TYPES.TIMETZ].map((type) => [type, (text: string) => timeOf(`0000-01-01 ${text}`)] as const),
  [TYPES.BOOL, (text) => text === "t"],
  [TYPES.BYTEA, (text) => bytesOf(getTypeParser(TYPES.BYTEA)(text))],
]);
const types = { getTypeParser: (type: number) => PARSERS.get(type) ?? bytesOf } as CustomTypesConfig;

export const postgres: Driver = (dataSourceName) => {
  const all = settingsOf(dataSourceName);
  const { host, port, user, password, dbname, connect_timeout, application_name, options, ...rest } = all;
  const { sslmode, sslrootcert, sslcert, sslkey, sslinline, fallback_application_name, ...others } = rest;
  const read = (given?: string): string | undefined =>
    given === undefined || sslinline === "true" ? given : open(given);
  const pems = { ca: sslrootcert === "system" ? undefined : read(sslrootcert), cert: read(sslcert), key: read(sslkey) };
  // As in lib/pq, any other key is a parameter of the session, and the server refuses one that it does not know.
  const parameters = Object.entries(others)
    .filter(([key]) => !OF_GO.includes(key))
    .map(([key, value]) => `-c ${`${key}=${value}`.replace(/[\s\\]/g, "\\$&")}`);
  const config = {
    host,
    port: port === undefined ? undefined : Number(port),
    user,
    password,
    database: dbname,
    connectionTimeoutMillis: 1000 * Number(connect_timeout ?? 0),
    application_name: application_name ?? fallback_application_name,
    options: [options ?? [], parameters].flat().join(" ") || undefined,
    types,
  };
  const attempts = tlsOf(sslmode ?? __ENV["PGSSLMODE"] ?? "require", pems);
  return () => new PostgresConnection(attempts.map((ssl) => ({ ...config, ssl })));
};

/** Returns the settings for TLS in the order in which they are tried. */
function tlsOf(mode: string, pems: ConnectionOptions): (ConnectionOptions | false)[] {
  const verifiesIssuer = { ...pems, checkServerIdentity: () => undefined };
  const encrypts = pems.ca === undefined ? { ...pems, rejectUnauthorized: false } : verifiesIssuer;
  const modes: Record<string, (ConnectionOptions | false)[]> = {
    disable: [false],
    allow: [false, encrypts],
    prefer: [encrypts, false],
    require: [encrypts],
    "verify-ca": [verifiesIssuer],
    "verify-full": [pems],
  };
  if (Object.hasOwn(modes, mode)) return modes[mode]!;
  throw new Error(`sslmode must be one of ${Object.keys(modes).join(", ")}.`);
}

/** Of several statements, Go returns the first rows and the last count. */
function outcomeOf(result: QueryResult | QueryResult[]): Outcome {
  if (!Array.isArray(result)) return { rows: result.rows, rowsAffected: result.rowCount ?? 0, lastInsertId: null };
  return { ...outcomeOf(result.at(-1)!), rows: result.find(({ fields }) => fields.length > 0)?.rows ?? [] };
}

class PostgresConnection implements Connection {
  isBroken = false;
  #client!: Client;
  /** Null once the connection is open. */
  #connecting: Promise<void> | null;

  constructor(attempts: readonly ClientConfig[]) {
    this.#connecting = this.#connect(attempts);
  }

  /** This uses the client's callback, because each `await` of a script takes a turn of its VU, which costs CPU time. */
  run(statement: string, args: readonly unknown[]): Promise<Outcome> {
    if (this.#connecting !== null) return this.#connecting.then(() => this.run(statement, args));
    const values = args.map((arg) => (arg instanceof ArrayBuffer ? Buffer.from(arg) : arg));
    const { promise, resolve, reject } = Promise.withResolvers<Outcome>();
    this.#client.query(statement, values, (error, result) => {
      if (!error) return resolve(outcomeOf(result));
      // After a fatal error the server closes the connection, but the next statement may come before that is seen.
      this.isBroken ||= (error as DatabaseError).severity === "FATAL";
      return reject(error);
    });
    return promise;
  }

  /** The server does not notice a closed connection while it works, so it is also asked to cancel the statement. */
  abort(): void {
    this.isBroken = true;
    const { host, port, processID, secretKey } = this.#client as Client & { processID: number; secretKey: number };
    this.#client.connection.stream.destroy();
    if (this.#connecting !== null) return;
    const request = Buffer.alloc(16);
    for (const [i, word] of [request.length, CANCEL_REQUEST, processID, secretKey].entries())
      request.writeInt32BE(word, 4 * i);
    connect(port, host)
      .on("error", () => {})
      .resume()
      .end(request);
  }

  end(): Promise<void> {
    return this.#client.end();
  }

  async #connect([config, ...others]: readonly ClientConfig[]): Promise<void> {
    this.#client = new Client(config);
    this.#client.on("error", () => (this.isBroken = true));
    try {
      await this.#client.connect();
      this.#connecting = null;
    } catch (error) {
      if (others.length > 0 && !this.isBroken) return this.#connect(others);
      this.isBroken = true;
      throw error;
    }
  }
}
