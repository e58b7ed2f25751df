// Compiles a scenario's flow once per run: its steps with their templates, checks and captures.

import { LoadswarmError } from "../../common/errors.ts";
import { Protos } from "../../plan/schema/protos.ts";
import { valid } from "../../plan/syntax/read-result.ts";
import { isHttpTarget } from "../../plan/syntax/url.ts";
import type { MessageSettings, Plan, RequestStep, Scenario } from "../../plan/types.ts";
import type { HttpOptions, PreparedRequest } from "../base/driver.ts";
import { compileEvaluation, type Evaluation } from "./checks.ts";
import { verbatim, inBody, inUrl } from "./escape.ts";
import { callOptionsOf, httpOptionsOf } from "./http-options.ts";
import { compileTemplate, type Template } from "./template.ts";
import { Scope, type Variables } from "./variables.ts";

/** The destination of a request, or "blocked" if its origin is not among the plan's targets. */
export type Destination = { readonly origin: string; readonly path: string } | "blocked";

/**
 * Alternating header names and values, or "unsendable" if a value has a character that HTTP/1.1 cannot carry, such as a
 * line break.
 */
export type RenderedHeaders = readonly string[] | "unsendable";

/** The settings that a gRPC, TCP, UDP or MQTT request uses instead of the scenario's HTTP settings. */
type ProtocolSettings = Pick<PreparedRequest, "http" | "rpc" | "expectedCodes" | "message">;

export interface CompiledRequest {
  readonly kind: "request";
  /** The index of this step among all request steps of the plan. */
  readonly step: number;
  /** The index of this step's first check among all checks of the plan. */
  readonly firstCheck: number;
  readonly method: string;
  readonly timeoutMs: number;
  readonly evaluation: Evaluation;
  /** `destination`, `headers` and `body` each render to null if their template uses a capture that failed. */
  destination(variables: Variables): Destination | null;
  headers(variables: Variables): RenderedHeaders | null;
  readonly body: Template | null;
  /** The protocol settings, or null for plain HTTP. They render to null if they use a capture that failed. */
  readonly protocol: Rendering<ProtocolSettings> | null;
  /** The prepared request if every iteration sends the same one, and otherwise null. */
  readonly constant: PreparedRequest | null;
}

export interface CompiledThink {
  readonly kind: "think";
  readonly minMs: number;
  readonly maxMs: number;
}

export interface Flow {
  /** The HTTP options for all requests of the flow, or null if the scenario sets none. */
  readonly http: HttpOptions | null;
  readonly keepsCookies: boolean;
  readonly steps: readonly (CompiledRequest | CompiledThink)[];
  readonly captureCount: number;
}

/** Compiles the flows of all scenarios of a plan, in order. Throws PLAN_INVALID for an invalid template. */
export function compileFlows(plan: Plan): Flow[] {
  let step = 0;
  let firstCheck = 0;
  const protos = plan.protos === undefined ? null : valid(Protos.read(plan.protos));
  return plan.scenarios.map((scenario) => {
    const scope = new Scope(plan, scenario);
    const http = httpOptionsOf(scenario.http, originsOf(plan.targets));
    const steps = scenario.flow.map((each) => {
      if (each.kind === "think") return each;
      const protocol = protocolOf(each, scenario, scope, protos);
      const compiled = compileRequest(plan, each, scope, step++, firstCheck, http, protocol);
      firstCheck += each.checks.length;
      return compiled;
    });
    const keepsCookies = scenario.http?.cookies === true;
    return { steps, captureCount: scope.captureCount, http, keepsCookies };
  });
}

/** Compiles the settings of a gRPC call or a message. Returns null for plain HTTP. */
function protocolOf(
  step: RequestStep,
  { http }: Scenario,
  scope: Scope,
  protos: Protos | null,
): Rendering<ProtocolSettings> | null {
  if (step.protocol === "grpc") {
    const expectedCodes = step.checks.find((check) => check.kind === "status")?.grpc;
    return always({ rpc: valid(protos!.find(step.grpc)), http: callOptionsOf(http), expectedCodes });
  }
  return step.protocol === "http" ? null : compileMessage(step.message, scope);
}

function compileMessage(message: MessageSettings, scope: Scope): Rendering<ProtocolSettings> {
  const { mqtt } = message;
  if (mqtt === undefined) return always({ message });
  const { qos, retain, ...texts } = mqtt;
  const templates = Object.entries(texts).map(([key, text]) => [key, compileTemplate(text, scope, verbatim)] as const);
  if (templates.every(([, template]) => template.constant !== null)) return always({ message });
  return dynamic((variables) => {
    const rendered = templates.map(([key, template]) => [key, template.render(variables)] as const);
    if (rendered.some(([, text]) => text === null)) return null;
    return { message: { ...message, mqtt: { qos, retain, ...(Object.fromEntries(rendered) as typeof texts) } } };
  });
}

