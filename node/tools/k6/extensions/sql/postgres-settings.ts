// Turns the settings of Go's lib/pq into the servers to try, and the options of the npm client for each.

import type { ConnectionOptions } from "node:tls";
import type { ClientConfig } from "pg";
import { MAX_TIMER_MS } from "../duration.ts";
import { settingsOf } from "./postgres-source.ts";

declare const open: (path: string) => string;
declare const __ENV: Readonly<Record<string, string | undefined>>;

/** These settings tune Go's driver, or serve a way of logging in that a server here may not ask for. */
const WITHOUT_EFFECT = `binary_parameters disable_prepared_binary_result sslsni krbsrvname krbspn passfile tz
  min_protocol_version max_protocol_version`.split(/\s+/);
const APPLIED = `host hostaddr port user password dbname connect_timeout application_name fallback_application_name
  options sslmode sslrootcert sslcert sslkey sslinline sslnegotiation ssl_min_protocol_version ssl_max_protocol_version
  target_session_attrs load_balance_hosts service`.split(/\s+/);

/** For each value of `target_session_attrs`, the conditions that are tried in turn. Null accepts any server. */
const CONDITIONS: Readonly<Record<string, readonly (string | null)[]>> = {
  any: [null],
  "read-write": ["current_setting('transaction_read_only') = 'off'"],
  "read-only": ["current_setting('transaction_read_only') = 'on'"],
  primary: ["NOT pg_is_in_recovery()"],
  standby: ["pg_is_in_recovery()"],
  "prefer-standby": ["pg_is_in_recovery()", null],
};

type Given = Readonly<Record<string, string | undefined>>;

export interface Attempt {
  readonly config: ClientConfig;
  /** The parameters of the session. */
  readonly parameters: Given;
  /** What must be true of the server, in SQL. */
  readonly condition: string | null;
}

function chosen<T>(name: string, value: string, choices: Readonly<Record<string, T>>): T {
  if (Object.hasOwn(choices, value)) return choices[value]!;
  throw new Error(`${name} must be one of ${Object.keys(choices).join(", ")}.`);
}

/** Checks the data source name, and returns a function that lists the attempts for one connection. */
export function attemptsOf(dataSourceName: string): () => Attempt[] {
  const given: Given = settingsOf(dataSourceName);
  const { user, password, dbname, connect_timeout, application_name, fallback_application_name, options } = given;
  const { service, passfile, sslnegotiation, target_session_attrs = "any", load_balance_hosts = "disable" } = given;
  if (service !== undefined || (passfile !== undefined && (password ?? __ENV["PGPASSWORD"]) === undefined))
    throw new Error("The files of service and passfile are not read. Put their settings into the data source name.");
  // As in lib/pq, any other key is a parameter of the session, and the server refuses one that it does not know.
  const others = Object.entries(given).filter(([key]) => !APPLIED.includes(key) && !WITHOUT_EFFECT.includes(key));
  const parameters = withDateStyle(others, options);
  const common = {
    user,
    password,
    database: dbname,
    connectionTimeoutMillis: Math.min(1000 * Number(connect_timeout ?? 0), MAX_TIMER_MS),
    application_name: application_name ?? fallback_application_name,
    options,
    sslnegotiation,
  } as ClientConfig;
  const conditions = chosen("target_session_attrs", target_session_attrs, CONDITIONS);
  const shuffles = chosen("load_balance_hosts", load_balance_hosts, { disable: false, random: true });
  const tls = tlsOf(given);
  const servers = serversOf(given).map(({ name, ...address }) =>
    tls.map((ssl) => ({ ...common, ...address, ssl: ssl && { ...ssl, ...name } })),
  );
  return () => {
    const keyed = servers.map((configs, i) => ({ configs, key: shuffles ? Math.random() : i }));
    const configs = keyed.sort((a, b) => a.key - b.key).flatMap((server) => server.configs);
    return conditions.flatMap((condition) => configs.map((config) => ({ config, parameters, condition })));
  };
}

/**
 * Dates are read in the style ISO, and lib/pq also sets the order of day and month. An order that the script has chosen stays,
 * because it decides what "01/02/2024" means. The server applies `options` first, and then the parameters in turn.
 */
function withDateStyle(parameters: readonly [string, string | undefined][], options = ""): Given {
  const own = parameters.findLast(([key]) => key.toLowerCase() === "datestyle")?.[1];
  const others = Object.fromEntries(parameters.filter(([key]) => key.toLowerCase() !== "datestyle"));
  if (own !== undefined) return { ...others, DateStyle: own, datestyle: "ISO" };
  return { ...others, datestyle: /(?:-c\s*|--)datestyle=/i.test(options) ? "ISO" : "ISO, MDY" };
}

/** `hostaddr` says where to connect, and `host` is then only the name in the certificate. */
function serversOf({ host = "", hostaddr = "", port = "" }: Given): (ClientConfig & { name: ConnectionOptions })[] {
  const [hosts, addresses, ports] = [host.split(","), hostaddr.split(","), port.split(",")];
  const length = Math.max(hosts.length, addresses.length);
  if (ports.length > 1 && ports.length !== length) throw new Error("port must have one number, or one for each host.");
  return Array.from({ length }, (_, i) => ({
    host: addresses[i] || hosts[i] || undefined,
    port: Number(ports[i] ?? ports[0]) || undefined,
    name: addresses[i] && hosts[i] ? { servername: hosts[i] } : {},
  }));
}

/** Returns the settings for TLS in the order in which they are tried. */
function tlsOf(given: Given): (ConnectionOptions | false)[] {
  const { sslmode, sslrootcert, sslcert, sslkey, sslinline, ssl_min_protocol_version, ssl_max_protocol_version } =
    given;
  const read = (path?: string): string | undefined => (path === undefined || sslinline === "true" ? path : open(path));
  const versionOf = (version?: string) => version?.replace(/\.0$/, "") as ConnectionOptions["minVersion"];
  const verifies = {
    ca: sslrootcert === "system" ? undefined : read(sslrootcert),
    cert: read(sslcert),
    key: read(sslkey),
    minVersion: versionOf(ssl_min_protocol_version),
    maxVersion: versionOf(ssl_max_protocol_version),
  };
  const verifiesIssuer = { ...verifies, checkServerIdentity: () => undefined };
  const encrypts = verifies.ca === undefined ? { ...verifies, rejectUnauthorized: false } : verifiesIssuer;
  const mode = sslmode ?? __ENV["PGSSLMODE"] ?? (sslrootcert === "system" ? "verify-full" : "require");
  return chosen<(ConnectionOptions | false)[]>("sslmode", mode, {
    disable: [false],
    allow: [false, encrypts],
    prefer: [encrypts, false],
    require: [encrypts],
    "verify-ca": [verifiesIssuer],
    "verify-full": [verifies],
  });
}
