// Reads an OpenAPI or Swagger description, and replaces its references by what they refer to.
//
// A description is the target's text, so its references are followed only within its own folder, or its own origin.

import { realpathSync } from "node:fs";
import { dirname, resolve, sep } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import {
  $RefParser,
  getJsonSchemaRefParserDefaultOptions,
  type JSONParserErrorGroup,
} from "@apidevtools/json-schema-ref-parser";
import { parseDocument, visit } from "yaml";
import { isMap } from "../../plan/syntax/is-map.ts";
import { readText } from "../files/plan-file.ts";
import { download, MAX_DESCRIPTION_BYTES } from "./download.ts";
import { isJson } from "./json-values.ts";
import { applyMergeKeys } from "./merge-keys.ts";
import { refusal, type Values } from "./recorded.ts";

const HINT = "Give a description in OpenAPI 3.0, 3.1 or Swagger 2.0, as JSON or YAML.";
/** A description may refer to this many other files. */
const MAX_FILES = 1000;
const MAX_LISTED = 3;
/** Each schema in a chain of references takes three levels. Far more would overflow the stack. */
const MAX_DEPTH = 1500;
/** Parsing may round an integer of 16 digits or more. A `minimum` or `maximum` is not matched, because rounding it does no harm. */
const LONG_INTEGER = /[\s:,[]-?\d{16}(?<!imum"?: ?-?\d{16})\d*(?![^\s,\]}])/;

/** `source` is a path, a URL or `-`. The result may be circular. */
export async function readDescription(text: string, source: string, shown: string, notes: string[]): Promise<Values> {
  const sizeBytes = Buffer.byteLength(text);
  if (sizeBytes > MAX_DESCRIPTION_BYTES)
    throw refusal(`${shown} has ${sizeBytes} bytes, and a description may have ${MAX_DESCRIPTION_BYTES}`, "");
  const base = /^https?:/.test(source)
    ? new URL(source)
    : pathToFileURL(source === "-" ? "stdin" : realpathSync(source));
  const unfollowed = new Set<string>();
  let files = 0;
  const read = async ({ url }: { url: string }): Promise<string> => {
    if (++files === 1) return text;
    const wanted = URL.parse(url) ?? pathToFileURL(decodeURI(url));
    const content = source !== "-" && files <= MAX_FILES ? await contentOf(wanted, base).catch(() => null) : null;
    if (content === null) throw new Error("it is not followed");
    return content;
  };
  const parser = new $RefParser();
  try {
    const own = { order: 1, canRead: true, read };
    const exact = { order: 1, canParse: ({ data }: File) => LONG_INTEGER.test(String(data)), parse: withLongIntegers };
    const usual = getJsonSchemaRefParserDefaultOptions().parse.yaml as { parse(file: File): Promise<unknown> };
    const yaml = { canParse: true, parse: async (file: File) => applyMergeKeys(await usual.parse(file)) };
    const parse = { exact, text: false, binary: false, json: { canParse: true }, yaml };
    await parser.dereference(base.href, {
      parse,
      resolve: { file: false, http: false, own },
      dereference: { maxDepth: MAX_DEPTH },
      continueOnError: true,
    });
  } catch (error) {
    if (error instanceof RangeError)
      throw refusal(`${shown} is nested too deeply`, "Shorten its longest chain of schemas.");
    const { errors = [error as Error] } = error as Partial<JSONParserErrorGroup>;
    if (!isMap(parser.schema) || (error as Partial<JSONParserErrorGroup>).errors === undefined)
      throw refusal(
        `${shown} cannot be read: ${errors[0]!.message.replace(/^Error parsing \S+ /, "").split("\n")[0]}`,
        HINT,
      );
    for (const each of errors) unfollowed.add("path" in each && each.path ? each.path.join(".") : each.message);
  }
  const description = parser.schema as Values;
  if (!/^(?:3\.[0-2](?:\.\d+)?|3|2(?:\.0)?)$/.test(String(description["openapi"] ?? description["swagger"])))
    throw refusal(`${shown} is not in a version of OpenAPI that can be converted`, HINT);
  if (unfollowed.size > 0) {
    const places = [...unfollowed].slice(0, MAX_LISTED).join(", ");
    notes.push(
      `could not follow ${unfollowed.size} of the $ref links (see ${places}), so steps may lack values; such a link is broken, or leads to another host or out of the folder; correct it, or bundle the description into one file`,
    );
  }
  return description;
}

type File = { readonly data: unknown };

/** Parses JSON or YAML more slowly than the library does, but gives a bigint where a number would be rounded. */
function withLongIntegers({ data }: File): unknown {
  const text = String(data).replace(/\r\n?/g, "\n");
  const exact = (value: unknown, source = ""): unknown =>
    typeof value === "number" && /^-?\d{16,}$/.test(source) ? BigInt(source) : value;
  if (isJson(text)) return JSON.parse(text, (_, value, context?: { source?: string }) => exact(value, context?.source));
  const document = parseDocument(text, { uniqueKeys: false, logLevel: "error" });
  if (document.errors.length > 0) throw document.errors[0];
  visit(document, { Scalar: (_, node) => void (node.value = exact(node.value, node.source)) });
  // An alias is not copied, and every walk through a schema has a budget.
  return applyMergeKeys(document.toJS({ maxAliasCount: -1 }));
}

async function contentOf(wanted: URL, base: URL): Promise<string | null> {
  if (base.protocol !== "file:") return wanted.origin === base.origin ? download(wanted.href, "error") : null;
  if (wanted.protocol !== "file:") return null;
  // A link inside the folder may lead out of it.
  const path = realpathSync(resolve(fileURLToPath(wanted)));
  return path.startsWith(dirname(fileURLToPath(base)) + sep) ? readText(path, MAX_DESCRIPTION_BYTES, "") : null;
}
