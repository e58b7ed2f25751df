// Builds the methods with which an element reports its attributes, its link and its related elements.

import { percentDecoded } from "../../../../common/percent-decoded.ts";
import type { Page } from "./element.ts";
import { attribute, descendants, documentOf, elementsAlong, matching, type Node } from "./tree.ts";

export type Property = (node: Node, page: Page) => unknown;
export type Properties = Readonly<Record<string, Property>>;

/** Defines a property for each word of `names`. The word `fooBar` reads attribute `foobar`. `foo:bar` reads `bar`. */
function reflecting(names: string, read: (value: string | undefined, page: Page) => unknown): Properties {
  return Object.fromEntries(
    names.split(" ").map((entry): [string, Property] => {
      const [name = "", source = name.toLowerCase()] = entry.split(":");
      return [name, (node, page) => read(attribute(node, source), page)];
    }),
  );
}

export const texts = (names: string, fallback = ""): Properties => reflecting(names, (value) => value || fallback);
export const flags = (names: string): Properties => reflecting(names, (value) => value !== undefined);
export const words = (names: string): Properties => reflecting(names, (value) => (value ? value.split(" ") : []));

export const integers = (names: string, fallback = 0): Properties =>
  reflecting(names, (value) => (/^[+-]?\d+$/.test(value ?? "") ? Number(value) : fallback));

/** Defines properties that return the attribute if it is one of the words in `others`, and `fallback` if not. */
export const keywords = (names: string, fallback: string | undefined, others: string): Properties =>
  reflecting(names, (value) => (others.split(" ").includes(value ?? "") ? value : fallback));

export const urls = (names: string): Properties =>
  reflecting(names, (value, page) => (value === undefined ? "" : resolve(value, page)));

/** Resolves a link against the page's URL. As in k6, an absolute URL is returned unchanged. */
export function resolve(reference: string, { url }: Page): string {
  if (url === "" || /^[a-z][a-z\d+.-]*:/i.test(reference)) return reference;
  return URL.parse(reference, url)?.href ?? "";
}

/** Splits a URL. It extends the pattern in appendix B of RFC 3986. Unlike `URL`, it accepts a relative link. */
const URL_PARTS =
  /^(?:(?<scheme>[^:/?#]+):)?(?:\/\/(?:(?<user>[^:@/?#]*)(?::(?<password>[^@/?#]*))?@)?(?<host>(?<hostname>\[[^\]]*\]|[^:/?#]*)(?::(?<port>\d*))?))?(?<path>[^?#]*)(?<search>\?[^#]+)?\??(?<hash>#.+)?/s;

const DEFAULT_PORTS: Readonly<Record<string, string>> = { http: "80", https: "443", ftp: "21" };

function linkPart(read: (parts: Record<string, string | undefined>) => string | undefined): Property {
  return (node, page) => {
    const href = attribute(node, "href");
    return read(URL_PARTS.exec(href === undefined ? "" : resolve(href, page))!.groups!) ?? "";
  };
}

export const LINK_PARTS: Properties = {
  hash: linkPart(({ hash }) => percentDecoded(hash)),
  host: linkPart(({ scheme = "", host, hostname, port }) => (port === DEFAULT_PORTS[scheme] ? hostname : host)),
  hostname: linkPart(({ hostname }) => hostname),
  origin: linkPart(({ scheme, host = "" }) => scheme && `${scheme}://${host}`),
  password: linkPart(({ password }) => percentDecoded(password)),
  pathname: linkPart(({ scheme, path = "" }) =>
    path === "" || path.startsWith("/") ? percentDecoded(path) : scheme === undefined ? `/${percentDecoded(path)}` : "",
  ),
  port: linkPart(({ port }) => port),
  protocol: linkPart(({ scheme }) => scheme ?? ":"),
  search: linkPart(({ search }) => search),
  username: linkPart(({ user }) => percentDecoded(user)),
};

export const below = (node: Node, selector: string): Node[] => descendants(node, matching(selector));

export const above = (node: Node, selector: string): Node | undefined =>
  elementsAlong(node, "parent").find(matching(selector));

/** Returns the elements of the document that match the selector and whose attribute has this value. */
export function withAttribute(node: Node, selector: string, name: string, value: string | undefined): Node[] {
  return value ? below(documentOf(node), selector).filter((other) => attribute(other, name) === value) : [];
}

export const one =
  (find: (node: Node) => Node | undefined): Property =>
  (node, page) =>
    page.element(find(node));

export const many =
  (find: (node: Node) => readonly Node[]): Property =>
  (node, page) =>
    find(node).map(page.element);

export const allBelow = (selector: string): Property => many((node) => below(node, selector));

/**
 * Defines a property that gives the element's index among the `peers` inside its nearest `container`. Both arguments
 * are CSS selectors.
 */
export function position(container: string, peers: string, fallback = -1): Property {
  return (node) => {
    const parent = above(node, container);
    return parent === undefined ? fallback : below(parent, peers).indexOf(node);
  };
}
