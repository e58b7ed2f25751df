// The cookie jars of scripts, the cookies of one request, and those of a response.

import type { Cookies } from "../../../../protocols/contract/driver.ts";
import { CookieJar } from "../../../../protocols/http/cookies.ts";
import { IS_TOKEN } from "../../../../protocols/http/grammar.ts";
import type { Vu } from "../vu/vu.ts";
import { NOT_IN_VALUE, type ReceivedCookie, receivedOf, unquoted } from "./set-cookie.ts";

export interface RequestCookie {
  readonly name: string;
  readonly value: string;
  /** If true, the jar's cookies of this name are not sent. */
  readonly replace: boolean;
}

const ALL_NOT_IN_VALUE = new RegExp(NOT_IN_VALUE, "g");

const stores = new WeakMap<object, CookieJar>();

/** Implements `http.CookieJar`. The cookies are kept in `stores`, so that a script cannot access them directly. */
export class ScriptJar {
  constructor() {
    stores.set(this, new CookieJar());
  }

  cookiesForURL(url: unknown): Record<string, string[]> {
    const cookies: Record<string, string[]> = {};
    for (const { name, value } of stores.get(this)!.sentTo(urlOf(url))) append(cookies, name, unquoted(value));
    return cookies;
  }

  set(url: unknown, name: unknown, value: unknown, options?: unknown): boolean {
    const attributes = Object.entries(options ?? {}).map(([key, each]) => attributeOf(key.toLowerCase(), each));
    keep(stores.get(this)!, urlOf(url), [[pairOf(String(name), String(value)), ...attributes].join("; ")]);
    return true;
  }

  /** As in k6, this removes only the cookies that have the URL's own host and default path. */
  clear(url: unknown): void {
    for (const name of Object.keys(this.cookiesForURL(url))) this.delete(url, name);
  }

  delete(url: unknown, name: unknown): void {
    if (name === undefined || name === null || name === "") throw new Error("cookie: is null");
    keep(stores.get(this)!, urlOf(url), [`${pairOf(String(name), "")}; max-age=0`]);
  }
}

export function jarOfVu(vu: Vu): ScriptJar {
  vu.tagsFor("Making cookie jars");
  const jar = new ScriptJar();
  stores.set(jar, vu.jar());
  return jar;
}

export function storeOf(jar: unknown): CookieJar | undefined {
  return stores.get(jar as object);
}

/** Lets a driver read and store the cookies of `jar`, or those of the VU if `jar` is not a cookie jar. */
export function cookiesOf(vu: Vu, jar: unknown): Cookies {
  const store = storeOf(jar);
  return {
    headerFor: (url) => (store ?? vu.cookies)?.headerFor(url) ?? null,
    store: (url, values) => keep(store ?? vu.jar(), url, values),
  };
}

/** Stores `set-cookie` values in the form in which k6 sends them. Unlike a browser, k6 accepts secure cookies without TLS. */
export function keep(jar: CookieJar, url: URL, values: readonly string[]): void {
  for (const text of values) {
    const cookie = receivedOf(text);
    if (cookie !== null) jar.put(url, cookie.name, quoted(cookie.value), cookie.attributes);
  }
}

/** Builds the `cookie` header from the request's `own` cookies, followed by the jar's `stored` cookies. */
export function cookieHeaderOf(own: readonly RequestCookie[] | null, stored: string | null): string | null {
  if (own === null) return stored;
  const kept = pairsOf(stored).filter(([name]) => !own.some((cookie) => cookie.replace && cookie.name === name));
  const pairs = [...own.map(({ name, value }) => pairOf(name, value)), ...kept.map((pair) => pairOf(...pair))];
  return pairs.length === 0 ? null : pairs.join("; ");
}

