// Reads the parts of an Artillery file's `config` that apply to all of its requests.

import { isMap } from "../../../plan/syntax/is-map.ts";
import { ACCEPT_ENCODING, DEFAULT_TIMEOUT_SECONDS, traceIdPrefixOf } from "../plan/client-options.ts";
import { endpointOptions } from "../plan/names.ts";
import { type Values, mapOf, numberOf, quoted } from "../plan/values.ts";
import { checkClients } from "./client-options.ts";
import type { Section, Settings } from "./context.ts";
import type { Place } from "./notes.ts";
import { convertedHeaders } from "./request.ts";
import { type Deferred, Scope, type Value } from "./scope.ts";
import { type Environment, jsonValue, lateSetting, refuseSetting, setting } from "./templates.ts";

const KEYS = [
  ..."target phases mode http defaults timeout tls variables payload ensure plugins environments".split(" "),
  ..."processor engines engine ws apdex fake-data includeFiles bundling".split(" "),
];
const HTTP_KEYS = ["timeout", "defaults", "pool", "extendedMetrics", "distributedTracing", "cookieJarOptions"];
const DEFAULTS_KEYS = ["headers", "cookie", "think", "strictCapture"];
/**
 * The plugins that loadswarm implements. Those in `REPORTING_PLUGINS` only export results. Any other plugin is refused,
 * because it may change requests.
 */
