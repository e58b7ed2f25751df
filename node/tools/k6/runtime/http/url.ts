// Parses the URL of a request as k6 does. Unlike a browser, k6 keeps dot segments and leaves the query as it is written.

import { memoized } from "../../../../engine/javascript/memoized.ts";
import { INVALID_URL, InvalidRequest } from "./errors.ts";

const PARTS = /^(?:([a-z][a-z\d+.-]*):)?(?:\/\/(?:([^/?#]*)@)?([^/?#]*))?([^?#]*)(\?[^#]*)?(#.*)?$/is;
const CONTROL = /[\0-\x1f\x7f]/;
const BAD_ESCAPE = /%(?![\da-f]{2}).{0,2}/i;
const NEEDS_ESCAPE = /[^\w!$&'()*+,;=:@[\]%/.~-]/;
const NOT_PRINTABLE = /[^\x21-\x7e]/;
/** Matches the rest of a URL (path and query) if it needs no escaping and can be sent as written. */
const PLAIN_REST = /\/[\w!$&'()*+,;=:@[\]/.~-]*(?:\?[!"$-~]*)?$/y;
const MAX_CACHED_ORIGINS = 256;

export interface Credentials {
  readonly user: string;
  readonly password: string;
}

export interface ParsedUrl {
  /** The URL in its escaped form, with any credentials and fragment. */
  readonly href: string;
  /** `href` with the credentials masked. It is the default `name` tag. */
  readonly name: string;
  /** `href` without the credentials. */
  readonly bare: string;
  readonly origin: string;
  /** The path includes the query. */
  readonly path: string;
  readonly credentials: Credentials | null;
  /** Says why no request can be sent to this URL, although it is well formed. */
  readonly flaw: string | null;
}

/** This is what `http.url` returns: a URL, and the name under which its requests are counted. */
export class NamedUrl {
  readonly name: string;
  readonly url: string;
  readonly clean_url: string;

  constructor(url: string, name: string) {
    this.clean_url = parseUrl(url).name;
    this.name = name === url ? this.clean_url : name;
    this.url = url;
  }
}

const parseOrigin = memoized(MAX_CACHED_ORIGINS, (start: string) =>
  /[\\ ]/.test(start) ? undefined : URL.parse(start)?.origin,
);
/** Caches the last parsed origin, because most URLs have the same scheme and host as the previous URL. */
let latest = { start: "", origin: "" };

/** Throws an InvalidRequest if the text is not a URL. */
export function parseUrl(text: string): ParsedUrl {
  const { start, origin } = latest;
  PLAIN_REST.lastIndex = start.length;
  if (origin === "" || !text.startsWith(start) || !PLAIN_REST.test(text)) return parseWhole(text);
  return { href: text, name: text, bare: text, origin, path: text.slice(start.length), credentials: null, flaw: null };
}

function parseWhole(text: string): ParsedUrl {
  if (CONTROL.test(text)) throw invalid(text, "net/url: invalid control character in URL");
  const [, written = "", userInfo, host, rawPath = "", query = "", fragment = ""] = PARTS.exec(text)!;
  const scheme = written.toLowerCase();
  if (scheme === "" && host === undefined && /^[^/]*:/.test(rawPath)) throw invalid(text, "missing protocol scheme");
  const badEscape = BAD_ESCAPE.exec(rawPath)?.[0];
  if (badEscape !== undefined) throw invalid(text, `invalid URL escape "${badEscape}"`);
  const path = NEEDS_ESCAPE.test(rawPath) ? escapedPath(rawPath) : rawPath;
  const start = `${scheme === "" ? "" : `${scheme}:`}${host === undefined ? "" : "//"}`;
  const isPlain = userInfo === undefined && path === rawPath && scheme === written;
  const rest = `${host ?? ""}${path}${query}${fragment}`;
  const bare = isPlain ? text : start + rest;
  const flaw = flawOf(scheme, host);
  if (flaw === null) latest = { start: start + host, origin: originOf(start + host, text) };
  return {
    href: userInfo === undefined ? bare : `${start}${userInfo}@${rest}`,
    name: userInfo === undefined ? bare : `${start}${userInfo.includes(":") ? "****:****" : "****"}@${rest}`,
    bare,
    origin: flaw === null ? latest.origin : "",
    path: (path || "/") + (NOT_PRINTABLE.test(query) ? sendableQuery(query) : query),
    credentials: userInfo === undefined ? null : credentialsOf(userInfo),
    flaw,
  };
}

function flawOf(scheme: string, host: string | undefined): string | null {
  if (scheme !== "http" && scheme !== "https") return `unsupported protocol scheme "${scheme}"`;
  return host === undefined || host === "" ? "http: no Host in request URL" : null;
}

function originOf(start: string, text: string): string {
  const origin = parseOrigin(start);
  if (origin === undefined) throw invalid(text, "invalid host or port");
  return origin;
}

function invalid(text: string, why: string): InvalidRequest {
  return new InvalidRequest(`invalid URL: parse ${JSON.stringify(text)}: ${why}`, INVALID_URL);
}

/** Decodes the whole path and escapes it again. This is used if any character in the path needs escaping. */
function escapedPath(path: string): string {
  return unescape(bytesAsText(path)).replace(/[^\w$&+,/:;=@.~-]/g, percentEncoded);
}

/** Escapes only spaces, which would break the request line. All other bytes of the query are sent unchanged. */
function sendableQuery(query: string): string {
  return bytesAsText(query).replaceAll(" ", "%20");
}

function credentialsOf(userInfo: string): Credentials {
  const [user = "", ...password] = userInfo.split(":");
  const decoded = (text: string): string => Buffer.from(unescape(bytesAsText(text)), "latin1").toString();
  return { user: decoded(user), password: decoded(password.join(":")) };
}

/** Encodes text as UTF-8 and returns the bytes as a Latin-1 string, which is the form that the HTTP clients expect. */
export function bytesAsText(text: string): string {
  return Buffer.from(text).toString("latin1");
}

export function percentEncoded(byte: string): string {
  return `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`;
}

/** Resolves a reference, such as a `location` header or a link, against the URL of a response. */
export function resolveUrl(reference: string, base: string): string {
  const url = URL.parse(reference, base);
  if (url === null) throw invalid(reference, "it is neither an absolute nor a relative URL");
  return url.href;
}
