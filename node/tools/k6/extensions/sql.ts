// The extension k6/x/sql. It also takes the form before its version 1, in which a string names the driver.

import type { Driver, Row } from "./sql/connection.ts";
import { Database, type Options } from "./sql/database.ts";
import { addTLS, loadTLS, TLS_1_0, TLS_1_1, TLS_1_2, TLS_1_3 } from "./sql/mysql-tls.ts";
import { mysql } from "./sql/mysql.ts";
import { postgres } from "./sql/postgres.ts";

const DRIVERS: Readonly<Record<string, Driver>> = { postgres, mysql };

/** Nothing is sent before the first statement, so the init code may call this. */
export function open(driver: symbol | string, dataSourceName: string, options: Options | null = null): Database {
  const name = typeof driver === "symbol" ? driver.description! : String(driver);
  if (!Object.hasOwn(DRIVERS, name)) throw new Error("k6/x/sql has only the drivers postgres and mysql.");
  const source = name === "mysql" ? addTLS(dataSourceName ?? "") : (dataSourceName ?? "");
  return new Database(DRIVERS[name]!(source), name === "mysql", options ?? {});
}

export function query(database: Database, statement: string, ...args: unknown[]): Row[] {
  return database.query(statement, ...args);
}

export { loadTLS, TLS_1_0, TLS_1_1, TLS_1_2, TLS_1_3 };
export default { open, query, loadTLS, TLS_1_0, TLS_1_1, TLS_1_2, TLS_1_3 };
