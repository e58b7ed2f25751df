// Applies the flags that add thresholds, and queries for them to judge, to the document of a plan.

import { FlagError } from "../common/errors.ts";
import { mapOrEmpty } from "../plan/syntax/is-map.ts";
import { QUERY_NAME } from "../plan/syntax/observe.ts";
import { maskSelector } from "../plan/syntax/secrets.ts";
import { overrideAbortWindow } from "./abort-window.ts";
import type { SourceValues } from "./options/source-options.ts";

type Written = Record<string, unknown>;

/** Returns a warning if --abort-window leaves some threshold unchanged. @throws LoadswarmError USAGE */
export function overrideThresholds(document: Written, values: SourceValues): string | null {
  const { threshold = [], "abort-window": windowMs } = values;
  overrideQueries(document, values);
  overrideQueryAccess(document, values);
  for (const entry of threshold) addThreshold(document, entry);
  return typeof windowMs === "number" ? overrideAbortWindow(document, windowMs) : null;
}

/** A query replaces one of the same name in the plan. */
function overrideQueries(document: Written, { prometheus = null, query = [] }: SourceValues): void {
  if (prometheus === null && query.length === 0) return;
  const hint = "Write --prometheus http://prometheus:9090 --query 'pods=count(up{job=\"shop\"})'.";
  const given = new Map<string, string>();
  for (const entry of query) {
    const [, name = "", promql] = /^(\w+)=(.*)$/s.exec(entry) ?? [];
    if (!QUERY_NAME.test(name)) throw new FlagError("--query", `--query ${entry} is not NAME=PROMQL`, hint);
    if (given.has(name)) throw new FlagError("--query", `--query has the name ${name} twice`, "Rename one.");
    given.set(name, promql!);
  }
  const written = mapOrEmpty(document["observe"]);
  const queries = { ...mapOrEmpty(written["queries"]), ...Object.fromEntries(given) };
  if (Object.keys(queries).length === 0) throw new FlagError("--prometheus", "--prometheus needs --query", hint);
  if ((prometheus ?? written["prometheus"]) === undefined)
    throw new FlagError("--query", "--query needs --prometheus", hint);
  document["observe"] = { ...written, ...(prometheus !== null && { prometheus }), queries };
}

/** A header replaces one of the same name in the plan. */
function overrideQueryAccess(document: Written, values: SourceValues): void {
  const { "prometheus-auth": auth = null, "prometheus-header": entries = [] } = values;
  if (auth === null && entries.length === 0) return;
  const written = mapOrEmpty(document["observe"]);
  const flag = auth === null ? "--prometheus-header" : "--prometheus-auth";
  if (written["prometheus"] === undefined) throw new FlagError(flag, `${flag} needs --prometheus and --query`, "");
  const given = entries.map((entry): [string, string] => {
    const [, name, value] = /^([^=:\s]+)=(.*)$/s.exec(entry) ?? [];
    if (name !== undefined) return [name, value!];
    // The error does not repeat the entry, which may hold a credential.
    throw new FlagError("--prometheus-header", "--prometheus-header is not NAME=VALUE", "Write X-Scope-OrgID=shop.");
  });
  const all = [...Object.entries(mapOrEmpty(written["headers"])), ...given];
  const headers = Object.fromEntries(all.map(([name, value]) => [name.toLowerCase(), value]));
  document["observe"] = { ...written, ...(auth !== null && { auth }), ...(all.length > 0 && { headers }) };
}

/** The options of a plan's threshold may follow the expression, as in `rate<0.05,abortOnFail,delayAbortEval=10s`. */
function addThreshold(document: Written, entry: string): void {
  const [, selector, rest] = /^\s*(\w+(?:\s*\{.*\})?)\s*=(.+)$/.exec(entry) ?? [];
  if (selector === undefined) {
    const hint = "Write --threshold 'http_req_duration=p(95)<500' or --threshold 'http_req_failed=rate<0.01'.";
    throw new FlagError("--threshold", `--threshold ${maskSelector(entry)} is not METRIC=EXPRESSION`, hint);
  }
  const [threshold, ...options] = rest!.split(",");
  if (options.some((option) => /[<>]|[=!]=/.test(option))) {
    const message = `--threshold ${maskSelector(entry)} has more than one expression`;
    throw new FlagError("--threshold", message, "Repeat the flag for each expression.");
  }
  const item = options.length === 0 ? threshold : { ...Object.fromEntries(options.map(optionOf)), threshold };
  const thresholds = new Map(Object.entries(mapOrEmpty(document["thresholds"])));
  thresholds.set(selector, [thresholds.get(selector) ?? [], item].flat());
  document["thresholds"] = Object.fromEntries(thresholds);
}

function optionOf(text: string): [string, string | boolean] {
  const [key, ...parts] = text.split("=").map((part) => part.trim());
  const value = parts.length === 0 ? "true" : parts.join("=");
  return [key!, /^(?:true|false)$/.test(value) ? value === "true" : value];
}
