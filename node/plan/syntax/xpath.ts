// Parses XPath 1.0 expressions. The library is loaded only if a plan uses XPath.

import { createRequire } from "node:module";
import { type Read, bad, good } from "./read-result.ts";

const require = createRequire(import.meta.url);

export interface XPathOptions {
  readonly node: object;
  readonly allowAnyNamespaceForNoPrefix: boolean;
  namespaces(prefix: string): string;
}

export interface XPathValue {
  /** Present only if the result is a node set. The nodes are in no particular order. */
  readonly nodes?: readonly object[];
  stringValue(): string;
}

export interface XPath {
  evaluate(options: XPathOptions): XPathValue;
}

/** The parts of the xpath library that its own type declarations lack. */
interface Library {
  parse(path: string): XPath;
  readonly FunctionResolver: new () => { getFunction(name: string, namespace: string): unknown };
}

const NODE_TESTS_AND_OPERATORS = /^(?:node|text|comment|processing-instruction|and|or|div|mod)$/;

export function parseXPath(path: string): Read<XPath> {
  const { parse, FunctionResolver } = require("xpath") as Library;
  // Reject variables and unknown functions now. The library would notice them only while evaluating a response.
  const code = path.replace(/"[^"]*"|'[^']*'/g, "''");
  if (code.includes("$")) return bad("must be an XPath 1.0 expression without variables");
  for (const [, name = ""] of code.matchAll(/([A-Za-z_][\w.-]*)\s*\(/g))
    if (!NODE_TESTS_AND_OPERATORS.test(name) && new FunctionResolver().getFunction(name, "") === undefined)
      return bad(`must be an XPath 1.0 expression, which has no function ${name}`);
  try {
    return good(parse(path));
  } catch {
    return bad("must be an XPath 1.0 expression, such as //order/@id");
  }
}
