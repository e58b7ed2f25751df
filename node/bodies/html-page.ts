// Parses an HTML page as a browser does, but only as far as is needed.
//
// The parser mostly adds to the end of the tree, so the first match in the start of a page is the first match in the
// whole page. These are the exceptions (HTML standard, 13.2.6), and the parser goes on while one of them could apply:
// - While a table is open, misplaced content is inserted before it.
// - While a formatting element such as `<b>` is open, a misplaced end tag moves the elements in it.
// - A further `<html>` or `<body>` tag adds attributes to the first one, and `<frameset>` replaces the body.

import type { AnyNode, Document, Element } from "domhandler";
import { Parser, TokenizerMode } from "parse5";
import { adapter, type Htmlparser2TreeAdapterMap } from "parse5-htmlparser2-tree-adapter";
import { hasChildren, isTag, isText, newElement, newText } from "./html-nodes.ts";
import { TextTokenizer } from "./html-tokenizer.ts";
import { isKnown, keep, keptFor } from "./known-bodies.ts";

/** The parser stops at the first ">" after this many characters. A lower value would make it stop more often. */
const MIN_STEP_LENGTH = 512;
/**
 * A selector may look at all ancestors of each element, so a higher limit would let a page stall the thread for longer.
 * Browsers stop nesting at 512.
 */
export const MAX_DEPTH = 5000;

/** These estimate the memory of a parsed page: that of the parser, and that of the nodes for each start or end tag. */
const PARSER_BYTES = 8192;
const TAG_BYTES = 250;

