// Builds the request that follows a redirect. It uses k6's rules, which differ from a browser's.

import type { Exchange } from "../../../../protocols/contract/driver.ts";
import type { Hop } from "./client.ts";
import { headerOf, receivedText, setHeader, withoutHeaders } from "./headers.ts";
import type { ScriptRequest } from "./request.ts";
import { resolveUrl } from "./url.ts";

/** After a redirect, these headers are sent only to the original host and its subdomains. */
const SENSITIVE = ["Authorization", "Www-Authenticate", "Cookie2", "Proxy-Authorization", "Proxy-Authenticate"];
/** These headers describe the body, and so go when a redirect drops it. */
const OF_THE_BODY = ["Content-Encoding", "Content-Language", "Content-Location", "Content-Type"];

export interface Redirect {
  readonly hop: Hop;
  readonly headers: readonly string[];
}

/** Returns where a response redirects to, or null if it does not. */
export function locationOf(exchange: Exchange): string | null {
  const { status } = exchange;
  if (status < 301 || status > 308 || (status > 303 && status < 307)) return null;
  return exchange.values?.("location")[0] || null;
}

/** `last` is the redirected request, without the jar's cookies. Throws an InvalidRequest if `location` is invalid. */
export function redirectOf(first: ScriptRequest, last: Redirect, status: number, location: string): Redirect {
  const from = last.hop.target;
  const target = first.sender.client.targetOf(resolveUrl(receivedText(location), from.url.href));
  const keepsBody = status >= 307;
  const method = keepsBody || last.hop.method === "HEAD" ? last.hop.method : "GET";
  const host = target.url.flaw === null ? target.site.hostname : "";
  const firstHost = first.target.site.hostname;
  const isTrusted = host === firstHost || host.endsWith(`.${firstHost}`);
  const isAbsolute = /^[a-z][a-z\d+.-]*:/i.test(location);
  const dropped = ["Cookie", "Referer", ...(isTrusted ? [] : SENSITIVE), ...(isAbsolute ? ["Host"] : [])];
  const headers = withoutHeaders(last.headers, keepsBody ? dropped : [...dropped, ...OF_THE_BODY]);
  const leavesTls = from.url.origin.startsWith("https:") && !target.url.origin.startsWith("https:");
  const referer = headerOf(first.headers, "Referer") || (leavesTls ? undefined : from.url.bare);
  if (referer !== undefined) setHeader(headers, "Referer", referer);
  return { hop: { method, target, body: keepsBody ? last.hop.body : null }, headers };
}
