// Compiles the checks and captures of a step once per run, and evaluates them on each response.

import {
  type CheckLabel,
  type Evaluation,
  type EvaluationSink,
  NO_VALUE,
} from "../../../../engine/session/evaluation.ts";
import { LIMITS } from "../../../../plan/defaults.ts";
import { lastNameOf } from "../../../../plan/protocols/checks.ts";
import { GRPC_CODES } from "../../../../plan/schema/grpc-codes.ts";
import { parseJsonPath } from "../../../../plan/syntax/json-path.ts";
import type { Capture, Check, Failure, RequestStep, Source } from "../../../../plan/types.ts";
import type { Exchange } from "../../../../protocols/contract/driver.ts";
import { compileText } from "../values/expression.ts";
import { boundedJson, boundedText, isTruthy, randomElement } from "../values/values.ts";
import { NO_VARIABLES, type Scope, type Variables } from "../values/variables.ts";
import type { Expectation } from "./expectation.ts";
import { compileMatcher, isSameJson } from "./matcher.ts";
import { nearestTo } from "./nearest.ts";
import { compileSource, type Finder, ParsedResponse } from "./response.ts";

const NOT_JSON = "(not JSON)";
const NOT_A_NUMBER = "its metric needs a number";
const EMPTY = "(empty)";
const TOO_LARGE = `the value has more than ${LIMITS.valueLength} characters or is nested too deeply`;

/** Receives the results of evaluating a response. The sender of the request passes it as `EvaluationSink.caller`. */
export interface Receiver {
  readonly variables: Variables;
  /** Receives a captured value for the variable at index `slot`. The value is null if the capture failed. */
  onValue(slot: number, value: unknown): void;
  /** `failure` is the reason to fail the iteration, or null if the iteration may continue. */
  onEvaluated(failure: string | null): void;
}

type CheckTest = (response: ParsedResponse, variables: Variables) => boolean;

/** If this check fails, the iteration fails with the reason `failure`. If `failure` is null, it continues. */
interface CompiledCheck {
  readonly passes: CheckTest;
  readonly failure: string | null;
}

interface CompiledCapture {
  readonly find: Finder["find"];
  readonly slot: number;
  readonly fallback: unknown;
  readonly metric: Capture["metric"];
  readonly failure: string | null;
}

export class StepEvaluation implements Evaluation {
  readonly checks: readonly CheckLabel[];
  readonly captures: readonly string[];
  readonly needsBody: boolean;
  readonly watchesOutcome: boolean;
  readonly notesCookies: boolean;
  readonly isExpected: (exchange: Exchange) => boolean;
  readonly #step: RequestStep;
  readonly #checks: readonly CompiledCheck[];
  readonly #captures: readonly CompiledCapture[];
  readonly #awaited: readonly CheckTest[];
  /** The index of the first check of kind "condition". Those checks come last in the list. */
  readonly #firstCondition: number;

