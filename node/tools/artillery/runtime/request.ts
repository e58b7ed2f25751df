// Builds the HTTP request to send from the parameters of an Artillery request, after its hooks have run.

import { randomBytes } from "node:crypto";
import { stringify } from "node:querystring";
import { REASON } from "../../../common/reasons.ts";
import { isStreamed, readBody } from "../../../engine/javascript/streamed-body.ts";
import type { HttpOptions, PreparedRequest } from "../../../protocols/contract/driver.ts";
import { ACCEPT_ENCODING, TLS_OPTIONS, traceIdPrefixOf } from "../plan/client-options.ts";
import { closesConnection } from "../plan/names.ts";
import type { Loose } from "./bundle.ts";
import { pathRulesOf } from "./paths.ts";
import { fill, isPlain } from "./templates.ts";
import { Failure, type User } from "./user.ts";

/** Artillery's HTTP client gives this code to a request that it refuses to send. */
export const REFUSED = "ERR_GOT_REQUEST_ERROR";
const FORBIDDEN = /[^\t\x20-\x7e\x80-\xff]/;
const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;
const OWN_CONNECTION: HttpOptions = { pool: "per-iteration", passesHeaders: true };
export const SHARED_CONNECTIONS: HttpOptions = { pool: "shared", passesHeaders: true };
/** HTTP/2 connections are shared between virtual users, as they are in Artillery. */
const HTTP2: HttpOptions = { pool: "shared", version: "auto", streams: 100 };

export function withTarget(url: unknown, config: Loose): unknown {
  return typeof url === "string" && url.startsWith("/") ? config["target"] + url : url;
}

/** Fills in the templates of `params` in place, so later hooks see the values. `written` is the original step. */
export function fillParams(params: Loose, written: Loose, { context, scope: { config } }: User): void {
  if (params["json"]) {
    params["json"] = fill(params["json"], context);
    if ("body" in params) delete params["body"];
  } else if (params["body"]) params["body"] = fill(params["body"], context);
  if (context.vars["$loopElement"]) context.vars["$loopElement"] = fill(context.vars["$loopElement"], context);
  if (params["name"]) params["name"] = fill(params["name"], context);
  params["url"] = withTarget(fill(fill(params["uri"] || params["url"], context), context), config);
  params["followRedirect"] ??= true;
  if (written["qs"]) params["searchParams"] = stringify(fill(written["qs"], context));
  if (written["form"]) params["form"] = fill({ ...params["form"] }, context);
  const headers: Loose = {};
  for (const each of [
    config["http"]?.defaults?.headers || config["defaults"]?.headers,
    written["headers"],
    params["headers"],
  ])
    for (const name in each) headers[name.toLowerCase()] = each[name];
  for (const name in headers) headers[name] = fill(headers[name], context);
  params["headers"] = headers;
  params["decompress"] = params["gzip"] !== false;
  params["throwHttpErrors"] = false;
  params["retry"] = { limit: 0 };
  if (isPlain(params["auth"])) {
    params["username"] = fill(params["auth"]["user"], context);
    params["password"] = fill(params["auth"]["pass"], context);
    delete params["auth"];
  }
  if (!isPlain(params["cookie"]) && context["_defaultCookie"] === undefined) return;
  params["cookieJar"] = context["_jar"];
  // `requestOf` reports an invalid URL.
  if (!URL.canParse(params["url"])) return;
  for (const [name, value] of Object.entries({ ...context["_defaultCookie"], ...params["cookie"] }))
    context["_jar"].setCookieSync(`${name}=${fill(value, context)}`, params["url"], { ignoreError: true });
}

/** Returns `params` with the streamed body read into bytes. Rejects with a Failure if it cannot be read. */
export async function withReadBody(params: Loose, step: string, user: User): Promise<Loose> {
  const file = fileOf(pathOfWhole(params["body"]), user);
  if (file !== null) return { ...params, body: file };
  const { bytes, contentType } = await readBody(params["body"], timeoutMsOf(params, user)).catch((error: Loose) => {
    throw new Failure(step, error?.["code"] ?? REFUSED, `not sent: the body cannot be read: ${error?.["message"]}`);
  });
  const headers = {
    ...params["headers"],
    "content-type": params["headers"]["content-type"] ?? contentType ?? undefined,
  };
  return { ...params, body: bytes, headers };
}

function timeoutMsOf(params: Loose, { scope }: User): number {
  return Math.ceil((Number(params["timeout"]) || scope.timeoutSeconds) * 1000);
}

