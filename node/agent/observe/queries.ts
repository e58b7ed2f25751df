// Asks a Prometheus server for the values of a plan's queries, each of which must give a single number.

import { setMaxListeners } from "node:events";
import { LoadswarmError } from "../../common/errors.ts";
import { orElse } from "../../common/or-else.ts";
import { TargetGuard } from "../../net/guard.ts";
import { maskOf } from "../../plan/credentials/mask.ts";
import { maskShapes } from "../../plan/credentials/shapes.ts";
import { mapOrEmpty } from "../../plan/syntax/is-map.ts";
import { MAX_QUERIES } from "../../plan/syntax/observe.ts";
import type { Prometheus } from "../../plan/types.ts";
import type { Exchange } from "../../protocols/contract/driver.ts";
import { HttpDriver } from "../../protocols/http/driver.ts";
import { type Access, type Credentials, credentialsOf, type Route, routeOf } from "./query-access.ts";
import { requestOf, send } from "./scrape.ts";

/** A proxy may answer with a whole page, of which this much is shown. */
const MAX_SHOWN_CHARS = 300;

export const NO_SERIES = "gives no series";

/** A query's name with its value, which may be NaN or infinite, or with the reason why it has none. */
export type Answer = readonly [name: string, value: number | string];

export class PrometheusClient {
  readonly #prometheus: Prometheus;
  readonly #access: Access;
  /** This is made with the first query, so that an agent which may not ask gives the reason as its answer. */
  #route: (Route & { readonly driver: HttpDriver }) | null = null;

  constructor(prometheus: Prometheus, access: Access) {
    this.#prometheus = prometheus;
    this.#access = access;
  }

  /** Evaluates the queries for the time `atMs`. It rejects only if `signal` is aborted. */
  ask(queries: Prometheus["queries"], atMs: number, signal: AbortSignal): Promise<Answer[]> {
    setMaxListeners(3 * MAX_QUERIES, signal);
    const credentials = credentialsOf(this.#prometheus, this.#access);
    const answers = Object.entries(queries).map(async ([name, query]): Promise<Answer> => {
      try {
        return [name, await this.#askOne(query, atMs, await credentials, signal)];
      } catch (error) {
        signal.throwIfAborted();
        const hint = error instanceof LoadswarmError && error.hint ? `; ${error.hint}` : "";
        // A token service may repeat the token of the service account.
        return [name, `could not be sent: ${maskShapes((error as Error).message)}${hint}`];
      }
    });
    return Promise.all(answers);
  }

  close(): void {
    this.#route?.driver.close();
  }

  async #askOne(query: string, atMs: number, given: Credentials, signal: AbortSignal): Promise<number | string> {
    signal.throwIfAborted();
    const { driver, network, identity } = (this.#route ??= this.#open());
    // Without `nocache`, VictoriaMetrics answers for 30 s ago. Other stores ignore it.
    const fields = new URLSearchParams({ query, time: (atMs / 1000).toFixed(3), nocache: "1" });
    // Servers differ in whether a plus is a space when they check a signature.
    const url = new URL(`${this.#prometheus.url}/api/v1/query?${String(fields).replaceAll("+", "%20")}`);
    // The driver writes the host itself.
    const { host: _host, ...ofIdentity } = (await identity?.headers(null, url)) ?? {};
    signal.throwIfAborted();
    const request = requestOf(url, network, { accept: "application/json", ...given.headers, ...ofIdentity });
    const [status, value] = await send(driver, request, signal, (one) => [one.status, valueOf(one)] as const);
    if (typeof value === "number") return value;
    // An error may repeat the headers that were refused.
    const mask = maskOf([...given.secrets, ...Object.values(ofIdentity).map((one) => one.replace(/^Bearer /, ""))]);
    const reason = mask(value).replace(/\s+/g, " ").slice(0, MAX_SHOWN_CHARS);
    if (identity === null || (status !== 401 && status !== 403)) return reason;
    identity.forget();
    return `${reason}; ${identity.remedy}`;
  }

  #open(): Route & { readonly driver: HttpDriver } {
    const route = routeOf(this.#prometheus, this.#access);
    return { ...route, driver: new HttpDriver(new TargetGuard(route.guard)) };
  }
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
