// Writes the step for one operation of a description. Every text of the description passes through `literal`, so that
// none becomes a template.

import { isMap, mapOrEmpty } from "../../plan/syntax/is-map.ts";
import { isTransportHeader } from "./http.ts";
import { isJson } from "./json-values.ts";
import { isStrictIdName, Names, wordsOf } from "./names.ts";
import type { Operation } from "./operations.ts";
import { parameterText, textOf } from "./parameter-text.ts";
import { commented, filled, literal } from "./plan-text.ts";
import type { Values } from "./recorded.ts";
import { boundedValue, exampleOf, flattened, statedValueOf } from "./schemas.ts";
import type { WriteValues } from "./write-values.ts";

const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/;
const PLACES: readonly unknown[] = ["path", "query", "header", "cookie", "body", "formData"];
const MAX_NAME_CHARS = 150;

/** Removes what the name of a cookie or a media type cannot hold. */
const plainText = (value: unknown): string => textOf(value).replace(/[^ -~]/g, "");
const withoutControls = (text: string): string => text.toWellFormed().replace(/\p{Cc}/gu, "");
const encoded = (text: string): string => encodeURIComponent(text.toWellFormed());
const encodedPath = (text: string): string => encodeURI(text.toWellFormed()).replace(/%25(?=[\da-f]{2})/gi, "%");

