// Defines the schema of `observe`.

import { type Values, mapOrEmpty } from "../syntax/is-map.ts";
import { CLOUDS, MAX_QUERIES, QUERY_NAME, readPrometheus } from "../syntax/observe.ts";
import { type Read, bad } from "../syntax/read-result.ts";
import { type Schema, dictionary, leaf, oneOf, optional, readMatch, readText, struct } from "../syntax/schema-kit.ts";
import { SECRET_REFERENCE } from "../syntax/secrets.ts";
import { positiveDuration } from "./expect.ts";
import { scalarJson } from "./matcher.ts";
import { readHeaderName, readHeaderValue } from "./step.ts";

const MAX_HEADERS = 20;

/** A gateway chooses the server by this header, so it could lead the agent's credentials to another one. */
function readQueryHeaderName(input: unknown): Read<unknown> {
  return String(input).toLowerCase() === "host" ? bad("comes from the URL; leave it out") : readHeaderName(input);
}

function readQueryHeader(input: unknown): Read<unknown> {
  const read = readHeaderValue(input);
  const hasVariable = read.ok && String(input).replace(SECRET_REFERENCE, "").includes("{{");
  return hasVariable ? bad("may use only {{ secret.NAME }} and {{ env.NAME }}, without filters") : read;
}

function* conflictsOf(input: Values): Generator<string> {
  const has = (key: string): boolean => Object.hasOwn(input, key);
  if (has("prometheus") !== has("queries")) return yield "must have both prometheus and queries, or neither";
  if (!has("url") && !has("queries")) return yield "must have url, or prometheus and queries";
  for (const key of ["auth", "headers"]) if (has(key) && !has("queries")) yield `has ${key}, which needs queries`;
  const names = Object.keys(mapOrEmpty(input["headers"])).map((name) => name.toLowerCase());
  if (new Set(names).size < names.length) yield "has the same header twice";
  const server = readPrometheus(input["prometheus"]);
  const logins = [has("auth"), server.ok && server.value.login !== undefined, names.includes("authorization")];
  if (logins.filter(Boolean).length > 1)
    yield "must have only one of auth, a credential in the URL, and the header Authorization";
}

export const OBSERVE: Schema = struct(
  "Where an agent reads the target's own numbers, which become gauges of the run.",
  {
    url: optional(
      leaf(
        readText(2_000),
        { type: "string" },
        "The target's own Prometheus endpoint, which gives `target_cpu` and `target_memory`: a path on the first HTTP " +
          "target, without its base path, or a whole URL.",
      ),
    ),
    prometheus: optional(leaf(readPrometheus, { type: "string" }, "The URL of the server that answers `queries`.")),
    auth: optional(oneOf(CLOUDS, "The agent's cloud identity for the queries.")),
    headers: optional(
      dictionary(
        "Headers for the queries.",
        readQueryHeaderName,
        leaf(readQueryHeader, scalarJson, "The value, which may use secrets."),
        { max: MAX_HEADERS },
      ),
    ),
    queries: optional(
      dictionary(
        "Maps NAME to the query for the gauge `target_NAME`.",
        readMatch(QUERY_NAME, "a letter and up to 63 letters, digits or '_'"),
        leaf(readText(2_000), { type: "string" }, "PromQL that gives a single value."),
        { min: 1, max: MAX_QUERIES },
      ),
    ),
    interval: optional(positiveDuration("The time between two scrapes or queries. Default: `1s`.")),
  },
  (input) => [...conflictsOf(input)],
);
