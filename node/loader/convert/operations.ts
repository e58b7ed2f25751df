// Lists the operations of a description in one form, whether it is written in OpenAPI 3 or in Swagger 2.

import { mapOrEmpty } from "../../plan/syntax/is-map.ts";
import { isActionName, wordsOf } from "./names.ts";
import type { Values } from "./recorded.ts";
import { flattened, listOf } from "./schemas.ts";

export interface Operation {
  readonly method: string;
  readonly path: string;
  readonly server: { readonly origin: string | null; readonly basePath: string };
  readonly isNamedAsAction: boolean;
  readonly tags: readonly unknown[];
  /** Each has `name`, `in` and `schema`. */
  readonly parameters: readonly Values[];
  /** `media` has the body's `schema`, and perhaps an example. */
  readonly body: { readonly type: string; readonly media: Values } | null;
  /** The statuses that mean success, and the schema of the JSON of 201, or else of the first. */
  readonly statuses: readonly number[];
  readonly result: unknown;
  /** True if its response 201 has a Location header. */
  readonly hasLocation: boolean;
  readonly isStream: boolean;
  /** The schemes that it needs together, by name. */
  readonly security: readonly (readonly [name: string, scheme: Values])[];
}

/** The steps for one path come in this order. */
const METHODS = ["post", "get", "head", "options", "put", "patch", "delete"];
const BODY_TYPES = [/^application\/json/, /json/, /x-www-form-urlencoded/, /^multipart\/form-data/, /./];

export function operationsOf(description: Values, from: URL | null): Operation[] {
  const paths = Object.entries(mapOrEmpty(description["paths"])).filter(([path]) => path.startsWith("/"));
  return paths.flatMap(([path, given]) => {
    const item = mapOrEmpty(given);
    return METHODS.filter((method) => method in item).map((method) => {
      const operation = mapOrEmpty(item[method]);
      const all = [...listOf(item["parameters"]), ...listOf(operation["parameters"])].map(mapOrEmpty);
      // In Swagger 2 a parameter is its own schema. An operation's parameter replaces that of its path.
      const byName = new Map(
        all.map((each) => [
          `${each["in"]} ${each["name"]}`,
          { schema: each, ...mapOrEmpty(Object.values(mapOrEmpty(each["content"]))[0]), ...each } as Values,
        ]),
      );
      const parameters = [...byName.values()].filter(({ name }) => typeof name === "string");
      const servers = [operation, item].map((each) => listOf(each["servers"])).find(({ length }) => length > 0);
      const responses = responsesOf(operation);
      return {
        method,
        path: path.replace(/#.*/s, ""),
        server: serverOf(servers === undefined ? description : { servers }, from),
        isNamedAsAction: isNamedAsAction(path, String(operation["operationId"]), responses.result),
        tags: listOf(operation["tags"]),
        parameters,
        body: bodyOf(operation, parameters, listOf(operation["consumes"] ?? description["consumes"])),
        ...responses,
        security: securityOf(description, listOf(operation["security"] ?? description["security"])),
      };
    });
  });
}

/** `stop` and `set` count as nouns if the operation's id or result shows a read, unless the path ends in the bare word. */
function isNamedAsAction(path: string, id: string, result: unknown): boolean {
  if (/\}[/:](?:run|start|trigger|execute)\/?$|\/(?:stop|set)\/?$/i.test(path)) return true;
  const reads =
    /_Get(?![a-z])/.test(id) ||
    /^(?:get|list) | (?:list|read|retrieve)$/.test(wordsOf(id).join(" ")) ||
    "items" in flattened(result);
  return [...path.replace(/\{[^{}]*\}/g, "").split(/[/.:]/), id].some((name) =>
    isActionName(reads ? name.replace(/^(?:stop|set)/i, "") : name),
  );
}

function bodyOf(operation: Values, parameters: readonly Values[], consumes: readonly unknown[]): Operation["body"] {
  const preferred = (types: readonly string[]): string | undefined =>
    BODY_TYPES.map((pattern) => types.find((type) => pattern.test(type))).find((type) => type !== undefined);
  const content = mapOrEmpty(mapOrEmpty(operation["requestBody"])["content"]);
  const type = preferred(Object.keys(content));
  if (type !== undefined) return { type, media: mapOrEmpty(content[type]) };
  const whole = parameters.find((each) => each["in"] === "body");
  if (whole !== undefined) return { type: preferred(consumes.map(String)) ?? "application/json", media: whole };
  const fields = parameters.filter((each) => each["in"] === "formData");
  if (fields.length === 0) return null;
  const properties = Object.fromEntries(fields.map((each) => [each["name"], each]));
  const required = fields.filter((each) => each["required"] === true).map(({ name }) => name);
  const isMultipart = consumes.includes("multipart/form-data");
  const media = { schema: { properties, required } };
  return { type: isMultipart ? "multipart/form-data" : "application/x-www-form-urlencoded", media };
}

function responsesOf(operation: Values): Pick<Operation, "statuses" | "result" | "hasLocation" | "isStream"> {
  const responses = mapOrEmpty(operation["responses"]);
  const statuses = Object.keys(responses).filter((code) => /^[23]\d\d$/.test(code) && code !== "304");
  const first = mapOrEmpty(responses["201"] ?? responses[statuses[0] ?? "2XX"] ?? responses["default"]);
  const content = Object.entries(mapOrEmpty(first["content"]));
  const json = content.find(([type]) => /json|\*\/\*/.test(type))?.[1];
  const types = [...content.map(([type]) => type), ...listOf(operation["produces"])];
  const isStream = types.length > 0 && types.every((type) => String(type).startsWith("text/event-stream"));
  const hasLocation = Object.keys(mapOrEmpty(mapOrEmpty(responses["201"])["headers"])).some((name) =>
    /^location$/i.test(name),
  );
  return { hasLocation, statuses: statuses.map(Number), result: mapOrEmpty(json ?? first)["schema"], isStream };
}

/** Takes the first of the alternatives that has credentials, because a test should reach what lies behind them. */
function securityOf(description: Values, alternatives: readonly unknown[]): Operation["security"] {
  const schemes = mapOrEmpty(
    mapOrEmpty(description["components"])["securitySchemes"] ?? description["securityDefinitions"],
  );
  const names = alternatives.map((each) => Object.keys(mapOrEmpty(each))).find(({ length }) => length > 0) ?? [];
  return names.map((name) => [name, mapOrEmpty(schemes[name])]);
}

/** Returns the URL that paths are relative to, or null if the description names no host and did not come from one. */
export function serverOf(description: Values, from: URL | null): Operation["server"] {
  const { url = "", variables } = mapOrEmpty(listOf(description["servers"])[0]);
  const { host, basePath = "", schemes } = description;
  const scheme = listOf(schemes).includes("https") ? "https:" : (from?.protocol ?? "http:");
  const written =
    description["swagger"] === undefined
      ? String(url).replace(/\{([^{}]*)\}/g, (_, name: string) =>
          String(mapOrEmpty(mapOrEmpty(variables)[name])["default"] ?? ""),
        )
      : `${typeof host === "string" && host !== "" ? `${scheme}//${host}` : ""}${basePath}`;
  const nowhere = new URL("http://nowhere.invalid");
  const server = URL.parse(written || "/", from ?? nowhere) ?? nowhere;
  const isKnown = server.host !== nowhere.host && /^https?:\/\/[\w.:[\]-]+$/.test(server.origin);
  return { origin: isKnown ? server.origin : null, basePath: server.pathname.replace(/\/+$/, "") };
}
