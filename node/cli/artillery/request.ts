// Converts one request of an Artillery flow to a step of a plan.

import { METHODS } from "../../plan/protocols/http.ts";
import { isMap } from "../../plan/syntax/schema-kit.ts";
import type { Notes } from "./notes.ts";
import { template, templates } from "./templates.ts";
import { durationOf, listOf, numberOf, type Values } from "./values.ts";

/** These defaults apply to every request of an Artillery user. */
export interface UserDefaults {
  /** The path of the target URL is prepended to the path of each request. */
  readonly path: string;
  /** The default headers have lower-case names, and their templates are already converted. */
  readonly headers: Values;
  /** Cookies accumulate here, because a user keeps sending a cookie once a request has set it. */
  readonly cookies: Values;
  readonly timeout: string | null;
}

const SUPPORTED_KEYS = [
  "url",
  "uri",
  "name",
  "headers",
  "json",
  "body",
  "form",
  "qs",
  "cookie",
  "auth",
  "capture",
  "match",
  "expect",
  "timeout",
  "gzip",
  "followRedirect",
];

/** Converts a request step. Returns null if the step is not a request. */
export function requestOf(step: Values, defaults: UserDefaults, notes: Notes): Values | null {
  const method = METHODS.find((each) => isMap(step[each]) || typeof step[each] === "string");
  if (method === undefined) return null;
  const at = notes.below(method);
  const options: Values = isMap(step[method]) ? step[method] : { url: step[method] };
  for (const key of Object.keys(options))
    if (!SUPPORTED_KEYS.includes(key)) at.add(`${key} has no equivalent and was omitted`);
  if (isMap(options["cookie"])) Object.assign(defaults.cookies, templates(options["cookie"], at));
  const headers = { ...defaults.headers, ...headersOf(options, defaults.cookies, at) };
  const timeout = durationOf(options["timeout"])?.text ?? defaults.timeout;
  return {
    [method]: urlOf(options, defaults.path, at),
    ...(typeof options["name"] === "string" ? { name: options["name"] } : {}),
    ...filled("headers", headers),
    ...bodyOf(options, at),
    ...(timeout === null ? {} : { timeout }),
    ...filled("expect", expectOf(options, at)),
    ...filled("capture", captureOf(options["capture"], at.below("capture"))),
  };
}

function filled(key: string, map: Values): Values {
  return Object.keys(map).length === 0 ? {} : { [key]: map };
}

function urlOf(options: Values, path: string, notes: Notes): string {
  const url = template(String(options["url"] ?? options["uri"] ?? "/"), notes);
  const isWhole = /^https?:\/\//.test(url) || (path === "" && url.startsWith("{{"));
  const whole = isWhole ? url : `${path}${/^(?:\/|\{\{)/.test(url) ? "" : "/"}${url}`;
  if (!isMap(options["qs"])) return whole;
  const pairs = Object.entries(options["qs"]).map(
    ([name, value]) => `${encodeURIComponent(name)}=${template(String(value), notes)}`,
  );
  return `${whole}${whole.includes("?") ? "&" : "?"}${pairs.join("&")}`;
}

export function lowerCased(headers: unknown, notes: Notes): Values {
  const entries = Object.entries(isMap(headers) ? headers : {});
  return Object.fromEntries(entries.map(([name, value]) => [name.toLowerCase(), templates(value, notes)]));
}

function headersOf({ headers, auth }: Values, cookies: Values, notes: Notes): Values {
  const found = lowerCased(headers, notes);
  const cookie = Object.entries(cookies).map(([name, value]) => `${name}=${String(value)}`);
  if (cookie.length > 0) found["cookie"] = cookie.join("; ");
  if (!isMap(auth)) return found;
  const login = `${String(auth["user"] ?? "")}:${String(auth["pass"] ?? "")}`;
  if (login.includes("{{"))
    notes.add(
      "auth contains variables, which cannot be encoded as Basic credentials; set the authorization header yourself",
    );
  else found["authorization"] = `Basic ${Buffer.from(login).toString("base64")}`;
  return found;
}

function bodyOf(options: Values, notes: Notes): Values {
  const key = ["json", "body", "form"].find((each) => options[each] !== undefined);
  if (key === undefined) return {};
  if (key === "json" && /"\{\{[^{}"]*\}\}"/.test(JSON.stringify(options[key]))) {
    notes.add(
      "a variable under json is always sent as a string; to send a number, write the JSON under body and leave the variable unquoted",
    );
  }
  return { [key]: templates(options[key], notes) };
}

/** Converts the checks of Artillery's expect plugin and of its older `match` option. */
function expectOf({ expect, match }: Values, notes: Notes): Values {
  const found: Values = {};
  const headers: Values = {};
  const json: Values = {};
  for (const each of listOf(expect)) {
    for (const [key, value] of Object.entries(isMap(each) ? each : {})) {
      const statuses = listOf(value).map(numberOf);
      if (key === "statusCode" && !statuses.includes(null))
        found["status"] = Array.isArray(value) ? statuses : statuses[0];
      else if (key === "headerEquals" && Array.isArray(value)) headers[String(value[0]).toLowerCase()] = value[1];
      else if (key === "contentType" && String(value).includes("/")) headers["content-type"] = value;
      else notes.add(`the check ${key} has no equivalent and was omitted`);
    }
  }
  for (const each of listOf(match)) {
    const { json: path, value } = isMap(each) ? each : {};
    if (typeof path !== "string" || String(value).includes("{{"))
      notes.add("match was omitted: a check can only compare a JSON path with a constant");
    else json[jsonPath(path)] = value;
  }
  return { ...found, ...filled("headers", headers), ...filled("json", json) };
}

function captureOf(capture: unknown, notes: Notes): Values {
  const found: Values = {};
  for (const each of listOf(capture)) {
    const { as, json, header, regexp, group } = isMap(each) ? each : {};
    if (typeof as !== "string" || (json ?? header ?? regexp) === undefined)
      notes.add(`the capture ${String(as)} was omitted: only json, header and regexp captures are supported`);
    else
      found[as] =
        json !== undefined ? { json: jsonPath(String(json)) } : header !== undefined ? { header } : { regex: regexp };
    if (group !== undefined && group !== 1) notes.add("group is ignored; the first group of the regexp is captured");
  }
  return found;
}

/** Rewrites array indexes in a JSON path, so that `$.items.0.id` becomes `$.items[0].id`. */
function jsonPath(path: string): string {
  return path.replace(/\.(\d+)(?=\.|\[|$)/g, "[$1]");
}
