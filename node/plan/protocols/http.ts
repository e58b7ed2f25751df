// Defines the HTTP request step: its schema, and how its URL, headers and body are built.

import { LIMITS } from "../defaults.ts";
import { CAPTURE, EXPECT, scalarJson } from "../schema/expect.ts";
import {
  COMMON_KEYS,
  headers,
  nameOfStep,
  readScalarTemplate,
  readTemplate,
  readTemplatesWithin,
  template,
} from "../schema/step.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { valid } from "../syntax/read-result.ts";
import { dictionary, exactlyOne, leaf, optional, present, struct } from "../syntax/schema-kit.ts";
import { maskUrl } from "../syntax/secrets.ts";
import { nearest } from "../syntax/suggest.ts";
import { mapLiterals, parseTemplate } from "../syntax/template.ts";
import { HTTP_SCHEMES, readStepUrl } from "../syntax/url.ts";
import type { BodyFormat, HttpStep } from "../types.ts";
import { capturesOf, checksOf } from "./checks.ts";
import { type ProtocolDefinition, type Written, templatesAt, templatesOfEntries } from "./protocol.ts";

export const METHODS = ["get", "post", "put", "patch", "delete", "head", "options"] as const;
const BODIES = ["json", "body", "form"];

/** Matches the JSON media types of the WHATWG MIME Sniffing standard, and newline-delimited JSON. */
const JSON_TYPE = /^(?:(?:application|text)\/json|application\/x-ndjson|[^/]+\/[^/]+\+json)$/;
const FORM_TYPE = "application/x-www-form-urlencoded";

type Scalar = string | number | boolean;

interface RequestOptions {
  readonly headers?: Readonly<Record<string, Scalar>>;
  readonly json?: unknown;
  readonly body?: string;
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
  name: optional(nameOfStep("the method and the URL, with credentials masked")),
  headers: optional(headers("The request headers. The values are templates.")),
  json: optional(
    leaf(
      readTemplatesWithin,
      {},
      "A request body of any shape, sent as `application/json`. Its strings are templates, in which variable values " +
        "are JSON-escaped.",
    ),
  ),
  body: optional(
    template(
      "The request body as a text template. Variable values are JSON-escaped inside the strings of a JSON body, " +
        "percent-encoded in an `application/x-www-form-urlencoded` body, and inserted unchanged elsewhere.",
      LIMITS.textBytes,
    ),
  ),
  form: optional(
    dictionary(
      "Form fields, sent as `application/x-www-form-urlencoded`. Names and values are templates.",
      readTemplate(LIMITS.nameLength),
      leaf(readScalarTemplate, scalarJson, "The field value, as a template. Variable values are percent-encoded."),
      { min: 1, max: 100 },
    ),
  ),
  expect: optional(EXPECT),
  capture: optional(CAPTURE),
  ...COMMON_KEYS,
};

const REQUEST = struct(`An HTTP request. It has exactly one of ${METHODS.join(", ")}.`, REQUEST_ENTRIES, (input) => {
  const errors = exactlyOne(METHODS)(input);
  // A misspelt method is already reported as an unknown key, so the missing method is not reported as well.
  const known = Object.keys(REQUEST_ENTRIES);
  const misspelt = Object.keys(input).some(
    (key) => !known.includes(key) && METHODS.includes(nearest(key, known) as "get"),
  );
  const bodies = present(input, BODIES);
  return [
    ...(misspelt && present(input, METHODS).length === 0 ? [] : errors),
    ...(bodies.length > 1 ? [`must have at most one of json, body, form, but has ${bodies.join(" and ")}`] : []),
  ];
});

export const HTTP: ProtocolDefinition<HttpStep> = {
  keys: METHODS,
  schemes: HTTP_SCHEMES,
  destination: "url",
  scenarioKeys: ["http"],
  metrics: [],
  noun: "HTTP requests",
  hasStatus: true,
  schema: REQUEST,
  defaultName(step) {
    const method = methodOf(step);
    const url = step[method] as string;
    return [`${method.toUpperCase()} ${shortened(url)}`, `${method.toUpperCase()} ${shortened(maskUrl(url))}`];
  },
  templates: (step) => [
    ...templatesAt(step, [methodOf(step), "body", "json"]),
    ...templatesOfEntries(step, "headers"),
    ...templatesOfEntries(step, "form"),
  ],
  normalise(step, common, path, { targets, problems }) {
    const method = methodOf(step);
    const headers = headersOf(step, path, problems);
    const bodyFormat = bodyFormatOf(step, headers);
    return {
      ...common,
      protocol: "http",
      method: method.toUpperCase(),
      url: urlOf(step[method] as string, targets, [...path, method], problems),
      headers,
      body: bodyOf(step),
      ...(bodyFormat === "text" ? {} : { bodyFormat }),
      checks: checksOf(common.name, step["expect"] ?? {}),
      captures: capturesOf(step["capture"]),
    };
  },
};

function methodOf(step: Written): string {
  return present(step, METHODS)[0]!;
}

/** Truncates a URL for use in a step name. Step names become metric labels, which should not hold long queries. */
function shortened(url: string): string {
  return url.length > 150 ? `${url.slice(0, 147)}...` : url;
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
  if (step.body === undefined) return "text";
  const [, contentType = ""] = Object.entries(headers).find(([name]) => name.toLowerCase() === "content-type") ?? [];
  const mediaType = contentType.split(";", 1)[0]!.trim().toLowerCase();
  return JSON_TYPE.test(mediaType) ? "json" : mediaType === FORM_TYPE ? "form" : "text";
}

/** Returns the template of the request body, or null if the request has no body. */
function bodyOf(step: RequestOptions): string | null {
  if (step.json !== undefined) return JSON.stringify(step.json);
  if (step.form === undefined) return step.body ?? null;
  const encode = (text: string): string => encodeURIComponent(text.toWellFormed());
  const encoded = (template: string): string => mapLiterals(valid(parseTemplate(template)), encode);
  return Object.entries(step.form)
    .map(([name, value]) => `${encoded(name)}=${encoded(String(value))}`)
    .join("&");
}
