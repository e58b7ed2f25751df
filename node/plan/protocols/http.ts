// Defines the HTTP request step: its schema, and how its URL, headers and body are built.

import { CAPTURE } from "../schema/capture.ts";
import { EXPECT } from "../schema/expect.ts";
import { MAX_REDIRECTS } from "../schema/http.ts";
import { AUTH, COOKIES, FORM, QUERY, USES_DEFAULTS } from "../schema/parameters.ts";
import { BODY_FILE, MULTIPART, textOrBytes } from "../schema/payload.ts";
import { COMMON_KEYS, headers, nameOfStep, readTemplatesWithin, template } from "../schema/step.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { truncated, valid } from "../syntax/read-result.ts";
import { atMostOne, exactlyOne, integer, leaf, optional, present, readMatch, struct } from "../syntax/schema-kit.ts";
import { maskUrl } from "../syntax/secrets.ts";
import { nearest } from "../syntax/suggest.ts";
import { jsonTemplate, parseTemplate } from "../syntax/template.ts";
import { readStepUrl } from "../syntax/url.ts";
import type { BodyFormat, HttpStep, Scalar } from "../types.ts";
import { BODY_OPTIONS, bodyOptionConflicts, bodyOptionsOf, headerConflicts } from "./body-options.ts";
import { JSON_TYPE, capturesOf, checksOf } from "./checks.ts";
import { authorizationOf, cookiesOf, encodedPairs, queryOf } from "./parameters.ts";
import { payloadOf } from "./payload.ts";
import { type ProtocolDefinition, type Written, templatesAt, templatesOfEntries } from "./protocol.ts";

