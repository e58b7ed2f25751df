// What the headers of a request cannot hold: no client sends it, and so no plan may ask for it.

/** They say how a connection is used, which is the client's to decide; in lower case. */
export const REFUSED_HEADERS: ReadonlySet<string> = new Set([
  "transfer-encoding",
  "upgrade",
  "expect",
  "keep-alive",
  "proxy-connection",
  "http2-settings",
]);

/** One octet a character, and no control character but the tab (RFC 9110, 5.5). */
export const IS_VALUE = /^[\t\x20-\x7e\x80-\xff]*$/;
