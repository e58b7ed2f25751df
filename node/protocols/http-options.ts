// Turns a scenario's `http` settings into the options that the drivers take.

import { valid } from "../plan/syntax/read-result.ts";
import { readDuration } from "../plan/syntax/units.ts";
import type { HttpSettings, Scenario } from "../plan/types.ts";
import type { HttpOptions } from "./contract/driver.ts";

type Settings = HttpSettings & Pick<HttpOptions, "pool" | "sharesLast">;

/** RFC 9113 (6.5.2) recommends that servers allow at least this many streams. A lower server limit still applies. */
const SHARED_STREAMS = 100;

/**
 * Returns the scenario's HTTP settings. An arrival-rate executor without `maxVUs` can have any number of requests in
 * flight, so its requests share HTTP/2 connections. Otherwise each new iteration would open another connection to a
 * stalled target.
 */
export function settingsOf(
  { http, executor }: Scenario,
  isHttp2 = (http?.version ?? 1.1) !== 1.1,
): Settings | undefined {
  const isUnbounded = "curve" in executor && executor.maxVUs === null;
  const mayShare =
    http?.streams === undefined && (http?.close ?? "keep") === "keep" && (http?.pool ?? "shared") === "shared";
  return isHttp2 && isUnbounded && mayShare ? { ...http, streams: SHARED_STREAMS, sharesLast: true } : http;
}

/** `origins` lists the plan's targets. Redirects are followed only to these origins. */
export function httpOptionsOf(settings: Settings | undefined, origins: ReadonlySet<string>): HttpOptions | null {
  if (settings === undefined) return null;
  const {
    cookies: _,
    secureLoopback: _secure,
    localAddresses: _addresses,
    redirects: max = 0,
    idleTimeout,
    ...rest
  } = settings;
  const options = { ...rest, ...idleOptionOf(idleTimeout) };
  return max === 0 ? options : { ...options, redirects: { max, origins } };
}

/** Returns the HTTP options of gRPC calls: always HTTP/2 and the built-in client, with the scenario's other settings. */
export function callOptionsOf({ streams, close, idleTimeout, pool, sharesLast }: Settings = {}): HttpOptions {
  return {
    version: 2,
    ...(streams === undefined ? {} : { streams }),
    ...(sharesLast && { sharesLast }),
    ...(close === undefined ? {} : { close }),
    ...(pool === undefined ? {} : { pool }),
    ...idleOptionOf(idleTimeout),
  };
}

function idleOptionOf(idleTimeout: HttpSettings["idleTimeout"]): Pick<HttpOptions, "idleTimeoutMs"> {
  return idleTimeout === undefined ? {} : { idleTimeoutMs: valid(readDuration(idleTimeout)) };
}
