// Reads the value of each type of k6's options, from a script, a variable or a flag.

import type { OptionType } from "../../plan/option-table.ts";
import { addressRanges, cidrBlock, cipherSuites, dns, hostPattern, tlsVersions } from "./network-values.ts";
import {
  anything,
  boolean,
  duration,
  integer,
  listOf,
  mapOf,
  matching,
  objectOf,
  type Reader,
  text,
} from "./values.ts";

const stages = listOf(objectOf({ duration, target: integer }));

const scenario = objectOf({
  executor: text,
  exec: text,
  env: mapOf(text),
  tags: mapOf(text),
  options: anything,
  stages,
  ...each(duration, "startTime gracefulStop gracefulRampDown duration maxDuration timeUnit"),
  ...each(integer, "vus startVUs preAllocatedVUs maxVUs iterations rate startRate"),
});

const thresholdObject = objectOf({ threshold: text, abortOnFail: boolean, delayAbortEval: duration, window: duration });
const threshold: Reader = (value, path) => (typeof value === "string" ? value : thresholdObject(value, path));
const trendStat = matching(/^(avg|min|med|max|count|p\((100|\d\d?(\.\d+)?)\))$/, "avg, min, med, max, count or p(N)");

function each<T>(read: T, names: string): Record<string, T> {
  return Object.fromEntries(names.split(" ").map((name) => [name, read]));
}

function splitAt(separator: RegExp, item: string): [string, string | null] {
  const at = item.search(separator);
  return at < 0 ? [item, null] : [item.slice(0, at), item.slice(at + 1)];
}

const commaList = (items: readonly string[]): string[] =>
  items.flatMap((item) => (item === "" ? [] : item.split(","))).map((item) => item.trim());

const asStages = (items: readonly string[]) =>
  commaList(items)
    .map((item) => splitAt(/:/, item))
    .map(([length, target]) => ({ duration: length, target }));

const asTags = (items: readonly string[]) =>
  Object.fromEntries(items.map((item) => splitAt(item.includes("=") ? /=/ : /:/, item)).map(([k, v]) => [k, v ?? {}]));

export const READERS: Readonly<Record<OptionType, Reader>> = {
  boolean,
  integer,
  duration,
  text,
  texts: listOf(text),
  tags: mapOf(text),
  hosts: mapOf(text),
  stages,
  scenarios: mapOf(scenario),
  thresholds: mapOf(listOf(threshold)),
  trendStats: listOf(trendStat),
  timeUnit: matching(/^(s|ms|us|)$/, "s, ms or us"),
  dns,
  cidrs: listOf(cidrBlock),
  hostnames: listOf(hostPattern),
  addresses: addressRanges,
  tlsAuth: listOf(objectOf({ cert: text, key: text, password: text, domains: listOf(text) })),
  tlsVersion: tlsVersions,
  ciphers: cipherSuites,
};

/** For list types: converts the items of a flag or variable to the value that a script would write. */
export const FROM_ITEMS: Readonly<Partial<Record<OptionType, (items: readonly string[]) => unknown>>> = {
  stages: asStages,
  tags: asTags,
  ...each(commaList, "texts trendStats cidrs hostnames ciphers"),
};
