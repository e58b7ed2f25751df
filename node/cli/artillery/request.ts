// One request of an Artillery flow as a step of a plan.

import { METHODS } from "../../plan/schema/request.ts";
import { isMap } from "../../plan/syntax/schema-kit.ts";
import type { Notes } from "./notes.ts";
import { template, templates } from "./templates.ts";
import { durationOf, listOf, numberOf, type Values } from "./values.ts";

/** What all requests of a user have. */
export interface UserDefaults {
  /** Path that the target has, which comes before that of the request. */
  readonly path: string;
  /** By lower-case name, in the words of a plan. */
  readonly headers: Values;
  /** What the user has been told to send so far: it goes on sending them. */
  readonly cookies: Values;
  readonly timeout: string | null;
}

const UNDERSTOOD = [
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

/** Null if it is none. */
export function requestOf(step: Values, defaults: UserDefaults, notes: Notes): Values | null {
  const method = METHODS.find((each) => isMap(step[each]) || typeof step[each] === "string");
  if (method === undefined) return null;
  const at = notes.below(method);
  const options: Values = isMap(step[method]) ? step[method] : { url: step[method] };
  for (const key of Object.keys(options))
    if (!UNDERSTOOD.includes(key)) at.add(`${key} has no counterpart and is left out`);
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
    notes.add("auth has variables, which cannot be encoded as Basic credentials; send the header yourself");
  else found["authorization"] = `Basic ${Buffer.from(login).toString("base64")}`;
  return found;
}

function bodyOf(options: Values, notes: Notes): Values {
  const key = ["json", "body", "form"].find((each) => options[each] !== undefined);
  if (key === undefined) return {};
  if (key === "json" && /"\{\{[^{}"]*\}\}"/.test(JSON.stringify(options[key]))) {
    notes.add(
      "a variable by itself is text in json; if it is to be a number, write the JSON under body, without quotes around it",
    );
  }
  return { [key]: templates(options[key], notes) };
}

/** `expect` of the plugin, and the older `match`. */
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
      else notes.add(`the check ${key} has no counterpart and is left out`);
    }
  }
  for (const each of listOf(match)) {
    const { json: path, value } = isMap(each) ? each : {};
    if (typeof path !== "string" || String(value).includes("{{"))
      notes.add("match compares with what no check can, and is left out");
    else json[jsonPath(path)] = value;
  }
  return { ...found, ...filled("headers", headers), ...filled("json", json) };
}

function captureOf(capture: unknown, notes: Notes): Values {
  const found: Values = {};
  for (const each of listOf(capture)) {
    const { as, json, header, regexp, group } = isMap(each) ? each : {};
    if (typeof as !== "string" || (json ?? header ?? regexp) === undefined)
      notes.add(`only json, header and regexp can be captured: ${String(as)} is left out`);
    else
      found[as] =
        json !== undefined ? { json: jsonPath(String(json)) } : header !== undefined ? { header } : { regex: regexp };
    if (group !== undefined && group !== 1) notes.add("the first group counts, whatever group says");
  }
  return found;
}

/** `$.items.0.id` is one of the ways to write `$.items[0].id`. */
function jsonPath(path: string): string {
  return path.replace(/\.(\d+)(?=\.|\[|$)/g, "[$1]");
}
