// Builds the URL, headers and body of an HTTP request step.

import { METHODS } from "../schema/request.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { valid } from "../syntax/read-result.ts";
import { mapLiterals, parseTemplate } from "../syntax/template.ts";
import { readStepUrl } from "../syntax/url.ts";
import type { BodyFormat } from "../types.ts";

/** Matches the JSON media types of the WHATWG MIME Sniffing standard, and newline-delimited JSON. */
const JSON_TYPE = /^(?:(?:application|text)\/json|application\/x-ndjson|[^/]+\/[^/]+\+json)$/;
const FORM_TYPE = "application/x-www-form-urlencoded";

type Scalar = string | number | boolean;

export interface RequestOptions {
  readonly headers?: Readonly<Record<string, Scalar>>;
  readonly json?: unknown;
  readonly body?: string;
  readonly form?: Readonly<Record<string, Scalar>>;
}

/** Returns the HTTP method key (such as `get`) of a validated step, or null if the step has none. */
export function methodOf(step: Readonly<Record<string, unknown>>): (typeof METHODS)[number] | null {
  return METHODS.find((method) => Object.hasOwn(step, method)) ?? null;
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
export function bodyFormatOf(step: RequestOptions, headers: Readonly<Record<string, string>>): BodyFormat {
  if (step.json !== undefined) return "json";
  if (step.form !== undefined) return "form";
  if (step.body === undefined) return "text";
  const [, contentType = ""] = Object.entries(headers).find(([name]) => name.toLowerCase() === "content-type") ?? [];
  const mediaType = contentType.split(";", 1)[0]!.trim().toLowerCase();
  return JSON_TYPE.test(mediaType) ? "json" : mediaType === FORM_TYPE ? "form" : "text";
}

/** Returns the template of the request body, or null if the request has no body. */
export function bodyOf(step: RequestOptions): string | null {
  if (step.json !== undefined) return JSON.stringify(step.json);
  if (step.form === undefined) return step.body ?? null;
  const encode = (text: string): string => encodeURIComponent(text.toWellFormed());
  const encoded = (template: string): string => mapLiterals(valid(parseTemplate(template)), encode);
  return Object.entries(step.form)
    .map(([name, value]) => `${encoded(name)}=${encoded(String(value))}`)
    .join("&");
}