/** @throws Failure if the request cannot be sent */
export function requestOf(params: Loose, step: string, user: User): PreparedRequest {
  const { scope } = user;
  const refuse = (reason: string, code = REFUSED): never => {
    throw new Failure(step, code, `not sent: ${reason}`);
  };
  const url = /^https?:/i.test(params["url"]) ? URL.parse(params["url"]) : null;
  if (url === null) return refuse("the URL is not a valid HTTP URL", `Invalid URL - ${params["url"]}`);
  if (params["searchParams"] !== undefined) url.search = new URLSearchParams(params["searchParams"]).toString();
  const method = String(params["method"]).toUpperCase();
  const headers: Loose = { ...params["headers"] };
  const body = bodyOf(params, headers, user, refuse);
  if (body !== null && (method === "HEAD" || (method === "GET" && !params["allowGetBody"])))
    refuse(`a ${method} request has a body${method === "GET" ? ", which needs allowGetBody: true" : ""}`);
  if (params["gzip"] !== false) headers["accept-encoding"] ??= ACCEPT_ENCODING;
  const { username = decodeURIComponent(url.username), password = decodeURIComponent(url.password) } = params;
  if (username || password)
    headers["authorization"] = `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
  const tracing: unknown = scope.config["http"]?.distributedTracing;
  if (tracing && (tracing as Loose)["enabled"] !== false) headers["traceparent"] = traceparentOf(tracing);
  for (const key in params["https"]) if (!TLS_OPTIONS.includes(key)) refuse(`https.${key} is not supported`);
  const http1 = scope.pool === null ? OWN_CONNECTION : SHARED_CONNECTIONS;
  const http = params["http2"] === true && url.protocol === "https:" ? HTTP2 : http1;
  const how = { timeoutMs: timeoutMsOf(params, user), http, network: scope.networks.of(params["https"]) };
  return prepared(method, url, headerList(headers, refuse), body, how);
}

export function prepared(
  method: string,
  url: URL,
  headers: readonly string[],
  body: PreparedRequest["body"],
  { timeoutMs, http, network }: { timeoutMs: number; http: HttpOptions; network: PreparedRequest["network"] },
): PreparedRequest {
  const path = url.pathname + url.search;
  return {
    method,
    origin: url.origin,
    path,
    headers,
    body,
    timeoutMs,
    keepBody: true,
    http,
    network,
  };
}

/** Flattens headers to `[name, value, …]`. An undefined value is skipped, and an array repeats the header. */
export function headerList(headers: Loose, refuse: (reason: string, code?: string) => never): string[] {
  const list: string[] = [];
  for (const name in headers) {
    const value: unknown = headers[name];
    if (value === undefined || name === "content-length") continue;
    if (name === "connection" && !closesConnection(name, value)) continue;
    if (name === "transfer-encoding") refuse(`the header ${name} is not supported`);
    if (!TOKEN.test(name)) refuse(`the name of a header ${REASON.forbiddenCharacter}`, "ERR_INVALID_HTTP_TOKEN");
    if (value === null) refuse(`header ${name} is null`);
    for (const each of Array.isArray(value) ? value : [value]) {
      if (FORBIDDEN.test(each)) refuse(`header ${name} ${REASON.forbiddenCharacter}`, "ERR_INVALID_CHAR");
      list.push(name, String(each));
    }
  }
  return list;
}

function bodyOf(params: Loose, headers: Loose, user: User, refuse: (reason: string) => never): PreparedRequest["body"] {
  const { json, form, formData, body } = params;
  if (json !== undefined) {
    headers["content-type"] ??= "application/json";
    return JSON.stringify(json);
  }
  if (formData) {
    const boundary = `--------------------------${randomBytes(12).toString("hex")}`;
    headers["content-type"] ??= `multipart/form-data; boundary=${boundary}`;
    const parts = Object.entries(formData).flatMap(([name, part]) => partOf(boundary, name, part, user, refuse));
    return [...parts, Buffer.from(`--${boundary}--\r\n`)];
  }
  if (form !== undefined) {
    headers["content-type"] ??= "application/x-www-form-urlencoded";
    return new URLSearchParams(form).toString();
  }
  if (body === undefined || typeof body === "string") return body ?? null;
  if (ArrayBuffer.isView(body)) return new Uint8Array(body.buffer, body.byteOffset, body.byteLength);
  return refuse("the body must be text, bytes, a stream or a form; use json for a map");
}

/** If the stream reads a whole file, returns its path, so that the file's bytes can be sent without a copy. */
function pathOfWhole({ path, start, end }: Loose): unknown {
  return start || Number.isFinite(end) ? undefined : path;
}

function fileOf(path: unknown, { scope }: User): Uint8Array | null {
  if (typeof path !== "string") return null;
  const bytes = scope.test.files.read(path);
  if (bytes === null) scope.test.misses.noteFile(path);
  return bytes;
}

function partOf(
  boundary: string,
  name: string,
  written: unknown,
  user: User,
  refuse: (why: string) => never,
): Uint8Array[] {
  const { variables, mediaTypes, processor } = user.scope.test.bundle;
  const { basename, dirname, resolve } = pathRulesOf(processor.cwd);
  const part: Loose = fill(written, user.context);
  const { fromFile, contentType, value = part } = isPlain(part) ? part : ({} as Loose);
  const path: string | undefined = fromFile ? resolve(dirname(variables["$scenarioFile"]), fromFile) : value?.path;
  const file = fileOf(path, user);
  if (path !== undefined && file === null)
    refuse(`${basename(path)} is not a file of the run; see config.includeFiles`);
  if (file === null && isStreamed(value))
    refuse(`the part ${name} is a stream of unknown length; give its bytes, or a form as the body`);
  const bytes =
    file?.subarray(value.start, (value.end ?? file.length) + 1) ?? (value instanceof Uint8Array ? value : null);
  const type: unknown = contentType ?? (bytes && (mediaTypes[path ?? ""] ?? "application/octet-stream"));
  const quoted = (text: string): string => `"${text.replace(/["\r\n]/g, encodeURIComponent)}"`;
  const head =
    `--${boundary}\r\nContent-Disposition: form-data; name=${quoted(name)}` +
    `${path === undefined ? "" : `; filename=${quoted(basename(path))}`}\r\n${type ? `Content-Type: ${type}\r\n` : ""}\r\n`;
  return [Buffer.from(head), bytes ?? Buffer.from(String(value)), Buffer.from("\r\n")];
}

/** Returns a W3C `traceparent` header. Its trace id starts with Artillery's `traceIdPrefix`. */
function traceparentOf({ sampled = true, traceIdPrefix = "" }: Loose): string {
  const prefix = traceIdPrefixOf(traceIdPrefix);
  const random = randomBytes(24).toString("hex");
  return `00-${prefix}${random.slice(prefix.length, 32)}-${random.slice(32)}-${sampled ? "01" : "00"}`;
}