export const METHODS = ["get", "post", "put", "patch", "delete", "head", "options"] as const;
/** A request has one of these keys, whose value is its URL. */
const URL_KEYS = [...METHODS, "url"] as const;
/** A method is a token (RFC 9110, 9.1). CONNECT opens a tunnel, so it has no path and its response has no end. */
export const METHOD_NAME = /^(?![Cc][Oo][Nn][Nn][Ee][Cc][Tt]$)[\w!#$%&'*+.^`|~-]{1,40}$/;
const BODIES = ["json", "body", "form", "multipart", "bodyFile", "bodySize"];

const FORM_TYPE = "application/x-www-form-urlencoded";

interface RequestOptions {
  readonly headers?: Readonly<Record<string, Scalar>>;
  readonly json?: unknown;
  readonly body?: unknown;
  readonly auth?: unknown;
  readonly multipart?: unknown;
  readonly form?: Readonly<Record<string, Scalar>>;
}

const METHOD_ENTRIES = Object.fromEntries(
  METHODS.map((method) => {
    const url = template(
      `The URL to request with ${method.toUpperCase()}, as a template: a path on the first target, or an absolute URL on ` +
        "any target. Variable values are percent-encoded, except at the very start of the URL and in its origin.",
      8_192,
    );
    return [method, optional(url)];
  }),
);

const REQUEST_ENTRIES = {
  ...METHOD_ENTRIES,
  url: optional(template("The URL to request with `method`, written as for `get`.", 8_192)),
  method: optional(
    leaf(
      readMatch(METHOD_NAME, "the name of a method other than CONNECT, such as PURGE"),
      { type: "string" },
      "The method of a request that has `url`, such as `PURGE` or `PROPFIND`.",
    ),
  ),
  name: optional(nameOfStep("the method and the URL, with credentials masked")),
  headers: optional(headers("The request headers. The values are templates.")),
  query: optional(QUERY),
  auth: optional(AUTH),
  cookies: optional(COOKIES),
  redirects: optional(
    integer(
      "The most redirects that this request follows. Default: the scenario's `http.redirects`.",
      0,
      MAX_REDIRECTS,
    ),
  ),
  defaults: optional(USES_DEFAULTS),
  json: optional(
    leaf(
      readTemplatesWithin,
      {},
      "A request body of any shape, sent as `application/json`. Its strings are templates, in which variable values " +
        "are JSON-escaped.",
    ),
  ),
  body: optional(
    textOrBytes(
      "The request body as a text template. Variable values are JSON-escaped inside the strings of a JSON body, " +
        "percent-encoded in an `application/x-www-form-urlencoded` body, and inserted unchanged elsewhere.",
    ),
  ),
  form: optional(FORM),
  multipart: optional(MULTIPART),
  bodyFile: optional(BODY_FILE),
  ...BODY_OPTIONS,
  expect: optional(EXPECT),
  capture: optional(CAPTURE),
  ...COMMON_KEYS,
};

const REQUEST = struct(`An HTTP request. It has exactly one of ${URL_KEYS.join(", ")}.`, REQUEST_ENTRIES, (input) => {
  const hasUrl = input["url"] !== undefined;
  const errors = exactlyOne(hasUrl ? URL_KEYS : METHODS)(input);
  if (hasUrl !== (input["method"] !== undefined)) errors.push("must have both method and url, or neither");
  // A misspelt method is already reported as an unknown key, so the missing method is not reported as well.
  const known = Object.keys(REQUEST_ENTRIES);
  const misspelt = Object.keys(input).some(
    (key) => !known.includes(key) && METHODS.includes(nearest(key, known) as "get"),
  );
  return [
    ...(misspelt && present(input, METHODS).length === 0 ? [] : errors),
    ...atMostOne(BODIES)(input),
    ...bodyOptionConflicts(input, present(input, BODIES)),
  ];
});

export const HTTP: ProtocolDefinition<HttpStep> = {
  keys: URL_KEYS,
  destination: "url",
  scenarioKeys: ["http"],
  metrics: [],
  noun: "HTTP requests",
  hasStatus: true,
  schema: REQUEST,
  defaultName(step) {
    const method = methodOf(step);
    const url = step[urlKeyOf(step)] as string;
    return [`${method} ${shortened(url)}`, `${method} ${shortened(maskUrl(url))}`];
  },
  templates: (step) => [
    ...templatesAt(step, [urlKeyOf(step), "body", "json", "auth", "sign"]),
    ...["query", "cookies", "multipart", "headers", "form"].flatMap((key) => templatesOfEntries(step, key)),
  ],
  normalise(step, common, path, { targets, problems }) {
    const key = urlKeyOf(step);
    const { bodyOptions } = bodyOptionsOf(step);
    // SSE steps use this code too, but the SSE client cannot answer an HTTP Digest challenge.
    const answersDigest = bodyOptions?.digest !== undefined && step["sse"] === undefined;
    const headers = headersOf(answersDigest ? { ...step, auth: undefined } : step, path, problems);
    if (bodyOptions !== undefined)
      for (const message of headerConflicts(bodyOptions, headers)) problems.push({ path, message });
    const bodyFormat = bodyFormatOf(step, headers);
    return {
      ...common,
      protocol: "http",
      method: methodOf(step),
      url: urlOf(step[key] as string, targets, [...path, key], problems),
      headers,
      body: bodyOf(step),
      ...payloadOf(step, "body"),
      ...(bodyOptions === undefined ? {} : { bodyOptions }),
      ...queryOf(step),
      ...(step["redirects"] === undefined ? {} : { redirects: step["redirects"] as number }),
      ...cookiesOf(step),
      ...(bodyFormat === "text" ? {} : { bodyFormat }),
      checks: checksOf(common.name, step["expect"] ?? {}),
      captures: capturesOf(step["capture"]),
    };
  },
};

function urlKeyOf(step: Written): string {
  return present(step, URL_KEYS)[0]!;
}

/** Methods are case-sensitive. As in the Fetch standard, only the common ones may be written in any case. */
function methodOf(step: Written): string {
  const method = (step["method"] as string | undefined) ?? urlKeyOf(step);
  return METHODS.includes(method.toLowerCase() as "get") ? method.toUpperCase() : method;
}

/** Returns a step's keys for a method and a URL: `{ get: url }` for a common method, and otherwise `{ method, url }`. */
export function requestKeysOf(method: string, url: string): Written {
  const key = method.toLowerCase();
  return METHODS.includes(key as "get") ? { [key]: url } : { method, url };
}

/** Truncates a URL for use in a step name. Step names become metric labels, which should not hold long queries. */
export function shortened(url: string): string {
  return truncated(url, 150);
}

/** Returns the percent-encoded URL template. If `targets` is null (they are invalid), the origin is not checked. */
export function urlOf(text: string, targets: readonly string[] | null, path: Path, problems: Problem[]): string {
  const url = readStepUrl(valid(parseTemplate(text)), targets);
  if (url.ok) return url.value;
  problems.push({ path, message: url.message });
  return text;
}

/**
 * Returns the step's headers, adding the content type that the body implies if none is set. `key` is the plan key under
 * which errors are reported.
 */
export function headersOf(
  step: RequestOptions,
  path: Path,
  problems: Problem[],
  key = "headers",
): Record<string, string> {
  const headers: Record<string, string> = {};
  const seen = new Set<string>();
  for (const [name, value] of Object.entries(step.headers ?? {})) {
    const lower = name.toLowerCase();
    if (seen.has(lower))
      problems.push({
        path: [...path, key, name],
        message: `appears twice: header names ignore case`,
        atKey: true,
      });
    seen.add(lower);
    headers[name] = String(value);
  }
  if ((step.auth as Written | undefined)?.["digest"] !== undefined)
    problems.push({
      path,
      message: "cannot use auth.digest, which is only for HTTP requests; give it another auth, or auth: none",
    });
  const authorization = authorizationOf(step.auth);
  if (authorization !== null && seen.has("authorization"))
    problems.push({
      path: [...path, "auth"],
      atKey: true,
      message: "sets the header authorization, which the step has already; remove one",
    });
  if (authorization !== null) headers["authorization"] = authorization;
  if (step.multipart !== undefined && seen.has("content-type"))
    problems.push({
      path: [...path, key],
      message: "must not set content-type, because multipart sets it with its boundary",
    });
  if (seen.has("content-type")) return headers;
  if (step.json !== undefined) headers["content-type"] = "application/json";
  if (step.form !== undefined) headers["content-type"] = FORM_TYPE;
  return headers;
}

/**
 * Returns how variable values must be escaped in the body. The `json` and `form` keys decide this directly, and for
 * `body` the content type decides. If the content type is itself a variable, the body is treated as plain text.
 */
function bodyFormatOf(step: RequestOptions, headers: Readonly<Record<string, string>>): BodyFormat {
  if (step.json !== undefined) return "json";
  if (step.form !== undefined) return "form";
  if (typeof step.body !== "string") return "text";
  const [, contentType = ""] = Object.entries(headers).find(([name]) => name.toLowerCase() === "content-type") ?? [];
  return formatOfType(contentType);
}

/** Returns the format of a text body, which decides how the values of its variables are escaped. */
export function formatOfType(contentType: string): BodyFormat {
  const mediaType = contentType.split(";", 1)[0]!.trim().toLowerCase();
  return JSON_TYPE.test(mediaType) ? "json" : mediaType === FORM_TYPE ? "form" : "text";
}

/** Returns the template of the request body, or null if the request has no body. */
function bodyOf(step: RequestOptions): string | null {
  if (step.json !== undefined) return jsonTemplate(step.json);
  if (step.form !== undefined) return encodedPairs(step.form);
  return typeof step.body === "string" ? step.body : null;
}
