// Defines what k6/x/sql needs from the client of a database.

export type Row = Record<string, unknown>;

export interface Outcome {
  readonly rows: Row[];
  readonly rowsAffected: number;
  /** Null if the database has no such number. */
  readonly lastInsertId: number | null;
}

export interface Connection {
  /** True once the server or the network has ended the connection. */
  readonly isBroken: boolean;
  /** Limits each statement, if the data source name does. */
  readonly readTimeoutMs?: number;
  /** Notes what Go's driver says about a statement that has timed out, if that is more than that its time is over. */
  describeTimeout?(error: Error): Error;
  /** Waits for the connection if it is new. */
  run(statement: string, args: readonly unknown[]): Promise<Outcome>;
  /**
   * Drops the connection, and asks the server to cancel the statement, because a server does not notice a closed connection
   * while it works. This is also called after an interruption, when the code after an `await` would not run.
   */
  abort(): void;
  end(): Promise<void>;
}

/** Reads a data source name, and returns a function that opens a connection. It throws if the name is wrong. */
export type Driver = (dataSourceName: string) => () => Connection;
