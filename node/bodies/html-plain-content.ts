// Builds the parts of a page for which the rules of the HTML standard (13.2.6.4.7, "in body") come down to plain nesting:
// text, and common elements whose end tags are in the right order. That is most of a page, and it needs neither tokens nor
// the parser's lists. At anything else, the elements that are still open are handed to parse5, which goes on from there.

import type { Element, ParentNode } from "domhandler";
import { html as standard, InsertionMode, type Parser, Token } from "parse5";
import type { Htmlparser2TreeAdapterMap } from "parse5-htmlparser2-tree-adapter";
import { type Tag, tagAt } from "./html-tag.ts";

type PageParser = Parser<Htmlparser2TreeAdapterMap>;
type Kind = "inline" | "formatting" | "block" | "heading" | "item" | "void";

const { IN_BODY, IN_CELL } = InsertionMode;
const { getTagID, NS, TAG_ID } = standard;
const { START_TAG } = Token.TokenType;

/** Matches the characters that stand for themselves in any text. */
export const PLAIN_TEXT = /[^<&\0\r]+/y;

/** Deeper elements are left to parse5, whose depth html-page.ts limits. Each start tag may look at all that are open. */
const MAX_PLAIN_DEPTH = 256;

const NAMES: Readonly<Record<Kind, string>> = {
  inline: "abbr cite label mark q span sub sup time",
  formatting: "a b code em i s small strong u",
  block: "article aside blockquote div figcaption figure footer header main nav ol p section ul",
  heading: "h1 h2 h3 h4 h5 h6",
  item: "li",
  void: "br img input wbr",
};
const KINDS = new Map(
  Object.entries(NAMES).flatMap(([kind, names]) => names.split(" ").map((name) => [name, kind as Kind] as const)),
);

/** Builds the content that begins with a tag. Returns the offset after it, or -1 if parse5 must take that tag. */
export function buildPlainContent(parser: PageParser, html: string, first: Tag): number {
  if (first.isEnd || !KINDS.has(first.name) || !isInPlainBody(parser)) return -1;
  const { treeAdapter, openElements } = parser;
  const outer = openElements.current as Element;
  const open: Tag[] = [];
  let parent = outer;
  let isInParagraph = openElements.hasInButtonScope(TAG_ID.P);
  let end = -1;
  for (let tag: Tag | null = first; tag !== null; tag = html[end] === "<" ? tagAt(html, end) : null) {
    if (tag.isEnd) {
      if (open.length === 0 || parent.name !== tag.name) break;
      if (open.pop()!.name === "p") isInParagraph = false;
      parent = parent.parent as Element;
    } else {
      const kind = KINDS.get(tag.name);
      if (kind === undefined || !onlyNests(tag, kind, parent, open, isInParagraph)) break;
      if (openElements.stackTop + open.length >= MAX_PLAIN_DEPTH) break;
      const element = treeAdapter.createElement(tag.name, NS.HTML, tag.attributes);
      treeAdapter.appendChild(parent, element);
      if (kind !== "void") {
        open.push(tag);
        parent = element;
        isInParagraph ||= tag.name === "p";
      }
    }
    end = tag.end;
    if (end === html.length) break;
    PLAIN_TEXT.lastIndex = end;
    if (html[end] === "<" || !PLAIN_TEXT.test(html)) continue;
    treeAdapter.insertText(parent, html.slice(end, PLAIN_TEXT.lastIndex));
    end = PLAIN_TEXT.lastIndex;
  }
  handOver(parser, outer, open);
  return end;
}

/** Returns true if the parser would add the next node to the current element, and would do nothing else. */
function isInPlainBody(parser: PageParser): boolean {
  const { insertionMode, openElements } = parser;
  if ((insertionMode !== IN_BODY && insertionMode !== IN_CELL) || parser.tokenizer.inForeignNode) return false;
  if (parser.framesetOk || parser.skipNextNewLine || openElements.tmplCount > 0) return false;
  if (openElements.stackTop >= MAX_PLAIN_DEPTH || (openElements.current as Element).namespace !== NS.HTML) return false;
  // A formatting element of the parser's might have to be opened again, or be closed by another `<a>`.
  const { newest } = parser.activeFormattingElements;
  return newest === null || !("element" in newest);
}

/** Returns true if a start tag closes no element, and changes nothing about those that are open. */
function onlyNests({ name }: Tag, kind: Kind, parent: Element, open: readonly Tag[], isInParagraph: boolean): boolean {
  switch (kind) {
    case "formatting":
      return !open.some((each) => each.name === name);
    case "block":
      return !isInParagraph;
    case "heading":
      return !isInParagraph && KINDS.get(parent.name) !== "heading";
    case "item":
      return !isInParagraph && (parent.name === "ul" || parent.name === "ol");
    default:
      return true;
  }
}

/** Each open element is the last child of the one before it. */
function handOver(parser: PageParser, outer: ParentNode, open: readonly Tag[]): void {
  let element = outer as Element;
  for (const { name: tagName, attributes: attrs, isSelfClosing: selfClosing } of open) {
    const tagID = getTagID(tagName);
    element = element.children.at(-1) as Element;
    parser.openElements.push(element, tagID);
    if (KINDS.get(tagName) !== "formatting") continue;
    const token: Token.TagToken = {
      type: START_TAG,
      tagName,
      tagID,
      selfClosing,
      ackSelfClosing: false,
      attrs,
      location: null,
    };
    parser.activeFormattingElements.pushElement(element, token);
  }
}
