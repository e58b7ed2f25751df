// What one iteration of a scenario does, compiled once per run: its steps with their templates, checks and captures.

import { LoadswarmError } from "../../common/errors.ts";
import { Protos } from "../../plan/schema/protos.ts";
import { valid } from "../../plan/syntax/read-result.ts";
import { isHttpTarget } from "../../plan/syntax/url.ts";
import type { HttpSettings, MessageSettings, Plan, RequestStep, Scenario } from "../../plan/types.ts";
import type { HttpOptions, PreparedRequest } from "../base/driver.ts";
import { compileEvaluation, type Evaluation } from "./checks.ts";
import { asItIs, inBody, inUrl } from "./escape.ts";
import { compileTemplate, type Template } from "./template.ts";
import { Scope, type Variables } from "./variables.ts";

/** Where a request goes; "blocked" if the plan does not list that origin among its targets. */
export type Destination = { readonly origin: string; readonly path: string } | "blocked";

/** Names and values in turn; "unsendable" if a value holds what HTTP/1.1 cannot carry, such as a line break. */
export type RenderedHeaders = readonly string[] | "unsendable";

/** What a request of another protocol than HTTP has instead of the scenario's settings. */
type OfProtocol = Pick<PreparedRequest, "http" | "rpc" | "message">;

export interface CompiledRequest {
  readonly kind: "http";
  /** Index over all HTTP steps of the plan. */
  readonly step: number;
  /** Index over all checks of the plan, of the first one of this step. */
  readonly firstCheck: number;
  readonly method: string;
  readonly timeoutMs: number;
  readonly evaluation: Evaluation;
  /** Each of them gives null if it names a capture that failed. */
  destination(variables: Variables): Destination | null;
  headers(variables: Variables): RenderedHeaders | null;
  readonly body: Template | null;
  /** Null for HTTP; it gives null if it names a capture that failed. */
  readonly protocol: Rendering<OfProtocol> | null;
  /** The request itself, if every iteration sends the same. */
  readonly constant: PreparedRequest | null;
}

export interface CompiledThink {
  readonly kind: "think";
  readonly minMs: number;
  readonly maxMs: number;
}

export interface Flow {
  /** Of all its requests; null if the scenario says nothing. */
  readonly http: HttpOptions | null;
  readonly keepsCookies: boolean;
  readonly steps: readonly (CompiledRequest | CompiledThink)[];
  readonly captureCount: number;
}

/** Flows of all scenarios of a plan, in order. Throws PLAN_INVALID for a template that cannot work. */
export function compileFlows(plan: Plan): Flow[] {
  let step = 0;
  let firstCheck = 0;
  const protos = plan.protos === undefined ? null : valid(Protos.read(plan.protos));
  return plan.scenarios.map((scenario) => {
    const scope = new Scope(plan, scenario);
    const http = httpOptionsOf(scenario.http, plan.targets);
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

function httpOptionsOf(settings: HttpSettings | undefined, targets: readonly string[]): HttpOptions | null {
  if (settings === undefined) return null;
  const { cookies: _, redirects: most = 0, ...options } = settings;
  return most === 0 ? options : { ...options, redirects: { most, origins: originsOf(targets) } };
}

/** Null for HTTP. */
function protocolOf(
  { grpc, message }: RequestStep,
  { http }: Scenario,
  scope: Scope,
  protos: Protos | null,
): Rendering<OfProtocol> | null {
  if (grpc !== undefined) return always({ rpc: valid(protos!.find(grpc)), http: callOptionsOf(http) });
  return message === undefined ? null : compileMessage(message, scope);
}

/** Calls always go over HTTP/2 and by our own client; where to, and how, is the scenario's. */
function callOptionsOf({ streams, close }: HttpSettings = {}): HttpOptions {
  return { version: 2, ...(streams === undefined ? {} : { streams }), ...(close === undefined ? {} : { close }) };
}

function compileMessage(message: MessageSettings, scope: Scope): Rendering<OfProtocol> {
  const { mqtt } = message;
  if (mqtt === undefined) return always({ message });
  const { qos, retain, ...texts } = mqtt;
  const templates = Object.entries(texts).map(([key, text]) => [key, compileTemplate(text, scope, asItIs)] as const);
  if (templates.every(([, template]) => template.constant !== null)) return always({ message });
  return depending((variables) => {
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
  protocol: Rendering<OfProtocol> | null,
): CompiledRequest {
  const { method, timeoutMs } = source;
  const evaluation = compileEvaluation(source, scope);
  // A message goes to a target as a whole.
  const destination =
    source.message === undefined
      ? compileDestination(source.url, scope, plan.targets)
      : always({ origin: source.url, path: "" });
  const headers = compileHeaders(source.headers, scope);
  const body = source.body === null ? null : compileTemplate(source.body, scope, inBody(source.bodyFormat ?? "text"));
  const request = {
    kind: "http" as const,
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
  settings: OfProtocol | null,
): PreparedRequest | null {
  if (destination === "blocked" || headers === "unsendable") return null;
  const { method, timeoutMs, evaluation } = request;
  const { needsBody: keepBody, needsHead: keepHead } = evaluation;
  const body = request.body?.constant ?? null;
  const prepared = { method, ...destination, headers, body, timeoutMs, keepBody, keepHead, step: request };
  return settings === null ? prepared : { ...prepared, ...settings };
}

/** A path that goes on the wire as it is: no fragment, space or backslash for URL to interpret. */
const PLAIN_PATH = /^\/[!-"$-[\]-~]*$/;

/** A function of the variables; what it gives, if they do not matter. */
type Rendering<T> = ((variables: Variables) => T | null) & { readonly constant: T | null };

function always<T>(constant: T): Rendering<T> {
  return Object.assign(() => constant, { constant });
}

function depending<T>(render: (variables: Variables) => T | null): Rendering<T> {
  return Object.assign(render, { constant: null });
}

function compileDestination(source: string, scope: Scope, targets: readonly string[]): Rendering<Destination> {
  const origins = originsOf(targets);
  const [base] = origins;
  if (base === undefined) throw new LoadswarmError("PLAN_INVALID", "plan has no target", "Add `target`.");
  const url = compileTemplate(source, scope, inUrl);
  // Written as a path, it stays one: a value that makes `//host` of it leads nowhere else, since it is never resolved.
  const isPath = /^\/(?![/\\])/.test(source);
  const locate = (text: string): Destination => {
    if (isPath && PLAIN_PATH.test(text)) return { origin: base, path: text };
    const parsed = isPath ? URL.parse(base + text) : URL.parse(text, base);
    // A template may not lead a request away from what the plan says it touches.
    if (parsed === null || !origins.has(parsed.origin)) return "blocked";
    return { origin: parsed.origin, path: parsed.pathname + parsed.search };
  };
  if (url.constant !== null) return always(locate(url.constant));
  return depending((variables) => {
    const text = url.render(variables);
    return text === null ? null : locate(text);
  });
}

/** What no field value may hold (RFC 9110, 5.5): a line break would begin another header, or another request. */
const UNSENDABLE = /[^\t\x20-\x7e\x80-\xff]/;

function compileHeaders(headers: RequestStep["headers"], scope: Scope): Rendering<RenderedHeaders> {
  const templates = Object.entries(headers).map(
    ([name, value]) => [name, compileTemplate(value, scope, asItIs)] as const,
  );
  if (templates.every(([, value]) => value.constant !== null)) {
    const constant = templates.flatMap(([name, value]) => [name, value.constant!]);
    return always(templates.some(([, value]) => UNSENDABLE.test(value.constant!)) ? "unsendable" : constant);
  }
  return depending((variables) => {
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
