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
/** This is above the number of cookies in a response, and each text may keep its response's head in memory. */
const MAX_REMEMBERED = 32;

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

/** What the attributes of a cookie say, whatever the URL and the time. A text is empty if its attribute is missing. */
export interface Attributes {
  readonly domain: string;
  readonly path: string;
  readonly isSecure: boolean;
  readonly maxAgeSeconds: number | null;
  readonly expiresAtMs: number | null;
}

export class CookieJar implements Cookies {
  /** The cookies are keyed by domain, path and name, in the order in which they were first set. */
  readonly #cookies = new Map<string, Cookie>();
  readonly #trustsLoopback: boolean;

  /** `trustsLoopback` treats loopback as secure without TLS, as browsers, curl and k6 do. Artillery does not. */
  constructor(trustsLoopback = true) {
    this.#trustsLoopback = trustsLoopback;
  }

  /** Returns the cookies of a request in the order in which it sends them. */
  sentTo(url: URL): readonly Cookie[] {
    const nowMs = Date.now();
    const { hostname, pathname } = url;
    const sent: Cookie[] = [];
    for (const cookie of this.#cookies.values())
      if (
        cookie.expiresAtMs > nowMs &&
        appliesTo(cookie, hostname, pathname) &&
        (!cookie.isSecure || this.#isSecure(url))
      )
        sent.push(cookie);
    // The sort is stable, so the older cookie comes first among those with equally long paths.
    return sent.every(({ path }) => path === sent[0]!.path) ? sent : sent.sort((a, b) => b.path.length - a.path.length);
  }

  headerFor(url: URL): string | null {
    const sent = this.sentTo(url);
    return sent.length === 0
      ? null
      : sent.map(({ name, value }) => (name === "" ? value : `${name}=${value}`)).join("; ");
  }

  store(url: URL, values: readonly string[]): void {
    for (const text of values) {
      if (text.length > MAX_COOKIE_BYTES) continue;
      const pair = pairIn(text);
      const equals = pair.indexOf("=");
      const name = trimmed(equals < 0 ? "" : pair.slice(0, equals));
      const value = trimmed(pair.slice(equals + 1));
      const attributes = attributesOf(text.slice(pair.length));
      if ((name !== "" || value !== "") && (!attributes.isSecure || this.#isSecure(url)))
        this.put(url, name, value, attributes);
    }
  }

  /** Stores a cookie that the caller has parsed, unless this URL may not set it for its domain. */
  put(url: URL, name: string, value: string, attributes: Attributes): void {
    const { hostname } = url;
    const isHostOnly = attributes.domain === "";
    const domain = isHostOnly ? hostname : attributes.domain.replace(/^\./, "").toLowerCase();
    // A domain without a dot is a top-level domain or invalid, so the cookie is rejected.
    if (domain !== hostname && (!domainMatches(hostname, domain) || !domain.includes("."))) return;
    const path = attributes.path.startsWith("/") ? attributes.path : defaultPath(url.pathname);
    const key = `${domain};${path};${name}`;
    const nowMs = Date.now();
    const expiresAtMs = expiryOf(attributes, nowMs);
    // A target deletes a cookie by setting it again with an expiry in the past.
    if (expiresAtMs <= nowMs) return void this.#cookies.delete(key);
    this.#cookies.set(key, { name, value, domain, isHostOnly, path, isSecure: attributes.isSecure, expiresAtMs });
    if (this.#cookies.size > MAX_COOKIES) this.#cookies.delete(this.#cookies.keys().next().value!);
  }

  #isSecure(url: URL): boolean {
    return url.protocol === "https:" || (this.#trustsLoopback && isLoopbackHost(url.hostname));
  }
}

/** Returns the value that these `set-cookie` headers give cookie `name`: null if deleted, undefined if not set. */
export function valueSetBy(values: readonly string[], name: string): string | null | undefined {
  for (const text of values.toReversed()) {
    const pair = pairIn(text);
    const value = valueOfPair(pair, name);
    const nowMs = Date.now();
    if (value !== undefined) return expiryOf(attributesOf(text.slice(pair.length)), nowMs) <= nowMs ? null : value;
  }
  return undefined;
}

export function valueOfPair(pair: string, name: string): string | undefined {
  const equals = pair.indexOf("=");
  return equals >= 0 && trimmed(pair.slice(0, equals)) === name ? trimmed(pair.slice(equals + 1)) : undefined;
}

/** Returns the name and value of a `set-cookie` header, which is all before its attributes. */
export function pairIn(text: string): string {
  const semicolon = text.indexOf(";");
  return semicolon < 0 ? text : text.slice(0, semicolon);
}

function appliesTo(cookie: Cookie, host: string, path: string): boolean {
  const isOfHost = cookie.isHostOnly ? host === cookie.domain : domainMatches(host, cookie.domain);
  return isOfHost && pathMatches(path, cookie.path);
}

function domainMatches(host: string, domain: string): boolean {
  return host === domain || (host.endsWith(`.${domain}`) && isIP(host) === 0);
}

function pathMatches(path: string, prefix: string): boolean {
  return path === prefix || (path.startsWith(prefix) && (prefix.endsWith("/") || path[prefix.length] === "/"));
}

/** Makes a parser of attributes remember its last results, because a site sets its cookies again and again in the same way. */
export function remembering<T>(parse: (text: string) => T): (text: string) => T {
  const results = new Map<string, T>();
  return (text) => {
    if (results.size > MAX_REMEMBERED) results.clear();
    return results.getOrInsertComputed(text, parse);
  };
}

/** If an attribute is repeated, the last one wins. */
const attributesOf = remembering((text): Attributes => {
  const found = new Map<string, string>();
  for (const attribute of text.split(";")) {
    const equals = attribute.indexOf("=");
    const name = trimmed(equals < 0 ? attribute : attribute.slice(0, equals)).toLowerCase();
    found.set(name, equals < 0 ? "" : trimmed(attribute.slice(equals + 1)));
  }
  const maxAge = found.get("max-age") ?? "";
  const date = found.get("expires") ?? "";
  // A cookie date needs a month name and a time (RFC 6265, 5.1.1). `Date.parse` alone would read "0" as the year 2000.
  const expiresAtMs = MONTH.test(date) && date.includes(":") ? Date.parse(date) : Number.NaN;
  return {
    domain: found.get("domain")?.replace(/^\.$/, "") ?? "",
    path: found.get("path") ?? "",
    isSecure: found.has("secure"),
    maxAgeSeconds: /^-?\d{1,15}$/.test(maxAge) ? Number(maxAge) : null,
    expiresAtMs: Number.isNaN(expiresAtMs) ? null : expiresAtMs,
  };
});

function expiryOf({ maxAgeSeconds, expiresAtMs }: Attributes, nowMs: number): number {
  return maxAgeSeconds === null ? (expiresAtMs ?? Number.POSITIVE_INFINITY) : nowMs + maxAgeSeconds * 1000;
}

function defaultPath(path: string): string {
  const slash = path.lastIndexOf("/");
  return slash <= 0 ? "/" : path.slice(0, slash);
}
