// Implements Artillery's `expect`, `apdex` and `fake-data` plugins at run time.

import { createRequire } from "node:module";
import type { Exchange } from "../../../protocols/contract/driver.ts";
import { listOf } from "../plan/values.ts";
import type { Loose } from "./bundle.ts";
import { parsed } from "./captures.ts";
import type { Metrics } from "./events.ts";
import { fill, pathOf, type TemplateContext } from "./templates.ts";

const require = createRequire(import.meta.url);

type Expectation = (expected: unknown, response: Loose, body: unknown) => unknown;

const JSON_TYPE = /application\/(?:problem\+|ld\+)?json/;

const isObject = (body: unknown): body is Loose => typeof body === "object" && body !== null;
const hasStatus: Expectation = (codes, { statusCode }) => listOf(codes).some((code) => Number(code) === statusCode);
const matchesJmespath: Expectation = (path, _, body) =>
  isObject(body) && (require("jmespath") as typeof import("jmespath")).search(body, String(path));

function hasPath(body: Loose, path: string): boolean {
  let value: unknown = body;
  for (const key of path in body ? [path] : pathOf(path)) {
    if (value === null || !Object.hasOwn(Object(value), key)) return false;
    value = (value as Loose)[key];
  }
  return true;
}

export const EXPECTATIONS: Readonly<Record<string, Expectation>> = {
  statusCode: hasStatus,
  notStatusCode: (...args) => !hasStatus(...args),
  contentType: (type, { headers }, body) =>
    type === "json" ? isObject(body) : headers["content-type"]?.toLowerCase() === String(type).toLowerCase(),
  hasHeader: (name, { headers }) => headers[String(name)],
  headerEquals(pair, { headers }) {
    const [name, value] = listOf(pair);
    const header = headers[String(name)];
    return header && String(header) === String(value || "");
  },
  hasProperty: (path, _, body) => isObject(body) && hasPath(body, String(path)),
  notHasProperty: (path, _, body) => isObject(body) && !hasPath(body, String(path)),
  equals: (values) => new Set(listOf(values).map(String)).size === 1,
  matchesRegexp: (pattern, _, body) => new RegExp(String(pattern)).test(String(body)),
  cdnHit: (isHit, { headers }) =>
    ["cf-cache-status", "x-cache", "x-vercel-cache"].some((name) =>
      (isHit ? /^(?:hit|stale)/i : /^miss/i).test(headers[name] ?? ""),
    ),
  jmespath: matchesJmespath,
  jpath: matchesJmespath,
};

export interface Verdict {
  /** The name under which Artillery's report counts the expectation, such as `statusCode`. */
  readonly type: string;
  /** The expectation's text, such as `statusCode 200`. */
  readonly check: string;
  readonly passed: boolean;
}

export function readsBody(written: unknown): boolean {
  const keys = listOf(written).flatMap((item) => Object.keys(item ?? {}));
  return keys.some((key) => !["statusCode", "notStatusCode", "hasHeader", "headerEquals", "cdnHit"].includes(key));
}

/** As in Artillery, only the first key of each list item counts. */
function entriesOf(written: unknown): [string, unknown][] {
  return Array.isArray(written)
    ? written.flatMap((item) => Object.entries(item ?? {}).slice(0, 1))
    : Object.entries(written ?? {});
}

/** Returns the statuses from 400 to 599 that a request expects. Such a response is no failure. */
export function expectedErrorsOf(written: unknown, context: TemplateContext): number[] {
  return entriesOf(written)
    .flatMap(([key, value]) => (key === "statusCode" ? listOf(fill(value, context)).map(Number) : []))
    .filter((status) => status >= 400 && status < 600);
}

export function verdictsOf(written: unknown, response: Loose, options: Loose, context: TemplateContext): Verdict[] {
  const entries = entriesOf(written);
  if (entries.length === 0 && String(options["expectDefault200"]) === "true") entries.push(["statusCode", 200]);
  const known = entries.filter(([key]) => Object.hasOwn(EXPECTATIONS, key));
  const isJson = known.some(([key]) => key !== "statusCode") && JSON_TYPE.test(response["headers"]["content-type"]);
  const body: unknown = isJson ? (parsed(response["body"])?.value ?? null) : response["body"];
  return known.map(([key, value]) => {
    const expected: unknown = fill(value, context);
    const type = key === "headerEquals" ? `header ${listOf(expected)[0]} values equals` : key;
    const check = `${key} ${listOf(value).join(", ")}`;
    try {
      return { type, check, passed: Boolean(EXPECTATIONS[key]!(expected, response, body)) };
    } catch {
      // An invalid pattern or path fails the expectation.
      return { type, check, passed: false };
    }
  });
}

export function countApdex({ startMs, endMs }: Exchange, thresholdMs: number, metrics: Metrics): void {
  const totalMs = endMs - startMs;
  metrics.count("apdex.satisfied", Number(totalMs <= thresholdMs));
  metrics.count("apdex.tolerated", Number(totalMs > thresholdMs && totalMs <= 4 * thresholdMs));
  metrics.count("apdex.frustrated", Number(totalMs > 4 * thresholdMs));
}

/** Pairs of old and current names in the fake-data plugin: `Email:internetEmail` also defines `$randEmail`. */
const OLDER_NAMES = `Email:internetEmail FullName:personFullName FirstName:personFirstName LastName:personLastName
  UserName:internetUsername Password:internetPassword Uuid:stringUuid PhoneNumber:phoneNumber City:locationCity
  Country:locationCountry StreetAddress:locationStreetAddress ZipCode:locationZipCode CompanyName:companyName
  Number:numberInt Boolean:datatypeBoolean Url:internetUrl Ip:internetIpv4 Word:loremWord Sentence:loremSentence
  Paragraph:loremParagraph Text:loremText JobTitle:personJobTitle Color:colorHuman ProductName:commerceProductName`;

/** Returns Faker's functions under names such as `$internetEmail`. `options` maps each name to its argument. */
export function fakeFunctions(options: Loose): Loose {
  const { faker } = require("@faker-js/faker/locale/en") as { faker: Loose };
  const functions: Loose = {};
  for (const [group, module] of Object.entries(faker)) {
    if (/^(?:_|helpers$|definitions$|rawDefinitions$)/.test(group) || !isObject(module)) continue;
    for (const [method, fn] of Object.entries(module)) {
      const name = group + method[0]!.toUpperCase() + method.slice(1);
      if (typeof fn === "function" && fn.length <= 1) functions[`$${name}`] = () => fn(options[name] || undefined);
    }
  }
  for (const [, older, name] of OLDER_NAMES.matchAll(/(\w+):(\w+)/g))
    functions[`$rand${older}`] = functions[`$${name}`];
  return functions;
}
