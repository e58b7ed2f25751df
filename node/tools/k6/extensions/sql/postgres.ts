// Connects k6/x/sql to PostgreSQL, and reports its results and errors as Go's lib/pq does.

import { Buffer } from "node:buffer";
import { connect } from "node:net";
import { Client, DatabaseError, type QueryResult, type Connection as Wire } from "pg";
import { inGo, ofNetwork } from "../go-error.ts";
import type { Connection, Driver, Outcome } from "./connection.ts";
import { type Attempt, attemptsOf } from "./postgres-settings.ts";
import { asType, dependsOnType, parameterOf, types } from "./postgres-values.ts";

/** The code of a CancelRequest, from the protocol's message formats. */
const CANCEL_REQUEST = 80_877_102;
/** The fields of Go's error that have the same name in the npm client. */
const FIELDS = "severity code message detail hint position where schema table column constraint file line routine";

type OpenClient = Client & { processID: number; secretKey: number; getStartupConf(): object };

export const postgres: Driver = (dataSourceName) => {
  const attempts = attemptsOf(dataSourceName);
  return () => new PostgresConnection(attempts());
};

/** Of several statements, Go returns the first rows and the last count. */
function outcomeOf(result: QueryResult | QueryResult[]): Outcome {
  if (!Array.isArray(result)) return { rows: result.rows, rowsAffected: result.rowCount ?? 0, lastInsertId: null };
  return { ...outcomeOf(result.at(-1)!), rows: result.find(({ fields }) => fields.length > 0)?.rows ?? [] };
}

/** The server counts characters from 1. */
function placeOf(statement: string, position: number): string {
  const before = [...statement].slice(0, position - 1).join("");
  const lines = before.split("\n");
  const column = [...lines.at(-1)!].length + 1;
  return statement.includes("\n") ? ` at position ${lines.length}:${column}` : ` at column ${column}`;
}

function ofServer(error: DatabaseError, statement = ""): Error {
  const { message, code, position, severity } = error;
  const place = position === undefined || statement === "" ? "" : placeOf(statement, Number(position));
  return inGo(error, `pq: ${message}${place} (${code})`, {
    ...Object.fromEntries(FIELDS.split(" ").map((name) => [name, Reflect.get(error, name) ?? ""])),
    data_type_name: error.dataType ?? "",
    fatal: () => severity === "FATAL",
    // k6 lowers only the first letter of a method's name.
    sQLState: () => code,
  });
}

/** Asks which types the server takes the parameters of a statement for. */
function parameterTypesOf(client: Client, text: string): Promise<number[]> {
  return new Promise((resolve, reject) => {
    let found: number[] = [];
    const onDescription = ({ dataTypeIDs }: { dataTypeIDs: number[] }): void => void (found = dataTypeIDs);
    const question = {
      submit(wire: Wire): void {
        wire.once("parameterDescription", onDescription);
        wire.stream.cork();
        wire.parse({ name: "", text, types: [] }, true);
        wire.describe({ type: "S", name: "" }, true);
        wire.sync();
        wire.stream.uncork();
      },
      handleRowDescription(): void {},
      handleReadyForQuery: () => resolve(found),
      handleError(error: Error, wire: Wire): void {
        wire.off("parameterDescription", onDescription);
        reject(error);
      },
    };
    client.query(question);
  });
}

class PostgresConnection implements Connection {
  isBroken = false;
  #client!: OpenClient;
  /** Null once the connection is open. */
  #connecting: Promise<void> | null;
  #isAborted = false;

  constructor(attempts: readonly Attempt[]) {
    this.#connecting = this.#connect(attempts);
  }

  run(statement: string, args: readonly unknown[]): Promise<Outcome> {
    if (this.#connecting !== null) return this.#connecting.then(() => this.run(statement, args));
    const values = args.map(parameterOf);
    if (!values.some(dependsOnType)) return this.#send(statement, values);
    const sendAs = (found: number[]): Promise<Outcome> =>
      this.#send(
        statement,
        values.map((value, i) => asType(value, found[i])),
      );
    return parameterTypesOf(this.#client, statement).then(sendAs, (error: Error) =>
      Promise.reject(this.#failure(error, statement)),
    );
  }

  /** Go waits for the server to confirm that it has cancelled, which a server that hangs never does. */
  describeTimeout(error: Error): Error {
    if (this.#connecting !== null) return error;
    const answer = { message: "canceling statement due to user request", code: "57014", severity: "ERROR" };
    return inGo(error, `pq: ${answer.message} (${answer.code})`, answer);
  }

  abort(): void {
    this.isBroken = true;
    this.#isAborted = true;
    const { host, port, processID, secretKey } = this.#client;
    this.#client.connection.stream.destroy();
    if (this.#connecting !== null) return;
    const request = Buffer.alloc(16);
    for (const [i, word] of [request.length, CANCEL_REQUEST, processID, secretKey].entries())
      request.writeInt32BE(word, 4 * i);
    // A pooler drops the request if its sender closes first.
    connect(port, host)
      .on("error", () => {})
      .resume()
      .write(request);
  }

  end(): Promise<void> {
    return this.#client.end();
  }

  /** This uses the client's callback, because each `await` of a script takes a turn of its VU, which costs CPU time. */
  #send(statement: string, values: unknown[]): Promise<Outcome> {
    const { promise, resolve, reject } = Promise.withResolvers<Outcome>();
    this.#client.query(statement, values, (error, result) =>
      error ? reject(this.#failure(error, statement)) : resolve(outcomeOf(result)),
    );
    return promise;
  }

  #failure(error: Error, statement: string): Error {
    if (error instanceof DatabaseError && error.severity !== "FATAL") return ofServer(error, statement);
    // After a fatal error the server closes the connection, but the next statement may come before that is seen.
    this.isBroken ||= error instanceof DatabaseError;
    return this.isBroken ? inGo(error, "driver: bad connection") : error;
  }

  async #connect([attempt, ...others]: readonly Attempt[]): Promise<void> {
    const { config, parameters, condition } = attempt!;
    const client = new Client({ ...config, types }) as OpenClient;
    this.#client = client;
    // The client's own way to set parameters is `options`, which poolers refuse.
    const startup = { ...client.getStartupConf(), ...parameters };
    client.getStartupConf = () => startup;
    client.on("error", () => (this.isBroken ||= client === this.#client));
    try {
      await client.connect();
      if (condition !== null && (await client.query(`SELECT WHERE ${condition}`)).rowCount === 0)
        throw new Error("pq: the server does not match target_session_attrs");
      this.#connecting = null;
    } catch (error) {
      client.connection.stream.destroy();
      this.isBroken = others.length === 0 || this.#isAborted;
      if (!this.isBroken) return this.#connect(others);
      throw error instanceof DatabaseError ? ofServer(error) : ofNetwork(error as Error);
    }
  }
}
