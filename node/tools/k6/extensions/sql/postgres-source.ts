// Reads a data source name for PostgreSQL as Go's lib/pq does: a URL, or pairs such as `host=db sslmode=disable`.

const PAIR = /\s*([^\s=]+)\s*=\s*(?:'((?:[^'\\]|\\[^])*)'|((?:[^\s'\\]|\\[^])*))(?=\s|$)/gy;
const AS_URL =
  /^postgres(?:ql)?:\/\/(?:([^:/?]*)(?::([^/?]*))?@)?(\[[^\]]*\]|[^:/?@]*)(?::(\d*))?(?:\/([^?]*))?(?:\?(.*))?$/s;

/** The error does not quote the name, which may hold a password. */
const invalid = (): Error =>
  new Error(
    "The data source name is neither a URL such as postgres://user:password@host/database nor pairs of key=value.",
  );

/** Returns the settings by the names of libpq's keywords. */
export function settingsOf(dataSourceName: string): Record<string, string> {
  const entries = /^postgres(ql)?:\/\//.test(dataSourceName) ? ofUrl(dataSourceName) : ofPairs(dataSourceName.trim());
  return Object.fromEntries(entries.filter(([, value]) => value !== ""));
}

function ofPairs(text: string): [string, string][] {
  const pairs = Array.from(text.matchAll(PAIR));
  if (pairs.map(([pair]) => pair).join("") !== text) throw invalid();
  return pairs.map(([, key, quoted, plain]) => [key!, (quoted ?? plain!).replace(/\\([^])/g, "$1")]);
}

function ofUrl(url: string): [string, string][] {
  const match = AS_URL.exec(url);
  if (match === null) throw invalid();
  const [, user = "", password = "", host = "", port = "", dbname = "", query = ""] = match;
  const parts = Object.entries({ user, password, host: host.replace(/^\[|\]$/g, ""), port, dbname });
  const parameters = query.split("&").map((pair) => pair.replaceAll("+", " ").split(/=(.*)/s, 2));
  try {
    return [...parts, ...parameters].map(([key, value = ""]) => [decodeURIComponent(key!), decodeURIComponent(value)]);
  } catch {
    throw invalid();
  }
}