  constructor(step: RequestStep, scope: Scope, usual: Expectation) {
    const { checks, captures, failOn = [] } = step;
    const ends = (failure: Failure, isStrict?: boolean): boolean => isStrict ?? failOn.includes(failure);
    const sources = [...checks.flatMap((check) => sourceOf(check) ?? []), ...captures.map(({ source }) => source)];
    const statuses = checks.flatMap((check) => (check.kind === "status" ? [compileStatusCheck(check)] : []));
    this.checks = checks.map(labelOf);
    this.captures = captures.map(({ variable }) => variable);
    this.needsBody = sources.some(
      (source) => !("header" in source) && source.kind !== "status" && source.kind !== "cookie",
    );
    this.watchesOutcome = failOn.length > 0;
    this.isExpected =
      statuses.length === 0 ? usual.isExpected : (exchange) => statuses.every((matches) => matches(exchange));
    this.notesCookies = usual.notesCookies === true;
    this.#step = step;
    this.#checks = checks.map((check) => ({
      passes: compileCheck(check, scope),
      failure: ends("check", check.isStrict) ? `the check failed: ${check.name.replace(`${step.name}: `, "")}` : null,
    }));
    this.#captures = captures.map((capture) => ({
      find: compileCapture(capture),
      slot: scope.named.get(capture.variable)!,
      fallback: capture.fallback,
      metric: capture.metric,
      failure: ends("capture", capture.isStrict) ? `the capture ${capture.variable} found nothing` : null,
    }));
    this.#awaited = (step.awaited ?? []).map((check) => compileCheck(check, scope));
    this.#firstCondition = checks.filter(({ kind }) => kind !== "condition").length;
  }

  evaluate(exchange: Exchange, sink: EvaluationSink): void {
    const receiver = sink.caller as Receiver | undefined;
    const variables = receiver?.variables ?? NO_VARIABLES;
    const response = exchange.error === null ? new ParsedResponse(exchange, sink) : null;
    const ofOutcome = this.watchesOutcome ? this.#failureOf(exchange) : null;
    const ofChecks = this.#check(0, this.#firstCondition, response, variables, sink);
    const ofCaptures = this.#capture(response, receiver, sink);
    const ofConditions = this.#check(this.#firstCondition, this.#checks.length, response, variables, sink);
    receiver?.onEvaluated(ofOutcome ?? ofChecks ?? ofCaptures ?? ofConditions);
  }

  matches(exchange: Exchange, sink: EvaluationSink): boolean {
    const variables = (sink.caller as Receiver | undefined)?.variables ?? NO_VARIABLES;
    const response = new ParsedResponse(exchange);
    return this.#awaited.every((passes) => passes(response, variables));
  }

  actualOf(check: number, exchange: Exchange): string {
    const response = new ParsedResponse(exchange);
    const actual = actualOf(this.#step.checks[check]!, response);
    return response.problem === null ? actual : `(${response.problem}) ${actual}`;
  }

  nearestOf(capture: number, exchange: Exchange): string {
    return nearestTo(this.#step.captures[capture]!.source, new ParsedResponse(exchange));
  }

  #failureOf(exchange: Exchange): string | null {
    const failOn = this.#step.failOn!;
    if (exchange.error !== null) return failOn.includes("error") ? `the request failed: ${exchange.reason()}` : null;
    return failOn.includes("status") && !this.isExpected(exchange) ? `unexpected status ${exchange.status}` : null;
  }

  #check(
    from: number,
    to: number,
    response: ParsedResponse | null,
    variables: Variables,
    sink: EvaluationSink,
  ): string | null {
    let failure: string | null = null;
    for (let i = from; i < to; i++) {
      const check = this.#checks[i]!;
      const passed = response !== null && check.passes(response, variables);
      sink.onCheck(i, passed);
      if (!passed) failure ??= check.failure;
    }
    return failure;
  }

  #capture(response: ParsedResponse | null, receiver: Receiver | undefined, sink: EvaluationSink): string | null {
    let failure: string | null = null;
    for (let i = 0; i < this.#captures.length; i++) {
      const capture = this.#captures[i]!;
      const found = response === null ? undefined : capture.find(response);
      const isUsable = capture.metric === undefined || this.#recordMetric(i, found, sink);
      let value = isUsable ? found : undefined;
      const text = boundedText(value) ?? boundedText((value = capture.fallback));
      receiver?.onValue(capture.slot, value ?? null);
      const flaw = isUsable ? TOO_LARGE : NOT_A_NUMBER;
      sink.onCapture(i, text, text !== null ? null : (found ?? null) === null ? response?.problem : flaw);
      if (text === null) failure ??= capture.failure;
    }
    return failure;
  }

  /** Returns false if the value is no number. Headers and patterns give numbers as text, and a boolean counts as 1 or 0. */
  #recordMetric(index: number, value: unknown, sink: EvaluationSink): boolean {
    const isScalar = typeof value === "string" ? value.trim() !== "" : typeof value !== "object";
    const number = isScalar ? Number(value) : Number.NaN;
    if (!Number.isFinite(number)) return false;
    sink.onMetric?.(this.captures[index]!, this.#captures[index]!.metric!, number);
    return true;
  }
}

