// Reads the text of a plan into plain values, and maps the path of a value back to its line and column.

import { createRequire } from "node:module";
import type { Alias, CST, Document, LineCounter, Node, Pair, YAMLMap, YAMLSeq } from "yaml";
import { LIMITS } from "../defaults.ts";
import type { Path, Position, Problem } from "./diagnostics.ts";

/** These keys are rejected, because they have a special meaning on JavaScript objects. */
const FORBIDDEN_KEYS = ["__proto__", "constructor", "prototype"];

const QUOTED = /"[^"]*"|'[^']*'/g;
const IN_QUOTES = "put text with {{ }} in quotes";
const TOO_DEEP = `is nested more than ${LIMITS.depth} levels deep; flatten it, or write a deep body as text`;
/** Common mistakes in pasted text, each with a remedy, because the YAML library's errors do not explain them. */
const PASTED: readonly (readonly [pattern: RegExp, remedy: string])[] = [
  [/^\s*```/, "remove the ``` lines around the text"],
  [/^\s*\/[/*]/, "a comment starts with #"],
  [/(?:^ *|[:-])\u00a0/, "replace the no-break space (U+00A0) in this line with a space"],
];
/** These tokens of the YAML lexer lie between the header of a block scalar and its text. */
const BEFORE_BLOCK_TEXT: readonly (string | null)[] = ["space", "comment", "newline", "scalar"];

type Entry = Pair<Node | null, Node | null>;
type IsText = (path: Path) => boolean;

/**
 * A problem that carries its own position, because it was found while reading the text and has no value to point to.
 */
export interface Located extends Problem {
  readonly position: Position;
}

export interface Source {
  readonly value: unknown;
  readonly problems: readonly Located[];
  locate(problem: Problem): Position;
}

/**
 * Reads exact `JSON.stringify` output, such as a canonical document, about 100 times faster than the YAML parser.
 * Returns null for any other text (for example with a duplicate key) and for content that must be reported as an error.
 */
export function readCanonical(text: string): unknown {
  if (!text.startsWith("{")) return null;
  try {
    const value: unknown = JSON.parse(text);
    return JSON.stringify(value) === text && isWithinLimits(value, 0, { left: LIMITS.values }) ? value : null;
  } catch {
    return null;
  }
}

function isWithinLimits(value: unknown, depth: number, budget: { left: number }): boolean {
  if (--budget.left < 0 || depth > LIMITS.depth) return false;
  if (typeof value === "number") return isSafe(value);
  if (typeof value !== "object" || value === null) return true;
  if (Array.isArray(value)) return value.every((item) => isWithinLimits(item, depth + 1, budget));
  return Object.entries(value).every(
    ([key, item]) =>
      !FORBIDDEN_KEYS.includes(key) && key.length <= LIMITS.keyLength && isWithinLimits(item, depth + 1, budget),
  );
}

/** Returns false for a number that is infinite, or so large that it may have lost digits. */
function isSafe(value: number): boolean {
  return Number.isFinite(value) && (!Number.isInteger(value) || Number.isSafeInteger(value));
}

/**
 * Reads YAML 1.2, which includes JSON, and merge keys. Throws only if the YAML library itself throws on the input.
 * Where `isText` is true, a key or value such as 1.0 or 007 is read as the text that was written.
 */
export function readYaml(written: string, isText: IsText = () => false): Source {
  // The YAML library is loaded on first use, because it would take half the start-up time of other commands.
  const yaml = createRequire(import.meta.url)("yaml") as typeof import("yaml");
  const text = withLineFeeds(yaml, written.replace(/^\ufeff/, ""));
  const lines = new yaml.LineCounter();
  lines.addNewLine(0);
  const parser = new yaml.Parser(lines.addNewLine);
  const tokens: CST.Token[] = [];
  for (const lexeme of new yaml.Lexer().lex(text)) {
    tokens.push(...parser.next(lexeme));
    // Check the depth now, because building the document is recursive. The +3 allows for the parser's own entries.
    if (parser.stack.length <= LIMITS.depth + 3) continue;
    const { line, col: column } = lines.linePos(parser.offset - 1);
    const position = { line, column };
    return { value: null, problems: [{ path: [], message: TOO_DEEP, position }], locate: () => position };
  }
  // The `uniqueKeys` option takes quadratic time. `YamlReader` finds duplicate keys in linear time instead.
  const composer = new yaml.Composer({ uniqueKeys: false, version: "1.2" });
  const [first, second] = composer.compose([...tokens, ...parser.end()], true, text.length);
  const document = first!;
  if (second !== undefined) {
    const message = "Source contains multiple documents; remove the --- between them";
    document.errors.push(new yaml.YAMLParseError([second.range[0], second.range[1]], "MULTIPLE_DOCS", message));
  }
  return new YamlReader(yaml, document, lines, isText).read(text);
}

/** Returns true if a text is valid YAML, and every U+FFFD in it is in a comment. */
export function isOnlyInYamlComments(text: string): boolean {
  const { value, problems } = readYaml(text, () => true);
  return problems.length === 0 && !JSON.stringify(value).includes("\ufffd");
}

/**
 * Replaces each lone CR with LF, because the YAML library does not treat a CR as a line end. Exception: if the text has
 * LF line ends and every lone CR is in quotes or a block scalar, the CRs are data and are kept.
 */
function withLineFeeds(yaml: typeof import("yaml"), text: string): string {
  const replaced = text.replace(/\r(?!\n)/g, "\n");
  if (replaced === text || !text.trimEnd().includes("\n")) return replaced;
  let isInBlock = false;
  for (const token of new yaml.Lexer().lex(text)) {
    const type = yaml.CST.tokenType(token);
    const isContent = type?.endsWith("quoted-scalar") === true || (isInBlock && type !== "comment");
    if (!isContent && /\r(?!\n)/.test(token)) return replaced;
    isInBlock = type === "block-scalar-header" || (isInBlock && BEFORE_BLOCK_TEXT.includes(type));
  }
  return text;
}

/** Returns the remedy for a known mistake in a line that has a syntax error, or null. */
export function remedyFor(line: string): string | null {
  const unquoted = line.replaceAll(QUOTED, "");
  // YAML reads an unquoted `{{ }}` as a map.
  return PASTED.find(([pattern]) => pattern.test(unquoted))?.[1] ?? (unquoted.includes("{{") ? IN_QUOTES : null);
}

class YamlReader {
  readonly #yaml: typeof import("yaml");
  readonly #document: Document.Parsed;
  readonly #lines: LineCounter;
  readonly #isText: IsText;
  readonly #problems: Located[] = [];
  /** Maps each alias to its anchored node. `Alias.resolve` would search the whole document on every call. */
  readonly #aliases = new Map<Alias, Node>();
  readonly #pairs = new Map<YAMLMap, Map<string, Entry>>();
  #valuesLeft: number = LIMITS.values;

  constructor(yaml: typeof import("yaml"), document: Document.Parsed, lines: LineCounter, isText: IsText) {
    this.#yaml = yaml;
    this.#document = document;
    this.#lines = lines;
    this.#isText = isText;
  }

  read(text: string): Source {
    this.#addErrors(text);
    this.#resolveAliases();
    const value = this.#problems.length > 0 ? null : this.#plain(this.#document.contents, [], 0);
    return { value, problems: this.#problems, locate: (problem) => this.#locate(problem) };
  }

  /** Records the YAML syntax errors. If the first is a known mistake, the rest are its consequences and are omitted. */
  #addErrors(text: string): void {
    const errors = [...this.#document.errors, ...this.#document.warnings];
    const first = errors[0];
    if (first === undefined) return;
    const line = text.split("\n")[this.#position(first.pos[0]).line - 1] ?? "";
    const remedy = remedyFor(line);
    if (remedy !== null) this.#add([], first.pos[0], `is not valid YAML: ${first.message}; ${remedy}`);
    else for (const { message, pos } of errors) this.#add([], pos[0], `is not valid YAML: ${message}`);
  }

  #resolveAliases(): void {
    const anchors = new Map<string, Node>();
    this.#yaml.visit(this.#document, {
      Alias: (_, alias) => {
        const target = anchors.get(alias.source);
        if (target !== undefined) this.#aliases.set(alias, target);
      },
      Value: (_, node) => {
        if (node.anchor !== undefined) anchors.set(node.anchor, node);
      },
    });
  }

  #plain(node: Node | null, path: Path, depth: number): unknown {
    if (--this.#valuesLeft < 0) {
      if (this.#valuesLeft === -1)
        this.#add(path, start(node), `has more than ${LIMITS.values} values, counting each alias in full`);
      return null;
    }
    if (depth > LIMITS.depth) {
      this.#add(path, start(node), TOO_DEEP);
      return null;
    }
    if (this.#yaml.isAlias(node)) return this.#alias(node, path, depth);
    if (this.#yaml.isMap(node)) return this.#map(node, path, depth);
    if (this.#yaml.isSeq(node)) return this.#list(node, path, depth);
    return this.#scalar(node, path);
  }

  #alias(node: Alias, path: Path, depth: number): unknown {
    const target = this.#aliases.get(node);
    if (target !== undefined) return this.#plain(target, path, depth + 1);
    this.#add(path, start(node), `refers to *${node.source}, which is not defined before it`);
    return null;
  }

  #map(node: YAMLMap, path: Path, depth: number): Record<string, unknown> {
    const map: Record<string, unknown> = {};
    const written = new Set<string>();
    let hasMerged = false;
    for (const { key, value } of node.items as Entry[]) {
      if (this.#isMergeKey(key)) {
        if (hasMerged) this.#add([...path, "<<"], start(key), "appears twice in this map; write <<: [*first, *second]");
        hasMerged = true;
        this.#merge(map, value, path, depth);
        continue;
      }
      const name = this.#key(key, path, start(node));
      if (name === null) continue;
      if (written.has(name)) this.#add([...path, name], start(key), "appears twice in this map; remove one of them");
      written.add(name);
      map[name] = this.#plain(value, [...path, name], depth + 1);
    }
    return map;
  }

  #isMergeKey(key: Node | null): boolean {
    return this.#yaml.isScalar(key) && key.type === "PLAIN" && key.source === "<<";
  }

  /** Returns the nodes that a merge key names: the items of a list, or else its one value. */
  #mergeSources(value: Node | null): (Node | null)[] {
    const resolved = this.#resolved(value);
    return this.#yaml.isSeq(resolved) ? (resolved.items as Node[]) : [value];
  }

  /**
   * Applies a merge key (`<<`). Only missing keys are added, so the map's own keys and earlier sources win. Like any
   * alias, each source counts in full towards the limits on values and depth.
   */
  #merge(map: Record<string, unknown>, value: Node | null, path: Path, depth: number): void {
    for (const source of this.#mergeSources(value)) {
      if (this.#valuesLeft < 0) return;
      const resolved = this.#resolved(source);
      if (this.#yaml.isMap(resolved) || (this.#yaml.isAlias(source) && resolved === null)) {
        const merged = this.#plain(resolved ?? source, path, depth + 1) ?? {};
        for (const [name, item] of Object.entries(merged)) if (!Object.hasOwn(map, name)) map[name] = item;
      } else {
        // Count an invalid source towards the value limit, or aliases could repeat its error without bound.
        this.#plain(null, path, depth);
        const message = "is a merge key, so it must be a map or a list of maps; put it in quotes if it is a name";
        this.#add([...path, "<<"], start(source), message);
      }
    }
  }

  #key(key: Node | null, path: Path, mapStart: number): string | null {
    const { value, source } = this.#yaml.isScalar(key) ? key : { value: null };
    const at = key === null ? mapStart : start(key);
    if (this.#yaml.isMap(key)) {
      this.#add(path, mapStart, `has a map as a key; ${IN_QUOTES}`);
      return null;
    }
    if (typeof value !== "string" && typeof value !== "number" && typeof value !== "boolean") {
      this.#add(path, at, "has a key that is not plain text");
      return null;
    }
    const name = typeof value !== "string" && this.#isText([...path, source!]) ? source! : String(value);
    if (FORBIDDEN_KEYS.includes(name)) this.#add(path, at, `must not have the key ${name}`);
    else if (name.length > LIMITS.keyLength)
      this.#add(path, at, `has a key of more than ${LIMITS.keyLength} characters`);
    else return name;
    return null;
  }

  #list(node: YAMLSeq, path: Path, depth: number): unknown[] {
    const list: unknown[] = [];
    for (const item of node.items as Node[]) {
      if (this.#yaml.isPair(item)) this.#add([...path, list.length], start(node), "must be a value, but is a pair");
      else list.push(this.#plain(item, [...path, list.length], depth + 1));
    }
    return list;
  }

  #scalar(node: Node | null, path: Path): unknown {
    const { value, source } = this.#yaml.isScalar(node) ? node : { value: null };
    if (value === null || typeof value === "string") return value;
    // A value that is already in its standard spelling keeps its type, as it would in JSON.
    if (source !== undefined && source !== String(value) && this.#isText(path)) return source;
    if (typeof value === "boolean") return value;
    if (typeof value === "number") {
      // JSON.stringify writes -0 as 0, so -0 is normalised here.
      if (isSafe(value)) return value === 0 ? 0 : value;
      this.#add(
        path,
        start(node),
        "must be a number that a 64-bit float holds exactly; put it in quotes to use it as text",
      );
    } else {
      this.#add(path, start(node), "must be text, a number, true, false, a list or a map");
    }
    return null;
  }

  #add(path: Path, offset: number, message: string): void {
    this.#problems.push({ path, message, position: this.#position(offset) });
  }

  #position(offset: number): Position {
    const { line, col } = this.#lines.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  }

  /**
   * Returns the position of the value at the problem's path. If that value does not exist, returns the position of the
   * nearest enclosing key.
   */
  #locate(problem: Problem): Position {
    let node: Node | null = this.#document.contents;
    let key: Node | null = null;
    for (const [i, part] of problem.path.entries()) {
      node = this.#resolved(node);
      const next: { key: Node | null; value: Node | null } | null = this.#child(node, part);
      if (next === null) return this.#position(start(key ?? node));
      if (i === problem.path.length - 1 && problem.atKey === true) return this.#position(start(next.key ?? next.value));
      key = next.key;
      node = next.value;
    }
    return this.#position(node === null ? start(key) : start(node));
  }

  #resolved(node: Node | null): Node | null {
    return this.#yaml.isAlias(node) ? (this.#aliases.get(node) ?? null) : node;
  }

  #child(node: Node | null, part: string | number): { key: Node | null; value: Node | null } | null {
    if (this.#yaml.isSeq(node)) {
      const value = node.items[Number(part)] as Node | undefined;
      return value === undefined ? null : { key: null, value };
    }
    return this.#yaml.isMap(node) ? (this.#pairsOf(node).get(String(part)) ?? null) : null;
  }

  /** Returns the pair that gives each key of a map its value, which may be a pair of a merged map. */
  #pairsOf(node: YAMLMap): ReadonlyMap<string, Entry> {
    let pairs = this.#pairs.get(node);
    if (pairs !== undefined) return pairs;
    // The entry is stored before it is filled, so that a map that merges itself ends the recursion.
    this.#pairs.set(node, (pairs = new Map()));
    for (const pair of node.items as Entry[]) {
      if (!this.#isMergeKey(pair.key)) {
        if (this.#yaml.isScalar(pair.key)) pairs.set(String(pair.key.value), pair).set(pair.key.source!, pair);
        continue;
      }
      for (const source of this.#mergeSources(pair.value).map((each) => this.#resolved(each))) {
        if (!this.#yaml.isMap(source)) continue;
        for (const [name, merged] of this.#pairsOf(source)) if (!pairs.has(name)) pairs.set(name, merged);
      }
    }
    return pairs;
  }
}

function start(node: Node | null): number {
  return node?.range?.[0] ?? 0;
}