export function nameOf({ method, path }: Operation): string {
  return withoutControls(`${method.toUpperCase()} ${path}`.slice(0, MAX_NAME_CHARS)).replace(/\{+/g, "{");
}

export class StepWriter {
  /** The values that only the user knows, each with a guess, and the names of the secrets. */
  readonly env = new Map<string, string>();
  readonly secrets = new Set<string>();
  /** What the step needs a value for. */
  readonly unknown = new Set<string>();
  /** The keys of `env` that must name something which exists, so that a guess would fail. */
  readonly idKeys = new Set<string>();
  /** True if the body is described with members, and none of them is sent. */
  isBodyEmptied = false;
  readonly #operation: Operation;
  readonly #values: WriteValues | null;

  /** `values` is null for a read. */
  constructor(operation: Operation, values: WriteValues | null) {
    this.#operation = operation;
    this.#values = values;
  }

  /** `origin` is the plan's first target. `variables` has the path's captured parameters, by the text before each. */
  stepOf(origin: string | null, variables: ReadonlyMap<string, string>): Values {
    const { method, path, server, parameters, statuses: documented } = this.#operation;
    // Many generators document 200 for a creation that gets 201.
    const statuses = method === "post" && documented.includes(200) ? [...new Set([...documented, 201])] : documented;
    const required = parameters.filter((each) => each["required"] === true && each["name"] !== "");
    for (const { name, in: place } of required)
      if (!PLACES.includes(place)) this.unknown.add(`${name} in ${plainText(place)}`);
    const filledPath = path.replace(/\{([^{}]*)\}|.[^{]*/gs, (part, name: string | undefined, at: number) => {
      if (name === undefined) return encodedPath(part);
      const parameter = parameters.find((each) => each["name"] === name && each["in"] === "path") ?? {
        name,
        in: "path",
      };
      return this.#textOf(parameter, path.slice(0, at), variables.get(path.slice(0, at)));
    });
    const textsIn = (place: string): string[] =>
      required.filter((each) => each["in"] === place).map((each) => this.#textOf(each, path));
    const query = textsIn("query").join("&");
    const cookie = textsIn("cookie").join("; ");
    const headers = required.flatMap((each) => {
      const name = String(each["name"]).toLowerCase();
      const isSent =
        HEADER_NAME.test(name) && !isTransportHeader(name) && !/^(?:authorization|content-type)$/.test(name);
      return each["in"] === "header" && isSent ? [[name, this.#textOf(each, path)]] : [];
    });
    const { headers: ofBody, ...body } = this.#body();
    const url =
      (server.origin === origin ? "" : (server.origin ?? "")) + (server.basePath + filledPath).replace(/^\/+/, "/");
    const step = {
      name: nameOf(this.#operation),
      [method]: query === "" ? url : `${url}${url.includes("?") ? "&" : "?"}${query}`,
      ...filled("headers", { ...Object.fromEntries(headers), ...(cookie !== "" && { cookie }), ...(ofBody as Values) }),
      ...body,
      expect: { status: statuses.length === 0 ? { lt: 400 } : statuses.length === 1 ? statuses[0] : statuses },
    };
    return this.unknown.size === 0 ? step : commented(step, `Needs a value: ${[...this.unknown].join(", ")}`);
  }

  /** Returns the keys that give the step the credentials of its operation. */
  credentials(): Values {
    const keys: Record<string, Values> = {};
    const secret = (wanted: string): string => {
      this.secrets.add(wanted);
      return `{{ secret.${wanted} }}`;
    };
    for (const [schemeName, { type, scheme, in: where, name }] of this.#operation.security) {
      const own = wordsOf(schemeName).join("_") || "api_key";
      const kind = String(type === "http" ? scheme : type).toLowerCase();
      if (kind === "basic" || kind === "digest")
        keys["auth"] = { [kind]: { username: secret("username"), password: secret("password") } };
      else if (kind !== "apikey") keys["auth"] = { bearer: secret("token") };
      else if (where === "query") (keys["query"] ??= {})[literal(String(name))] = secret(own);
      else if (where === "cookie") (keys["headers"] ??= {})["cookie"] = `${literal(plainText(name))}=${secret(own)}`;
      else if (HEADER_NAME.test(String(name))) (keys["headers"] ??= {})[String(name).toLowerCase()] = secret(own);
    }
    return keys;
  }

  /** A parameter without an example becomes an entry of the plan's `env`, which all steps with that name share. */
  #textOf(parameter: Values, place: string, variable?: string): string {
    const { in: where, schema, allowReserved } = parameter;
    const name = String(parameter["name"]);
    const encode = (text: string): string => {
      // A header can carry only Latin-1.
      if (where === "header") return literal(withoutControls(text).replace(/[^ -\xff]+/gu, encoded));
      return allowReserved === true ? encodedPath(text).replace(/[#&+]/g, encoded) : encoded(text);
    };
    const around = (template: string): string => parameterText(parameter, "", encode) + template;
    if (variable !== undefined) return around(`{{ ${variable} }}`);
    const stated = boundedValue(statedValueOf(parameter) ?? statedValueOf(flattened(schema)));
    const isStated = stated !== undefined && !["", "[]", "{}"].includes(textOf(stated));
    const value = isStated ? stated : exampleOf(schema, new Set());
    if (this.#values !== null && (where === "query" || isStrictIdName(name))) {
      const first = [value].flat()[0] ?? "string";
      const own = textOf(this.#values.of(first, flattened(schema)["items"] ?? schema, [name]));
      if (own !== literal(textOf(first))) return around(own);
    }
    if (isStated) return parameterText(parameter, value, encode);
    const key = new Names().take(name, place);
    this.unknown.add(isMap(value) ? name : `env.${key}`);
    if (isMap(value)) return parameterText(parameter, value, encode);
    const isIdInQuery =
      where === "query" && this.#values === null && (isStrictIdName(name) || /(?:token|cursor)$/i.test(name));
    if (where === "path" || isIdInQuery) this.idKeys.add(key);
    this.env.set(key, value === 0 ? "1" : withoutControls(textOf([value].flat()[0] ?? "")) || "string");
    return around(`{{ env.${key} }}`);
  }

  #body(): Values {
    if (this.#operation.body === null || this.#values === null) return {};
    const { type, media } = this.#operation.body;
    const written = statedValueOf(media);
    // Some descriptions give the example of a JSON body as its text.
    const stated = typeof written === "string" && isJson(written) ? JSON.parse(written) : written;
    const example = (stated === undefined ? exampleOf(media["schema"], this.unknown) : boundedValue(stated)) ?? {};
    const key = /json|\*\/\*/.test(type)
      ? "json"
      : type.startsWith("multipart/")
        ? "multipart"
        : type.includes("urlencoded")
          ? "form"
          : null;
    // A list may replace a whole collection, and nothing tells what a text refers to.
    if (key === null || !isMap(example)) {
      this.#values.foreign.push("its body");
      return {};
    }
    const value = this.#values.of(example, media["schema"], [], key === "json" ? " | json" : "") as Values;
    this.isBodyEmptied =
      Object.keys(value).length === 0 &&
      Object.values(mapOrEmpty(flattened(media["schema"])["properties"])).some(
        (each) => flattened(each)["readOnly"] !== true,
      );
    const isPlain = type === "application/json" || type.includes("*");
    if (key === "json")
      return { json: value, ...(!isPlain && { headers: { "content-type": literal(plainText(type)) } }) };
    const fieldOf = (each: unknown): unknown =>
      key === "form" && Array.isArray(each) && each.length > 0 ? each.map(textOf) : textOf(each);
    return filled(key, Object.fromEntries(Object.entries(value).map(([name, each]) => [name, fieldOf(each)])));
  }
}
