// Validates the URLs in a plan. A target is an origin with an optional base path, and every step URL must be on one of the targets.

import { type Read, bad, good, shown } from "./read-result.ts";
import { didYouMean } from "./suggest.ts";
import { type TemplatePart, mapLiterals } from "./template.ts";

/** Maps each scheme, with its colon, to its default port, or to null if the target must give a port. */
export type Schemes = ReadonlyMap<string, number | null>;

export const HTTP_SCHEMES: Schemes = new Map([
  ["http:", 80],
  ["https:", 443],
]);
const SCHEME = /^([A-Za-z][A-Za-z0-9+.-]*):/;
const HAS_CREDENTIALS = bad("must not contain credentials: send them in a header of the step instead");

/**
 * Reads an origin such as `http://127.0.0.1:8080` or `tcp://127.0.0.1:18000`, normalised by the WHATWG URL standard.
 */
export function readOrigin(input: unknown, schemes: Schemes): Read<string> {
  const help = `must be an origin such as http://127.0.0.1:8080, but is ${shown(input)}`;
  if (typeof input !== "string" || input.length > 1_000) return bad(help);
  const url = URL.parse(input);
  if (url === null) return bad(help);
  const defaultPort = schemes.get(url.protocol);
  if (defaultPort === undefined) {
    const starts = Array.from(schemes.keys(), (scheme) => `${scheme}//`);
    return bad(`must begin with ${starts.join(", ")}, but is ${shown(input)}`);
  }
  if (url.username !== "" || url.password !== "") return HAS_CREDENTIALS;
  if (!["", "/"].includes(url.pathname) || url.search !== "" || url.hash !== "") {
    return bad(
      `must end after the port (${url.protocol}//${url.host}), but is ${shown(input)}; put the path in the steps`,
    );
  }
  return HTTP_SCHEMES.has(url.protocol) ? good(url.origin) : readMessageTarget(url, defaultPort);
}

/** A target of a plan. `basePath` is empty, or begins with a slash and does not end with one. */
export interface Target {
  readonly origin: string;
  readonly basePath: string;
}

/** Reads an origin like `readOrigin`. An HTTP origin may be followed by a base path for the steps' relative URLs. */
export function readTargetOf(input: unknown, schemes: Schemes): Read<Target> {
  const url = typeof input === "string" && input.length <= 1_000 ? URL.parse(input) : null;
  const isHttp = url !== null && HTTP_SCHEMES.has(url.protocol);
  if (isHttp && (url.search !== "" || url.hash !== ""))
    return bad(`must not have a query or a #fragment, but is ${shown(input)}; put the query in the steps`);
  if (isHttp && url.pathname.includes("%7B%7B"))
    return bad(`must not have a variable in its path, but is ${shown(input)}; put that part in the steps`);
  const origin = readOrigin(isHttp ? new URL("/", url).href : input, schemes);
  if (!origin.ok) return origin;
  return good({ origin: origin.value, basePath: isHttp ? url.pathname.replace(/\/+$/, "") : "" });
}

/** Returns true if a target from `readOrigin` takes HTTP requests rather than messages. */
export function isHttpTarget(target: string): boolean {
  return /^https?:/.test(target);
}

function readMessageTarget({ protocol, host, port }: URL, defaultPort: number | null): Read<string> {
  // The URL standard normalises hosts only for schemes that it knows, so the host is parsed again as HTTP.
  const hostname = URL.parse(`http://${host}`)?.hostname ?? "";
  if (hostname === "") return bad(`must name a host, such as ${protocol}//127.0.0.1:18000`);
  if (port === "0" || (port === "" && defaultPort === null))
    return bad(`must name its port, such as ${protocol}//${hostname}:18000`);
  return good(`${protocol}//${hostname}:${port || defaultPort}`);
}

/**
 * Checks a step's URL template against the plan's targets and percent-encodes its literal text. An origin that contains
 * a variable can only be checked at run time. `targets` is null if the targets are not known.
 */
export function readStepUrl(parts: readonly TemplatePart[], targets: readonly string[] | null): Read<string> {
  if (targets !== null && !targets.some(isHttpTarget)) {
    return bad("has no matching target: the plan needs a target that begins with http:// or https://");
  }
  const encoded = mapLiterals(parts, (text) => text.toWellFormed().replace(/[^\x21-\x7e]+/g, encodeURIComponent));
  const first = parts[0];
  if (typeof first !== "string") return good(encoded);
  if (first.includes("\\")) return bad("must not contain a backslash; write %5C");
  const literals = parts.filter((part) => typeof part === "string");
  if (literals.some((part) => part.includes("#")))
    return bad("must not have a #fragment, because fragments are never sent; write %23 for a literal #");
  const scheme = SCHEME.exec(first)?.[1];
  if (scheme === undefined) {
    if (first.startsWith("/") && !first.startsWith("//")) return good(encoded);
    return bad(`must be an absolute URL or begin with one "/", but is ${shown(first)}`);
  }
  if (!HTTP_SCHEMES.has(`${scheme.toLowerCase()}:`))
    return bad(`must begin with / or http:// or https://, but is ${shown(first)}`);
  return checkOrigin(first, parts.length === 1, targets) ?? good(encoded);
}

/** Returns the error in the origin of an absolute URL, or null if the origin is valid or depends on a variable. */
function checkOrigin(text: string, whole: boolean, targets: readonly string[] | null): Read<never> | null {
  const match = /^[A-Za-z]+:\/\/([^/?]*)([/?]?)/.exec(text);
  if (match === null) return bad(`must have two slashes after the scheme, but is ${shown(text)}`);
  if (match[2] === "" && !whole) return null;
  const url = URL.parse(match[0]);
  if (url === null) return bad(`must be a URL, but is ${shown(text)}`);
  if (url.username !== "" || url.password !== "") return HAS_CREDENTIALS;
  if (targets === null || targets.includes(url.origin)) return null;
  const hint = didYouMean(url.origin, targets);
  return bad(
    `must be on a target of the plan (${targets.join(", ")}), but is on ${url.origin}${hint}; if that is intended, add the origin to target`,
  );
}

/** Returns true for loopback host names, which browsers treat as secure even without TLS. */
export function isLoopbackHost(hostname: string): boolean {
  return /^(?:(?:.+\.)?localhost\.?|127(?:\.\d+){3}|\[::1\])$/.test(hostname);
}