function originsOf(targets: readonly string[]): ReadonlySet<string> {
  return new Set(targets.filter(isHttpTarget).map((target) => new URL(target).origin));
}

function compileRequest(
  plan: Plan,
  source: RequestStep,
  scope: Scope,
  step: number,
  firstCheck: number,
  http: HttpOptions | null,
  protocol: Rendering<ProtocolSettings> | null,
): CompiledRequest {
  const { method, timeoutMs } = source;
  const evaluation = compileEvaluation(source, scope);
  // The URL of a message is the whole target, with no path.
  const destination = !("message" in source)
    ? compileDestination(source.url, scope, plan.targets)
    : always({ origin: source.url, path: "" });
  const headers = compileHeaders(source.headers, scope);
  const body =
    source.body === null ? null : compileTemplate(source.body, scope, inBody(source.bodyFormat ?? "text", source.body));
  const request = {
    kind: "request" as const,
    step,
    firstCheck,
    method,
    timeoutMs,
    evaluation,
    destination,
    headers,
    body,
    protocol,
  };
  const isConstant =
    destination.constant !== null &&
    headers.constant !== null &&
    (body === null || body.constant !== null) &&
    protocol?.constant !== null;
  const settings = protocol?.constant ?? (http === null ? null : { http });
  return {
    ...request,
    constant: isConstant ? constantOf(request, destination.constant, headers.constant, settings) : null,
  };
}

function constantOf(
  request: Omit<CompiledRequest, "constant">,
  destination: Destination,
  headers: RenderedHeaders,
  settings: ProtocolSettings | null,
): PreparedRequest | null {
  if (destination === "blocked" || headers === "unsendable") return null;
  const { method, timeoutMs, evaluation } = request;
  const { needsBody: keepBody, needsHeaders: keepHeaders } = evaluation;
  const body = request.body?.constant ?? null;
  const prepared: PreparedRequest = {
    method,
    ...destination,
    headers,
    body,
    timeoutMs,
    keepBody,
    keepHeaders: keepHeaders,
    step: request,
  };
  return settings === null ? prepared : { ...prepared, ...settings };
}

/** Matches a path that can be sent unchanged, because it has no fragment, space or backslash for URL to interpret. */
const PLAIN_PATH = /^\/[!-"$-[\]-~]*$/;

/** A function that renders a value from the variables. `constant` holds the result if it does not depend on them. */
type Rendering<T> = ((variables: Variables) => T | null) & { readonly constant: T | null };

function always<T>(constant: T): Rendering<T> {
  return Object.assign(() => constant, { constant });
}

function dynamic<T>(render: (variables: Variables) => T | null): Rendering<T> {
  return Object.assign(render, { constant: null });
}

function compileDestination(source: string, scope: Scope, targets: readonly string[]): Rendering<Destination> {
  const origins = originsOf(targets);
  const [base] = origins;
  if (base === undefined) throw new LoadswarmError("PLAN_INVALID", "plan has no target", "Add `target`.");
  const url = compileTemplate(source, scope, inUrl);
  // A URL written as a path stays a path. It is appended to the base rather than resolved, so a value that turns it
  // into `//host` cannot change the origin.
  const isPath = /^\/(?![/\\])/.test(source);
  const locate = (text: string): Destination => {
    if (isPath && PLAIN_PATH.test(text)) return { origin: base, path: text };
    const parsed = isPath ? URL.parse(base + text) : URL.parse(text, base);
    // A template must not send a request to an origin that the plan does not list as a target.
    if (parsed === null || !origins.has(parsed.origin)) return "blocked";
    return { origin: parsed.origin, path: parsed.pathname + parsed.search };
  };
  if (url.constant !== null) return always(locate(url.constant));
  return dynamic((variables) => {
    const text = url.render(variables);
    return text === null ? null : locate(text);
  });
}

/**
 * Matches characters that a header value may not contain (RFC 9110, 5.5). A line break would start another header or
 * another request.
 */
const UNSENDABLE = /[^\t\x20-\x7e\x80-\xff]/;

function compileHeaders(headers: RequestStep["headers"], scope: Scope): Rendering<RenderedHeaders> {
  const templates = Object.entries(headers).map(
    ([name, value]) => [name, compileTemplate(value, scope, verbatim)] as const,
  );
  if (templates.every(([, value]) => value.constant !== null)) {
    const constant = templates.flatMap(([name, value]) => [name, value.constant!]);
    return always(templates.some(([, value]) => UNSENDABLE.test(value.constant!)) ? "unsendable" : constant);
  }
  return dynamic((variables) => {
    let sendable = true;
    const rendered: string[] = [];
    for (const [name, template] of templates) {
      const value = template.render(variables);
      if (value === null) return null;
      if (UNSENDABLE.test(value)) sendable = false;
      rendered.push(name, value);
    }
    return sendable ? rendered : "unsendable";
  });
}
