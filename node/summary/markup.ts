// Builds HTML in which every interpolated value is escaped, so that a name in a plan cannot inject markup.

import { printable } from "../common/printable.ts";

export class Markup {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

type Value = string | number | Markup | readonly Markup[];

/** A template tag that treats its literal parts as markup and escapes every value that is not already `Markup`. */
export function html(parts: TemplateStringsArray, ...values: readonly Value[]): Markup {
  return new Markup(parts.reduce((text, part, i) => `${text}${markupOf(values[i - 1]!)}${part}`));
}

/** Makes an element. A drawing that takes one of these serves the report with `element`, and the console with Preact's `h`. */
export type ElementMaker<T> = (
  tag: string,
  attributes: Record<string, string | number>,
  ...children: (T | string)[]
) => T;

export const element: ElementMaker<Markup> = (tag, attributes, ...children) => {
  const pairs = Object.entries(attributes).map(([name, value]) => ` ${name}="${markupOf(value)}"`);
  return new Markup(`<${tag}${pairs.join("")}>${children.map(markupOf).join("")}</${tag}>`);
};

function markupOf(value: Value): string {
  if (value instanceof Markup) return value.text;
  if (typeof value === "object") return value.map(({ text }) => text).join("\n");
  return escaped(String(value));
}

const ENTITIES: Readonly<Record<string, string>> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;" };

/**
 * Escapes text for HTML and XML. Control characters are shown as escapes, because XML 1.0 cannot represent most of them
 * and the bidirectional ones would reorder the page.
 */
export function escaped(text: string): string {
  return printable(text)
    .replace(/[&<>"]/g, (each) => ENTITIES[each]!)
    .replace(/[\ufffe\uffff]/g, "\ufffd");
}
