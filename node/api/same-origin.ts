// Decides whether a request may use the API. Listening on loopback keeps other machines out, but not web pages in a
// local browser, such as pages from a development server or from the system under test.

import type { IncomingHttpHeaders } from "node:http";
import { isLoopback } from "../agent/config/loopback.ts";
import { unbracketed } from "../net/hosts.ts";

/**
 * Returns false if a browser sent the request on behalf of a page from another origin. Other clients send no Origin,
 * Referer or Sec-Fetch headers. The agent takes its own origin from the Host header, because a forwarded port may
 * differ from the bound port. `isOwnName` says whether a non-loopback host name belongs to the agent.
 */
export function isAllowedRequest(
  method: string,
  headers: IncomingHttpHeaders,
  isOwnName: (name: string) => boolean = () => false,
): boolean {
  const { host, origin, referer } = headers;
  // Block DNS rebinding, in which an attacker's page counts as same-origin and only the Host header is wrong.
  if (host !== undefined && !isOwnHost(host, isOwnName)) return false;
  if (origin !== undefined && !isUrlOf(host, origin)) return false;
  const isRead = method === "GET" || method === "HEAD";
  // Allow links to the agent's pages: following a link changes nothing, and the linking page cannot read the response.
  if (isRead && headers["sec-fetch-mode"] === "navigate" && headers["sec-fetch-dest"] === "document") return true;
  const site = headers["sec-fetch-site"];
  if (site !== undefined) return site === "same-origin" || site === "none";
  // Fall back to Referer, because old browsers post forms without Origin and Sec-Fetch-Site.
  return isRead || referer === undefined || isUrlOf(host, referer);
}

function isOwnHost(host: string, isOwnName: (name: string) => boolean): boolean {
  const url = URL.parse(`http://${host}`);
  return url !== null && (isOwnName(url.hostname) || isLoopback(unbracketed(url.hostname)));
}

/** Returns true if the URL in `text` has the same name and port as the Host header, which may omit a default port. */
function isUrlOf(host: string | undefined, text: string): boolean {
  const url = URL.parse(text);
  if (host === undefined || url === null || !/^https?:$/.test(url.protocol)) return false;
  return url.host === URL.parse(`${url.protocol}//${host}`)?.host;
}
