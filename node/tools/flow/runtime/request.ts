// Compiles the templates of a request step once per run, and renders them for each request.

import { createRequire } from "node:module";
import { LoadswarmError } from "../../../common/errors.ts";
import { REASON } from "../../../common/reasons.ts";
import type { RunInputs } from "../../../engine/resources.ts";
import { type Evaluation, NO_EVALUATION } from "../../../engine/session/evaluation.ts";
import type { Unsendable } from "../../../engine/session/session.ts";
import type { Network } from "../../../net/network.ts";
import { escapeCookie, inBody, inUrl, verbatim } from "../../../plan/syntax/escape.ts";
import type { RequestStep } from "../../../plan/types.ts";
import type { Cookies, PreparedRequest } from "../../../protocols/contract/driver.ts";
import type { Body } from "../../../protocols/contract/request-body.ts";
import { httpOptionsOf, settingsOf } from "../../../protocols/http-options.ts";
import type { Finish } from "../../../protocols/http/sent-body.ts";
import { siteUrlOf } from "../../../protocols/http/virtual-host.ts";
import { type CompileContext, type CompiledSettings, type ProtocolSettings, rowOf } from "../../../protocols/table.ts";
import { type Expectation, expectationOf } from "./checks/expectation.ts";
import type { CompiledPayload, PayloadContext } from "./payload.ts";
import { compileQuery } from "./values/query.ts";
import { type Compile, compileTemplate, type Template } from "./values/template.ts";
import { NO_VARIABLES, type Scope, type Variables } from "./values/variables.ts";

// The code for checks and payloads is loaded lazily, so that a plain request starts sooner.
const require = createRequire(import.meta.url);

export interface RequestContext extends CompileContext {
  readonly scope: Scope;
  /** The origin that relative URLs are resolved against. Undefined if the plan has no HTTP target. */
  readonly base: string | undefined;
  readonly origins: ReadonlySet<string>;
  readonly files: RunInputs["files"];
  readonly network: Network | undefined;
  /** Returns network settings with the iteration's client certificate. Set only if the certificate is a template. */
  readonly identityOf?: ((variables: Variables) => Network) | undefined;
}

interface Destination {
  readonly origin: string;
  readonly path: string;
}

/** Returns a value, or null if a template needs a variable that has no value. */
type Rendering<T> = (variables: Variables) => T | null;

export class CompiledRequest {
  readonly kind = "request";
  readonly step: RequestStep;
  readonly evaluation: Evaluation;
  readonly tags: readonly (readonly [name: string, value: Template])[];
  readonly usesCookies: boolean;
  /** True if the step or its driver stores cookies, and so needs a jar even if there is no cookie to send yet. */
  readonly needsJar: boolean;
  /** True if the iteration fails when the request cannot be sent. */
  readonly failsIfUnsent: boolean;
  /** The result of `prepare` without cookies if it is the same in every iteration, and otherwise null. */
  readonly constant: PreparedRequest | Unsendable | null;
  readonly preload: CompiledSettings["preload"];
  /** The protocol's settings if they contain no variable, and otherwise null. */
  readonly #constantSettings: ProtocolSettings | null;
  readonly #destination: Rendering<Destination>;
  readonly #headers: Rendering<readonly string[] | Unsendable>;
  readonly #body: Rendering<Body | Unsendable> | null;
  /** Renders the step's `cookies` as `set-cookie` values. */
  readonly #cookies: Rendering<readonly string[]> | null;
  readonly #settings: Rendering<ProtocolSettings>;
  readonly #network: Network | undefined;
  readonly #identityOf: RequestContext["identityOf"];
  readonly #isHttp: boolean;
  /** True if the step has a `cookie` header, and its scenario has not asked for the jar's cookies to follow all of that. */
  readonly #hasOwnCookies: boolean;
  readonly #finish: Finish<Variables> | null;
  /** The request's templates that are not constant. */
  readonly #needs: Template[] = [];

