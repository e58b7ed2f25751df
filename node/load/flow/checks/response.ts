// Finds the parts of a response that checks and captures name.

import { createRequire } from "node:module";
import type { JSONValue } from "json-p3";
import { compileJsonPath, parseJsonPath } from "../../../plan/syntax/json-path.ts";
import { valid } from "../../../plan/syntax/read-result.ts";
import type { Source } from "../../../plan/types.ts";
import type { Exchange } from "../../base/driver.ts";
import { decompressed } from "../../protocols/http/content-coding.ts";
import { decodedText } from "../../session/decoded-text.ts";
import { followPath, MAX_SCANS, type PathStep, reachedString, reachedText } from "../../session/json-scanner.ts";
import { parseJson } from "../values/values.ts";

const require = createRequire(import.meta.url);

type Path = readonly (string | number)[];

/** A response whose body is decompressed, decoded and parsed lazily, and at most once. */
export class ParsedResponse {
  readonly exchange: Exchange;
  /** The parsed HTML document is kept here by the first CSS selector. */
  document: object | null = null;
  #body: Buffer | null = null;
  #text: string | null = null;
  #json: unknown;
  #isParsed = false;
  #scans = 0;

  constructor(exchange: Exchange) {
    this.exchange = exchange;
  }

  get body(): Buffer {
    return (this.#body ??= decompressed(this.exchange.body, this.exchange.header("content-encoding")));
  }

  get text(): string {
    return (this.#text ??= decodedText(this.body));
  }

  /** The value is undefined if the body is not JSON. */
  get json(): unknown {
    if (!this.#isParsed) this.#json = parseJson(this.text);
    this.#isParsed = true;
    return this.#json;
  }

  /** Returns the value at a simple path, which is given both as its segments and as the steps of the scanner. */
  valueAt(path: Path, steps: readonly PathStep[]): unknown {
    const reached = this.#isParsed || this.#scans++ >= MAX_SCANS ? null : followPath(this.body, steps);
    if (reached === null) return valueAt(this.json, path);
    if (reached.steps === path.length) return reachedString() ?? parseJson(reachedText());
    if (path[reached.steps] !== "length") return undefined;
    const value = reached.elements < 0 ? parseJson(reachedText()) : { length: reached.elements };
    return valueAt(value, path.slice(reached.steps));
  }
}

export interface Finder {
  /** True if the value is the list of all matches, of which there may be none. */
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
      const steps = path.map((key) =>
        typeof key === "string" ? { name: key, index: null } : { name: null, index: key },
      );
      return one((response) => response.valueAt(path, steps));
    }
    case "header": {
      const name = source.header.toLowerCase();
      return one(({ exchange }) => exchange.header(name) ?? undefined);
    }
    case "regex":
      return { findsMany: wantsAll, find: guarded(compileSearch(source, wantsAll)) };
    case "css": {
      const { compileSelector } = require("./html.ts") as typeof import("./html.ts");
      const select = compileSelector(source, wantsAll);
      return { findsMany: wantsAll, find: guarded(select) };
    }
    case "status":
      return one(({ exchange }) => exchange.status);
    case "body":
      return one(({ text }) => text);
    case "bodySize":
      return one(({ body }) => body.length);
  }
}

/** Arrays and strings have a `length`, as in JavaScript. */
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
  { pattern, flags = "", group }: Extract<Source, { kind: "regex" }>,
  wantsAll: boolean,
): Finder["find"] {
  const regex = new RegExp(pattern, wantsAll ? `${flags}g` : flags);
  // The value is the first group if there is one, and otherwise the whole match.
  // There is no value if the group did not participate in the match.
  const valueOf = (match: RegExpExecArray | null): string | undefined =>
    typeof group === "string" ? match?.groups?.[group] : match?.[group ?? (match.length > 1 ? 1 : 0)];
  if (!wantsAll) return ({ text }) => valueOf(regex.exec(text));
  return ({ text }) => Array.from(text.matchAll(regex), valueOf).filter((value) => value !== undefined);
}

/** A body that is nested too deeply, or that repeats a group too often, exhausts the stack. Nothing is found then. */
function guarded(find: Finder["find"]): Finder["find"] {
  return (response) => {
    try {
      return find(response);
    } catch {
      return undefined;
    }
  };
}
