// Reads the address of a Prometheus server, and names the gauges and the URLs that `observe` gives a plan.

import type { Cloud, Plan, Prometheus } from "../types.ts";
import { type Read, bad, good } from "./read-result.ts";

/** The gauge of a scraped or queried value has its name after this prefix. */
export const TARGET_PREFIX = "target_";

/** The observer sends all queries at once in every interval, so more would load the users' Prometheus further. */
export const MAX_QUERIES = 10;

/** JSON has no infinity, so this stands for it. Sums of such values stay finite, which those of the largest number would not. */
export const INFINITE_VALUE = 1e300;

export const QUERY_NAME = /^[A-Za-z]\w{0,63}$/;

export const CLOUDS: readonly Cloud[] = ["sigv4", "azure"];

const LOGIN = /^(?:[^:{}]+:)?\{\{\s*secret\.[\w.-]+\s*\}\}$/;

/** The errors do not repeat the value, because it may contain a password. */
export function readPrometheus(input: unknown): Read<Pick<Prometheus, "url" | "login">> {
  const [, scheme, login, rest] = /^(https?:\/\/)(?:(.*)@)?(.*)$/i.exec(typeof input === "string" ? input : "") ?? [];
  const url = scheme === undefined ? null : URL.parse(scheme + rest!);
  if (url === null || url.search !== "" || url.hash !== "")
    return bad("must be an http or https URL without a query string, such as http://prometheus:9090");
  if (login !== undefined && !LOGIN.test(login))
    return bad(
      "must take its credential from a secret of the agents, because a plan is stored and shown; " +
        "write USER:{{ secret.NAME }}@ before the host, or {{ secret.NAME }}@ for a bearer token",
    );
  return good({ url: url.href.replace(/\/+$/, ""), ...(login !== undefined && { login }) });
}

export function queriedMetricsOf({ observe }: Pick<Plan, "observe">): string[] {
  return Object.keys(observe?.prometheus?.queries ?? {}).map((name) => TARGET_PREFIX + name);
}

/** Returns the URLs that the run's observer requests, which the allow-list must allow. */
export function observedUrlsOf({ observe }: Pick<Plan, "observe">): string[] {
  return [observe?.url, observe?.prometheus?.url].filter((url) => url !== undefined);
}