  constructor(step: RequestStep, context: RequestContext) {
    const { scope, scenario, files } = context;
    const row = rowOf(step.protocol);
    const compile: Compile = (text, escapes) => {
      const template = compileTemplate(text, scope, escapes);
      if (template.constant === null) this.#needs.push(template);
      return template;
    };
    this.step = step;
    this.evaluation = evaluationOf(step, scope, expectationOf(step, scenario));
    this.tags = Object.entries(step.tags ?? {}).map(([name, text]) => [name, compileTemplate(text, scope, verbatim)]);
    this.usesCookies = row.usesCookies && scenario.http?.cookies !== false;
    this.failsIfUnsent = step.failOn !== undefined;
    this.#network = context.network;
    this.#identityOf = context.identityOf;
    this.#isHttp = step.protocol === "http";
    const settings = row.compile(step, withOwnRedirects(step, context));
    this.preload = settings.preload;
    this.#settings = compileSettings(settings, compile);
    this.#constantSettings = this.#needs.length === 0 ? this.#settings(NO_VARIABLES) : null;
    this.#destination = row.hasHttpUrl ? compileUrl(step, compile, context) : always({ origin: step.url, path: "" });
    const { body, bodyFormat = "text", headers } = step;
    this.#hasOwnCookies = scenario.http?.cookies === undefined && Object.keys(headers).some(isCookieHeader);
    const payload = payloadOf(step, { files, template: compile });
    const contentType = payload?.contentType;
    this.#headers = compileHeaders(
      contentType === undefined ? headers : { ...headers, "content-type": contentType },
      compile,
    );
    if (step.textBody !== undefined)
      this.#body = (require("./text-body.ts") as typeof import("./text-body.ts")).compileTextBody(step, compile, scope);
    else this.#body = body === null ? (payload?.render ?? null) : compile(body, inBody(bodyFormat, body)).render;
    this.#cookies = step.cookies === undefined ? null : compileCookies(step.cookies, compile);
    this.#finish = finishOf(step, compile);
    const follows = step.protocol === "http" && (step.redirects ?? scenario.http?.redirects ?? 0) > 0;
    this.needsJar = this.usesCookies && (!this.#isHttp || follows || this.#cookies !== null || this.#finish !== null);
    const isConstant = this.#needs.length === 0 && this.#identityOf === undefined;
    this.constant = isConstant ? this.prepare(NO_VARIABLES) : null;
  }

