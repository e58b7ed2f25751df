// Decides whether a request may use the API. Listening on loopback keeps other machines out, but not the web pages in
// a local browser, which include those of development servers and of the system under test.

import type { IncomingHttpHeaders } from "node:http";
import { isLoopback } from "../agent/config/config.ts";

/**
 * Returns false if a browser sent the request for a page of another origin. Programs send none of the headers that
 * show this. The agent's origin is taken from Host and not from its own port, because a forwarded port may differ.
 * `isOwnName` tells the names beyond loopback under which the agent is reached.
 */
export function isAllowedRequest(
  method: string,
  headers: IncomingHttpHeaders,
  isOwnName: (name: string) => boolean = () => false,
): boolean {
  const { host, origin, referer } = headers;
  // With DNS rebinding, a page has the same origin as the agent, and only the name in Host gives it away.
  if (host !== undefined && !isOwnHost(host, isOwnName)) return false;
  if (origin !== undefined && !isUrlOf(host, origin)) return false;
  const isRead = method === "GET" || method === "HEAD";
  // A link to one of the agent's pages changes nothing, and the page that holds the link cannot read the response.
  if (isRead && headers["sec-fetch-mode"] === "navigate" && headers["sec-fetch-dest"] === "document") return true;
  const site = headers["sec-fetch-site"];
  if (site !== undefined) return site === "same-origin" || site === "none";
  // Old browsers post a form without Origin and Sec-Fetch-Site.
  return isRead || referer === undefined || isUrlOf(host, referer);
}

function isOwnHost(host: string, isOwnName: (name: string) => boolean): boolean {
  const url = URL.parse(`http://${host}`);
  return url !== null && (isOwnName(url.hostname) || isLoopback(url.hostname.replace(/^\[(.*)\]$/, "$1")));
}

/** Returns true if the URL has the name and port of a Host header, which omits the default port of its scheme. */
function isUrlOf(host: string | undefined, text: string): boolean {
  const url = URL.parse(text);
  if (host === undefined || url === null || !/^https?:$/.test(url.protocol)) return false;
  return url.host === URL.parse(`${url.protocol}//${host}`)?.host;
}
