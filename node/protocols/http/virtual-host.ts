// Interprets a step's `host` header. The header names the virtual host. The URL gives the address to connect to.

import { isIP } from "node:net";
import type { PreparedRequest } from "../contract/driver.ts";

/** Returns the value of the `host` header, or null if there is none. */
export function hostHeaderOf(headers: readonly string[]): string | null {
  for (let i = headers.length - 2; i >= 0; i -= 2) {
    const name = headers[i]!;
    if (name.length === 4 && name.toLowerCase() === "host") return headers[i + 1]!;
  }
  return null;
}

/** Returns the request's URL with the host replaced by the `host` header, if the request has a valid one. */
export function siteUrlOf({ origin, path, headers }: Pick<PreparedRequest, "origin" | "path" | "headers">): URL {
  const url = new URL(origin + path);
  const host = hostHeaderOf(headers)?.trim();
  if (host === undefined || host === "" || /[/\\?#@]/.test(host)) return url;
  return URL.parse(`${url.protocol}//${host}${path}`) ?? url;
}

/**
 * Returns the name that the `host` header selects for SNI and certificate verification, or null to use the URL's host.
 * An IP address in the header also gives null, because SNI cannot carry an address (RFC 6066, 3).
 */
export function serverNameOf({ origin, headers }: PreparedRequest): string | null {
  if (!origin.startsWith("https:") || hostHeaderOf(headers) === null) return null;
  const { hostname } = siteUrlOf({ origin, path: "/", headers });
  const isAddress = hostname.startsWith("[") || isIP(hostname) !== 0;
  return isAddress || hostname === new URL(origin).hostname ? null : hostname;
}
