// Extracts the parts of a response that checks and captures refer to, such as a header or a JSON field.

import { createRequire } from "node:module";
import type { JSONValue } from "json-p3";
import { decompressed } from "../../../../bodies/content-coding.ts";
import { charsetOfBody, decodedText, isKnownCharset } from "../../../../bodies/decoded-text.ts";
import {
  builtAt,
  deepestOf,
  isWorthScanning,
  type Query,
  queryAlong,
  scanned,
} from "../../../../bodies/json-scanner.ts";
import type { XmlDocument } from "../../../../bodies/xml.ts";
import type { EvaluationSink } from "../../../../engine/session/evaluation.ts";
import { compileJsonPath, parseJsonPath } from "../../../../plan/syntax/json-path.ts";
import { valid } from "../../../../plan/syntax/read-result.ts";
import type { Source } from "../../../../plan/types.ts";
import type { Exchange } from "../../../../protocols/contract/driver.ts";
import { valueOfPair, valueSetBy } from "../../../../protocols/http/cookies.ts";
import { parseJson } from "../values/values.ts";

const require = createRequire(import.meta.url);

type Path = readonly (string | number)[];

/** A response whose body is decompressed, decoded and parsed lazily, and at most once. */
export class ParsedResponse {
  readonly exchange: Exchange;
  /** Caches the parsed HTML document. The first CSS selector sets it. */
  document: object | null = null;
  /** Caches the parsed XML document. The first XPath query sets it. */
  xml: XmlDocument | false | null = null;
  /** A problem in decoding or parsing the body, if any. It may explain why a value was not found. */
  problem: string | null = null;
  readonly #sink: EvaluationSink | undefined;
  #body: Buffer | null = null;
  #utf8: Buffer | null = null;
  #text: string | null = null;
  #json: unknown;
  #isParsed = false;
  #scans = 0;

  constructor(exchange: Exchange, sink?: EvaluationSink) {
    this.#sink = sink;
    this.exchange = exchange;
  }