const REORDERING = new Set("table template a b big code em font i nobr s small strike strong tt u".split(" "));
const ROOT_TAG = /<(?:html|body|frameset)/gi;
const ATTRIBUTE_TEST = /\[[\w\s~|^$*-]+(?:=(?:"[^"\\]*"|'[^'\\]*'|[\w\s-]*))?\]/g;

/** Matches a selector that names a tag within the body, and no other element. `*` stands for a test of an attribute. */
const OF_ONE_ELEMENT = /^(?!(?:html|body)\b)[a-z][\w-]*(?:[.#][\w-]+|\*)*$/i;

/** Returns true if the selector tests only an element, its ancestors and its earlier siblings. It may err towards false. */
export function looksOnlyBack(selector: string): boolean {
  return /^[\w\s.#*>+~,-]+$/.test(selector.replace(ATTRIBUTE_TEST, "*"));
}

/** This saves the two objects for each element in which the adapter keeps the namespaces of SVG's attributes. */
const createElement: typeof adapter.createElement = (name, namespace, attributes) => {
  if (attributes.some(({ prefix }) => prefix !== undefined) || name === "html" || name === "body")
    return adapter.createElement(name, namespace, attributes);
  const element = newElement(name, namespace);
  for (const { name: key, value } of attributes) element.attribs[key] = value;
  return element;
};

/** The adapter reads index -1 of an empty list, which is slow, and makes room for 17 children where most elements have one. */
const appendChild: typeof adapter.appendChild = (parent, node) => {
  const last = parent.children.at(-1);
  node.parent = parent;
  if (last === undefined) return void (parent.children = [node]);
  last.next = node;
  node.prev = last;
  parent.children.push(node);
};

const insertText: typeof adapter.insertText = (parent, text) => {
  const last = parent.children.at(-1);
  if (last !== undefined && isText(last)) last.data += text;
  else appendChild(parent, newText(text));
};

const ADAPTER = { ...adapter, createElement, appendChild, insertText };

type Overrides = Partial<typeof adapter>;
const NO_OVERRIDES: Overrides = {};

export class HtmlPage {
  readonly #text: string;
  readonly #parser: Parser<Htmlparser2TreeAdapterMap>;
  /** The length of the text that has been parsed, or infinity once the parser has seen the end. */
  #parsed = 0;
  #lastRootTag: number | undefined;
  #error: RangeError | null = null;
  /** The page is kept under this key once all of it has been parsed. */
  #key: Overrides | null = null;

  /** Returns the page of a text. That of a known body may be shared with other responses, so nobody may change it. */
  static of(text: string, overrides = NO_OVERRIDES): HtmlPage {
    const kept = keptFor(text, overrides) as HtmlPage | undefined;
    if (kept !== undefined) return kept;
    const page = new HtmlPage(text, overrides);
    page.#key = overrides;
    return page;
  }

  /** `overrides` replaces functions that build the tree. */
  constructor(text: string, overrides = NO_OVERRIDES) {
    const treeAdapter = { ...ADAPTER, onItemPush: () => this.#checkDepth(), ...overrides };
    this.#text = text;
    this.#parser = new Parser({ treeAdapter });
    this.#parser.tokenizer = new TextTokenizer(this.#parser);
  }

  /** Says why the page could not be parsed, if that is so. */
  get problem(): string | null {
    return this.#error?.message ?? null;
  }

  /** The tree of the whole page. Like `first`, this throws if the page is nested too deeply. */
  get document(): Document {
    this.#parseTo(Number.POSITIVE_INFINITY);
    return this.#parser.document;
  }

  /**
   * Returns the first element that passes `test`, which is that of `selector`. That must be one that `looksOnlyBack`. The
   * element has its attributes and all of its content, but whatever follows it may be missing until `document` is read.
   */
  first(test: (element: Element) => boolean, selector = "*"): Element | undefined {
    const { document, openElements, tokenizer } = this.#parser;
    const mayTestRoot = !OF_ONE_ELEMENT.test(selector.replace(ATTRIBUTE_TEST, "*"));
    let node: AnyNode = document;
    let found: Element | undefined;
    for (; this.#parsed < this.#text.length; this.#parseStep()) {
      if (tokenizer.state !== TokenizerMode.DATA) continue;
      const open = openElements.items.slice(0, openElements.stackTop + 1) as (Element | undefined)[];
      // Until the body begins, the parser may return to the head.
      if (open[1]?.name !== "body" || open.some((element) => REORDERING.has(element?.name ?? ""))) continue;
      if ((mayTestRoot || this.#parser.framesetOk) && this.#hasRootTagAhead()) continue;
      for (let next = following(node); found === undefined && next !== null; next = following(node)) {
        node = next;
        if (test(next)) found = next;
      }
      if (found !== undefined && !isWithin(open.at(-1)!, found)) return found;
    }
    found = following(this.document) ?? undefined;
    while (found !== undefined && !test(found)) found = following(found) ?? undefined;
    return found;
  }

  /** This reads the whole text, which takes as long as parsing the start of a page. */
  #hasRootTagAhead(): boolean {
    this.#lastRootTag ??= this.#text.matchAll(ROOT_TAG).reduce((_, { index }) => index, -1);
    return this.#parsed <= this.#lastRootTag;
  }

  /** The steps grow, so that the work between them stays in proportion to the page. */
  #parseStep(): void {
    const end = this.#text.indexOf(">", this.#parsed + Math.max(MIN_STEP_LENGTH, this.#parsed >> 2));
    this.#parseTo(end < 0 ? Number.POSITIVE_INFINITY : end + 1);
  }

  #parseTo(end: number): void {
    if (this.#error !== null) throw this.#error;
    if (this.#parsed >= end) return;
    this.#parser.tokenizer.write(this.#text.slice(this.#parsed, end), end === Number.POSITIVE_INFINITY);
    this.#parsed = end;
    if (end === Number.POSITIVE_INFINITY && this.#key !== null && isKnown(this.#text))
      keep(this.#text, this.#key, this, sizeOfPage(this.#text));
  }

  #checkDepth(): void {
    if (this.#parser.openElements.stackTop < MAX_DEPTH) return;
    throw (this.#error = new RangeError(`the page's elements are nested more than ${MAX_DEPTH} deep`));
  }
}

function sizeOfPage(text: string): number {
  let tags = 0;
  for (let at = text.indexOf("<"); at >= 0; at = text.indexOf("<", at + 1)) tags++;
  return PARSER_BYTES + TAG_BYTES * tags + 2 * text.length;
}

function isWithin(node: AnyNode | null, ancestor: Element): boolean {
  while (node !== null && node !== ancestor) node = node.parent;
  return node !== null;
}

/** Returns the next element in the order of the document. The content of a template is no part of that. */
function following(start: AnyNode): Element | null {
  let node: AnyNode | null = start;
  do {
    if (hasChildren(node) && node.children.length > 0 && (isTag(node) || node.parent === null))
      node = node.children[0]!;
    else {
      while (node !== null && node.next === null) node = node.parent;
      node = node?.next ?? null;
    }
  } while (node !== null && !isTag(node));
  return node;
}
