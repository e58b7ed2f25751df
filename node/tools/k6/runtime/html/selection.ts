// Implements k6's Selection, a list of nodes with the methods of jQuery.

import { isTag } from "domhandler";
import { type HtmlPage, looksOnlyBack } from "../../../../bodies/html-page.ts";
import { mapValues } from "../../../../plan/syntax/is-map.ts";
import { resume, type Steps } from "../contract.ts";
import { dataValue, dataValues } from "./data-attributes.ts";
import { Element, nodeOf, type Page, pageOf } from "./element.ts";
import { formOf } from "./form-encoding.ts";
import { type FormValue, formValues, valueOf } from "./forms.ts";
import { innerHtml } from "./markup.ts";
import { elementClassOf } from "./tags.ts";
import {
  attribute,
  childNodes,
  descendants,
  documentOf,
  elementsAlong,
  matching,
  nearestElement,
  type Node,
  type NodeTest,
  textOf,
  Tree,
} from "./tree.ts";

type Callback = (index: number, item: unknown) => unknown;
type Direction = "next" | "prev" | "parent";

/** Stands for the nodes of a selection until a script needs all of them, so that a page is parsed no further than needed. */
interface Unparsed {
  all(): readonly Node[];
  /** Returns the first node, whose surroundings may still be incomplete. */
  first(): Node | undefined;
  /** This is set if the selection is the whole document. */
  readonly source?: HtmlPage;
  /** True if the selection has at most one node. */
  readonly isSingle?: boolean;
}

/** Parses a document. Its elements resolve relative links against `url`. */
export function parseHTML(html: string, url = ""): Selection {
  const page: Page = {
    url,
    tree: new Tree(String(html ?? "")),
    element: (node) => (node === undefined ? undefined : new (elementClassOf(node))(node, page)),
    select: (node) => new Selection([node], page),
  };
  const { source } = page.tree;
  return new Selection({ all: () => [source.document], first: () => source.document, source }, page);
}

/** Calls back for each item in order, and passes the results to `finish`. The callback may block, as in k6. */
function forItems<T>(
  method: string,
  items: readonly unknown[],
  callback: unknown,
  finish: (results: unknown[]) => T,
): T {
  if (typeof callback !== "function") throw new TypeError(`the argument to ${method}() must be a function`);
  return resume(callForItems(method, items, callback as Callback, finish)) as T;
}

/** A generator that is declared inside a function would be a new type in each call, and keep the page in memory for long. */
function* callForItems(
  method: string,
  items: readonly unknown[],
  callback: Callback,
  finish: (results: unknown[]) => unknown,
): Steps {
  const results: unknown[] = [];
  for (const [index, item] of items.entries()) {
    try {
      results.push(yield callback(index, item));
    } catch (error) {
      // As in k6, `map` skips the items for which the callback throws.
      if (method !== "map") throw error;
    }
  }
  return finish(results);
}

export class Selection {
  readonly url: string;
  #content: readonly Node[] | Unparsed;
  readonly #page: Page;
  readonly #previous: Selection | undefined;

  constructor(content: readonly Node[] | Unparsed, page: Page, previous?: Selection) {
    this.url = page.url;
    this.#content = content;
    this.#page = page;
    this.#previous = previous;
  }

  get #nodes(): readonly Node[] {
    return (this.#content = this.#unparsed?.all() ?? (this.#content as Node[]));
  }

  get #unparsed(): Unparsed | null {
    return Array.isArray(this.#content) ? null : (this.#content as Unparsed);
  }

