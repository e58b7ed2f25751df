// Converts one request of an Artillery flow to the steps of a plan.

import { extname } from "node:path";
import { isTransportHeader, mediaTypeOf } from "../../../loader/convert/http.ts";
import { filled, literal } from "../../../loader/convert/plan-text.ts";
import { ARTILLERY_ENDPOINT } from "../../../metrics/series/artillery.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";
import { REQUEST_OPTIONS } from "../plan/client-options.ts";
import { closesConnection, endpointName } from "../plan/names.ts";
import { type Values, listOf, mapOf, numberOf, quoted } from "../plan/values.ts";
import { capturesOf } from "./captures.ts";
import { checkRequestOptions } from "./client-options.ts";
import { conditionOf } from "./conditions.ts";
import type { FlowContext, Section, Settings } from "./context.ts";
import { Expectations } from "./expect.ts";
import type { Place } from "./notes.ts";
import type { Scope } from "./scope.ts";
import {
  expressionOf,
  field,
  formField,
  hasTemplate,
  jsonValue,
  presentOf,
  refuseSetting,
  setting,
  template,
} from "./templates.ts";

export const HOOKS = ["beforeRequest", "afterResponse", "beforeScenario", "afterScenario", "onError"];
/** In Artillery, a network error or a failed capture ends the virtual user, but an HTTP error status does not. */
export const FAIL_ON = ["error", "capture"];
export const REQUEST_KEYS = [
  ..."url uri name headers json body form formData qs cookie auth capture match expect gzip".split(" "),
  ..."followRedirect maxRedirects ifTrue probability timeout allowGetBody setContentLengthHeader".split(" "),
  ...HOOKS,
  ...REQUEST_OPTIONS,
];
/** Headers that an Artillery file can send only when it runs as a script. A plan may not set them. */
const OF_A_SCRIPT = /^(?:te|trailer|keep-alive|proxy-connection|expect|upgrade|http2-settings)$/i;
const MAX_NAME_LENGTH = 190;

export function refuseHooks(options: Values, at: Place): void {
  for (const hook of HOOKS) if (listOf(options[hook]).length > 0) at.below(hook).refuseCall();
}

/**
 * Converts a request. A plan must name its files in advance. So if a variable chooses the file to upload, the request
 * becomes one conditional step for each value of the variable.
 */
export function requestOf(method: string, written: unknown, context: FlowContext, at: Place): Values[] {
  const options: Values = isMap(written) ? written : { url: written };
  const parts = Object.entries(mapOf(options["formData"]));
  const name = parts.map(([, part]) => /\{\{\s*(\w+)\s*\}\}/.exec(String(mapOf(part)["fromFile"]))?.[1]).find(Boolean);
  const choices = new Set(name === undefined ? [] : listOf(context.settings.variables[name]).map(String));
  if (choices.size === 0 || hasTemplate([...choices])) return stepsOf(method, options, context, at);
  const placeholder = new RegExp(String.raw`\{\{\s*${name}\s*\}\}`, "g");
  return Array.from(choices, (choice) => {
    const chosen = parts.map(([key, part]) => {
      const { fromFile } = mapOf(part);
      return [
        key,
        typeof fromFile === "string" ? { ...mapOf(part), fromFile: fromFile.replace(placeholder, () => choice) } : part,
      ];
    });
    const flow = requestOf(method, { ...options, formData: Object.fromEntries(chosen) }, context, at);
    return at.gives({ if: `${context.scope.get(name!)!.expression} == ${quoted(choice)}`, flow });
  });
}

