// Asks a Prometheus server for the values of a plan's queries, each of which must give a single number.

import { setMaxListeners } from "node:events";
import { orElse } from "../../common/or-else.ts";
import type { Network } from "../../net/network.ts";
import { maskOf } from "../../plan/credentials/mask.ts";
import { mapOrEmpty } from "../../plan/syntax/is-map.ts";
import { MAX_QUERIES } from "../../plan/syntax/observe.ts";
import type { Prometheus } from "../../plan/types.ts";
import type { Exchange } from "../../protocols/contract/driver.ts";
import type { HttpDriver } from "../../protocols/http/driver.ts";
import { requestOf, send } from "./scrape.ts";

/** A proxy may answer with a whole page, of which this much is shown. */
const MAX_SHOWN_CHARS = 300;

export const NO_SERIES = "gives no series";

/** What this agent needs to reach the server. */
export interface Access {
  readonly driver: HttpDriver;
  /** The run's settings for TLS, the proxy and hosts apply to the queries too. */
  readonly network: Network | undefined;
  readonly secrets: Readonly<Record<string, string>>;
}

/** A query's name with its value, which may be NaN or infinite, or with the reason why it has none. */
export type Answer = readonly [name: string, value: number | string];

/** Evaluates all queries for the time `atMs`. It rejects only if `signal` is aborted. */
export function ask(
  { url, login = "", queries }: Prometheus,
  atMs: number,
  { driver, network, secrets }: Access,
  signal: AbortSignal,
): Promise<Answer[]> {
  const [, user, name = ""] = /^(?:([^:]+):)?\{\{\s*secret\.([\w.-]+)/.exec(login) ?? [];
  const secret = Object.hasOwn(secrets, name) ? secrets[name]! : "";
  const token = user === undefined && secret !== "" ? secret : null;
  // A proxy's error may repeat the header that it has refused.
  const mask = maskOf([secret, user === undefined ? "" : Buffer.from(`${user}:${secret}`).toString("base64")]);
  setMaxListeners(3 * MAX_QUERIES, signal);
  const answers = Object.entries(queries).map(async ([queryName, query]): Promise<Answer> => {
    // Without `nocache`, VictoriaMetrics answers for 30 s ago. Other stores ignore it.
    const fields = new URLSearchParams({ query, time: (atMs / 1000).toFixed(3), nocache: "1" });
    const address = new URL(`${url}/api/v1/query?${fields}`);
    if (user !== undefined) {
      address.username = encodeURIComponent(user);
      address.password = encodeURIComponent(secret);
    }
    const value = await send(driver, requestOf(address, network, token, "application/json"), signal, valueOf);
    return [queryName, typeof value === "number" ? value : mask(value).replace(/\s+/g, " ").slice(0, MAX_SHOWN_CHARS)];
  });
  return Promise.all(answers);
}

function valueOf(exchange: Exchange): number | string {
  if (exchange.error !== null) return `could not reach Prometheus (${exchange.error}: ${exchange.reason()})`;
  const text = exchange.body.toString();
  const { status, error, data, warnings, isPartial } = mapOrEmpty(orElse((): unknown => JSON.parse(text), null));
  if (status === "error") return `was refused by Prometheus: ${String(error)}`;
  const { resultType, result } = mapOrEmpty(data);
  if (exchange.status !== 200 || !Array.isArray(result))
    return `got no answer of Prometheus, but the status ${exchange.status}: ${text.trim()}`;
  // Prometheus 2.48 also lists mere hints among its warnings. Later releases have a list of their own for those.
  const problems = (Array.isArray(warnings) ? warnings : []).filter((one) => !String(one).startsWith("PromQL info"));
  if (problems.length > 0 || isPartial === true)
    return `got only a partial answer: ${problems.join("; ") || "a part of the store did not respond"}`;
  if (resultType === "scalar") return numberOf(result);
  if (resultType !== "vector") return `gives a ${String(resultType)}, but must give a single number`;
  if (result.length === 0) return NO_SERIES;
  const [first, second] = result.slice(0, 2).map(mapOrEmpty);
  if (second === undefined) return numberOf(first!["value"]);
  const examples = [first!, second].map(({ metric }) => JSON.stringify(metric)).join(" and ");
  return `gives ${result.length} series, but must give one, as with sum() or max(); it has ${examples}`;
}

/** A sample is a time and a value as text. A native histogram has none. */
function numberOf(sample: unknown): number | string {
  if (!Array.isArray(sample) || typeof sample[1] !== "string")
    return "gives a histogram, but must give a single number";
  return Number(sample[1].replace(/Inf$/, "Infinity"));
}
