// Compiles the checks and captures of a step once per run, and evaluates them on each response.

import { parseJsonPath } from "../../plan/syntax/json-path.ts";
import type { Capture, Check, RequestStep } from "../../plan/types.ts";
import type { Exchange } from "../base/driver.ts";
import { decompressed } from "../protocols/http/content-coding.ts";
import type { Scope } from "./variables.ts";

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
    return (this.#text ??= decoded(this.body));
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

const UTF_16LE = new TextDecoder("utf-16le");
const UTF_16BE = new TextDecoder("utf-16be");

/** Decodes a body as browsers do: a byte order mark selects the encoding and is not part of the text. */
function decoded(body: Buffer): string {
  if (body[0] === 0xff && body[1] === 0xfe) return UTF_16LE.decode(body);
  if (body[0] === 0xfe && body[1] === 0xff) return UTF_16BE.decode(body);
  return body.toString("utf8", body[0] === 0xef && body[1] === 0xbb && body[2] === 0xbf ? 3 : 0);
}

/** This reviver keeps 64-bit ids as they are written, because converting them to doubles would change their values. */
function withAllDigits(_: string, value: unknown, { source }: { source: string }): unknown {
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? JSON.rawJSON(source) : value;
}

type CompiledCheck = (response: ParsedResponse) => boolean;
type CompiledCapture = (response: ParsedResponse) => string | null;

/** Receives the result of each check and capture in order. A capture that found nothing has the value null. */
export interface EvaluationSink {
  onCheck(index: number, passed: boolean): void;
  onCapture(index: number, value: string | null): void;
}

/** The compiled checks and captures of one step. */
export interface Evaluation {
  /** True if a check or capture reads the response body. */
  readonly needsBody: boolean;
  /** True if a check or capture reads response headers, or reads the body, which needs `content-encoding`. */
  readonly needsHeaders: boolean;
  /**
   * Returns true if a complete response counts as a success. The step's status checks decide; without any, the status
   * must be below 400.
   */
  isExpected(exchange: Exchange): boolean;
  readonly checkCount: number;
  evaluate(exchange: Exchange, sink: EvaluationSink): void;
}

export function compileEvaluation(step: RequestStep, scope: Scope): Evaluation {
  const checks = step.checks.map(compileCheck);
  const captures = step.captures.map(compileCapture);
  const slots = step.captures.map((capture) => scope.captureIndex(capture.variable));
  const statuses = step.checks.flatMap((check) => (check.kind === "status" ? [compileStatusCheck(check)] : []));
  const needsBody =
    step.checks.some((check) => check.kind === "json" || check.kind === "body") ||
    step.captures.some((capture) => capture.source.kind !== "header");
  return {
    checkCount: checks.length,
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
      if (checks.length === 0 && captures.length === 0) return;
      const response = new ParsedResponse(exchange);
      const isComplete = exchange.error === null;
      for (let i = 0; i < checks.length; i++) sink.onCheck(i, isComplete && checks[i]!(response));
      for (let i = 0; i < captures.length; i++) sink.onCapture(slots[i]!, isComplete ? captures[i]!(response) : null);
    },
  };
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
