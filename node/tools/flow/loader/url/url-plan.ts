// Builds the plan of a command that was given a URL in place of a file.

import { usageError } from "../../../../common/errors.ts";
import { orElse } from "../../../../common/or-else.ts";
import type { SourceValues } from "../../../../loader/options/source-options.ts";
import { usersOf } from "../../../../loader/overrides.ts";
import { METHOD_NAME, requestKeysOf } from "../../../../plan/protocols/http.ts";
import { isForever } from "../../../../plan/syntax/forever.ts";
import { formatDuration } from "../../../../plan/syntax/units.ts";
import { planNameOf } from "../../../../plan/url-test.ts";

/** The defaults of `run URL` send enough requests for percentiles, but too few to harm a target. */
const DEFAULT_RATE = 50;
export const DEFAULT_DURATION_MS = 10_000;
/** The number of connections when only `--requests` is given. The load testers hey and oha have the same default. */
const DEFAULT_CONNECTIONS = 50;
/** A plan may not set `Connection: close`, so that header is turned into the setting `close: "close"`. */
const CONNECTION_CLOSE = /^\s*connection\s*:\s*close\s*$/i;

type Written = Record<string, unknown>;

/** Returns the document of a plan that sends one request again and again. */
export function planOfUrl(url: URL, values: SourceValues): Written {
  // A plan would reject credentials too. The error does not quote the URL, because the output may end up in a log.
  if (url.username !== "" || url.password !== "")
    throw usageError("the URL must not contain credentials", "Send them in a header: -H 'Authorization: Basic …'.");
  const closes =
    values["disable-keepalive"] ||
    values["no-connection-reuse"] ||
    values.header?.some((line) => CONNECTION_CLOSE.test(line));
  const settings = { ...(values.http2 ? { version: 2 } : {}), ...(closes ? { close: "close" } : {}) };
  const http = Object.keys(settings).length === 0 ? {} : { http: settings };
  return {
    name: planNameOf(url),
    target: url.origin,
    scenarios: { default: { ...loadOf(values), ...http, flow: [requestOf(url, values)] } },
  };
}

export function loadOf(values: SourceValues): Written {
  const { rate = null, duration = null, vus = null, connections = null, requests = null } = values;
  if (vus !== null && connections !== null)
    throw usageError("--vus and --connections cannot be used together", "Choose one; each user has one connection.");
  if (rate !== null && requests !== null && duration !== null)
    throw usageError("--rate, --requests and --duration cannot all be given", "Any two of them decide the third.");
  if (requests !== null && (values["spawn-rate"] ?? null) !== null)
    throw usageError("--spawn-rate cannot be used with --requests", "Give --duration instead.");
  const users = vus ?? (rate === null ? connections : null);
  if (users === null && (rate !== null || requests === null)) {
    const perSecond = rate ?? DEFAULT_RATE;
    const lengthMs = requests === null ? (duration ?? DEFAULT_DURATION_MS) : (requests / perSecond) * 1000;
    const limit = connections === null ? {} : { maxVUs: connections };
    // With --requests, use the whole duration as `timeUnit`, so that rounding cannot change the count.
    const length = formatDuration(Math.ceil(lengthMs));
    const pace = requests === null ? { rate: perSecond } : { rate: requests, timeUnit: length };
    return { executor: "constant-arrival-rate", ...pace, duration: length, ...limit };
  }
  if (requests === null) return usersOf(users!, values["spawn-rate"] ?? null, duration ?? DEFAULT_DURATION_MS);
  const limit = duration === null || isForever(duration) ? {} : { maxDuration: formatDuration(duration) };
  const sharers = Math.min(users ?? DEFAULT_CONNECTIONS, requests);
  return { executor: "shared-iterations", vus: sharers, iterations: requests, ...limit };
}

function requestOf(url: URL, values: SourceValues): Written {
  const { body = null, "body-file": bodyFile = null, "payload-size": bodySize = null, timeout = null } = values;
  if (body !== null && bodyFile !== null)
    throw usageError("--body and --body-file cannot be used together", "Choose one.");
  if (bodySize !== null && (body ?? bodyFile) !== null)
    throw usageError("only one of --payload-size, --body and --body-file can be used", "Choose one.");
  const method = values.method ?? ((body ?? bodyFile ?? bodySize) === null ? "GET" : "POST");
  if (!METHOD_NAME.test(method))
    throw usageError(`--method ${method} is not supported`, "Name a method other than CONNECT, such as PUT or PURGE.");
  const headers = headersOf(values.header ?? []);
  const hasType = Object.keys(headers).some((name) => name.toLowerCase() === "content-type");
  if (!hasType && (body === null ? /\.json$/i.test(bodyFile ?? "") : isJson(body)))
    headers["content-type"] = "application/json";
  return {
    // Without the origin, a path that begins with two slashes would be read as a host.
    ...requestKeysOf(method, (url.pathname.startsWith("//") ? url.origin : "") + url.pathname + url.search),
    ...(Object.keys(headers).length === 0 ? {} : { headers }),
    ...(body === null ? {} : { body }),
    ...(bodyFile === null ? {} : { bodyFile }),
    ...(bodySize === null ? {} : { bodySize }),
    ...(timeout === null ? {} : { timeout: formatDuration(timeout) }),
    ...(values["expect-status"] && { expect: { status: values["expect-status"] } }),
  };
}

/** A header that is given several times is sent once, with its values joined as RFC 9110 and RFC 6265 prescribe. */
function headersOf(lines: readonly string[]): Record<string, string> {
  const headers = new Map<string, [name: string, value: string]>();
  for (const [i, line] of lines.entries()) {
    if (CONNECTION_CLOSE.test(line)) continue;
    const [, name, value = ""] = /^\s*([^:\s]+)\s*:\s*(.*?)\s*$/s.exec(line) ?? [];
    // The error does not quote the header, because it may contain a token.
    if (name === undefined)
      throw usageError(`--header number ${i + 1} is not NAME: VALUE`, "Write -H 'Accept: text/html'.");
    const key = name.toLowerCase();
    const before = headers.get(key)?.[1];
    headers.set(key, [name, before === undefined ? value : `${before}${key === "cookie" ? ";" : ","} ${value}`]);
  }
  return Object.fromEntries(headers.values());
}

/** Replaces each `{{ variable }}` with 0 before parsing, so that JSON with templates also counts as JSON. */
function isJson(text: string): boolean {
  return orElse(() => typeof JSON.parse(text.replace(/\{\{[^{}]*\}\}/g, "0")) === "object", false);
}
