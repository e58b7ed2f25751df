// Compiles the checks and captures of a step once per run, and evaluates them on each response.

import { GRPC_CODES } from "../../plan/schema/grpc-codes.ts";
import { parseJsonPath } from "../../plan/syntax/json-path.ts";
import type { Capture, Check, RequestStep } from "../../plan/types.ts";
import type { Exchange } from "../base/driver.ts";
import { decompressed } from "../protocols/http/content-coding.ts";
import { decodedText } from "../session/decoded-text.ts";
import { type CheckLabel, type Evaluation, NO_VALUE } from "../session/evaluation.ts";

/** A capture fails if its value is longer than this, because captures are meant for identifiers and tokens. */
const MAX_CAPTURE_CHARS = 65_536;

/**
 * Matches an integer with so many digits that a double may not hold it exactly. Fractional digits and strings that
 * start with digits do not match.
 */
const MANY_DIGITS = /(?<![\d."])\d{16}/;

declare global {
  /** TypeScript does not yet have types for https://tc39.es/proposal-json-parse-with-source/ */
  interface JSON {
    parse(text: string, reviver: (key: string, value: unknown, context: { source: string }) => unknown): unknown;
    rawJSON(text: string): { readonly rawJSON: string };
    isRawJSON(value: unknown): value is { readonly rawJSON: string };
  }
}

const NOT_JSON = "(not JSON)";
const EMPTY = "(empty)";

const ABSENT = Symbol("absent");
type Found = unknown | typeof ABSENT;

/** A response whose body is decompressed, decoded and parsed lazily, and at most once. */
class ParsedResponse {
  readonly exchange: Exchange;
  #body: Buffer | null = null;
  #text: string | null = null;
  #json: Found | null = null;
  #parsed = false;

  constructor(exchange: Exchange) {
    this.exchange = exchange;
  }

  get body(): Buffer {
    return (this.#body ??= decompressed(this.exchange.body, this.exchange.header("content-encoding")));
  }

  get text(): string {
    return (this.#text ??= decodedText(this.body));
  }

  /**
   * Returns the JSON value at the path, or ABSENT if there is none or the body is not JSON. An integer that is too
   * large for a double is returned as a string. Arrays and strings have a `length`, as in JavaScript.
   */
  at(path: readonly (string | number)[]): Found {
    if (!this.#parsed) {
      this.#parsed = true;
      try {
        this.#json = MANY_DIGITS.test(this.text) ? JSON.parse(this.text, withAllDigits) : JSON.parse(this.text);
      } catch {
        this.#json = ABSENT;
      }
    }
    let value: Found = this.#json;
    for (const segment of path) {
      if (segment === "length" && (typeof value === "string" || Array.isArray(value))) {
        value = value.length;
        continue;
      }
      if (typeof value !== "object" || value === null) return ABSENT;
      if (typeof segment === "number" ? !Array.isArray(value) : Array.isArray(value)) return ABSENT;
      if (!Object.hasOwn(value, segment)) return ABSENT;
      value = (value as Record<string | number, unknown>)[segment];
    }
    return JSON.isRawJSON(value) ? value.rawJSON : value;
  }
}

/** This reviver keeps 64-bit ids as they are written, because converting them to doubles would change their values. */
function withAllDigits(_: string, value: unknown, { source }: { source: string }): unknown {
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? JSON.rawJSON(source) : value;
}

type CompiledCheck = (response: ParsedResponse) => boolean;
type CompiledCapture = (response: ParsedResponse) => string | null;

export function compileEvaluation(step: RequestStep): Evaluation {
  const checks = step.checks.map(compileCheck);
  const captures = step.captures.map(compileCapture);
  const statuses = step.checks.flatMap((check) => (check.kind === "status" ? [compileStatusCheck(check)] : []));
  const needsBody =
    step.checks.some((check) => check.kind === "json" || check.kind === "body") ||
    step.captures.some((capture) => capture.source.kind !== "header");
  return {
    checks: step.checks.map(labelOf),
    captures: step.captures.map(({ variable }) => variable),
    needsBody,
    needsHeaders:
      needsBody ||
      step.checks.some((check) => check.kind === "header") ||
      step.captures.some((capture) => capture.source.kind === "header"),
    isExpected:
      statuses.length === 0
        ? ({ status }) => status < 400
        : (exchange) => statuses.every((matches) => matches(exchange)),
    evaluate(exchange, sink) {
      const response = new ParsedResponse(exchange);
      const isComplete = exchange.error === null;
      for (let i = 0; i < checks.length; i++) sink.onCheck(i, isComplete && checks[i]!(response));
      for (let i = 0; i < captures.length; i++) sink.onCapture(i, isComplete ? captures[i]!(response) : null);
    },
    actualOf: (check, exchange) => actualOf(step.checks[check]!, new ParsedResponse(exchange)),
  };
}

function labelOf(check: Check): CheckLabel {
  const member = check.kind === "json" ? parseJsonPath(check.path)?.findLast((key) => typeof key === "string") : "";
  const field = check.kind === "header" ? check.header : (member ?? "");
  return { name: check.name, isOfStatus: check.kind === "status", field };
}

function actualOf(check: Check, response: ParsedResponse): string {
  const { exchange } = response;
  switch (check.kind) {
    case "status": {
      const code = check.grpc === undefined ? null : exchange.header("grpc-status");
      return code === null ? String(exchange.status) : (GRPC_CODES[Number(code)]?.[0] ?? code);
    }
    case "json": {
      const path = parseJsonPath(check.path);
      const value = path === null ? ABSENT : response.at(path);
      if (value === ABSENT) return response.at([]) === ABSENT ? `${NOT_JSON} ${response.text}`.trim() : NO_VALUE;
      return jsonOf(value) ?? "(too large to show)";
    }
    case "body":
      return response.text === "" ? EMPTY : response.text;
    case "header": {
      const value = exchange.header(check.header.toLowerCase());
      return value === "" ? EMPTY : (value ?? NO_VALUE);
    }
    case "maxDuration":
      return `${(exchange.endMs - exchange.startMs).toFixed(1)} ms`;
  }
}

function compileStatusCheck({ anyOf, grpc }: Extract<Check, { kind: "status" }>): (exchange: Exchange) => boolean {
  if (grpc === undefined) return ({ status }) => anyOf.includes(status);
  return (exchange) =>
    anyOf.includes(exchange.status) && grpc.includes(Number(exchange.header("grpc-status") ?? Number.NaN));
}

function compileCheck(check: Check): CompiledCheck {
  switch (check.kind) {
    case "status": {
      const matches = compileStatusCheck(check);
      return ({ exchange }) => matches(exchange);
    }
    case "json": {
      const path = parseJsonPath(check.path);
      return (response) => path !== null && response.at(path) === check.equals;
    }
    case "body": {
      const { contains } = check;
      // Invalid UTF-8 decodes to U+FFFD, so a search for that character must use the decoded text.
      if (contains.includes("\ufffd")) return (response) => response.text.includes(contains);
      const bytes = Buffer.from(contains);
      return ({ body }) => body.includes(bytes);
    }
    case "header": {
      const name = check.header.toLowerCase();
      return ({ exchange }) => exchange.header(name) === check.equals;
    }
    case "maxDuration":
      return ({ exchange }) => exchange.endMs - exchange.startMs <= check.maxMs;
  }
}

function compileCapture({ source }: Capture): CompiledCapture {
  switch (source.kind) {
    case "json": {
      const path = parseJsonPath(source.path);
      return (response) => (path === null ? null : textOf(response.at(path)));
    }
    case "header": {
      const name = source.header.toLowerCase();
      return ({ exchange }) => bounded(exchange.header(name));
    }
    case "regex": {
      const pattern = new RegExp(source.pattern);
      return (response) => {
        const match = search(pattern, response.text);
        if (match === null) return null;
        // The value is the first group if there is one, as in k6's and Artillery's examples, and otherwise the whole
        // match. The capture fails if the group did not participate in the match.
        return bounded((match.length > 1 ? match[1] : match[0]) ?? null);
      };
    }
  }
}

/** Returns null if there is no match or if V8 runs out of stack, which a repeated group uses for every repetition. */
function search(pattern: RegExp, text: string): RegExpExecArray | null {
  try {
    return pattern.exec(text);
  } catch {
    return null;
  }
}

/** Returns a string unchanged and any other value as JSON. Returns null if the value is absent, null or too long. */
function textOf(value: Found): string | null {
  if (value === ABSENT || value === null || value === undefined) return null;
  return bounded(typeof value === "string" ? value : jsonOf(value));
}

/** Returns the value as JSON, or null if it has too many elements for a capture or is nested too deeply for V8. */
function jsonOf(value: unknown): string | null {
  let values = 0;
  try {
    // With a replacer function V8 limits the nesting depth. Without one, the time grows with the square of the depth.
    return JSON.stringify(value, (_, each: unknown) => {
      // Each value takes at least one character, so the count of values is a lower bound of the length.
      if (++values > MAX_CAPTURE_CHARS) throw new RangeError("too long for a capture");
      return each;
    });
  } catch {
    return null;
  }
}

function bounded(text: string | null): string | null {
  return text === null || text.length > MAX_CAPTURE_CHARS ? null : text;
}