function stepsOf(method: string, options: Values, context: FlowContext, at: Place): Values[] {
  const { scope, settings } = context;
  const { ifTrue, probability, followRedirect, maxRedirects } = options;
  at.noteOthers(options, REQUEST_KEYS);
  checkRequestOptions(options, at);
  refuseHooks(options, at);
  const hasBody = ["json", "body", "form", "formData"].some((key) => options[key]);
  if (hasBody && (method === "head" || (method === "get" && !options["allowGetBody"])))
    at.noteForPlan("has a body, with which Artillery does not send it; a GET needs allowGetBody: true");
  const condition = ifTrue === undefined ? null : conditionOf(ifTrue, scope, at.below("ifTrue"));
  const { url, before } = withTarget(urlOf(options, context, at), options, context, at);
  const redirects = followRedirect === false ? 0 : numberOf(maxRedirects);
  const request = {
    [method]: url,
    ...labelsOf(options, context),
    ...filled("query", queryOf(options["qs"], scope, at.below("qs"))),
    ...headersOf(options, context, at),
    ...filled("cookies", cookiesOf(options["cookie"], url, context, at.below("cookie"))),
    ...bodyOf(options, context, at),
    ...(redirects === null ? {} : { redirects }),
  };
  const isSkippable = ifTrue !== undefined || probability !== undefined;
  const { capture, after } = capturesOf(options, { scope, isStrict: settings.isCaptureStrict, isSkippable }, at);
  const { capture: helpers, ...checks } = checksOf(options["expect"], context, at.below("expect"));
  const step = at.gives({ ...request, ...filled("capture", { ...capture, ...mapOf(helpers) }), ...checks });
  const flow = [...before, step, ...after];
  const steps = condition === null ? flow : [at.gives({ if: condition, flow })];
  return probability === undefined ? steps : withProbability(steps, setting(probability, settings.env), at);
}

function withProbability(flow: Values[], written: unknown, at: Place): Values[] {
  const percent = numberOf(written);
  if (percent === null) refuseSetting(written, "a percentage", at.below("probability"));
  if (percent === null || percent >= 100) return flow;
  if (percent <= 0) return [{ if: "false", flow }];
  const branches = [
    { weight: percent, flow },
    { weight: 100 - percent, flow: [] },
  ];
  return [at.gives({ choose: branches })];
}

