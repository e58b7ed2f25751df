// Turns a scenario's `http` settings into the options that the drivers take.

import type { HttpOptions } from "../engine/base/driver.ts";
import { valid } from "../plan/syntax/read-result.ts";
import { readDuration } from "../plan/syntax/units.ts";
import type { HttpSettings } from "../plan/types.ts";

/** `origins` are the plan's targets, which are the only places that a redirect may lead to. */
export function httpOptionsOf(settings: HttpSettings | undefined, origins: ReadonlySet<string>): HttpOptions | null {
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

/** gRPC calls always use HTTP/2 and the built-in client. The settings of their connections come from the scenario. */
export function callOptionsOf({
  streams,
  close,
  idleTimeout,
  pool,
}: HttpSettings & Pick<HttpOptions, "pool"> = {}): HttpOptions {
  return {
    version: 2,
    ...(streams === undefined ? {} : { streams }),
    ...(close === undefined ? {} : { close }),
    ...(pool === undefined ? {} : { pool }),
    ...idleOptionOf(idleTimeout),
  };
}

function idleOptionOf(idleTimeout: HttpSettings["idleTimeout"]): Pick<HttpOptions, "idleTimeoutMs"> {
  return idleTimeout === undefined ? {} : { idleTimeoutMs: valid(readDuration(idleTimeout)) };
}
