// Turns literal requests, such as those of a HAR file or a curl command, into the steps of a plan.

import { LoadswarmError, usageError } from "../../common/errors.ts";
import { requestKeysOf } from "../../plan/protocols/http.ts";
import { maskText } from "../../plan/syntax/secrets.ts";
import { isTransportHeader } from "./http.ts";
import { filled } from "./plan-text.ts";

export type Values = Record<string, unknown>;

/** Without thresholds, a plan would pass although all its requests fail. */
export const THRESHOLDS = { http_req_failed: ["rate<0.01"], checks: ["rate>0.99"] };

export interface Conversion {
  readonly plan: Values;
  readonly notes: readonly string[];
}

export interface Recorded {
  readonly method: string;
  readonly url: URL;
  readonly headers: readonly (readonly [name: string, value: string])[];
  /** Keys of the step that are already in the plan's format, such as the body. */
  readonly keys: Values;
}

/**
 * Converts a request to a step. A URL on `origin`, the plan's first target, is written as a relative path. `templateOf`
 * turns the URL, or the value of a header, into a template.
 */
export function stepOf(
  { method, url, headers, keys }: Recorded,
  origin: string,
  templateOf: (text: string, header?: string) => string,
): Values {
  const kept = new Map<string, string>();
  for (const [written, value] of headers) {
    const name = written.toLowerCase();
    if (name.startsWith(":") || isTransportHeader(name) || (name === "host" && value === url.host)) continue;
    kept.set(name, kept.has(name) ? `${kept.get(name)}${name === "cookie" ? ";" : ","} ${value}` : value);
  }
  const path = url.pathname + url.search.replaceAll("\\", "%5C");
  // A path that begins with two slashes would be read as a host.
  const written = url.origin === origin && !path.startsWith("//") ? path : url.origin + path;
  const ofUrl = requestKeysOf(method, templateOf(written));
  const templates = Object.fromEntries(Array.from(kept, ([name, value]) => [name, templateOf(value, name)]));
  return { ...ofUrl, ...filled("headers", templates), ...keys };
}

/** Removes the headers that all steps share and returns them for the plan's `defaults`. Needs two steps or more. */
function takeSharedHeaders(steps: readonly Values[]): Values {
  const all = steps.map((step) => (step["headers"] ?? {}) as Values);
  if (all.length < 2) return {};
  const shared = Object.entries(all[0]!).filter(([name, value]) => all.every((headers) => headers[name] === value));
  for (const [i, headers] of all.entries()) {
    for (const [name] of shared) delete headers[name];
    if (Object.keys(headers).length === 0) delete steps[i]!["headers"];
  }
  return Object.fromEntries(shared);
}

/**
 * Builds a plan that sends the requests only once, because repeating a recorded request may do harm. `settings` has
 * further keys of the plan, and the `http` of its `defaults`. `flow` has the same `steps`, perhaps in groups and with pauses.
 */
export function planOfSteps(
  name: string,
  urls: readonly URL[],
  steps: Values[],
  { http, ...settings }: Values,
  flow = steps,
): Values {
  const origins = [...new Set(urls.map(({ origin }) => origin))];
  const defaults = { ...filled("headers", takeSharedHeaders(steps)), ...(http === undefined ? {} : { http }) };
  return {
    name,
    target: origins.length === 1 ? origins[0] : origins,
    ...settings,
    ...filled("defaults", defaults),
    scenarios: { [name]: { executor: "shared-iterations", vus: 1, iterations: 1, flow } },
    thresholds: steps.some((step) => "expect" in step) ? THRESHOLDS : { http_req_failed: THRESHOLDS.http_req_failed },
  };
}

export function refusal(message: string, hint: string): LoadswarmError {
  return usageError(maskText(message), hint);
}
