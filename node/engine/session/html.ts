// Evaluates CSS selectors on an HTML body. Only a plan that has a selector loads this module and its libraries.

import { compile, selectAll, selectOne } from "css-select";
import type { AnyNode, Element } from "domhandler";
import { getAttributeValue, textContent } from "domutils";
import { parse } from "parse5";
import { adapter } from "parse5-htmlparser2-tree-adapter";

interface Page {
  readonly text: string;
  document: object | null;
}

/** Compiles a selector to a function that returns the first match's text or attribute, or a list if `wantsAll`. */
export function compileSelector(
  { selector, attribute }: { readonly selector: string; readonly attribute?: string },
  wantsAll: boolean,
): (page: Page) => unknown {
  const query = compile<AnyNode, AnyNode>(selector);
  const name = attribute?.toLowerCase();
  const valueOf = (element: AnyNode): string | undefined =>
    name === undefined ? textContent(element) : getAttributeValue(element as Element, name);
  return (page) => {
    const document = (page.document ??= parse(page.text, { treeAdapter: adapter })) as AnyNode;
    if (wantsAll) return selectAll(query, document).flatMap((element) => valueOf(element) ?? []);
    const element = selectOne(query, document);
    return element === null ? undefined : valueOf(element);
  };
}
