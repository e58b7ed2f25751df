// Writes the value of a parameter in the `style` of OpenAPI 3, which follows RFC 6570, or in Swagger's `collectionFormat`.

import { isMap } from "../../plan/syntax/is-map.ts";
import type { Values } from "./recorded.ts";

const DELIMITERS: ReadonlyMap<unknown, string> = new Map(
  Object.entries({ spaceDelimited: " ", ssv: " ", pipeDelimited: "|", pipes: "|", tsv: "\t" }),
);

/** Returns a scalar as text, and anything else as JSON. */
export function textOf(value: unknown): string {
  const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown };
  if (typeof value !== "object") return String(value);
  return value === null
    ? ""
    : JSON.stringify(value, (_, each) => (typeof each === "bigint" ? rawJSON(`${each}`) : each));
}

/** In a query or a cookie, the result includes the parameter's name. `encode` escapes each name and each value. */
export function parameterText(parameter: Values, given: unknown, encode: (text: string) => string): string {
  const { in: place, collectionFormat, type, content } = parameter;
  const isNamed = place === "query" || place === "cookie";
  const style = parameter["style"] ?? (isNamed ? "form" : "simple");
  // Only in Swagger does a parameter have a type of its own.
  const explodes = parameter["explode"] ?? (type === undefined ? style === "form" : collectionFormat === "multi");
  const value = content === undefined ? given : textOf(given);
  const name = String(parameter["name"]);
  const text = (each: unknown): string => encode(textOf(each));
  const deep = (key: string, each: unknown): string[] =>
    isMap(each)
      ? Object.entries(each).flatMap(([inner, member]) => deep(`${key}[${inner}]`, member))
      : [each].flat().map((item) => `${text(key)}=${text(item)}`);
  if (style === "deepObject") return deep(name, value).join("&");
  const start = style === "matrix" ? ";" : style === "label" ? "." : "";
  const lead = isNamed || style === "matrix" ? `${text(name)}=` : "";
  const items = (isMap(value) ? Object.entries(value) : [value]).flat().map(text);
  const delimiter = DELIMITERS.get(collectionFormat ?? style);
  if (!explodes) return start + lead + items.join(delimiter === undefined ? "," : encode(delimiter));
  const parts = isMap(value)
    ? Object.entries(value).flatMap(([key, each]) => deep(key, each))
    : items.map((item) => lead + item);
  return start + parts.join(start || (place === "query" ? "&" : place === "cookie" ? "; " : ","));
}
