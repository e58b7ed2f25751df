// Evaluates CSS selectors on an HTML body. Only a plan that has a selector loads this module and its libraries.

import { compile, selectAll, selectOne } from "css-select";
import type { AnyNode, Element } from "domhandler";
import { getAttributeValue, textContent } from "domutils";
import { HtmlPage, looksOnlyBack } from "./html-page.ts";

interface Page {
  readonly text: string;
  document: object | null;
  /** This is set to the reason if the page cannot be parsed. */
  problem?: string | null;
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
  const mayStop = looksOnlyBack(selector);
  return (page) => {
    const html = (page.document ??= HtmlPage.of(page.text)) as HtmlPage;
    try {
      if (wantsAll) return selectAll(query, html.document).flatMap((element) => valueOf(element) ?? []);
      const element =
        (mayStop
          ? html.first((each) => query(each) && !isInTemplate(each), selector)
          : selectOne(query, html.document)) ?? null;
      return element === null ? undefined : valueOf(element);
    } finally {
      page.problem ??= html.problem;
    }
  };
}

/** `selectOne` does not enter any element of this name, not even in SVG, where it is an ordinary one. */
function isInTemplate({ parent }: Element): boolean {
  while (parent !== null && (parent as Element).name !== "template") parent = parent.parent;
  return parent !== null;
}