/** Returns the part of the response that a check reads, or null if it needs neither headers nor body. */
function sourceOf(check: Check): Source | null {
  if (check.kind === "match") return check.source;
  return check.kind === "json" || check.kind === "header" || check.kind === "body" ? check : null;
}

function labelOf(check: Check): CheckLabel {
  const source = sourceOf(check);
  const isOfStatus = check.kind === "status";
  if (source?.kind === "xpath") return { name: check.name, isOfStatus, field: lastNameOf(source.path) };
  if (source?.kind !== "json") {
    const field = source?.kind === "header" ? source.header : source?.kind === "css" ? source.selector : "";
    return { name: check.name, isOfStatus, field };
  }
  const member = parseJsonPath(source.path)?.findLast((key) => typeof key === "string");
  return { name: check.name, isOfStatus, field: member ?? source.path };
}

function actualOf(check: Check, response: ParsedResponse): string {
  const { exchange } = response;
  if (check.kind === "status") {
    const code = check.grpc === undefined ? null : exchange.header("grpc-status");
    return code === null ? String(exchange.status) : (GRPC_CODES[Number(code)]?.[0] ?? code);
  }
  if (check.kind === "maxDuration") return `${(exchange.endMs - exchange.startMs).toFixed(1)} ms`;
  const source = sourceOf(check);
  // A condition check has no single actual value to show, and the variables that it reads are not available here.
  if (source === null) return "";
  const value = compileSource(source).find(response);
  if (source.kind !== "json") return value === undefined ? NO_VALUE : value === "" ? EMPTY : String(value);
  if (value === undefined) return response.json === undefined ? `${NOT_JSON} ${response.text}`.trim() : NO_VALUE;
  return boundedJson(JSON.isRawJSON(value) ? value.rawJSON : value) ?? "(too large to show)";
}

function compileStatusCheck({ anyOf, grpc }: Extract<Check, { kind: "status" }>): (exchange: Exchange) => boolean {
  if (grpc === undefined) return ({ status }) => anyOf.includes(status);
  return (exchange) =>
    anyOf.includes(exchange.status) && grpc.includes(Number(exchange.header("grpc-status") ?? Number.NaN));
}

function compileCheck(check: Check, scope: Scope): CheckTest {
  switch (check.kind) {
    case "status": {
      const matches = compileStatusCheck(check);
      return ({ exchange }) => matches(exchange);
    }
    case "json":
    case "header": {
      const { find } = compileSource(check);
      return (response) => isSameJson(find(response), check.equals);
    }
    case "body": {
      const { contains } = check;
      // Invalid UTF-8 decodes to U+FFFD, so a search for that character must use the decoded text.
      if (contains.includes("\ufffd")) return (response) => response.text.includes(contains);
      const bytes = Buffer.from(contains);
      return ({ utf8 }) => utf8.includes(bytes);
    }
    case "maxDuration":
      return ({ exchange }) => exchange.endMs - exchange.startMs <= check.maxMs;
    case "match": {
      const { find, findsMany } = compileSource(check.source);
      const test = compileMatcher(check.matcher, { isTyped: check.source.kind === "json", isMany: findsMany }, scope);
      return (response, variables) => test(find(response), variables);
    }
    case "condition": {
      const read = compileText(check.condition, scope);
      return (_, variables) => isTruthy(read(variables));
    }
  }
}

function compileCapture({ source, pick }: Capture): Finder["find"] {
  const { find } = compileSource(source, pick !== undefined);
  if (pick === undefined || pick === "all") return find;
  const index = pick === "first" ? 0 : pick === "last" ? -1 : pick;
  return (response) => {
    const found = find(response);
    if (!Array.isArray(found)) return index === "random" || index <= 0 ? found : undefined;
    return index === "random" ? randomElement(found) : found.at(index);
  };
}
