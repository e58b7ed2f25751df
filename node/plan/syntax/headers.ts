// Defines the request headers and characters that the HTTP clients never send and that a plan therefore may not use.

/** These headers control the connection, which only the HTTP client may do. The names are in lower case. */
export const REFUSED_HEADERS: ReadonlySet<string> = new Set([
  "transfer-encoding",
  "upgrade",
  "expect",
  "keep-alive",
  "proxy-connection",
  "http2-settings",
]);

/** The headers that the HTTP clients refuse. Two harmless headers are allowed, because recorded k6 scripts send them. */
export const UNSENDABLE_HEADERS: ReadonlySet<string> = REFUSED_HEADERS.difference(
  new Set(["proxy-connection", "keep-alive"]),
);

/** A header value has only single-byte characters, and no control characters except tab (RFC 9110, 5.5). */
export const HEADER_VALUE_PATTERN = /^[\t\x20-\x7e\x80-\xff]*$/;
