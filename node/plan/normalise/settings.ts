// Converts the keys of a document that apply to the whole run: files, script, connection settings and `observe`.

import { DEFAULTS } from "../defaults.ts";
import { definitionOf } from "../protocols/protocols.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { type Values, isMap, mapOrEmpty } from "../syntax/is-map.ts";
import { readPrometheus, TARGET_PREFIX } from "../syntax/observe.ts";
import { valid } from "../syntax/read-result.ts";
import { writtenSteps } from "../syntax/step-tree.ts";
import {
  type DeclaredMetrics,
  ITERATION_FAILED,
  CALL_METRICS,
  LLM_METRICS,
  METRICS,
  OBSERVED_METRICS,
  READ_DELAY_METRIC,
  SCRIPT_METRICS,
} from "../syntax/thresholds.ts";
import { ms } from "../syntax/units.ts";
import { isHttpTarget } from "../syntax/url.ts";
import type { Cloud, Plan, Prometheus, ScriptSettings } from "../types.ts";

type Settings = Pick<Plan, "files" | "script" | "tls" | "proxy" | "proxies" | "hosts" | "observe">;

/** `targets` is null if the plan's targets are invalid. */
export function readSettings(
  document: Values,
  targets: readonly string[] | null,
  problems: Problem[],
  isValid: (path: Path) => boolean,
): Settings {
  const has = (key: string): boolean => document[key] !== undefined && isValid([key]);
  const copied: Settings = Object.fromEntries(
    ["files", "tls", "proxy", "proxies", "hosts"].filter(has).map((key) => [key, document[key]]),
  );
  return {
    ...copied,
    ...(has("script") ? { script: readScript(document["script"] as Values, copied, problems) } : {}),
    ...(has("observe") && targets !== null ? readObserve(document["observe"] as Values, targets, problems) : {}),
  };
}

/** Returns the metrics that this document's thresholds may name in addition to the built-in metrics. */
export function declaredMetrics(document: Values): DeclaredMetrics {
  const { script } = document;
  const scraped = mapOrEmpty(document["observe"])["url"] === undefined ? [] : OBSERVED_METRICS;
  if (!isMap(script)) {
    const hasGroups = writtenSteps(document).some(([, step]) => step["group"] !== undefined);
    return new Map([
      [ITERATION_FAILED, "rate"],
      [READ_DELAY_METRIC, "trend"],
      ...writtenSteps(document).flatMap(([, step]) => Object.entries(definitionOf(step)?.records?.(step) ?? {})),
      ...scraped,
      ...(hasGroups ? [["group_duration", "trend"] as const] : []),
    ]);
  }
  const own = mapOrEmpty(script["metrics"]) as ScriptSettings["metrics"];
  const ofCalls = mapOrEmpty(script["options"])["usesPackages"] === true ? CALL_METRICS : [];
  return new Map([
    [ITERATION_FAILED, "rate"],
    [READ_DELAY_METRIC, "trend"],
    ...LLM_METRICS,
    ...ofCalls,
    ...Object.entries(own),
    ...SCRIPT_METRICS,
    ...scraped,
  ]);
}

/** Returns the gauges of the document's queries. `others` are its other metrics, whose names they must not have. */
export function queriedMetrics(document: Values, others: DeclaredMetrics, problems: Problem[]): DeclaredMetrics {
  const names = Object.keys(mapOrEmpty(mapOrEmpty(document["observe"])["queries"]));
  for (const name of names.filter((one) => others.has(TARGET_PREFIX + one))) {
    const message = `needs another name, because the test already has the metric ${TARGET_PREFIX}${name}`;
    problems.push({ path: ["observe", "queries", name], message, atKey: true });
  }
  return new Map(names.map((name) => [TARGET_PREFIX + name, "gauge"]));
}

function readScript(written: Values, { files }: Settings, problems: Problem[]): ScriptSettings {
  const {
    bundle,
    env = {},
    metrics = {},
    options = {},
  } = written as Pick<ScriptSettings, "bundle"> & Partial<ScriptSettings>;
  if (files !== undefined && !Object.hasOwn(files, bundle))
    problems.push({ path: ["script", "bundle"], message: "must be a key of files" });
  for (const [name, type] of Object.entries(metrics)) {
    const builtIn = Object.hasOwn(METRICS, name) ? METRICS[name as keyof typeof METRICS] : SCRIPT_METRICS.get(name);
    if (builtIn !== undefined && builtIn !== type)
      problems.push({ path: ["script", "metrics", name], message: `is the name of a built-in ${builtIn}` });
  }
  const { setupTimeout, teardownTimeout } = written;
  return {
    bundle,
    env,
    metrics,
    options,
    ...(written["samples"] === true && { samples: true }),
    ...(setupTimeout === undefined ? {} : { setupTimeoutMs: ms(setupTimeout, 0) }),
    ...(teardownTimeout === undefined ? {} : { teardownTimeoutMs: ms(teardownTimeout, 0) }),
  };
}

function readObserve(written: Values, targets: readonly string[], problems: Problem[]): Pick<Plan, "observe"> {
  const { url: text, prometheus, interval } = written as Partial<Record<string, string>>;
  const others = {
    ...(prometheus !== undefined && { prometheus: prometheusOf(written) }),
    intervalMs: ms(interval, DEFAULTS.observeIntervalMs),
  };
  if (text === undefined) return { observe: others };
  const url = text.startsWith("/") ? URL.parse(text, targets.find(isHttpTarget)) : URL.parse(text);
  if (url !== null && /^https?:$/.test(url.protocol)) return { observe: { url: url.href, ...others } };
  const message = "must be an http or https URL, or a path such as /metrics if the plan has an HTTP target";
  problems.push({ path: ["observe", "url"], message });
  return {};
}

function prometheusOf({ prometheus, auth, headers, queries }: Values): Prometheus {
  const given = Object.entries(mapOrEmpty(headers)).map(([name, value]) => [name.toLowerCase(), String(value)]);
  return {
    ...valid(readPrometheus(prometheus)),
    ...(auth !== undefined && { auth: auth as Cloud }),
    ...(given.length > 0 && { headers: Object.fromEntries(given) }),
    queries: mapOrEmpty(queries) as Prometheus["queries"],
  };
}
