// Reads a data source name for MySQL as Go's driver does: `user:password@tcp(host:port)/database?name=value`.

export interface MysqlSource {
  readonly user: string;
  readonly password: string;
  readonly host: string;
  readonly port: number;
  readonly database: string;
  readonly parameters: Readonly<Record<string, string>>;
}

/** A password may hold any character, so the last slash ends the address and the last @ before it ends the password. */
const NAME = /^(?:([^:]*)(?::(.*))?@)?(?:tcp[46]?(?:\((\[[^\]]*\]|[^:()]*)(?::(\d+))?\))?)?\/([^/?]*)(?:\?([^/]*))?$/s;

export function sourceOf(dataSourceName: string): MysqlSource {
  const match = NAME.exec(dataSourceName || "/");
  // The error does not quote the name, which may hold a password.
  const invalid = new Error(
    "The data source name is not of the form user:password@tcp(host:port)/database?name=value.",
  );
  if (match === null) throw invalid;
  const [, user = "", password = "", host = "", port = "3306", database = "", query = ""] = match;
  const pairs = query.split("&").flatMap((pair) => (pair.includes("=") ? [pair.split(/=(.*)/s, 2)] : []));
  try {
    return {
      user,
      password,
      host: host.replace(/^\[|\]$/g, "") || "127.0.0.1",
      port: Number(port),
      database: decodeURIComponent(database),
      parameters: Object.fromEntries(
        pairs.map(([key, value]) => [key, decodeURIComponent(value!.replaceAll("+", " "))]),
      ),
    };
  } catch {
    throw invalid;
  }
}
