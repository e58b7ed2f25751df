// Reads the settings of `--secret-source url`: first its variables, then its `config` file, then the flag itself.

import { fileReason } from "../../../common/file-errors.ts";
import { readBounded } from "../../../loader/files/bounded-file.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";
import { readDuration } from "../../../plan/syntax/units.ts";
import { isValidHeader, TOKEN, type UrlSettings } from "../plan/url-sources.ts";
import { CommandLineError } from "./errors.ts";

type Entries = Record<string, unknown>;

const PREFIX = "K6_SECRET_SOURCE_URL_";
const MAX_CONFIG_BYTES = 1024 * 1024;
const HINT = "Write --secret-source 'url=urlTemplate=https://HOST/{key}'.";

/** These are k6's defaults. */
const DEFAULTS: Readonly<Entries> = {
  urlTemplate: "",
  method: "GET",
  responsePath: "",
  timeout: "30s",
  maxRetries: 3,
  retryBackoff: "1s",
  requestsPerMinuteLimit: 300,
  requestsBurst: 10,
};

/** Errors never quote a value, because it may be a credential. @throws CommandLineError */
export function urlSourceOf(
  items: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): { settings: UrlSettings; headers: [name: string, value: string][] } {
  const pairs = items.map((item): [string, string] => {
    const [key = "", value] = item.split(/=(.*)/s);
    return value === undefined ? refuse("has an item that is not KEY=VALUE") : [key, value];
  });
  const file = pairs.findLast(([key]) => key === "config")?.[1];
  const inline = withHeaders(
    pairs.filter(([key]) => key !== "config"),
    "headers.",
  );
  const all: Entries = { ...DEFAULTS, ...ofVariables(env), ...(file !== undefined && ofFile(file)), ...inline };
  const { headers = {}, ...others } = all;
  const unknown = Object.keys(others).find((key) => !Object.hasOwn(DEFAULTS, key));
  if (unknown !== undefined) refuse(`has the unknown key ${/^\w{1,30}$/.test(unknown) ? unknown : "given"}`);
  if (!isMap(headers) || !Object.entries(headers).every((header) => isValidHeader(...header)))
    refuse("has a header that is not valid");
  return { settings: settingsOf(others), headers: Object.entries(headers as Record<string, string>) };
}

function settingsOf(given: Entries): UrlSettings {
  const [urlTemplate, method] = [String(given["urlTemplate"]), String(given["method"])];
  const url = URL.parse(urlTemplate.replaceAll("{key}", "key"));
  if (!urlTemplate.includes("{key}") || !/^https?:$/.test(url?.protocol ?? ""))
    refuse("needs a urlTemplate that is an HTTP URL with {key}");
  if (url!.username !== "" || url!.password !== "") refuse("has a login in its URL; give it as headers.Authorization");
  if (!TOKEN.test(method)) refuse("has a method that is not valid");
  const count = (key: string, min: number): number =>
    /^\d{1,9}$/.test(String(given[key])) && Number(given[key]) >= min
      ? Number(given[key])
      : refuse(`needs a whole number from ${min} as ${key}`);
  const durationMs = (key: string): number => {
    const read = readDuration(typeof given[key] === "number" ? `${given[key]}ms` : given[key]);
    return read.ok && read.value > 0 ? read.value : refuse(`needs a duration such as 5s as ${key}`);
  };
  return {
    urlTemplate,
    method,
    responsePath: String(given["responsePath"]),
    timeoutMs: durationMs("timeout"),
    maxRetries: count("maxRetries", 0),
    retryBackoffMs: durationMs("retryBackoff"),
    requestsPerMinute: count("requestsPerMinuteLimit", 1),
    burst: count("requestsBurst", 1),
  };
}

function ofVariables(env: Readonly<Record<string, string | undefined>>): Entries {
  const keyOf = (name: string): string =>
    name.startsWith("HEADER_")
      ? name
      : name.toLowerCase().replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
  const pairs = Object.entries(env).flatMap(([name, value]): [string, string][] =>
    name.startsWith(PREFIX) && value ? [[keyOf(name.slice(PREFIX.length)), value]] : [],
  );
  return withHeaders(pairs, "HEADER_");
}

/** As in k6, headers replace all those of a source with a lower priority. */
function withHeaders(pairs: readonly [string, string][], prefix: string): Entries {
  const { headers, others = [] } = Object.groupBy(pairs, ([key]) => (key.startsWith(prefix) ? "headers" : "others"));
  const named = headers?.map(([key, value]) => [key.slice(prefix.length), value]);
  return { ...Object.fromEntries(others), ...(named && { headers: Object.fromEntries(named) }) };
}

function ofFile(file: string): Entries {
  let json: unknown;
  try {
    json = JSON.parse(readBounded(file, MAX_CONFIG_BYTES) ?? "");
  } catch (error) {
    if (!(error instanceof SyntaxError)) refuse(`cannot read ${file}: ${fileReason(error, "read")}`);
  }
  if (!isMap(json)) refuse(`needs a JSON object of up to 1 MiB in ${file}`);
  return Object.fromEntries(Object.entries(json).filter(([, value]) => value !== null));
}

function refuse(what: string): never {
  throw new CommandLineError(`the secret source url ${what}`, HINT);
}
