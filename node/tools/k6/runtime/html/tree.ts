// Parses HTML into a tree, and reads and searches its nodes.

import { compile } from "css-select";
import type { AnyNode, Element } from "domhandler";
import { hasChildren, isTag, isText } from "../../../../bodies/html-nodes.ts";
import { HtmlPage } from "../../../../bodies/html-page.ts";
import { memoized } from "../../../../engine/javascript/memoized.ts";

export type Node = AnyNode;
export type NodeTest = (node: Node) => boolean;

/** Limits the memory used by the cache of compiled selectors, because a script can generate any number of them. */
const MAX_CACHED_SELECTORS = 1000;

/** k6 treats the content of a `<template>` as its children, so that selectors find it. */
const TEMPLATES = {
  setTemplateContent: () => {},
  getTemplateContent: (template: Element) => template as never,
};

/**
 * The tree of one call of `parseHTML`. Several calls may share their nodes, although a script must find those of two calls
 * different. So a node that goes to another call's selection is exchanged for the same node of an unshared copy.
 */
export class Tree {
  readonly source: HtmlPage;
  readonly #html: string;
  #copy: Node | null = null;

  constructor(html: string) {
    this.#html = html;
    this.source = HtmlPage.of(html, TEMPLATES);
  }

  /** Returns the node that stands in this tree's selections for a node of another tree's selections. */
  adopt(node: Node, from: Tree): Node {
    if (from === this) return node;
    const document = documentOf(node);
    if (document === this.#copy) return sameNodeIn(this.source.document, node);
    if (document !== from.source.document) return node;
    return sameNodeIn((from.#copy ??= new HtmlPage(from.#html, TEMPLATES).document), node);
  }
}

function sameNodeIn(document: Node, node: Node): Node {
  const indexes: number[] = [];
  for (let at = node; at.parent !== null; at = at.parent) indexes.push(at.parent.children.indexOf(at));
  return indexes.reduceRight((parent, index) => childNodes(parent)[index]!, document);
}

export function childNodes(node: Node): Node[] {
  return hasChildren(node) ? node.children : [];
}

export function attribute(node: Node | undefined, name: string): string | undefined {
  return node !== undefined && isTag(node) && Object.hasOwn(node.attribs, name) ? node.attribs[name] : undefined;
}

/** Returns the elements below a node that pass the test, in the order of the document. */
export function descendants(root: Node, test: NodeTest): Node[] {
  const found: Node[] = [];
  for (let node = after(root, root); node !== null; node = after(node, root))
    if (isTag(node) && test(node)) found.push(node);
  return found;
}

export function textOf(root: Node): string {
  let text = "";
  for (let node: Node | null = root; node !== null; node = after(node, root)) if (isText(node)) text += node.data;
  return text;
}

/** Returns the next node below `root`. A recursive walk would fail on a page that is nested very deeply. */
function after(node: Node, root: Node): Node | null {
  const { children } = node as Partial<Element>;
  if (children !== undefined && children.length > 0) return children[0]!;
  while (node !== root && node.next === null) node = node.parent!;
  return node === root ? null : node.next;
}

/** Returns the elements in one direction from `node`, nearest first, stopping before the first that matches `until`. */
export function elementsAlong(node: Node, direction: "next" | "prev" | "parent", until?: NodeTest): Node[] {
  const found: Node[] = [];
  for (let other: Node | null = node[direction]; other !== null; other = other[direction]) {
    if (!isTag(other)) continue;
    if (until?.(other)) break;
    found.push(other);
  }
  return found;
}

export function nearestElement(node: Node, direction: "next" | "prev" | "parent"): Node | undefined {
  let other: Node | null = node[direction];
  while (other !== null && !isTag(other)) other = other[direction];
  return other ?? undefined;
}

export function documentOf(node: Node): Node {
  let root = node;
  while (root.parent !== null) root = root.parent;
  return root;
}

const includes = (text: string, part: string | null | undefined): boolean =>
  text.toLowerCase().includes((part ?? "").replace(/^(["'])(.*)\1$/s, "$2").toLowerCase());

const ownText = (element: Element): string =>
  element.children.map((child) => (isText(child) ? child.data : "")).join("");

const patternOf = (hex: string | null | undefined): RegExp => new RegExp(Buffer.from(hex ?? "", "hex").toString());

/** k6's non-standard pseudo-classes. `contains` and `containsown` ignore case. */
const PSEUDOS = {
  contains: (element: Element, part?: string | null) => includes(textOf(element), part),
  containsown: (element: Element, part?: string | null) => includes(ownText(element), part),
  pattern: (element: Element, hex?: string | null) => patternOf(hex).test(textOf(element)),
  patternown: (element: Element, hex?: string | null) => patternOf(hex).test(ownText(element)),
};

/** Rewrites k6's `:haschild()` and `:matches()`. The regex is hex-encoded so the selector parser leaves it intact. */
function inStandardSyntax(selector: string): string {
  return selector
    .replace(/:haschild\(/gi, ":has(> ")
    .replace(/:matches(own)?\(((?:[^()]|\([^()]*\))*)\)/gi, (_, own = "", source: string) => {
      return `:pattern${own}(${Buffer.from(new RegExp(source).source).toString("hex")})`;
    });
}

/** CSS allows a value without quotes only if it is an identifier. k6 insists on that, and our selector engine does not. */
function hasInvalidValue(selector: string): boolean {
  const plain = selector
    .replace(/\\./gs, "x")
    .replace(/"[^"]*"|'[^']*'/g, "x")
    .replace(/:(?:matches|contains)(?:own)?\(.*\)/gi, "");
  const values = plain.matchAll(/\[[^=\]]*=([^\]]*)\]/g);
  return values.some(([, value]) => !/^\s*-*[a-z_\x80-\uffff][\w\x80-\uffff-]*(?:\s+[is])?\s*$/i.test(value!));
}

/** Returns the test for a CSS selector. As in k6, an invalid selector matches nothing. */
export const matching = memoized(MAX_CACHED_SELECTORS, (selector: string): NodeTest => {
  if (hasInvalidValue(selector)) return () => false;
  try {
    const query = compile<Node, Element>(inStandardSyntax(selector), { pseudos: PSEUDOS, relativeSelector: false });
    return (node) => isTag(node) && query(node);
  } catch {
    return () => false;
  }
});

export function nodeName(node: Node): string {
  if (isTag(node)) return node.name;
  if (node.type === "directive") return node["x-name"] ?? "html";
  return node.type === "root" ? "#document" : `#${node.type}`;
}
