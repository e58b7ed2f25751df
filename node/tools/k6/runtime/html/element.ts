// Implements k6's Element, which offers the properties of a DOM node as methods.

import { isTag } from "domhandler";
import { innerHtml } from "./markup.ts";
import {
  attribute,
  childNodes,
  descendants,
  documentOf,
  matching,
  nearestElement,
  type Node,
  nodeName,
  textOf,
  type Tree,
} from "./tree.ts";

/** What the elements and selections of one document share. */
export interface Page {
  /** The URL is empty unless the document came from a response. */
  readonly url: string;
  readonly tree: Tree;
  readonly element: (node: Node | undefined) => Element | undefined;
  readonly select: (node: Node) => unknown;
}

const XHTML = "http://www.w3.org/1999/xhtml";
const NODE_TYPES: Readonly<Record<string, number>> = { text: 3, comment: 8, root: 9, directive: 10 };

/** `nodeOf` and `pageOf` give other modules access to an element's private fields, which scripts must not see. */
export let nodeOf: (element: Element) => Node;
export let pageOf: (element: Element) => Page;

export class Element {
  readonly #node: Node;
  readonly #page: Page;

  static {
    nodeOf = (element) => element.#node;
    pageOf = (element) => element.#page;
  }

  constructor(node: Node, page: Page) {
    this.#node = node;
    this.#page = page;
  }

  #wrap(node: Node | null | undefined): Element | undefined {
    return this.#page.element(node ?? undefined);
  }

  #wrapAll(nodes: readonly Node[]): Element[] {
    return nodes.map((node) => this.#page.element(node)!);
  }

  #nodeOf(other: Element): Node {
    return this.#page.tree.adopt(other.#node, other.#page.tree);
  }

  #attributeNames(): string[] {
    return isTag(this.#node) ? Object.keys(this.#node.attribs) : [];
  }

  #childElements(): Node[] {
    return childNodes(this.#node).filter(isTag);
  }

  attributes(): Record<string, unknown> {
    return Object.fromEntries(this.#attributeNames().map((name) => [name, this.getAttributeNode(name)]));
  }

  childElementCount(): number {
    return this.#childElements().length;
  }

  childNodes(): Element[] {
    return this.#wrapAll(childNodes(this.#node));
  }

  children(): Element[] {
    return this.#wrapAll(this.#childElements());
  }

  classList(): string[] {
    return this.className()?.match(/\S+/g) ?? [];
  }

  className(): string | undefined {
    return this.getAttribute("class");
  }

  contains(other: unknown): boolean {
    if (!(other instanceof Element)) return false;
    let above = this.#nodeOf(other).parent;
    while (above !== null && above !== this.#node) above = above.parent;
    return above !== null;
  }

  firstChild(): Element | undefined {
    return this.#wrap(childNodes(this.#node)[0]);
  }

  firstElementChild(): Element | undefined {
    return this.#wrap(this.#childElements()[0]);
  }

  getAttribute(name: string): string | undefined {
    return attribute(this.#node, name);
  }

  getAttributeNode(name: string): unknown {
    const value = this.getAttribute(name);
    if (value === undefined || !isTag(this.#node)) return undefined;
    const prefix = this.#node["x-attribsPrefix"]?.[name] ?? "";
    const attribute = {
      owner_element: this,
      name,
      value,
      localName: () => name,
      prefix: () => prefix,
      namespaceURI: () => XHTML,
    };
    // k6 has this field only under its name in Go's JSON.
    return Object.defineProperty(attribute, "ownerElement", { value: this });
  }

  getElementsByClassName(name: string): Element[] {
    return this.querySelectorAll(`.${name}`);
  }

  getElementsByTagName(name: string): Element[] {
    return this.querySelectorAll(name);
  }

  hasAttribute(name: string): boolean {
    return this.getAttribute(name) !== undefined;
  }

  hasAttributes(): boolean {
    return this.#attributeNames().length > 0;
  }

  hasChildNodes(): boolean {
    return childNodes(this.#node).length > 0;
  }

  id(): string {
    return this.getAttribute("id") ?? "";
  }

  innerHTML(): string {
    return innerHtml(this.#node);
  }

  isDefaultNamespace(): boolean {
    return this.namespaceURI() === XHTML;
  }

  /** As in k6, this compares only the inner HTML, and ignores the tag and attributes. */
  isEqualNode(other: unknown): boolean {
    return other instanceof Element && other.innerHTML() === this.innerHTML();
  }

  isSameNode(other: unknown): boolean {
    return other instanceof Element && this.#nodeOf(other) === this.#node;
  }

  lang(): string | undefined {
    return this.getAttribute("lang");
  }

  lastChild(): Element | undefined {
    return this.#wrap(childNodes(this.#node).at(-1));
  }

  lastElementChild(): Element | undefined {
    return this.#wrap(this.#childElements().at(-1));
  }

  matches(selector: string): boolean {
    return matching(selector)(this.#node);
  }

  namespaceURI(): string {
    return (isTag(this.#node) ? this.#node.namespace : undefined) ?? XHTML;
  }

  nextElementSibling(): Element | undefined {
    return this.#wrap(nearestElement(this.#node, "next"));
  }

  nextSibling(): Element | undefined {
    return this.#wrap(this.#node.next);
  }

  nodeName(): string {
    return nodeName(this.#node);
  }

  nodeType(): number {
    return NODE_TYPES[this.#node.type] ?? 1;
  }

  nodeValue(): string | undefined {
    return this.#node.type === "text" || this.#node.type === "comment" ? this.textContent() : undefined;
  }

  ownerDocument(): Element | undefined {
    return this.#wrap(documentOf(this.#node));
  }

  parentElement(): Element | undefined {
    return this.#wrap(nearestElement(this.#node, "parent"));
  }

  parentNode(): Element | undefined {
    return this.#wrap(this.#node.parent);
  }

  previousElementSibling(): Element | undefined {
    return this.#wrap(nearestElement(this.#node, "prev"));
  }

  previousSibling(): Element | undefined {
    return this.#wrap(this.#node.prev);
  }

  querySelector(selector: string): Element | undefined {
    return this.#wrap(descendants(this.#node, matching(selector))[0]);
  }

  querySelectorAll(selector: string): Element[] {
    return this.#wrapAll(descendants(this.#node, matching(selector)));
  }

  selection(): unknown {
    return this.#page.select(this.#node);
  }

  textContent(): string {
    return textOf(this.#node);
  }

  toString(): string {
    return isTag(this.#node) ? "[object html.Node]" : `[object ${this.nodeName()}]`;
  }
}
