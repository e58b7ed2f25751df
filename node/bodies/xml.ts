// Evaluates XPath on an XML body. Only a plan that has an XPath loads this module and its libraries.

import { DOMParser, type Document, type Element, type Node } from "@xmldom/xmldom";
import { valid } from "../plan/syntax/read-result.ts";
import { parseXPath } from "../plan/syntax/xpath.ts";

export interface XmlDocument {
  readonly root: Document;
  /** Maps each node to its place in document order. */
  readonly places: ReadonlyMap<object, number>;
  /** Maps each prefix to the first namespace that the document gives it. */
  readonly namespaces: ReadonlyMap<string, string>;
}

interface Page {
  readonly text: string;
  /** Null until the text has been parsed, and false if it is not well-formed XML or was rejected. */
  xml: XmlDocument | false | null;
  problem: string | null;
}

/** The most elements in a document. The XPath library takes quadratic time, and the thread sends nothing meanwhile. */
const MAX_NODES = 50_000;

/** Matches CDATA, comments and processing instructions. An unclosed one runs to the end, to keep the search linear. */
const UNPARSED = /<!\[CDATA\[(.*?)(?:(\]\]>)|$)|<!--.*?(?:-->|$)|<\?.*?(?:\?>|$)/gs;

/** Compiles an XPath to a function that returns the text of the first matching node, or a list if `wantsAll`. */
export function compileXPath(path: string, wantsAll: boolean): (page: Page) => unknown {
  const query = valid(parseXPath(path));
  return (page) => {
    const xml = (page.xml ??= documentOf(page));
    if (xml === false) return undefined;
    const namespaces = (prefix: string): string => xml.namespaces.get(prefix) ?? `undeclared:${prefix}`;
    const value = query.evaluate({ node: xml.root, namespaces, allowAnyNamespaceForNoPrefix: true });
    if (value.nodes === undefined) return wantsAll ? [value.stringValue()] : value.stringValue();
    const nodes = value.nodes.toSorted((a, b) => xml.places.get(a)! - xml.places.get(b)!) as Node[];
    return wantsAll ? nodes.map(textOf) : nodes[0] && textOf(nodes[0]);
  };
}

function textOf(node: Node): string {
  return ((node as Document).documentElement ?? node).textContent ?? node.nodeValue ?? "";
}

function documentOf(page: Page): XmlDocument | false {
  try {
    return indexed(parse(page.text));
  } catch (error) {
    page.problem = (error as Error).message;
    return false;
  }
}

/** Parses XML, and fetches no DTD. A document that declares entities is rejected, as they would not be expanded. */
function parse(body: string): Document {
  const text = withoutCdata(body);
  const markup = text.replace(UNPARSED, (part) => (part[1] === "?" ? "<" : ""));
  if (markup.includes("<!ENTITY")) throw new Error("the XML declares entities, which are not read");
  if (markup.split(/<(?!\/)/, MAX_NODES + 2).length > MAX_NODES + 1)
    throw new Error(`the XML has more than ${MAX_NODES} elements`);
  const onError = (level: string): void => {
    if (level !== "warning") throw new Error(level);
  };
  try {
    return new DOMParser({ onError, locator: false }).parseFromString(text.trimStart(), "text/xml");
  } catch {
    throw new Error("the body is not well-formed XML");
  }
}

/**
 * Replaces CDATA sections with escaped text. XPath treats CDATA and adjacent text as one node (XPath 1.0, 5.7), but the
 * parser makes several. Joining them after parsing would be slow, since removing a node is linear in its siblings.
 */
function withoutCdata(text: string): string {
  return text.replace(UNPARSED, (part, content: string, end?: string) =>
    end === undefined ? part : content.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;"),
  );
}

function indexed(root: Document): XmlDocument {
  const places = new Map<object, number>();
  const namespaces = new Map([["xml", "http://www.w3.org/XML/1998/namespace"]]);
  const pending: Node[] = [root];
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    places.set(node, places.size);
    for (const attribute of (node as Element).attributes ?? []) {
      places.set(attribute, places.size);
      if (attribute.prefix === "xmlns") namespaces.getOrInsert(attribute.localName!, attribute.value);
    }
    for (let child = node.lastChild; child !== null; child = child.previousSibling) pending.push(child);
  }
  // Replace the DOM's method, which scans all siblings on each call. The XPath library sorts nodes with it.
  function compareDocumentPosition(this: object, other: object): number {
    return places.get(other)! < places.get(this)! ? root.DOCUMENT_POSITION_PRECEDING : root.DOCUMENT_POSITION_FOLLOWING;
  }
  for (const node of places.keys()) (node as Node).compareDocumentPosition = compareDocumentPosition;
  return { root, places, namespaces };
}
