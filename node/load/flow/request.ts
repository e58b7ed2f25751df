// Compiles the templates of a request step once per run, and renders them for each request.

import { LoadswarmError } from "../../common/errors.ts";
import type { RequestStep } from "../../plan/types.ts";
import type { Cookies, PreparedRequest } from "../base/driver.ts";
import { type CompileContext, type CompiledSettings, type ProtocolSettings, rowOf } from "../protocols/table.ts";
import type { Evaluation } from "../session/evaluation.ts";
import type { Unsendable } from "../session/session.ts";
import { compileEvaluation } from "./checks.ts";
import { inBody, inUrl, verbatim } from "./escape.ts";
import { compileTemplate, type Template } from "./template.ts";
import type { Reader, Readers, Scope, Variables } from "./variables.ts";

export interface RequestContext extends CompileContext {
  readonly scope: Scope;
  /** Relative URLs lead to this origin. It is undefined if the plan has no HTTP target. */
  readonly base: string | undefined;
}

interface Destination {
  readonly origin: string;
  readonly path: string;
}

/** Returns a value, or null if a template needs a variable that has no value. */
type Rendering<T> = (variables: Variables) => T | null;

const NO_VARIABLES: Variables = { k: 0, row: 0, vu: 0, run: "", captures: [] };

export class CompiledRequest {
  readonly kind = "request";
  readonly step: RequestStep;
  readonly evaluation: Evaluation;
  /** These are the places of the step's captures in `Variables.captures`. */
  readonly captureSlots: readonly number[];
  readonly tags: readonly (readonly [name: string, value: Template])[];
  readonly usesCookies: boolean;
  /** This is the result of `prepare` if it is the same in every iteration, and otherwise null. */
  readonly constant: PreparedRequest | Unsendable | null;
  readonly preload: CompiledSettings["preload"];
  /** These are the protocol's settings if they contain no variable, and otherwise null. */
  readonly #constantSettings: ProtocolSettings | null;
  readonly #destination: Rendering<Destination>;
  readonly #headers: Rendering<readonly string[] | Unsendable>;
  readonly #body: Template | null;
  readonly #settings: Rendering<ProtocolSettings>;
  /** These are the variables that the request uses, each with the failure that its absence causes. */
  readonly #needs: (readonly [Reader, Unsendable])[] = [];

  constructor(step: RequestStep, context: RequestContext) {
    const { scope, scenario, base } = context;
    const row = rowOf(step.protocol);
    const readers: Readers = { reader: (variable) => this.#need(variable, scope.reader(variable)) };
    this.step = step;
    this.evaluation = compileEvaluation(step);
    this.captureSlots = step.captures.map(({ variable }) => scope.captureIndex(variable));
    this.tags = Object.entries(step.tags ?? {}).map(([name, text]) => [name, compileTemplate(text, scope, verbatim)]);
    this.usesCookies = row.usesCookies && scenario.http?.cookies === true;
    const settings = row.compile(step, context);
    this.preload = settings.preload;
    this.#settings = compileSettings(settings, readers);
    this.#constantSettings = this.#needs.length === 0 ? this.#settings(NO_VARIABLES) : null;
    this.#destination = row.hasHttpUrl ? compileUrl(step.url, readers, base) : always({ origin: step.url, path: "" });
    this.#headers = compileHeaders(step.headers, readers);
    const { body, bodyFormat = "text" } = step;
    this.#body = body === null ? null : compileTemplate(body, readers, inBody(bodyFormat, body));
    this.constant = this.#needs.length === 0 && !this.usesCookies ? this.prepare(NO_VARIABLES) : null;
  }

  /** Renders the request. The session checks whether its origin is a target of the plan. */
  prepare(variables: Variables, cookies?: Cookies): PreparedRequest | Unsendable {
    const destination = this.#destination(variables);
    const headers = this.#headers(variables);
    const body = this.#body === null ? null : this.#body.render(variables);
    const settings = this.#constantSettings ?? this.#settings(variables);
    if (destination === null || headers === null || settings === null || (body === null && this.#body !== null))
      return this.#missing(variables);
    if ("reason" in headers) return headers;
    // All requests have the same fields in the same order, so that the drivers see objects of one shape.
    return {
      method: this.step.method,
      origin: destination.origin,
      path: destination.path,
      headers,
      body,
      timeoutMs: this.step.timeoutMs,
      keepBody: this.evaluation.needsBody,
      keepHeaders: this.evaluation.needsHeaders,
      step: this,
      http: settings.http,
      cookies,
      rpc: settings.rpc,
      expectedCodes: settings.expectedCodes,
      message: settings.message,
    } as PreparedRequest;
  }

  #need(variable: string, reader: Reader | null): Reader | null {
    if (reader !== null)
      this.#needs.push([reader, { kind: "capture", reason: `not sent: {{ ${variable} }} has no value` }]);
    return reader;
  }

  #missing(variables: Variables): Unsendable {
    return this.#needs.find(([read]) => read(variables) === null)![1];
  }
}

function always<T>(constant: T): Rendering<T> {
  return () => constant;
}

function compileSettings(
  { templates = {}, settingsOf }: CompiledSettings,
  readers: Readers,
): Rendering<ProtocolSettings> {
  const compiled = Object.entries(templates).map(
    ([key, text]) => [key, compileTemplate(text, readers, verbatim)] as const,
  );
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

/** Matches a path that can be sent unchanged, because it has no fragment, space or backslash for URL to interpret. */
const PLAIN_PATH = /^\/[!-"$-[\]-~]*$/;

/** An invalid URL gets the origin that `URL` gives to all that are not web URLs, which is never a target. */
const NOWHERE: Destination = { origin: "null", path: "" };

function compileUrl(source: string, readers: Readers, base: string | undefined): Rendering<Destination> {
  if (base === undefined) throw new LoadswarmError("PLAN_INVALID", "plan has no target", "Add `target`.");
  const url = compileTemplate(source, readers, inUrl);
  // A URL written as a path stays a path. It is appended to the base rather than resolved, so a value that turns it
  // into `//host` cannot change the origin.
  const isPath = /^\/(?![/\\])/.test(source);
  const locate = (text: string): Destination => {
    if (isPath && PLAIN_PATH.test(text)) return { origin: base, path: text };
    const parsed = isPath ? URL.parse(base + text) : URL.parse(text, base);
    return parsed === null ? NOWHERE : { origin: parsed.origin, path: parsed.pathname + parsed.search };
  };
  if (url.constant !== null) return always(locate(url.constant));
  return (variables) => {
    const text = url.render(variables);
    return text === null ? null : locate(text);
  };
}

/**
 * Matches characters that a header value may not contain (RFC 9110, 5.5). A line break would start another header or
 * another request.
 */
const FORBIDDEN = /[^\t\x20-\x7e\x80-\xff]/;

/** The rendered headers are alternating names and values. */
function compileHeaders(headers: RequestStep["headers"], readers: Readers): Rendering<readonly string[] | Unsendable> {
  const templates = Object.entries(headers).map(([name, text]) => ({
    name,
    template: compileTemplate(text, readers, verbatim),
    failure: { kind: "other", reason: `not sent: header ${name} has a character that HTTP forbids` } as const,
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
