// Logs each request and response of a script whose option `httpDebug` is set, in the form that k6 gives them.

import { MAX_LOG_LINE_LENGTH } from "../../../../budget/limits.ts";
import { maskShapes } from "../../../../plan/credentials/shapes.ts";
import { isCredentialName } from "../../../../plan/syntax/secrets.ts";
import type { Exchange, PreparedRequest } from "../../../../protocols/contract/driver.ts";
import { type Body, startOf } from "../../../../protocols/contract/request-body.ts";
import type { Vu } from "../vu/vu.ts";

export function logRequest(vu: Vu, { method, origin, path, headers, body }: PreparedRequest): void {
  const hasHost = headers.some((name, i) => i % 2 === 0 && name.toLowerCase() === "host");
  const host = hasHost ? [] : ["Host", new URL(origin).host];
  log(vu, `Request:\n${method} ${path} HTTP/1.1`, [...host, ...headers], body);
}

/** Logs a response. Nothing is logged if the request failed without one. */
export function logResponse(vu: Vu, exchange: Exchange, decodedBody: Buffer | null): void {
  if (exchange.error !== null) return;
  log(vu, `Response:\n${exchange.statusLine?.() ?? ""}`, exchange.headers?.() ?? [], decodedBody ?? exchange.body);
}

/** Hides the secrets in a header. As in k6, the authorization scheme and cookie names and attributes stay visible. */
function redacted(name: string, value: string): string {
  if (/^(proxy-)?authorization$/i.test(name)) return value.replace(/^(\S+ +)?.*/, "$1[REDACTED]");
  if (/^cookie$/i.test(name)) return value.replace(/(^|; *)([^=;]*=)?[^;]*/g, "$1$2[REDACTED]");
  if (/^set-cookie$/i.test(name)) return value.replace(/^([^=;]*=)?[^;]*/, "$1[REDACTED]");
  return isCredentialName(name) ? "[REDACTED]" : value;
}

function log(vu: Vu, head: string, headers: readonly string[], body: Body | null): void {
  const valueOf = vu.script.options.redactsHttpDebug ? redacted : (_name: string, value: string) => value;
  const lines = headers.flatMap((name, i) => (i % 2 === 0 ? `${name}: ${valueOf(name, headers[i + 1]!)}\n` : []));
  // Decode more than fits in a log line, so that the log can mask whole secrets before it truncates the line.
  const start = typeof body === "string" ? body : startOf(body, 8 * MAX_LOG_LINE_LENGTH).toString();
  const shown = vu.script.options.httpDebug === "full" ? start : "";
  const [top, text] = [head, shown].map((part) => (vu.script.options.redactsHttpDebug ? maskShapes(part) : part));
  vu.log("info", `${top}\n${lines.join("")}\n${text}`);
}
