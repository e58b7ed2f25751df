// Runs a real PostgreSQL or MariaDB server, with the user of `LOGIN`, a database "shop" and TLS.
// Needs: databases

import { execFileSync } from "node:child_process";
import { chmodSync, existsSync, globSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../free-port.ts";
import { BrokerProcess, LOGIN } from "./broker-process.ts";

export const POSTGRES_PROGRAMS = globSync("/usr/lib/postgresql/*/bin").sort().at(-1) ?? "";
const MARIADB = "/usr/sbin/mariadbd";
const IS_ROOT = process.getuid?.() === 0;

/** This also serves as the options of a test: without the servers it is skipped, and in CI it runs and fails. */
export const DATABASES = {
  skip:
    !(POSTGRES_PROGRAMS && existsSync(MARIADB)) &&
    !process.env["CI"] &&
    "a database is missing (apt-get install postgresql mariadb-server)",
};

export class Postgres extends BrokerProcess {
  port!: number;
  url!: string;

  static async start(): Promise<Postgres> {
    const server = new Postgres();
    const { folder, certificate, key } = server;
    const port = await freePort();
    Object.assign(server, { port, url: `postgres://${LOGIN.username}:${LOGIN.password}@localhost:${port}/shop` });
    const password = server.write("password", LOGIN.password);
    chmodSync(key, 0o600);
    // PostgreSQL refuses to run as root.
    if (IS_ROOT) execFileSync("chown", ["-R", "nobody", folder]);
    const line = (program: string, ...args: string[]): [string, string[]] => [
      "setpriv",
      [...(IS_ROOT ? ["--reuid", "nobody"] : []), join(POSTGRES_PROGRAMS, program), "-D", "data", ...args],
    ];
    const login = ["-A", "scram-sha-256", "-U", LOGIN.username, "--pwfile", password];
    execFileSync(...line("initdb", "-N", "-E", "UTF8", "--no-locale", ...login), { cwd: folder, stdio: "pipe" });
    const tls = ["-l", `--ssl-cert-file=${certificate}`, `--ssl-key-file=${key}`];
    const place = ["-h", "127.0.0.1", "-p", String(port), "-k", folder];
    // Shared memory of this kind does not outlast a server that is killed.
    const own = ["-F", "--dynamic-shared-memory-type=mmap"];
    await server.start(...line("postgres", ...place, ...tls, ...own), /ready to accept connections/);
    server.query("CREATE DATABASE shop", "postgres");
    return server;
  }

  /** Runs a statement with the database's own client. A bar separates the columns. */
  query(statement: string, database = "shop"): string {
    const url = this.url.replace(/shop$/, database);
    return execFileSync(join(POSTGRES_PROGRAMS, "psql"), ["-XAtc", statement, url], { encoding: "utf8" }).trim();
  }
}

export class MariaDb extends BrokerProcess {
  dataSourceName!: string;

  static async start(): Promise<MariaDb> {
    const server = new MariaDb();
    const { folder, certificate, key } = server;
    const port = await freePort();
    const { username, password } = LOGIN;
    server.dataSourceName = `${username}:${password}@tcp(localhost:${port})/shop`;
    const small = ["--innodb-log-file-size=4M", "--innodb-flush-log-at-trx-commit=0"];
    const common = ["--no-defaults", `--datadir=${folder}/data`, ...small, ...(IS_ROOT ? ["--user=root"] : [])];
    execFileSync("mariadb-install-db", [...common, "--skip-test-db", "--auth-root-authentication-method=normal"], {
      stdio: "pipe",
    });
    const place = ["--bind-address=127.0.0.1", `--port=${port}`, `--socket=${folder}/socket`];
    const tls = [`--ssl-cert=${certificate}`, `--ssl-key=${key}`];
    await server.start(MARIADB, [...common, ...place, ...tls], /ready for connections/);
    server.query(`CREATE DATABASE shop; GRANT ALL ON *.* TO ${username}@localhost IDENTIFIED BY '${password}'`);
    return server;
  }

  /** Runs statements with the database's own client. A tab separates the columns. */
  query(statements: string): string {
    const args = ["--no-defaults", `--socket=${this.folder}/socket`, "-uroot", "-NBe", statements];
    return execFileSync("mariadb", args, { encoding: "utf8" }).trim();
  }
}
