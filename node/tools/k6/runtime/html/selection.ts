// Implements k6's Selection, a list of nodes with the methods of jQuery.

import { isTag } from "domhandler";
import { mapValues } from "../../../../plan/syntax/is-map.ts";
import { resume, type Steps } from "../contract.ts";
import { dataValue, dataValues } from "./data-attributes.ts";
import { Element, nodeOf, type Page } from "./element.ts";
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
  parseDocument,
  textOf,
} from "./tree.ts";

type Callback = (index: number, item: unknown) => unknown;
type Direction = "next" | "prev" | "parent";

/** Parses a document. Its elements resolve relative links against `url`. */
export function parseHTML(html: string, url = ""): Selection {
  const page: Page = {
    url,
    element: (node) => (node === undefined ? undefined : new (elementClassOf(node))(node, page)),
    select: (node) => new Selection([node], page),
  };
  return new Selection([parseDocument(String(html ?? ""))], page);
}

/** Calls back for each item in order, and passes the results to `finish`. The callback may block, as in k6. */
function forItems<T>(
  method: string,
  items: readonly unknown[],
  callback: unknown,
  finish: (results: unknown[]) => T,
): T {
  if (typeof callback !== "function") throw new TypeError(`the argument to ${method}() must be a function`);
  function* steps(): Steps {
    const results: unknown[] = [];
    for (const [index, item] of items.entries()) {
      try {
        results.push(yield (callback as Callback)(index, item));
      } catch (error) {
        // As in k6, `map` skips the items for which the callback throws.
        if (method !== "map") throw error;
      }
    }
    return finish(results);
  }
  return resume(steps()) as T;
}

export class Selection {
  readonly url: string;
  readonly #nodes: readonly Node[];
  readonly #page: Page;
  readonly #previous: Selection | undefined;

  constructor(nodes: readonly Node[], page: Page, previous?: Selection) {
    this.url = page.url;
    this.#nodes = nodes;
    this.#page = page;
    this.#previous = previous;
  }

  #with(nodes: readonly Node[]): Selection {
    return new Selection(nodes, this.#page, this);
  }

  /** Maps each node through `related`, drops duplicates, and keeps the resulting nodes that match `filter`. */
  #related(related: (node: Node) => Node | readonly Node[], filter?: unknown): Selection {
    const nodes = [...new Set(this.#nodes.flatMap(related))];
    return this.#with(filter === undefined ? nodes : nodes.filter(Selection.#test(filter)));
  }

  static #nodesOf(value: unknown): readonly Node[] {
    if (value instanceof Selection) return value.#nodes;
    if (value instanceof Element) return [nodeOf(value)];
    throw new TypeError(`invalid argument, cannot use a '${typeof value}' as a selector`);
  }

  static #test(selector: unknown): NodeTest {
    if (typeof selector === "string") return matching(selector);
    const nodes = new Set(Selection.#nodesOf(selector));
    return (node) => nodes.has(node);
  }

  #until(direction: Direction, until: unknown, filter: unknown): Selection {
    const end = until === undefined || until === null ? undefined : Selection.#test(until);
    return this.#related((node) => elementsAlong(node, direction, end), filter);
  }

  #nearest(direction: Direction, filter: unknown): Selection {
    return this.#related((node) => nearestElement(node, direction) ?? [], filter);
  }

  /** Tests each node against a selector, a selection or a callback, and passes the list of results to `finish`. */
  #tested<T>(method: string, test: unknown, finish: (passed: unknown[]) => T): T {
    if (typeof test === "function") return forItems(method, this.toArray(), test, finish);
    return finish(this.#nodes.map(Selection.#test(test)));
  }

  add(selector: unknown): Selection {
    const first = this.#nodes[0] ?? (this.#previous === undefined ? undefined : this.#previous.#nodes[0]);
    const search = (css: string) => (first === undefined ? [] : descendants(documentOf(first), matching(css)));
    const added = typeof selector === "string" ? search(selector) : Selection.#nodesOf(selector);
    return this.#with([...new Set([...this.#nodes, ...added])]);
  }

  attr(name: string, fallback?: string): string | undefined {
    return attribute(this.#nodes[0], name) ?? fallback;
  }

  children(filter?: string): Selection {
    return this.#related((node) => childNodes(node).filter(isTag), filter);
  }

  closest(selector: unknown): Selection {
    const test = Selection.#test(selector);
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
    const node = this.#nodes.at(index);
    return this.#with(node === undefined ? [] : [node]);
  }

  filter(test: unknown): Selection {
    return this.#tested("filter", test, (passed) => this.#with(this.#nodes.filter((_, index) => passed[index])));
  }

  find(selector: unknown): Selection {
    const test = Selection.#test(selector);
    return this.#related((node) => descendants(node, test));
  }

  first(): Selection {
    return this.eq(0);
  }

  get(index?: number): unknown {
    return index === undefined ? this.#nodes.map(this.#page.element) : this.#page.element(this.#nodes.at(index));
  }

  has(selector: unknown): Selection {
    const test = Selection.#test(selector);
    return this.#with(this.#nodes.filter((node) => descendants(node, test).length > 0));
  }

  html(): string {
    return this.#nodes[0] === undefined ? "" : innerHtml(this.#nodes[0]);
  }

  index(selector?: unknown): number {
    const first = this.#nodes[0];
    if (first === undefined) return -1;
    if (selector === undefined) return elementsAlong(first, "prev").length;
    if (typeof selector === "string") return descendants(documentOf(first), matching(selector)).indexOf(first);
    return this.#nodes.indexOf(Selection.#nodesOf(selector)[0]!);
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
    return this.#with(this.find(selector).#nodes.slice(0, 1));
  }

  size(): number {
    return this.#nodes.length;
  }

  slice(start: number, end?: number): Selection {
    return this.#with(this.#nodes.slice(start, end));
  }

  text(): string {
    return this.#nodes.map(textOf).join("");
  }

  toArray(): Selection[] {
    return this.#nodes.map((node) => this.#with([node]));
  }

  val(): FormValue["value"] {
    return this.#nodes[0] === undefined ? undefined : valueOf(this.#nodes[0]);
  }
}
