// Finds the credentials in a plan, in the data and configuration files of a test, and in the result of its setup.

import { basename } from "node:path";
import { parseEnv } from "node:util";
import { orElse } from "../../common/or-else.ts";
import { decodeText } from "../../common/text-encoding.ts";
import { allRequestsOf } from "../requests.ts";
import { isCredentialName } from "../syntax/secrets.ts";
import type { Capture, Plan } from "../types.ts";
import { credentialsIn, Found, isMarkedToken, partsOf, type Rule } from "./values.ts";

/** Only this much of a file is searched, because every load thread does so before it starts. */
const MAX_FILE_BYTES = 16 * 2 ** 20;
/** A file whose start has no member or column that looks like a credential is not searched any further. */
const PREVIEW_BYTES = 65_536;
/** Matches a setup result that is a single string, which is usually a token. */
const BARE_TOKEN = /^(?:Bearer )?[\w.~+/=-]{16,65536}$/;

/** A setup's value of this length is masked if its name is a credential's, even if it is an ordinary word. */
export const MIN_SETUP_CHARS = 8;

/** Matches the name of a file with one value on each line, such as `tokens.txt`, and captures the name of a value. */
const LIST_FILE = /^([\w-]+?)s?(?:\.txt)?$/;
const ENV_FILE = /^\.env(?:\.|$)|\.env$/;
const SETTINGS_FILE = /\.(?:properties|conf|cfg|ini|toml|ya?ml)$/;
const SETTING = /^[ \t-]*["']?([\w.-]+)["']?[ \t]*[=:][ \t]*(?![ \t]*[{[] )(["']?)(.*?)\2[ \t\r]*$/gm;
const MEMBER = /"([^"\\]{1,100})"\s*:\s*("(?:[^"\\]|\\.)*"|\d+|\[[^[\]{}]*\])/g;
const JMX_PAIR = /name="\w+\.name">([^<]*)<\/stringProp>\s*<stringProp name="\w+\.value">([^<]*)</g;
const JMX_PAIR_REVERSED = /name="Argument\.value">([^<]*)<(?:(?!<\/elementProp).)*?name="Argument\.name">([^<]*)</gs;
const JMX_PROPERTY = /<stringProp name="([^"]*)">([^<]+)</g;
const JMX_TABLE = /<CSVDataSet\b.*?<\/CSVDataSet>/gs;

/** Matches a variable that a template assigns to a query parameter, a form field or a JSON member. */
const ASSIGNMENT = /([\w.-]{1,100})(?:=|"\s*:\s*"?)\{\{\s*(\w+)\s*\}\}/g;
const VARIABLE = /\{\{\s*(\w+)\s*\}\}/g;

/** Searches the plan's variables, steps, tables and settings. A threshold only repeats what is elsewhere. */
export function credentialsOfPlan(plan: object, rule?: Rule): string[] {
  return new Found(rule).addAll({ ...plan, files: null, protos: null, thresholds: null }).values;
}

export function credentialsOfSetup(json: string): string[] {
  const data = parsed(json);
  return new Found(ofSetup).addAll(data, typeof data === "string" && BARE_TOKEN.test(data) ? "token" : "").values;
}

/** A setup runs in order to log in, and its result has no settings of a shell, so a name is trusted further there. */
function ofSetup(name: string, value: string): string[] {
  const isNamed = isCredentialName(name) && value.length >= MIN_SETUP_CHARS && !value.includes("://");
  // Without the name, a header with cookies counts as a whole too.
  return [...(isNamed ? [...partsOf("", value), ...partsOf(name, value)] : []), ...credentialsIn(name, value)];
}

/** Returns the credentials of each file. A file's ending says its format, and code is not searched. */
export function credentialsOfFiles(
  files: ReadonlyMap<string, Uint8Array>,
  ruleOf?: (path: string) => Rule,
): Map<string, string[]> {
  const own = [...files].filter(([path]) => !/(?:^|[/\\])(?:node_modules|\.loadswarm)[/\\]/.test(path));
  // JMeter names the columns of a file in its plan.
  const tables = own.flatMap(([path, bytes]) => (path.endsWith(".jmx") ? (textOf(bytes).match(JMX_TABLE) ?? []) : []));
  const columns = new Map(
    tables.map((xml) => [basename(propertyOf(xml, "filename")), propertyOf(xml, "variableNames")]),
  );
  return new Map(
    own.map(([path, bytes]) => [
      path,
      searched(new Found(ruleOf?.(path)), basename(path), bytes, columns.get(basename(path))).values,
    ]),
  );
}