export function requestCookiesOf(cookies: object): RequestCookie[] {
  return Object.entries(cookies).flatMap(([name, cookie]: [string, unknown]) => {
    if (cookie === null || cookie === undefined) return [];
    if (typeof cookie !== "object" || Array.isArray(cookie)) return [{ name, value: String(cookie), replace: false }];
    const { value = "", replace } = cookie as { value?: unknown; replace?: unknown };
    return [{ name, value: String(value), replace: Boolean(replace) }];
  });
}

/** Splits a `cookie` header into names and values. */
export function pairsOf(header: string | null | undefined): [string, string][] {
  return (header ?? "").split(";").flatMap((pair) => {
    const name = nameOf(pair);
    return name === null ? [] : [[name, valueOf(pair)] as [string, string]];
  });
}

/** The `expires` value that k6 shows for a cookie without an expiry. It is Go's zero time after an integer overflow. */
const NO_EXPIRY = -6795364578871;

export function responseCookiesOf(values: readonly string[]): Record<string, object[]> {
  const cookies: Record<string, object[]> = {};
  for (const cookie of values.map(receivedOf))
    if (cookie !== null) append(cookies, cookie.name, new ResponseCookie(cookie));
  return cookies;
}

class ResponseCookie {
  name: string;
  value: string;
  domain: string;
  path: string;
  http_only: boolean;
  secure: boolean;
  max_age: number;
  expires: number;

  constructor({ name, value, attributes }: ReceivedCookie) {
    const { maxAgeSeconds } = attributes;
    this.name = name;
    this.value = value;
    this.domain = attributes.domain;
    this.path = attributes.path;
    this.http_only = attributes.isHttpOnly;
    this.secure = attributes.isSecure;
    this.max_age = maxAgeSeconds === null ? 0 : maxAgeSeconds > 0 ? maxAgeSeconds : -1;
    this.expires = attributes.expiresAtMs ?? NO_EXPIRY;
  }

  // k6's type definitions declare these two names, although k6 itself has only the ones above.
  get httpOnly(): boolean {
    return this.http_only;
  }

  get maxAge(): number {
    return this.max_age;
  }
}

function append<T>(lists: Record<string, T[]>, name: string, item: T): void {
  if (Object.hasOwn(lists, name)) lists[name]!.push(item);
  else if (name !== "__proto__") lists[name] = [item];
  else Object.defineProperty(lists, name, { value: [item], writable: true, enumerable: true, configurable: true });
}

function nameOf(pair: string): string | null {
  const name = pair.slice(0, Math.max(0, pair.indexOf("="))).trim();
  return IS_TOKEN.test(name) ? name : null;
}

function valueOf(pair: string): string {
  return pair.includes("=") ? unquoted(pair.slice(pair.indexOf("=") + 1).trim()) : "";
}

/** As in k6, a value with a space or a comma is sent in quotes. */
const quoted = (value: string): string => (value.includes(" ") || value.includes(",") ? `"${value}"` : value);

/** As in k6, characters that a cookie cannot hold are dropped. */
function pairOf(name: string, value: string): string {
  return `${name.replace(/[\r\n]/g, "-")}=${quoted(value.replace(ALL_NOT_IN_VALUE, ""))}`;
}

function attributeOf(key: string, value: unknown): string {
  const text = String(value).replaceAll(";", "");
  if (key === "expires" && text !== "" && !/^\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d \w+$/.test(text))
    throw new Error(`unable to parse "expires" date string "${text}": write it as "Mon, 02 Jan 2006 15:04:05 GMT"`);
  if (key === "path" || key === "domain" || key === "expires") return `${key}=${text}`;
  if (key === "max_age" && Math.trunc(Number(value))) return `max-age=${Math.trunc(Number(value))}`;
  return key === "secure" && Boolean(value) ? key : "";
}

function urlOf(url: unknown): URL {
  const parsed = URL.parse(String(url));
  if (parsed === null)
    throw new TypeError(`A cookie jar needs an absolute URL, but got ${JSON.stringify(String(url))}.`);
  return parsed;
}
