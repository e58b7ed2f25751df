// Judging an answer and taking values from it: the checks and captures of a step, compiled once per run.

import { parseJsonPath } from "../../plan/syntax/json-path.ts";
import type { Capture, Check, RequestStep } from "../../plan/types.ts";
import type { Exchange } from "../base/driver.ts";
import { unpacked } from "../protocols/http/content-coding.ts";
import type { Scope } from "./variables.ts";

/** A captured value longer than this is no identifier; the capture fails. */
const MAX_CAPTURE = 65_536;

/** A number of so many digits may be larger than a double holds exactly. Fractions, and text that begins with digits, are no such. */
const MANY_DIGITS = /(?<![\d."])\d{16}/;

declare global {
  /** What TypeScript does not know of yet: https://tc39.es/proposal-json-parse-with-source/ */
  interface JSON {
    parse(text: string, reviver: (key: string, value: unknown, context: { source: string }) => unknown): unknown;
    rawJSON(text: string): { readonly rawJSON: string };
    isRawJSON(value: unknown): value is { readonly rawJSON: string };
  }
}

const ABSENT = Symbol("absent");
type Found = unknown | typeof ABSENT;

/** An answer whose body is unpacked, decoded and parsed at most once, and only if somebody asks. */
class Answer {
  readonly exchange: Exchange;
  #body: Buffer | null = null;
  #text: string | null = null;
  #json: Found | null = null;
  #parsed = false;

  constructor(exchange: Exchange) {
    this.exchange = exchange;
  }

  get body(): Buffer {
    return (this.#body ??= unpacked(this.exchange.body, this.exchange.header("content-encoding")));
  }

  get text(): string {
    return (this.#text ??= this.body.toString("utf8"));
  }

  /** The value at the path, as text if it is a number with more digits than a double; ABSENT if there is none, or if the body is not JSON. */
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
      if (typeof value !== "object" || value === null) return ABSENT;
      if (typeof segment === "number" ? !Array.isArray(value) : Array.isArray(value)) return ABSENT;
      if (!Object.hasOwn(value, segment)) return ABSENT;
      value = (value as Record<string | number, unknown>)[segment];
    }
    return JSON.isRawJSON(value) ? value.rawJSON : value;
  }
}

/** Ids of 64 bits stay as they are written; a double would make others of them. */
function withAllDigits(_: string, value: unknown, { source }: { source: string }): unknown {
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? JSON.rawJSON(source) : value;
}

type Judge = (answer: Answer) => boolean;
type Take = (answer: Answer) => string | null;

/** Is told of each check in order, and of each capture: null if there was nothing to take. */
export interface Findings {
  onCheck(index: number, passed: boolean): void;
  onCapture(index: number, value: string | null): void;
}

/** Checks and captures of one step. */
export interface Evaluation {
  /** Some of them read the body. */
  readonly needsBody: boolean;
  /** Some of them read header fields, or the body, which a header field says how to unpack. */
  readonly needsHead: boolean;
  /** Whether a whole answer is one of a successful request: by the step's own word for its status, else if that is below 400. */
  isExpected(exchange: Exchange): boolean;
  readonly checkCount: number;
  evaluate(exchange: Exchange, found: Findings): void;
}

export function compileEvaluation(step: RequestStep, scope: Scope): Evaluation {
  const judges = step.checks.map(judgeOf);
  const takes = step.captures.map(takeOf);
  const slots = step.captures.map((capture) => scope.captureIndex(capture.variable));
  const statuses = step.checks.flatMap((check) => (check.kind === "status" ? [statusJudge(check)] : []));
  const needsBody =
    step.checks.some((check) => check.kind === "json" || check.kind === "body") ||
    step.captures.some((capture) => capture.source.kind !== "header");
  return {
    checkCount: judges.length,
    needsBody,
    needsHead:
      needsBody ||
      step.checks.some((check) => check.kind === "header") ||
      step.captures.some((capture) => capture.source.kind === "header"),
    isExpected:
      statuses.length === 0
        ? ({ status }) => status < 400
        : (exchange) => statuses.every((isRight) => isRight(exchange)),
    evaluate(exchange, found) {
      if (judges.length === 0 && takes.length === 0) return;
      const answer = new Answer(exchange);
      const whole = exchange.error === null;
      for (let i = 0; i < judges.length; i++) found.onCheck(i, whole && judges[i]!(answer));
      for (let i = 0; i < takes.length; i++) found.onCapture(slots[i]!, whole ? takes[i]!(answer) : null);
    },
  };
}

function statusJudge({ anyOf, grpc }: Extract<Check, { kind: "status" }>): (exchange: Exchange) => boolean {
  if (grpc === undefined) return ({ status }) => anyOf.includes(status);
  return (exchange) =>
    anyOf.includes(exchange.status) && grpc.includes(Number(exchange.header("grpc-status") ?? Number.NaN));
}

function judgeOf(check: Check): Judge {
  switch (check.kind) {
    case "status": {
      const isRight = statusJudge(check);
      return ({ exchange }) => isRight(exchange);
    }
    case "json": {
      const path = parseJsonPath(check.path);
      return (answer) => path !== null && answer.at(path) === check.equals;
    }
    case "body": {
      const { contains } = check;
      // Octets that are no UTF-8 become this character, in the text only.
      if (contains.includes("\ufffd")) return (answer) => answer.text.includes(contains);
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

function takeOf({ source }: Capture): Take {
  switch (source.kind) {
    case "json": {
      const path = parseJsonPath(source.path);
      return (answer) => (path === null ? null : textOf(answer.at(path)));
    }
    case "header": {
      const name = source.header.toLowerCase();
      return ({ exchange }) => bounded(exchange.header(name));
    }
    case "regex": {
      const pattern = new RegExp(source.pattern);
      return (answer) => {
        const match = search(pattern, answer.text);
        if (match === null) return null;
        // The first group if there is one, as in k6's and Artillery's examples; else the whole match. A group may take no part in it.
        return bounded((match.length > 1 ? match[1] : match[0]) ?? null);
      };
    }
  }
}

/** Null also if V8 gives up: a repeated group takes room on its stack for every time that it matches. */
function search(pattern: RegExp, text: string): RegExpExecArray | null {
  try {
    return pattern.exec(text);
  } catch {
    return null;
  }
}

/** Text as it is, other values as JSON writes them; null if there is no value. */
function textOf(value: Found): string | null {
  if (value === ABSENT || value === null || value === undefined) return null;
  return bounded(typeof value === "string" ? value : jsonOf(value));
}

/** Null if there is more in it than a capture has room for, or if it is nested so deeply that V8 gives up, or takes seconds. */
function jsonOf(value: unknown): string | null {
  let values = 0;
  try {
    // With a function V8 bounds the depth; without one the time grows with its square.
    return JSON.stringify(value, (_, each: unknown) => {
      // Each takes a character at least.
      if (++values > MAX_CAPTURE) throw new RangeError("too long for a capture");
      return each;
    });
  } catch {
    return null;
  }
}

function bounded(text: string | null): string | null {
  return text === null || text.length > MAX_CAPTURE ? null : text;
}