  /** Renders the request. The session checks whether its origin is a target of the plan. */
  prepare(variables: Variables, cookies?: Cookies): PreparedRequest | Unsendable {
    const destination = this.#destination(variables);
    const headers = this.#headers(variables);
    const body = this.#body === null ? null : this.#body(variables);
    const settings = this.#constantSettings ?? this.#settings(variables);
    if (destination === null || headers === null || settings === null || (body === null && this.#body !== null))
      return this.#missing(variables);
    if ("reason" in headers) return headers;
    if (typeof body === "object" && body !== null && "reason" in body) return body;
    if (this.#cookies !== null) {
      const values = this.#cookies(variables);
      if (values === null) return this.#missing(variables);
      if (destination.origin !== NOWHERE.origin) cookies?.store(siteUrlOf({ ...destination, headers }), values);
    }
    // All requests have the same fields in the same order, so that the drivers see objects of one shape.
    const request = {
      method: this.step.method,
      origin: destination.origin,
      path: destination.path,
      headers,
      body,
      timeoutMs: this.step.timeoutMs,
      keepBody: this.evaluation.needsBody,
      borrowsBody: this.#isHttp,
      step: this,
      http: settings.http,
      cookies: cookies && this.#hasOwnCookies ? besideOwn(cookies, headers) : cookies,
      network: this.#identityOf === undefined ? this.#network : this.#identityOf(variables),
      rpc: settings.rpc,
      expectedCodes: settings.expectedCodes,
      message: settings.message,
    } as PreparedRequest;
    return this.#finish === null ? request : (this.#finish(request, variables) ?? this.#missing(variables));
  }

  /** Returns the error for a placeholder without a value. It cannot be named if it is random and now has a value. */
  #missing(variables: Variables): Unsendable {
    const source = this.#needs.map((template) => template.missing(variables)).find((each) => each !== null);
    return {
      kind: "capture",
      reason: `not sent: ${source === undefined ? "an expression" : `{{ ${source} }}`} has no value`,
    };
  }
}

const isCookieHeader = (name: string): boolean => name.toLowerCase() === "cookie";

/** Returns the jar without the cookies that `headers` has too. A target might take its own, and so serve another user. */
function besideOwn(jar: Cookies, headers: readonly string[]): Cookies {
  const nameOf = (pair: string): string => pair.split("=", 1)[0]!.trim();
  const own = headers[headers.findIndex((name, i) => i % 2 === 0 && isCookieHeader(name)) + 1]!.split(";").map(nameOf);
  const isOther = (pair: string): boolean => !own.includes(nameOf(pair));
  return {
    headerFor: (url) => jar.headerFor(url)?.split("; ").filter(isOther).join("; ") || null,
    store: (url, values) => jar.store(url, values),
  };
}

function evaluationOf(step: RequestStep, scope: Scope, usual: Expectation): Evaluation {
  if (step.checks.length + step.captures.length === 0 && (step.failOn ?? step.awaited) === undefined)
    return { ...NO_EVALUATION, ...usual };
  const { StepEvaluation } = require("./checks/checks.ts") as typeof import("./checks/checks.ts");
  return new StepEvaluation(step, scope, usual);
}

function payloadOf({ payload }: RequestStep, context: PayloadContext): CompiledPayload | null {
  if (payload === undefined) return null;
  return (require("./payload.ts") as typeof import("./payload.ts")).compilePayload(payload, context);
}

function finishOf(step: RequestStep, compile: Compile): Finish<Variables> | null {
  if (step.protocol !== "http" || step.bodyOptions === undefined) return null;
  const { compileSentBody } =
    require("../../../protocols/http/sent-body.ts") as typeof import("../../../protocols/http/sent-body.ts");
  return compileSentBody(step.bodyOptions, (text) => compile(text, verbatim));
}

function withOwnRedirects(step: RequestStep, context: RequestContext): CompileContext {
  if (step.protocol !== "http" || step.redirects === undefined) return context;
  return {
    ...context,
    http: httpOptionsOf({ ...settingsOf(context.scenario), redirects: step.redirects }, context.origins),
  };
}

function always<T>(constant: T): Rendering<T> {
  return () => constant;
}

function compileSettings(
  { templates = {}, settingsOf }: CompiledSettings,
  compile: Compile,
): Rendering<ProtocolSettings> {
  const compiled = Object.entries(templates).map(([key, text]) => [key, compile(text, verbatim)] as const);
  return (variables) => {
    const rendered: Record<string, string> = {};
    for (const [key, template] of compiled) {
      const text = template.render(variables);
      if (text === null) return null;
      rendered[key] = text;
    }
    return settingsOf(rendered);
  };
}

function compileCookies(cookies: NonNullable<RequestStep["cookies"]>, compile: Compile): Rendering<readonly string[]> {
  const compiled = cookies.map((cookie) => ({ ...cookie, value: compile(cookie.value, verbatim) }));
  return (variables) => {
    const rendered = compiled.map(({ name, value, path }) => {
      const text = value.render(variables);
      return text === null ? null : `${name}=${escapeCookie(text)}; Path=${path}`;
    });
    return rendered.every((each) => each !== null) ? rendered : null;
  };
}

/** Matches a path that can be sent unchanged. It has no fragment, space or backslash, which `URL` would rewrite. */
const PLAIN_PATH = /^\/[!-"$-[\]-~]*$/;

/** The destination of an invalid URL. `URL` gives non-web URLs the origin "null", which never matches a target. */
const NOWHERE: Destination = { origin: "null", path: "" };

function compileUrl(
  { url: source, query }: RequestStep,
  compile: Compile,
  { base, scope }: RequestContext,
): Rendering<Destination> {
  const url = compile(source, inUrl);
  // If the plan writes the URL as a path, it is appended to `base` instead of being resolved against it. That way a
  // variable that turns the path into `//host` cannot change the origin.
  const isPath = /^\/(?![/\\])/.test(source);
  if (isPath && base === undefined) throw new LoadswarmError("PLAN_INVALID", "plan has no target", "Add `target`.");
  const locate = (text: string): Destination => {
    if (isPath && PLAIN_PATH.test(text)) return { origin: base!, path: text };
    const parsed = isPath ? URL.parse(base + text) : URL.parse(text, base);
    return parsed === null ? NOWHERE : { origin: parsed.origin, path: parsed.pathname + parsed.search };
  };
  const parameters = query === undefined ? null : compileQuery(query, compile, scope);
  const render: Rendering<Destination> = (variables) => {
    const text = url.render(variables);
    if (text === null || parameters === null) return text === null ? null : locate(text);
    const added = parameters.render(variables);
    return added === null ? null : locate(withQuery(text, added));
  };
  return url.constant !== null && parameters?.constant !== null ? always(render(NO_VARIABLES)!) : render;
}

/** Appends a query to a URL. The URL must be rendered first, because a variable in it may add a `?` or a `#`. */
function withQuery(url: string, query: string): string {
  const [start] = url.split("#", 1) as [string];
  if (query === "") return start;
  return start + (!start.includes("?") ? "?" : /[?&]$/.test(start) ? "" : "&") + query;
}

/**
 * Matches characters that a header value may not contain (RFC 9110, 5.5). A line break would start another header or
 * another request.
 */
const FORBIDDEN = /[^\t\x20-\x7e\x80-\xff]/;

/** The rendered headers are alternating names and values. */
function compileHeaders(headers: RequestStep["headers"], compile: Compile): Rendering<readonly string[] | Unsendable> {
  const templates = Object.entries(headers).map(([name, text]) => ({
    name,
    template: compile(text, verbatim),
    failure: { kind: "other", reason: `not sent: header ${name} ${REASON.forbiddenCharacter}` } as const,
  }));
  const render: Rendering<readonly string[] | Unsendable> = (variables) => {
    let unsendable: Unsendable | null = null;
    const rendered: string[] = [];
    for (const { name, template, failure } of templates) {
      const value = template.render(variables);
      if (value === null) return null;
      if (FORBIDDEN.test(value)) unsendable ??= failure;
      rendered.push(name, value);
    }
    return unsendable ?? rendered;
  };
  return templates.every(({ template }) => template.constant !== null) ? always(render(NO_VARIABLES)!) : render;
}
