// Sends a request and follows its redirects. As in Artillery, each redirect counts as a separate request.

import { decoded } from "../../../bodies/decoding.ts";
import type { Exchange, PreparedRequest } from "../../../protocols/contract/driver.ts";
import { isRedirect, redirected } from "../../../protocols/http/redirect.ts";
import { receivingMsOf } from "../../../timing/receive-times.ts";
import { artilleryErrorCode } from "../plan/names.ts";
import type { Loose } from "./bundle.ts";
import { headerList, REFUSED } from "./request.ts";
import type { Step } from "./test.ts";
import { Failure, type User } from "./user.ts";

/** The agent's allow-list alone decides where a redirect may lead. */
const HTTP_ORIGINS = { has: (origin: string) => origin.startsWith("http") };

export interface Transfer {
  readonly step: Step;
  /** More redirects than this are an error. With 0, a redirect is returned as the response. */
  readonly maxRedirects: number;
  /** A jar of tough-cookie. A hook may have put its own here, of which got needs only the two asynchronous methods. */
  readonly jar: Loose | undefined;
}

export interface Result {
  /** The last request, with its cookies. */
  readonly request: PreparedRequest;
  readonly exchange: Exchange;
  /** The first request and those of its redirects. */
  readonly hops: readonly PreparedRequest[];
}

/** Rejects with a Failure if there is no final response. */
export async function transfer(first: PreparedRequest, options: Transfer, user: User): Promise<Result> {
  const { step, maxRedirects, jar } = options;
  const hops: PreparedRequest[] = [];
  for (let request = first; ;) {
    const url = request.origin + request.path;
    hops.push(request);
    user.scope.metrics.count("http.requests");
    user.scope.metrics.tick("http.request_rate");
    const sent = jar ? withCookies(request, await jar["getCookieString"](url), step) : request;
    const takesTurns = sent.http?.streams === undefined;
    const exchange = await (takesTurns ? user.sendInTurn(step, sent) : user.send(step, sent));
    const cause = { request: sent, exchange };
    if (exchange.error !== null) {
      const reason = exchange.reason();
      throw new Failure(step.name, artilleryErrorCode(exchange.error, reason), reason).after(cause);
    }
    const cookies = exchange.values!("set-cookie");
    const stored =
      jar && cookies.length > 0 ? await Promise.allSettled(cookies.map((each) => jar["setCookie"](each, url))) : [];
    if (cookies.length > 0 && !user.context["_enableCookieJar"]) enableJar(cookies, first, user);
    count(exchange, user);
    if (maxRedirects === 0 || !isRedirect(exchange) || exchange.header("location") === null)
      return { request: sent, exchange, hops };
    // After a final response Artillery has gone on before its client reports such a cookie.
    if (stored.some(({ status }) => status === "rejected"))
      throw new Failure(step.name, REFUSED, "a redirect sets a cookie that the jar refuses").after(cause);
    if (hops.length > maxRedirects)
      throw new Failure(step.name, "ERR_TOO_MANY_REDIRECTS", "too many redirects").after(cause);
    // Unlike a browser, Artillery's client repeats a POST after 301 and 302.
    const keepsMethod = exchange.status !== 303;
    // It also repeats the cookies within an origin if the jar has none for the next URL, as after a logout.
    const next = redirected(keepsMethod ? { ...sent, method: "PUT" } : sent, exchange, HTTP_ORIGINS);
    if ("reason" in next) throw new Failure(step.name, "ERR_INVALID_URL", next.reason).after(cause);
    request = keepsMethod ? { ...next, method: request.method } : next;
  }
}

export function urlOf({ origin, path }: PreparedRequest): URL {
  return new URL(origin + path);
}

/** The cookies of the jar replace any `cookie` header that the step has set. */
function withCookies(request: PreparedRequest, cookie: string, step: Step): PreparedRequest {
  if (!cookie) return request;
  // A hook can put any text into the jar.
  const refuse = (reason: string, code = ""): never => {
    throw new Failure(step.name, code, `not sent: ${reason}`);
  };
  const others = request.headers.filter((_, i, all) => all[i - (i % 2)] !== "cookie");
  return { ...request, headers: [...others, ...headerList({ cookie }, refuse)] };
}

/** As under Artillery, requests have no jar until a response has set a cookie, or `defaults.cookie` has. */
function enableJar(cookies: readonly string[], { origin, path }: PreparedRequest, { context, scope }: User): void {
  context["_enableCookieJar"] = true;
  for (const cookie of cookies) {
    try {
      context["_jar"].setCookieSync(cookie, origin + path);
    } catch {
      scope.metrics.count("errors.cookie_parse_error_invalid_cookie");
    }
  }
}

function count(exchange: Exchange, { context, scope: { metrics, config } }: User): void {
  const { status } = exchange;
  context["_successCount"]++;
  metrics.count(`http.codes.${status}`);
  metrics.count("http.responses");
  metrics.count("http.downloaded_bytes", Number(exchange.header("content-length")) || exchange.bodyBytes!);
  metrics.observe("http.response_time", firstByteMsOf(exchange));
  metrics.observe(`http.response_time.${Math.floor(status / 100)}xx`, firstByteMsOf(exchange));
  if (config["http"]?.extendedMetrics !== true) return;
  const phases = phasesOf(exchange);
  for (const name of ["dns", "tcp", "tls", "total"] as const) metrics.observe(`http.${name}`, phases[name]);
}

export function firstByteMsOf({ firstByteMs, writtenMs }: Exchange): number {
  return Math.max(0, firstByteMs - writtenMs);
}

export function phasesOf(exchange: Exchange) {
  const { setup, startMs, endMs } = exchange;
  return {
    wait: 0,
    dns: setup?.blockedMs ?? 0,
    tcp: setup?.connectingMs ?? 0,
    tls: setup?.tlsMs ?? 0,
    request: 0,
    firstByte: firstByteMsOf(exchange),
    download: receivingMsOf(exchange),
    total: endMs - startMs,
  };
}

/** @throws Failure if the body is corrupt */
export function contentOf(exchange: Exchange, step: string): Buffer {
  try {
    return decoded(exchange.body, exchange.header("content-encoding") ?? "");
  } catch (error) {
    throw new Failure(step, "Z_DATA_ERROR", `the body cannot be decompressed: ${(error as Error).message}`);
  }
}