  get body(): Buffer {
    return (this.#body ??= decompressed(this.exchange.body, this.exchange.header("content-encoding")));
  }

  get text(): string {
    if (this.#text !== null) return this.#text;
    const contentType = this.exchange.header("content-type");
    const label = charsetOfBody(this.body, contentType);
    if (label !== null && !isKnownCharset(label))
      this.problem = `the character set ${label} is unknown, and the body was read as UTF-8`;
    return (this.#text = decodedText(this.body, contentType));
  }

  /** The body as UTF-8 bytes. A body that is already UTF-8 is returned without decoding. */
  get utf8(): Buffer {
    return (this.#utf8 ??=
      charsetOfBody(this.body, this.exchange.header("content-type")) === null ? this.body : Buffer.from(this.text));
  }

  /** Returns the value of a cookie that this response sets. If it sets none, the value in the cookie jar is used. */
  cookie(name: string): string | undefined {
    const value = valueSetBy(this.exchange.values?.("set-cookie") ?? [], name);
    if (value !== undefined) return value ?? undefined;
    const pairs = this.#sink?.storedCookies?.()?.split(";") ?? [];
    return pairs.map((pair) => valueOfPair(pair, name)).find((each) => each !== undefined);
  }

  /** The parsed body, or undefined if it is not JSON. */
  get json(): unknown {
    if (!this.#isParsed) this.#json = parseJson(this.text);
    this.#isParsed = true;
    return this.#json;
  }

  /** Returns the JSON value at a simple path. `query` is the same path in the form that the scanner takes. */
  valueAt(path: Path, query: Query): unknown {
    const document = this.#isParsed || !isWorthScanning(this.utf8, this.#scans++) ? null : scanned(this.utf8, query);
    if (document === null) return valueAt(this.json, path);
    const { found, steps } = deepestOf(document, path.length);
    if (steps < path.length && path[steps] !== "length") return undefined;
    const value = found.elements < 0 ? builtAt(this.utf8, found, parseJson) : { length: found.elements };
    return steps === path.length ? value : valueAt(value, path.slice(steps));
  }
}

export interface Finder {
  /** True if `find` returns a list of all matches instead of a single value. The list may be empty. */
  readonly findsMany: boolean;
  /** Returns undefined if the response has no such part. */
  find(response: ParsedResponse): unknown;
}

function one(find: Finder["find"]): Finder {
  return { findsMany: false, find };
}

/** A regular expression or a selector gives its first match, unless `wantsAll` is true. */
export function compileSource(source: Source, wantsAll = false): Finder {
  switch (source.kind) {
    case "json": {
      const path = parseJsonPath(source.path);
      if (path === null) return compileQuery(source.path);
      const query = queryAlong(
        path.map((key) => (typeof key === "string" ? { name: key, index: null } : { name: null, index: key })),
      );
      return one((response) => response.valueAt(path, query));
    }
    case "header": {
      const name = source.header.toLowerCase();
      return one(({ exchange }) => exchange.header(name) ?? undefined);
    }
    case "regex":
      return { findsMany: wantsAll, find: guarded(compileSearch(source, wantsAll)) };
    case "css": {
      const { compileSelector } = require("../../../../bodies/html.ts") as typeof import("../../../../bodies/html.ts");
      const select = compileSelector(source, wantsAll);
      return { findsMany: wantsAll, find: guarded(select) };
    }
    case "xpath": {
      const { compileXPath } = require("../../../../bodies/xml.ts") as typeof import("../../../../bodies/xml.ts");
      return { findsMany: wantsAll, find: guarded(compileXPath(source.path, wantsAll)) };
    }
    case "cookie":
      return one((response) => response.cookie(source.cookie));
    case "status":
      return one(({ exchange }) => exchange.status);
    case "body":
      return one(({ text }) => text);
    case "bodySize":
      return one(({ body }) => body.length);
  }
}

/** Returns the value at `path` in parsed JSON. Arrays and strings have a `length`, as in JavaScript. */
function valueAt(json: unknown, path: Path): unknown {
  let value = json;
  for (const segment of path) {
    if (segment === "length" && (typeof value === "string" || Array.isArray(value))) {
      value = value.length;
      continue;
    }
    if (typeof value !== "object" || value === null || JSON.isRawJSON(value)) return undefined;
    if (typeof segment === "number" ? !Array.isArray(value) : Array.isArray(value)) return undefined;
    if (!Object.hasOwn(value, segment)) return undefined;
    value = (value as Record<string | number, unknown>)[segment];
  }
  return value;
}

function compileQuery(path: string): Finder {
  const query = valid(compileJsonPath(path));
  const findsMany = !query.singularQuery();
  const find = ({ json }: ParsedResponse): unknown => {
    const values = json === undefined ? undefined : query.query(json as JSONValue).values();
    return findsMany ? values : values?.[0];
  };
  return { findsMany, find: guarded(find) };
}

function compileSearch(
  { pattern, flags = "", group, header }: Extract<Source, { kind: "regex" }>,
  wantsAll: boolean,
): Finder["find"] {
  const regex = new RegExp(pattern, wantsAll ? `${flags}g` : flags);
  // The value is the first group if there is one, and otherwise the whole match.
  // There is no value if the group did not participate in the match.
  const valueOf = (match: RegExpExecArray | null): string | undefined =>
    typeof group === "string" ? match?.groups?.[group] : match?.[group ?? (match.length > 1 ? 1 : 0)];
  const search = (text: string): unknown =>
    wantsAll
      ? Array.from(text.matchAll(regex), valueOf).filter((value) => value !== undefined)
      : valueOf(regex.exec(text));
  if (header === undefined) return ({ text }) => search(text);
  return ({ exchange }) => {
    const text = exchange.header(header);
    return text === null ? undefined : search(text);
  };
}

/** Treats an exception as "not found". Deep nesting or a much-repeated regex group can overflow the stack. */
function guarded(find: Finder["find"]): Finder["find"] {
  return (response) => {
    try {
      return find(response);
    } catch {
      return undefined;
    }
  };
}