  /** Only the attributes and the content of this node may be read. */
  get #first(): Node | undefined {
    return this.#unparsed === null ? this.#nodes[0] : this.#unparsed.first();
  }

  #with(nodes: readonly Node[] | Unparsed): Selection {
    return new Selection(nodes, this.#page, this);
  }

  /** Maps each node through `related`, drops duplicates, and keeps the resulting nodes that match `filter`. */
  #related(related: (node: Node) => Node | readonly Node[], filter?: unknown): Selection {
    const nodes = [...new Set(this.#nodes.flatMap(related))];
    return this.#with(filter === undefined ? nodes : nodes.filter(this.#test(filter)));
  }

  #nodesOf(value: unknown): readonly Node[] {
    const { tree } = this.#page;
    if (value instanceof Selection) return value.#nodes.map((node) => tree.adopt(node, value.#page.tree));
    if (value instanceof Element) return [tree.adopt(nodeOf(value), pageOf(value).tree)];
    throw new TypeError(`invalid argument, cannot use a '${typeof value}' as a selector`);
  }

  #test(selector: unknown): NodeTest {
    if (typeof selector === "string") return matching(selector);
    const nodes = new Set(this.#nodesOf(selector));
    return (node) => nodes.has(node);
  }

  #until(direction: Direction, until: unknown, filter: unknown): Selection {
    const end = until === undefined || until === null ? undefined : this.#test(until);
    return this.#related((node) => elementsAlong(node, direction, end), filter);
  }

  #nearest(direction: Direction, filter: unknown): Selection {
    return this.#related((node) => nearestElement(node, direction) ?? [], filter);
  }

  /** Tests each node against a selector, a selection or a callback, and passes the list of results to `finish`. */
  #tested<T>(method: string, test: unknown, finish: (passed: unknown[]) => T): T {
    if (typeof test === "function") return forItems(method, this.toArray(), test, finish);
    return finish(this.#nodes.map(this.#test(test)));
  }

  add(selector: unknown): Selection {
    const first = this.#nodes[0] ?? (this.#previous === undefined ? undefined : this.#previous.#nodes[0]);
    const search = (css: string) => (first === undefined ? [] : descendants(documentOf(first), matching(css)));
    const added = typeof selector === "string" ? search(selector) : this.#nodesOf(selector);
    return this.#with([...new Set([...this.#nodes, ...added])]);
  }

  attr(name: string, fallback?: string): string | undefined {
    return attribute(this.#first, name) ?? fallback;
  }

  children(filter?: string): Selection {
    return this.#related((node) => childNodes(node).filter(isTag), filter);
  }

  closest(selector: unknown): Selection {
    const test = this.#test(selector);
    return this.#related((node) => [node, ...elementsAlong(node, "parent")].find(test) ?? []);
  }

  contents(): Selection {
    return this.#related(childNodes);
  }

  data(key?: string): unknown {
    return key === undefined ? dataValues(this.#nodes[0]) : dataValue(this.#nodes[0], String(key));
  }

  each(callback: unknown): Selection {
    return forItems("each", this.#nodes.map(this.#page.element), callback, () => this);
  }

  end(): Selection {
    return this.#previous ?? this.#with([]);
  }

  eq(index: number): Selection {
    if (index === 0 && this.#unparsed !== null)
      return this.#with({ all: () => this.#nodes.slice(0, 1), first: () => this.#first, isSingle: true });
    const node = this.#nodes.at(index);
    return this.#with(node === undefined ? [] : [node]);
  }

  filter(test: unknown): Selection {
    return this.#tested("filter", test, (passed) => this.#with(this.#nodes.filter((_, index) => passed[index])));
  }

  find(selector: unknown): Selection {
    const test = this.#test(selector);
    const source = this.#unparsed?.source;
    if (source === undefined || typeof selector !== "string" || !looksOnlyBack(selector))
      return this.#related((node) => descendants(node, test));
    return this.#with({ all: () => descendants(source.document, test), first: () => source.first(test, selector) });
  }

  first(): Selection {
    return this.eq(0);
  }

  get(index?: number): unknown {
    return index === undefined ? this.#nodes.map(this.#page.element) : this.#page.element(this.#nodes.at(index));
  }

  has(selector: unknown): Selection {
    const test = this.#test(selector);
    return this.#with(this.#nodes.filter((node) => descendants(node, test).length > 0));
  }

  html(): string {
    const first = this.#first;
    return first === undefined ? "" : innerHtml(first);
  }

  index(selector?: unknown): number {
    const first = this.#nodes[0];
    if (first === undefined) return -1;
    if (selector === undefined) return elementsAlong(first, "prev").length;
    if (typeof selector === "string") return descendants(documentOf(first), matching(selector)).indexOf(first);
    return this.#nodes.indexOf(this.#nodesOf(selector)[0]!);
  }

  is(test: unknown): boolean {
    return this.#tested("is", test, (passed) => passed.some(Boolean));
  }

  last(): Selection {
    return this.eq(-1);
  }

  map(callback: unknown): unknown[] {
    return forItems("map", this.toArray(), callback, (results) => results);
  }

  next(filter?: string): Selection {
    return this.#nearest("next", filter);
  }

  nextAll(filter?: string): Selection {
    return this.#until("next", undefined, filter);
  }

  nextUntil(until?: unknown, filter?: string): Selection {
    return this.#until("next", until, filter);
  }

  not(test: unknown): Selection {
    return this.#tested("not", test, (passed) => this.#with(this.#nodes.filter((_, index) => !passed[index])));
  }

  parent(filter?: string): Selection {
    return this.#nearest("parent", filter);
  }

  parents(filter?: string): Selection {
    return this.#until("parent", undefined, filter);
  }

  parentsUntil(until?: unknown, filter?: string): Selection {
    return this.#until("parent", until, filter);
  }

  prev(filter?: string): Selection {
    return this.#nearest("prev", filter);
  }

  prevAll(filter?: string): Selection {
    return this.#until("prev", undefined, filter);
  }

  prevUntil(until?: unknown, filter?: string): Selection {
    return this.#until("prev", until, filter);
  }

  serialize(): string {
    const fields = mapValues(this.serializeObject(), (value) => value ?? []);
    return formOf(fields, String);
  }

  serializeArray(): FormValue[] {
    return formValues(this.#nodes);
  }

  serializeObject(): Record<string, FormValue["value"]> {
    return Object.fromEntries(this.serializeArray().map(({ name, value }) => [name, value]));
  }

  siblings(filter?: string): Selection {
    return this.#related((node) => [...elementsAlong(node, "prev").reverse(), ...elementsAlong(node, "next")], filter);
  }

  single(selector: string): Selection {
    return this.#with(this.find(selector).first().#content);
  }

  size(): number {
    return this.#nodes.length;
  }

  slice(start: number, end?: number): Selection {
    return this.#with(this.#nodes.slice(start, end));
  }

  text(): string {
    if (this.#unparsed?.isSingle !== true) return this.#nodes.map(textOf).join("");
    const first = this.#first;
    return first === undefined ? "" : textOf(first);
  }

  toArray(): Selection[] {
    return this.#nodes.map((node) => this.#with([node]));
  }

  val(): FormValue["value"] {
    const first = this.#first;
    return first === undefined ? undefined : valueOf(first);
  }
}