const OWN_PLUGINS = ["expect", "ensure", "apdex", "metrics-by-endpoint", "fake-data"];
const REPORTING_PLUGINS = [
  "prometheus",
  "cloudwatch",
  "publish-metrics",
  "slack",
  "memory-inspector",
  "statsd",
  "datadog",
  "influxdb",
];
/** Matches a template whose value differs between users. */
const OF_A_USER = /\{\{(?!\{?\s*\$(?:env|processEnvironment|environment|testId|random))/;

export function settingsOf(
  config: Values,
  env: Environment,
  environment: string | null,
  endpoints: ReadonlySet<string>,
  isForReport: boolean,
  at: Place,
): Settings {
  const http = mapOf(config["http"]);
  checkKeys(config, isForReport, at);
  // Artillery takes each default from `config.http.defaults`, or else from `config.defaults`. It does not merge the
  // two.
  const defaultOf = (key: string): Section =>
    mapOf(http["defaults"])[key] === undefined
      ? { values: mapOf(mapOf(config["defaults"])[key]), at: at.below("defaults", key) }
      : { values: mapOf(mapOf(http["defaults"])[key]), at: at.below("http", "defaults", key) };
  const headers = defaultOf("headers");
  const scope = configScope(environment);
  for (const { values, at: place } of [headers, defaultOf("cookie")])
    for (const [name, text] of Object.entries(values)) {
      noteEarlyTemplate(text, place.below(name));
      noteEarlyRandom(text, place.below(name));
    }
  const timeout = setting(config["timeout"] || http["timeout"] || DEFAULT_TIMEOUT_SECONDS, env);
  if (numberOf(timeout) === null)
    refuseSetting(timeout, "seconds", config["timeout"] ? at.below("timeout") : at.below("http", "timeout"));
  const plugins = mapOf(config["plugins"]);
  return {
    env,
    target: targetOf(String(config["target"] ?? ""), env),
    timeoutMs: Math.round((numberOf(timeout) ?? DEFAULT_TIMEOUT_SECONDS) * 1000),
    sharedHeaders: headers.at.gives({
      "accept-encoding": ACCEPT_ENCODING,
      ...convertedHeaders(headers, scope),
      ...tracingOf(http["distributedTracing"]),
    }),
    configScope: scope,
    cookies: defaultOf("cookie"),
    variables: mapOf(config["variables"]),
    jitter: defaultOf("think").values["jitter"],
    isCaptureStrict: [config, http].every((each) => mapOf(each["defaults"])["strictCapture"] !== false),
    expect: "expect" in plugins ? mapOf(plugins["expect"]) : null,
    endpoints,
    byEndpoint: isForReport ? endpointOptions(plugins) : null,
    ws: { values: mapOf(config["ws"]), at: at.below("ws") },
  };
}

/** If an environment variable holds a WebSocket target, resolves it now, as the steps must contain the URL's path. */
function targetOf(written: string, env: Environment): string {
  const present = String(setting(written, env));
  return written.startsWith("{{") && /^wss?:/.test(present) ? present : lateSetting(written);
}

export function checkKeys(config: Values, isForReport: boolean, at: Place): void {
  const http = mapOf(config["http"]);
  at.noteOthers(config, KEYS);
  at.below("http").noteOthers(http, HTTP_KEYS);
  at.below("defaults").noteOthers(mapOf(config["defaults"]), DEFAULTS_KEYS);
  at.below("http", "defaults").noteOthers(mapOf(http["defaults"]), DEFAULTS_KEYS);
  checkClients(config, at);
  for (const [name, options] of Object.entries(mapOf(config["plugins"]))) {
    const place = at.below("plugins", name);
    if (REPORTING_PLUGINS.includes(name)) {
      const off = `--overrides '{"config":{"plugins":{"${name}":false}}}'`;
      if (options !== false && JSON.stringify(options) !== "[]")
        place.refuseRun(`would receive nothing; use --otlp-url or --remote-write-url, and remove it or give ${off}`);
    } else if (name === "apdex" && !isForReport)
      place.note("has no effect here; loadswarm artillery run prints the score");
    else if (!OWN_PLUGINS.includes(name))
      place.refuse(`${name} is a plugin that may change the requests; the plugins are ${OWN_PLUGINS.join(", ")}`);
  }
}

/** Warns about a per-user template in `config`, which Artillery fills in before any user exists. */
export function noteEarlyTemplate(value: unknown, at: Place): void {
  const text = JSON.stringify(value ?? null);
  if (OF_A_USER.test(text)) at.note("is filled in before any user exists, as under Artillery; put it on the requests");
}

function noteEarlyRandom(value: unknown, at: Place): void {
  if (/\{\{\s*\$random/.test(JSON.stringify(value ?? null)))
    at.noteForPlan("is drawn anew in the plan, whereas Artillery draws it once for the run");
}

/** Returns a W3C `traceparent` header. Its trace id starts with Artillery's `traceIdPrefix`. */
function tracingOf(written: unknown): Values {
  const { enabled = true, sampled = true, traceIdPrefix = "" } = mapOf(written);
  if (!written || !enabled) return {};
  const prefix = traceIdPrefixOf(traceIdPrefix);
  const hex = (length: number): string => `{{ randomString(${length}, '0123456789abcdef') }}`;
  return { traceparent: `00-${prefix}${hex(32 - prefix.length)}-${hex(16)}-${sampled ? "01" : "00"}` };
}

function configScope(environment: string | null = null): Scope {
  const variables = builtInVariables("", environment);
  variables.delete("target");
  return new Scope(variables, new Map(), []);
}

/** Returns Artillery's built-in variables, except those that need a `set` step in the plan. */
export function builtInVariables(target: string, environment: string | null): Map<string, Value> {
  const parts = target.split(/\{\{ (env\.\w+) \}\}/).map((part, i) => (i % 2 === 0 ? quoted(part) : part));
  const variables = new Map<string, Value>([["$testId", { expression: "run", kind: "plain" }]]);
  variables.set("target", { expression: parts.length === 1 ? parts[0]! : `concat(${parts.join(", ")})`, kind: "text" });
  if (environment !== null) variables.set("$environment", { expression: quoted(environment), kind: "text" });
  return variables;
}

/** Returns `$uuid` and `config.variables`. If a variable is a list, each user gets one random element of it. */
export function deferredVariables(variables: unknown, at: Place): Map<string, Deferred> {
  const deferred = new Map<string, Deferred>();
  deferred.set("$uuid", { valueOf: () => "{{ uuid }}", isSampled: false, kind: "plain" });
  for (const [name, written] of Object.entries(mapOf(variables))) {
    const choices = Array.isArray(written) ? written : [written];
    if (choices.length === 0) continue;
    const valueOf = (): unknown => {
      noteEarlyRandom(written, at.below(name));
      return jsonValue(choices.length === 1 ? choices[0] : choices, configScope(), at.below(name), "") ?? "undefined";
    };
    const isPlain = choices.every((each) => !isMap(each) && !Array.isArray(each) && /^[\w.-]+$/.test(String(each)));
    deferred.set(name, { valueOf, isSampled: choices.length > 1, kind: isPlain ? "plain" : "any" });
  }
  return deferred;
}
