// Defines what k6/x/sql needs from the client of a database, and the types of the values that a script gets.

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
  /** Waits for the connection if it is new. */
  run(statement: string, args: readonly unknown[]): Promise<Outcome>;
  /** Ends the connection, and the statement that is running, without waiting for the server. */
  abort(): void;
  end(): Promise<void>;
}

/** Reads a data source name, and returns a function that opens a connection. It throws if the name is wrong. */
export type Driver = (dataSourceName: string) => () => Connection;

/** k6 gives a script the bytes of each value that Go's driver does not convert, and scripts decode them by themselves. */
export function bytesOf(value: string | Uint8Array): number[] {
  return Array.from(typeof value === "string" ? new TextEncoder().encode(value) : value);
}

/** k6 gives a script Go's time, whose methods for the epoch this adds to a date. */
export class Time extends Date {
  unix(): number {
    return Math.floor(this.getTime() / 1000);
  }

  unixMilli(): number {
    return this.getTime();
  }
}
