// Turns the parameters of Go's driver for MySQL into the options of the npm client.

import type { ConnectionOptions } from "mysql2";
import { durationMsOf, MAX_TIMER_MS } from "../duration.ts";
import { sourceOf } from "./mysql-source.ts";
import { tlsOf } from "./mysql-tls.ts";
import { offsetMsOf, type ValueSettings, typeCast } from "./mysql-values.ts";

/** These parameters tune Go's driver, or allow what the npm client allows anyway or never does. */
const WITHOUT_EFFECT = `allowAllFiles allowNativePasswords allowOldPasswords checkConnLiveness maxAllowedPacket
  writeTimeout`.split(/\s+/);
const APPLIED = `allowCleartextPasswords allowFallbackToPlaintext charset clientFoundRows collation columnsWithAlias
  compress connectionAttributes interpolateParams loc multiStatements parseTime readTimeout rejectReadOnly timeout
  timeTruncate tls`.split(/\s+/);

export interface Settings extends ValueSettings {
  readonly attempts: readonly ConnectionOptions[];
  /** Sets the variables of the session, or is null. */
  readonly first: string | null;
  readonly namesTables: boolean;
  readonly rejectsReadOnly: boolean;
  readonly readTimeoutMs: number;
}

function zoneOf(loc: string): string {
  try {
    offsetMsOf(loc, 0);
    return loc;
  } catch {
    throw new Error(`unknown time zone ${loc}`);
  }
}

export function settingsOf(dataSourceName: string): Settings {
  const { parameters, ...address } = sourceOf(dataSourceName);
  const { tls, loc, charset, collation, connectionAttributes = "" } = parameters;
  const { timeout = "0", readTimeout = "0", timeTruncate = "0" } = parameters;
  const isOn = (name: string): boolean => {
    const value = parameters[name] ?? "0";
    if (!/^(?:true|false|1|0)$/i.test(value)) throw new Error(`invalid bool value: ${value}`);
    return /^(?:true|1)$/i.test(value);
  };
  const attributes = connectionAttributes
    .split(",")
    .flatMap((pair) => (pair.includes(":") ? [pair.split(/:(.*)/s)] : []));
  const options: ConnectionOptions = {
    ...address,
    charset: collation ?? charset?.split(",")[0] ?? "utf8mb4_general_ci",
    connectAttributes: Object.fromEntries(attributes),
    connectTimeout: Math.min(durationMsOf(timeout), MAX_TIMER_MS),
    compress: isOn("compress"),
    dateStrings: true,
    enableCleartextPlugin: isOn("allowCleartextPasswords"),
    flags: isOn("clientFoundRows") ? [] : ["-FOUND_ROWS"],
    jsonStrings: true,
    multipleStatements: isOn("multiStatements"),
    typeCast,
  };
  // As in Go, any other parameter is a variable of the session, and the server refuses one that it does not know.
  const variables = Object.entries(parameters).flatMap(([key, value]) =>
    APPLIED.includes(key) || WITHOUT_EFFECT.includes(key) ? [] : `${key} = ${value}`,
  );
  const modes = [...tlsOf(tls), ...(isOn("allowFallbackToPlaintext") ? [null] : [])];
  return {
    attempts: modes.map((ssl) => (ssl === null ? options : { ...options, ssl })),
    first: variables.length === 0 ? null : `SET ${variables.join(", ")}`,
    interpolates: isOn("interpolateParams"),
    namesTables: isOn("columnsWithAlias"),
    rejectsReadOnly: isOn("rejectReadOnly"),
    readTimeoutMs: durationMsOf(readTimeout) > 0 ? durationMsOf(readTimeout) : Infinity,
    parsesTime: isOn("parseTime"),
    zone: zoneOf(loc || "UTC"),
    truncateMs: durationMsOf(timeTruncate),
  };
}
