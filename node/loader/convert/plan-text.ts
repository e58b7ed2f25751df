// Writes the names, the templates and the YAML of a converted plan.

import { Document, Scalar, isCollection, isPair, visit } from "yaml";
import { printableLines } from "../../common/printable.ts";

/** A list of scalars is written on one line if it has at most this many characters. */
const MAX_LINE_CHARS = 80;

/** Turns a text into a valid name for a plan or a scenario. */
export function plainName(wanted: string, fallback: string): string {
  const words =
    wanted
      .normalize("NFKD")
      .replace(/\p{M}/gu, "")
      .match(/[A-Za-z0-9._]+/g) ?? [];
  return words.join("-").slice(0, 64) || fallback;
}

/**
 * Escapes text for use in a template. If a placeholder follows the text, a final `{` is escaped too, so that it does
 * not merge with the placeholder's `{{`.
 */
export function literal(text: string, isBeforePlaceholder = false): string {
  return text.replace(isBeforePlaceholder ? /\{\{|\{$/g : /\{\{/g, (braces) => `{{ '${braces}' }}`);
}

/** Returns `{ [key]: value }`, or `{}` if `value` is empty, because a plan rejects most empty maps and lists. */
export function filled(key: string, value: object): Record<string, unknown> {
  return Object.keys(value).length === 0 ? {} : { [key]: value };
}

const comments = new WeakMap<object, string>();

/** Gives a map of a plan a comment, which `planText` writes above it, or behind it if it is a capture or the plan. */
export function commented<T extends object>(map: T, ...lines: string[]): T {
  comments.set(map, lines.map((line) => line.replace(/[^ -~]/g, "?")).join("\n "));
  return map;
}

function addComments(value: unknown, node: unknown, key = ""): void {
  if (!isCollection(node)) return;
  const children = Object.entries(value as object).filter(([, child]) => child !== undefined);
  for (const [i, [name, child]] of children.entries()) {
    const item = node.items[i];
    const inner = isPair(item) ? item.value : item;
    addComments(child, inner, name);
    const comment = comments.get(child as object);
    if (comment === undefined || !isCollection(inner)) continue;
    inner.flow = key === "capture";
    inner[inner.flow ? "comment" : "commentBefore"] = ` ${comment}`;
  }
}

/** Formats a plan as YAML. A string with control characters is double-quoted, because only that style allows escapes. */
export function planText(plan: unknown): string {
  const document = new Document(plan, { aliasDuplicateObjects: false });
  addComments(plan, document.contents);
  if (comments.has(plan as object)) document.comment = ` ${comments.get(plan as object)}`;
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value === "string" && printableLines(node.value) !== node.value) node.type = Scalar.QUOTE_DOUBLE;
    },
    Seq(_key, node) {
      const isFlat = node.items.every((item) => !isCollection(item) && !isPair(item));
      if (isFlat && JSON.stringify(node).length <= MAX_LINE_CHARS) node.flow = true;
    },
  });
  return printableLines(document.toString({ lineWidth: 0, flowCollectionPadding: false }));
}
