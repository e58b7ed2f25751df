// Implements the cookie jar of one iteration (RFC 6265), with limits on the number and size of cookies.
//
// `tough-cookie` 6.1 takes over four times the CPU time, and would change the requests of existing tests. It does not
// send a cookie whose `Path` is percent-encoded or whose host ends with a dot, and restarts `Max-Age` whenever it sends
// one.

import { isIP } from "node:net";
import { isLoopbackHost } from "../../plan/syntax/url.ts";
import type { Cookies } from "../contract/driver.ts";
import { trimmed } from "./grammar.ts";
import { MAX_COOKIE_BYTES, MAX_COOKIES } from "./limits.ts";

const MONTH = /jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec/i;

interface Cookie {
  readonly name: string;
  readonly value: string;
  readonly domain: string;
  /** True if the cookie is sent only to the host that set it, and not to its subdomains. */
  readonly isHostOnly: boolean;
  readonly path: string;
  readonly isSecure: boolean;
  /** The expiry is in wall-clock time, because targets send it as a date. */
  readonly expiresAtMs: number;
}

export class CookieJar implements Cookies {
  /** The cookies are keyed by domain, path and name, in the order in which they were first set. */
  readonly #cookies = new Map<string, Cookie>();
  readonly #trustsLoopback: boolean;

  /** `trustsLoopback` treats loopback as secure without TLS, as browsers and curl do. k6 and Artillery do not. */
  constructor(trustsLoopback = true) {
    this.#trustsLoopback = trustsLoopback;
  }

  headerFor(url: URL): string | null {
    const nowMs = Date.now();
    const sent = [...this.#cookies.values()].filter(
      (cookie) => cookie.expiresAtMs > nowMs && appliesTo(cookie, url) && (!cookie.isSecure || this.#isSecure(url)),
    );
    if (sent.length === 0) return null;
    // The sort is stable, so the older cookie comes first among those with equally long paths.
    sent.sort((a, b) => b.path.length - a.path.length);
    return sent.map(({ name, value }) => (name === "" ? value : `${name}=${value}`)).join("; ");
  }

  store(url: URL, values: readonly string[]): void {
    for (const value of values) {
      const cookie = value.length > MAX_COOKIE_BYTES ? null : parse(value, url);
      if (cookie !== null && (!cookie.isSecure || this.#isSecure(url))) this.#keep(cookie);
    }
  }

  #isSecure(url: URL): boolean {
    return url.protocol === "https:" || (this.#trustsLoopback && isLoopbackHost(url.hostname));
  }

  #keep(cookie: Cookie): void {
    const key = `${cookie.domain};${cookie.path};${cookie.name}`;
    // A target deletes a cookie by setting it again with an expiry in the past.
    if (cookie.expiresAtMs <= Date.now()) {
      this.#cookies.delete(key);
      return;
    }
    this.#cookies.set(key, cookie);
    if (this.#cookies.size > MAX_COOKIES) this.#cookies.delete(this.#cookies.keys().next().value!);
  }
}

/** Returns the value that these `set-cookie` headers give cookie `name`: null if deleted, undefined if not set. */
export function valueSetBy(values: readonly string[], name: string): string | null | undefined {
  for (const text of values.toReversed()) {
    const [pair = "", ...attributes] = text.split(";");
    const value = valueOfPair(pair, name);
    if (value !== undefined) return expiryOf(attributesOf(attributes)) <= Date.now() ? null : value;
  }
  return undefined;
}

export function valueOfPair(pair: string, name: string): string | undefined {
  const equals = pair.indexOf("=");
  return equals >= 0 && trimmed(pair.slice(0, equals)) === name ? trimmed(pair.slice(equals + 1)) : undefined;
}

function appliesTo(cookie: Cookie, url: URL): boolean {
  const isOfHost = cookie.isHostOnly ? url.hostname === cookie.domain : domainMatches(url.hostname, cookie.domain);
  return isOfHost && pathMatches(url.pathname, cookie.path);
}

function domainMatches(host: string, domain: string): boolean {
  return host === domain || (host.endsWith(`.${domain}`) && isIP(host) === 0);
}

function pathMatches(path: string, prefix: string): boolean {
  return path === prefix || (path.startsWith(prefix) && (prefix.endsWith("/") || path[prefix.length] === "/"));
}

/** Caches the last attributes, because a load balancer sets a cookie with the same ones in every response. */
let latest = { attributes: "", found: new Map<string, string>() };

/** Parses a `set-cookie` value. Returns null if the cookie is empty or this URL is not allowed to set it. */
function parse(text: string, url: URL): Cookie | null {
  const semicolon = text.indexOf(";");
  const pair = semicolon < 0 ? text : text.slice(0, semicolon);
  const equals = pair.indexOf("=");
  const name = trimmed(equals < 0 ? "" : pair.slice(0, equals));
  const value = trimmed(pair.slice(equals + 1));
  if (name === "" && value === "") return null;
  const attributes = text.slice(pair.length + 1);
  if (attributes !== latest.attributes) latest = { attributes, found: attributesOf(attributes.split(";")) };
  const { found } = latest;
  const domain = found.get("domain")?.replace(/^\./, "").toLowerCase() ?? "";
  const isSecure = found.has("secure");
  // A domain without a dot is a top-level domain or invalid, so the cookie is rejected.
  if (domain !== "" && domain !== url.hostname && (!domainMatches(url.hostname, domain) || !domain.includes(".")))
    return null;
  const path = found.get("path") ?? "";
  return {
    name,
    value,
    domain: domain === "" ? url.hostname : domain,
    isHostOnly: domain === "",
    path: path.startsWith("/") ? path : defaultPath(url.pathname),
    isSecure,
    expiresAtMs: expiryOf(found),
  };
}

/** Maps lower-case attribute names to their values. If an attribute is repeated, the last one wins. */
function attributesOf(attributes: readonly string[]): Map<string, string> {
  const found = new Map<string, string>();
  for (const attribute of attributes) {
    const equals = attribute.indexOf("=");
    const name = trimmed(equals < 0 ? attribute : attribute.slice(0, equals)).toLowerCase();
    found.set(name, equals < 0 ? "" : trimmed(attribute.slice(equals + 1)));
  }
  return found;
}

function expiryOf(attributes: ReadonlyMap<string, string>): number {
  const maxAge = attributes.get("max-age");
  if (maxAge !== undefined && /^-?\d{1,15}$/.test(maxAge)) return Date.now() + Number(maxAge) * 1000;
  const date = attributes.get("expires") ?? "";
  // A cookie date needs a month name and a time (RFC 6265, 5.1.1). `Date.parse` alone would read "0" as the year 2000.
  const expires = MONTH.test(date) && date.includes(":") ? Date.parse(date) : Number.NaN;
  return Number.isNaN(expires) ? Number.POSITIVE_INFINITY : expires;
}

function defaultPath(path: string): string {
  const slash = path.lastIndexOf("/");
  return slash <= 0 ? "/" : path.slice(0, slash);
}