function searched(found: Found, name: string, bytes: Uint8Array, header: string | undefined): Found {
  const [, item = ""] = LIST_FILE.exec(name) ?? [];
  if (header !== undefined || /\.[ct]sv$/i.test(name)) addTable(found, bytes, header);
  else if (/\.(?:json|jsonl|ndjson)$/.test(name)) addMembers(found, bytes);
  else if (ENV_FILE.test(name)) found.addAll(parseEnv(textOf(bytes)));
  else if (SETTINGS_FILE.test(name))
    for (const [, key, , value] of textOf(bytes).matchAll(SETTING)) found.add(key!, value);
  else if (item !== "") addList(found, bytes, item);
  else if (name.endsWith(".jmx")) {
    const xml = textOf(bytes);
    for (const pattern of [JMX_PAIR, JMX_PROPERTY])
      for (const [, key, value] of xml.matchAll(pattern)) found.add(key!, unescaped(value!));
    for (const [, value, key] of xml.matchAll(JMX_PAIR_REVERSED)) found.add(key!, unescaped(value!));
  }
  return found;
}

function addList(found: Found, bytes: Uint8Array, item: string): void {
  const rowsIn = (maxBytes: number) => linesOf(bytes, maxBytes).map((line) => [line.trim()]);
  found.addRows([item], rowsIn(MAX_FILE_BYTES), rowsIn(PREVIEW_BYTES));
}

function addTable(found: Found, bytes: Uint8Array, header: string | undefined): void {
  const [first = ""] = textOf(bytes, PREVIEW_BYTES).split(/[\r\n]/, 1);
  const separator = /[,;\t|]/.exec(first)?.[0] ?? ",";
  const cell = new RegExp(`(?:^|[${separator}]) *(?:"((?:[^"]|"")*)"|([^${separator}]*))`, "g");
  const cellsOf = (line: string): string[] =>
    line.includes('"')
      ? Array.from(line.matchAll(cell), ([, quoted, plain]) => quoted?.replaceAll('""', '"') ?? plain!)
      : line.split(separator).map((each) => each.trim());
  // A cell in quotes may span lines. If its row were split there, the following columns would be taken for others.
  const quoted = `(?<![^${separator}\\r\\n]) *"[^"]*(?:""[^"]*)*"(?= *(?:[${separator}\\r\\n]|$))`;
  const record = new RegExp(`(?:${quoted}|[^${separator}\\r\\n]+|[${separator}])+`, "g");
  const rowsIn = (maxBytes: number) =>
    linesOf(bytes, maxBytes, record)
      .drop(header ? 0 : 1)
      .map(cellsOf);
  found.addRows(header ? header.split(/[,;\t|]/) : cellsOf(first), rowsIn(MAX_FILE_BYTES), rowsIn(PREVIEW_BYTES));
}

function addMembers(found: Found, bytes: Uint8Array): void {
  const isWanted = ([, name, value]: RegExpExecArray): boolean =>
    found.isNamed(value!.startsWith("[") ? name!.replace(/s$/, "") : name!) ||
    /:\/\/[^/]*@/.test(value!) ||
    isMarkedToken(value!.split('"', 2)[1]);
  if (!textOf(bytes, PREVIEW_BYTES).matchAll(MEMBER).some(isWanted)) return;
  for (const [, name, value] of textOf(bytes).matchAll(MEMBER).filter(isWanted)) found.addAll(parsed(value!), name);
}

/** A file that fits no encoding, or is cut within a character, is still searched as far as it is UTF-8. */
function textOf(bytes: Uint8Array, maxBytes = MAX_FILE_BYTES): string {
  try {
    return decodeText(Buffer.from(bytes.subarray(0, maxBytes)));
  } catch {
    return Buffer.from(bytes.subarray(0, maxBytes)).toString();
  }
}

/** The file is decoded only once its first line is asked for. */
function* linesOf(bytes: Uint8Array, maxBytes: number, pattern = /[^\r\n]+/g): Generator<string> {
  for (const [line] of textOf(bytes, maxBytes).matchAll(pattern)) yield line;
}

const parsed = (json: string): unknown => orElse(() => JSON.parse(json), null);
const propertyOf = (xml: string, name: string): string => new RegExp(`name="${name}">([^<]*)`).exec(xml)?.[1] ?? "";
const ENTITIES: Readonly<Record<string, string>> = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" };
const unescaped = (xml: string): string => xml.replace(/&(\w+);/g, (all, name: string) => ENTITIES[name] ?? all);

/** Yields the variables that hold credentials, as judged by their name or the fields they come from or are sent in. */
export function* credentialVariablesOf(plan: Plan): Generator<string> {
  for (const { step } of allRequestsOf(plan)) {
    for (const capture of step.captures) if (isOfCredential(capture)) yield capture.variable;
    for (const [name, template] of Object.entries(step.headers)) {
      if (isCredentialName(name)) for (const [, variable] of template.matchAll(VARIABLE)) yield variable!;
    }
    for (const [, name, variable] of `${step.url} ${step.body ?? ""}`.matchAll(ASSIGNMENT)) {
      if (isCredentialName(name!)) yield variable!;
    }
  }
}

function isOfCredential({ variable, source }: Capture): boolean {
  const field = source.kind === "json" ? source.path : source.kind === "header" ? source.header : "";
  return isCredentialName(variable) || isCredentialName(field);
}