function urlOf(options: Values, context: FlowContext, request: Place): string {
  const at = request.below(options["url"] === undefined ? "uri" : "url");
  let text = String(options["url"] ?? options["uri"] ?? "").replace(/^\{\{\s*target\s*\}\}(?=\/)/, "");
  if (!/^(?:\/|https?:\/\/|\{\{)/.test(text)) at.refuse("must begin with / or http, as Artillery requires");
  if (options["qs"] !== undefined && text.includes("?")) {
    at.note("the part after ? was left out, because qs replaces it, as under Artillery; move it into qs to send it");
    text = text.slice(0, text.indexOf("?"));
  }
  return urlTemplate(text, context, at);
}

/**
 * Handles a URL that begins with a variable. If the variable holds a path, Artillery prepends the whole target URL, but
 * a plan would prepend only the origin. So a step is added before the request to compute the right prefix.
 */
function withTarget(
  url: string,
  options: Values,
  { scope, settings }: FlowContext,
  at: Place,
): { url: string; before: Values[] } {
  const { target, env } = settings;
  const start = /^\{\{[^{}]*\}\}/.exec(String(options["url"] ?? options["uri"]))?.[0];
  const present = presentOf(target, env);
  const hasPath = (URL.parse(present)?.pathname ?? "/") !== "/";
  if (start === undefined || !url.startsWith("{{") || !hasPath) return { url, before: [] };
  const prefix = scope.fresh("prefix");
  const set = (value: string): Values[] => [{ set: { [prefix]: value } }];
  const isPath = `startsWith(${expressionOf(start, scope, at)}, '/')`;
  const first = url.replace(/^(\{\{ [^{}]*) \}\}/, "$1 | raw }}");
  return { url: `{{ ${prefix} }}${first}`, before: [at.gives({ if: isPath, flow: set(target), else: set("") })] };
}

/** Converts the template of a URL, and records the origin of an absolute one. */
export function urlTemplate(text: string, { scope, settings, findings }: FlowContext, at: Place): string {
  const start = /^(?:(?:http|ws)s?:\/\/|\{\{\s*\$(?:env|processEnvironment)\.)[^/?#]*/.exec(text)?.[0] ?? "";
  const origin = URL.parse(String(setting(start, settings.env)))?.origin;
  if (origin !== undefined && !origin.includes("{")) findings.origins.add(origin);
  else {
    findings.usesTarget = true;
    if (start !== "") at.note("its host is not known before the run, and only the plan's targets get requests");
  }
  // Drop `| raw` from a leading variable, because a plan never escapes a variable at the start of a URL.
  return template(text, scope, at, true).replace(/^(\{\{ [^{}]*) \| raw \}\}/, "$1 }}");
}

/** Returns a step's name and tags. A repeated name gets a suffix, because a plan's step names must be unique. */
function labelsOf({ name, url, uri }: Values, { settings, findings, isHook }: FlowContext): Values {
  const endpoint = [name, String(url ?? uri).split("?")[0]].find((each) => settings.endpoints.has(each as string));
  if (endpoint !== undefined) findings.endpoints.add(endpoint as string);
  const tags = filled("tags", {
    ...(endpoint !== undefined && { endpoint: String(endpoint).replace(/[{}]/g, "") }),
    ...(!isHook && reportTagOf(String(url ?? uri), name, settings)),
  });
  if (name === undefined || name === null || name === "") return tags;
  const wanted = String(name).trim().slice(0, MAX_NAME_LENGTH);
  const count = (findings.stepNames.get(wanted) ?? 0) + 1;
  findings.stepNames.set(wanted, count);
  return { name: count === 1 ? wanted : `${wanted} #${count}`, ...tags };
}

/** Returns the tag for Artillery's report. Tags cannot be empty, so "-" marks a request without an endpoint. */
export function reportTagOf(url: string, name: unknown, { byEndpoint, target, env }: Settings): Values {
  if (byEndpoint === null) return {};
  const present = presentOf(target, env);
  const endpoint = endpointName(url.startsWith("/") ? present + url : url, name, present, byEndpoint);
  return { [ARTILLERY_ENDPOINT]: literal(endpoint.slice(0, MAX_NAME_LENGTH)) || "-" };
}

/** Converts `qs`. A parameter whose value is a map is sent empty, as in Artillery. */
function queryOf(qs: unknown, scope: Scope, at: Place): Values {
  const entries = Object.entries(mapOf(qs)).map(([name, value]) => {
    const convert = (each: unknown): string => field(typeof each === "object" ? "" : each, scope, at.below(name));
    return [template(name, scope, at), Array.isArray(value) ? value.map(convert) : convert(value)] as const;
  });
  return Object.fromEntries(entries.filter(([, value]) => !Array.isArray(value) || value.length > 0));
}

export function convertedHeaders({ values, at }: Section, scope: Scope): Values {
  const headers: Values = {};
  for (const [name, value] of Object.entries(values)) {
    const text = field(Array.isArray(value) ? value.join(", ") : value, scope, at.below(name));
    const isImplied = /^upgrade: websocket$/i.test(`${name}: ${text}`);
    const note = closesConnection(name, text) || (OF_A_SCRIPT.test(name) && !isImplied) ? "noteForPlan" : "note";
    if (isTransportHeader(name)) at.below(name)[note]("was left out, because loadswarm sets this header itself");
    // Skip a header whose whole value is an undefined variable.
    else if (text !== "" || !hasTemplate(value)) headers[name.toLowerCase()] = text;
  }
  return headers;
}

function headersOf(options: Values, { scope, settings }: FlowContext, at: Place): Values {
  const { "accept-encoding": _, ...uncompressed } = settings.sharedHeaders;
  const isPlain = options["gzip"] === false;
  const headers = {
    ...(isPlain ? uncompressed : {}),
    ...convertedHeaders({ values: mapOf(options["headers"]), at: at.below("headers") }, scope),
  };
  const { auth } = options;
  if (isMap(auth)) delete headers["authorization"];
  const credential = (key: string): string => field(mapOf(auth)[key], scope, at.below("auth", key));
  return {
    ...(isPlain ? { defaults: false } : {}),
    ...filled("headers", headers),
    ...(isMap(auth) ? { auth: { basic: { username: credential("user"), password: credential("pass") } } } : {}),
  };
}

/** Converts a request's cookies. Artillery puts them in the jar with the URL's default path (RFC 6265, 5.1.4). */
function cookiesOf(own: unknown, url: string, { scope, settings }: FlowContext, at: Place): Values {
  const whole = url.startsWith("/") ? settings.target.replace(/\/$/, "") + url : url;
  const path = /^(?:https?:\/\/[^/]*|\{\{[^{}]*\}\})((?:\/[^/?#{]*(?=\/))+)/.exec(whole)?.[1] ?? "/";
  if (isMap(own) && Object.keys(settings.cookies.values).length === 0)
    at.note(
      "the plan sends this cookie with later requests too; Artillery does so only after the target has set a cookie; check that those requests may carry it",
    );
  const sections = [
    { ...settings.cookies, scope: settings.configScope },
    { values: mapOf(own), at, scope },
  ];
  const entries = sections.flatMap(({ values, at: place, scope: seen }) =>
    Object.entries(values).map(([name, written]) => {
      const value = template(written, seen, place.below(name));
      return [name, path === "/" ? value : { value, path }];
    }),
  );
  return Object.fromEntries(entries);
}

function bodyOf(options: Values, { scope, settings }: FlowContext, at: Place): Values {
  const { json, body, form, formData } = options;
  if (json !== undefined && json !== null && json !== false)
    return { json: jsonValue(json, scope, at.below("json")) ?? null };
  if (isMap(formData)) return { multipart: multipartOf(formData, scope, at.below("formData")) };
  if (isMap(form)) {
    const entries = Object.entries(form).map(([name, value]) => [
      name,
      formField(value, scope, at.below("form", name)),
    ]);
    return filled("form", Object.fromEntries(entries));
  }
  if (body === undefined || body === null) return {};
  if (typeof body !== "string") at.below("body").refuse("must be text, as Artillery requires; use json for a map");
  const headers = { ...settings.sharedHeaders, ...mapOf(options["headers"]) };
  // A plan escapes the variables in a body that has a content type. Artillery does not, so add the `raw` filter.
  const isEscaped = Object.keys(headers).some((name) => name.toLowerCase() === "content-type");
  return { body: template(body, scope, at.below("body"), isEscaped) };
}

function multipartOf(fields: Values, scope: Scope, at: Place): Values {
  const entries = Object.entries(fields).map(([name, part]) => {
    if (!isMap(part)) return [name, template(part, scope, at.below(name))];
    const { fromFile, contentType, value } = part;
    if (fromFile === undefined)
      return [name, { value: template(value, scope, at.below(name)), ...(contentType ? { type: contentType } : {}) }];
    if (hasTemplate(fromFile))
      at.below(name, "fromFile").refuseForPlan(
        "may use only config.variables, because the files of a plan must be known before the run",
      );
    return [name, { file: fromFile, type: contentType ?? mediaTypeOf(extname(String(fromFile))) }];
  });
  return Object.fromEntries(entries);
}

function checksOf(written: unknown, { scope, settings, findings, isHook }: FlowContext, at: Place): Values {
  const plugin = settings.expect;
  const isEmpty = Object.keys(written ?? {}).length === 0;
  if (isHook) {
    if (!isEmpty) at.note("was left out, because Artillery checks no expectations in before and after");
    // A plan's `defaults.failOn` does not apply to setup and teardown.
    return { failOn: FAIL_ON };
  }
  if (isEmpty && String(plugin?.["expectDefault200"]) !== "true") return {};
  if (plugin === null && settings.byEndpoint !== null) {
    at.note("is not checked, as under Artillery, because config.plugins.expect is missing");
    return {};
  }
  if (plugin === null) at.note("is checked but cannot fail the run, because config.plugins.expect is missing");
  const { expect, capture } = new Expectations(isEmpty ? { statusCode: 200 } : written, scope, at);
  if (Object.keys(expect).length === 0) return {};
  findings.hasChecks = true;
  const ends = plugin?.["reportFailuresAsErrors"] ? { failOn: [...FAIL_ON, "check"] } : {};
  return { expect: at.gives(expect), capture, ...ends };
}
